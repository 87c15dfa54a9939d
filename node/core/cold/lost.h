/* Handles an evicted state that is *lost*: its row is missing or damaged, and its history cannot rebuild it.
 *
 * The core first has the log scanned, because a repaired record may be all that the load needs. If the log is intact,
 * the core requests a reload, whose recovery rebuilds all states from the log or from a peer. With a truncated log and
 * no suitable peer, that recovery could not finish, so the core keeps serving the other aggregates. */
#ifndef GS_NODE_CORE_COLD_LOST_H
#define GS_NODE_CORE_COLD_LOST_H

#include <stdbool.h>

struct gs_cell;
struct gs_core;
struct gs_update;

enum gs_lost_stage { GS_LOST_FOUND, GS_LOST_SCANNING, GS_LOST_CONFIRMED, GS_LOST_RELOADING };

struct gs_lost {
    const struct gs_cell *cell; /* the first evicted aggregate found to be missing or damaged, or NULL; borrowed */
    enum gs_lost_stage stage;
};

/* Records an evicted aggregate as lost if its load failed with GS_ECORRUPT or GS_EGONE, which starts a repair. Does
 * nothing for any other `error`, or while an aggregate is already recorded as lost or the core is being replaced. */
void gs_lost_note(struct gs_core *core, const struct gs_cell *cell, int error);
/* Reports the end of the log scan that follows a failed load of an evicted aggregate. `is_intact` means that the scan
 * found no damaged record, so that repairing the log cannot restore the aggregate. */
void gs_lost_scanned(struct gs_core *core, bool is_intact);
void gs_lost_step(struct gs_core *core, struct gs_update *update);
/* True if the core must be rebuilt because an evicted aggregate cannot be loaded. The core then starts no more commits,
 * and is replaced once no commit is in progress. */
bool gs_lost_is_reloading(const struct gs_core *core);
/* True while an aggregate is recorded as lost. */
bool gs_lost_has_state(const struct gs_core *core);
/* Has the core replaced in the same way for a reason of the shell. No aggregate may be recorded as lost. */
void gs_lost_request_reload(struct gs_core *core);

#endif

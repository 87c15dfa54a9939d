/* Quarantine: batches that are validly signed and must not be applied, yet or at all. */
#ifndef GS_NODE_CORE_RECEIVE_HELD_H
#define GS_NODE_CORE_RECEIVE_HELD_H

#include "gossip/batch.h"

struct gs_command;
struct gs_core;
struct gs_update;

/* Aggregates by which operators decide about batches in quarantine; only `internal` writes may touch them. */
#define GS_QUARANTINE_TYPE "gs.quarantine"

enum {
    GS_HELD_ID_SIZE = 33 /* includes the terminating NUL */
};

/* A batch in quarantine. */
struct gs_held {
    struct gs_held *next;
    char id[GS_HELD_ID_SIZE]; /* half of its hash, hexadecimal */
    gs_origin origin;
    uint64_t first_seq;
    uint64_t last_seq;
    gs_hlc clock_last;
    int reason;            /* the error code for which the batch is quarantined */
    uint64_t held_ms;      /* the wall clock when the batch was first quarantined */
    uint64_t rights_moves; /* gs_quarantine.rights_moves at the last attempt to apply the batch */
    bool must_revalidate;  /* the states that it was validated against may have been repaired since */
    size_t length;
    uint8_t record[];
};

/* Quarantines a verified batch that is next in order, with the reason why it was not applied. */
int gs_held_put(struct gs_core *core, const struct gs_batch_head *head, struct gs_slice record, int reason);
/* Returns the origin's quarantined batch if it is the next one to apply, and otherwise NULL. */
const struct gs_held *gs_held_find(const struct gs_core *core, const gs_origin *origin);
/* True if the batch directly follows the applied head of its origin. A log that has lost its tail needs older batches
 * first. */
bool gs_held_is_next(const struct gs_core *core, const struct gs_held *held);
/* Unlinks and frees the batch at `*link`, and deletes its note. 0 or GS_ENOMEM. */
int gs_held_remove(struct gs_core *core, struct gs_held **link);
/* Removes the values of erased aggregates from all batches and their notes. 0 or GS_ENOMEM. */
int gs_held_strip(struct gs_core *core);
/* Parses the batch head of an encoded record. False if the record is malformed. */
bool gs_held_read_head(struct gs_slice encoded, struct gs_batch_head *ret_head);
/* Applies the batches that are due or released, and discards those that are already applied. */
int gs_held_retry(struct gs_core *core);
int gs_held_tick(struct gs_core *core, struct gs_update *update);
/* States were repaired or rebuilt, so the next tick validates the batches again that were rejected because of a state.
 */
void gs_held_revalidate(struct gs_core *core);
bool gs_held_releasable(int reason);
/* True if the reason suggests that a newer version could read the batch. */
bool gs_held_is_unreadable(int reason);
/* True if the log has a stored release of the batch with this hash. */
bool gs_held_is_released(const struct gs_core *core, const gs_hash *hash);
int gs_held_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* After recovery, ends the quarantine of batches that were blocked by a closing which a fork decision has removed from
 * the log. Returns 0 or GS_ENOMEM. */
int gs_held_start(struct gs_core *core);
void gs_held_close(struct gs_core *core);
int gs_quarantine_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* Records whether the commit that was just stored may release a quarantined batch. */
void gs_quarantine_note_commit(struct gs_core *core, bool has_release);
/* True if such a release has not been processed yet. */
bool gs_quarantine_has_release(const struct gs_core *core);
/* Returns the first entry of the list of quarantined batches, or NULL. */
const struct gs_held *gs_quarantine_oldest(const struct gs_core *core);
/* Records a change after which a batch that overspent its rights may be valid. */
void gs_quarantine_note_rights_change(struct gs_core *core);

#endif

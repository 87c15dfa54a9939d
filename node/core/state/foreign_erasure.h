/* The erased aggregates of other shards, whose values a successor's log may hold (foreign.h). They have no cells, so
 * their names are taken from their gs.erasure records.
 *
 * The runtime removes the values from the store once a checkpoint has the record. A batch that arrives after the record
 * is stored without those values (strip.h), so a completed removal stays complete. */
#ifndef GS_NODE_CORE_STATE_FOREIGN_ERASURE_H
#define GS_NODE_CORE_STATE_FOREIGN_ERASURE_H

#include "node/base/table.h"

#include <stdbool.h>

struct gs_cell;
struct gs_core;
struct gs_foreign_erasure;

struct gs_foreign_erasures {
    struct gs_table by_name;               /* owns its entries */
    struct gs_foreign_erasure *unreported; /* the names that the runtime does not hide yet */
    struct gs_foreign_erasure *waiting;    /* those whose records wait for a checkpoint */
    struct gs_foreign_erasure *removable;  /* those that waited when the last checkpoint ended */
};

bool gs_foreign_erasure_has(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Call when a gs.erasure record was restored or changed. Sets `*ret_is_foreign` to whether it is about a foreign
 * aggregate. */
void gs_foreign_erasure_follow(struct gs_core *core, const struct gs_cell *record, bool *ret_is_foreign);
/* Call at the start and after each checkpoint. Take all removable names before the next checkpoint begins. */
void gs_foreign_erasures_note_checkpoint(struct gs_core *core);
/* Each function dequeues a name, "type/id", which lives as long as the core. It returns false if there is none. */
bool gs_foreign_erasures_take_unreported(struct gs_core *core, struct gs_slice *ret_name);
bool gs_foreign_erasures_take_removable(struct gs_core *core, struct gs_slice *ret_name);
void gs_foreign_erasures_close(struct gs_core *core);

#endif

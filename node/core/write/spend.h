/* Bounded counters that are taken away: rights can only be spent, and only by who holds them.
 *
 * Who takes a whole aggregate away, unsets a counter with `force`, or leads it back to a time without the counter,
 * spends those of this region in the same event. Every other region spends what it holds when that has arrived, in an
 * event of type gs.rights.spent; then the counter is gone everywhere. What nobody has drawn is drawn and spent by its
 * keeper (node/core/peers/keepers.h); a DELETE asks for it, and waits for it, first. One that somebody has changed
 * beside it stays, with all rights. Who unsets the counter without `force`, or leaves it out of a document, is refused:
 * what it is worth is not thrown away by the way. */
#ifndef GS_NODE_CORE_SPEND_H
#define GS_NODE_CORE_SPEND_H

#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_update;

/* An aggregate in which this region may still hold rights of a dropped counter. */
struct gs_spend_note {
    struct gs_spend_note *next;
    size_t type_length, id_length;
    uint8_t bytes[]; /* type, id */
};

struct gs_spend {
    struct gs_spend_note *notes; /* owned list */
    bool again; /* all aggregates have to be scanned, because rights of others may have passed to this region */
};

/* Ops that take the whole aggregate away, in `arena`. 0 or GS_ENOMEM. */
int gs_spend_delete_ops(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                        uint32_t *ret_count);

/* The same for the ops of another change, if it may take counters away: `*ops` and `*count` become those that do;
 * `*ret_numbers`, if not NULL, says which of the given ones each of them stands for. 0 or GS_ENOMEM. */
int gs_spend_unset_ops(const struct gs_core *core, const struct gs_write_change *change,
                       const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ops,
                       uint32_t *count, const uint32_t **ret_numbers);

/* Ops that spend what this region still holds of counters that are dropped already, in `arena`. 0 or GS_ENOMEM. */
int gs_spend_dropped_ops(const struct gs_core *core, const struct gs_write_change *change,
                         const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                         uint32_t *ret_count);
/* The same for a cell in memory. Also records in gs_keepers.left whether a pool remains for another region to spend. */
int gs_spend_leftover_ops(struct gs_core *core, const struct gs_cell *cell, struct gs_arena *arena,
                          const struct gs_op **ret_ops, uint32_t *ret_count);

/* True if one of the ops names the path, or a path above or below it. */
bool gs_spend_is_touched(const struct gs_op *ops, uint32_t count, const struct gs_path *path);

/* A delta was applied: notes the aggregate if rights of ours may be left of what it took away. 0 or GS_ENOMEM. */
int gs_spend_notice(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
/* The same of a cell that a start has found. */
int gs_spend_restored(struct gs_core *core, struct gs_cell *cell);
/* Spends what is left of those that were noted. 0 or a failure of the core. */
int gs_spend_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_spend_deadline(const struct gs_core *core);
void gs_spend_close(struct gs_core *core);

#endif

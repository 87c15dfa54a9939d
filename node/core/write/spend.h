/* Bounded counters that are taken away: rights can only be spent, and only by who holds them.
 *
 * A write that deletes an aggregate, unsets a counter with `force`, or rolls back to a time without the counter, spends
 * the counter's rights in the same event. A client's write first asks the other regions for theirs, so that its result
 * is that of a single node. If they do not come, it spends only those of this region. Every other region then spends
 * what it holds when the event arrives, in an event of type gs.rights.spent, and the keeper (node/core/peers/keepers.h)
 * draws and spends the pool. A counter that was changed concurrently stays, with all remaining rights.
 *
 * A write that unsets the counter without `force`, or leaves it out of a document, is rejected. */
#ifndef GS_NODE_CORE_SPEND_H
#define GS_NODE_CORE_SPEND_H

#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_stamp;
struct gs_update;

/* An aggregate in which this region may still hold rights of a dropped counter. */
struct gs_spend_note {
    struct gs_spend_note *next;
    size_t type_length, id_length;
    uint8_t bytes[]; /* type, id */
};

/* Ops that take the whole aggregate away, in `arena`. 0 or GS_ENOMEM. */
int gs_spend_delete_ops(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                        uint32_t *ret_count);

/* The same for the ops of another change, if it may take counters away: `*ops` and `*count` become those that do;
 * `*ret_numbers`, if not NULL, says which of the given ones each of them stands for. `stamp` is the change's. 0 or
 * GS_ENOMEM. */
int gs_spend_unset_ops(const struct gs_core *core, const struct gs_write *write, const struct gs_write_change *change,
                       const struct gs_aggregate *aggregate, const struct gs_stamp *stamp, struct gs_arena *arena,
                       const struct gs_op **ops, uint32_t *count, const uint32_t **ret_numbers);

/* True if the change may drop counters, and asks the other regions for their shares. */
bool gs_spend_is_asking(const struct gs_write_change *change);
/* Makes the change spend only this region's share of the counters that it drops. False if that changes nothing. */
bool gs_spend_stop_asking(struct gs_write_change *change);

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

/* Schedules a scan of all aggregates, because rights of other regions may have passed to this one. */
void gs_spend_request_scan(struct gs_core *core);

#endif

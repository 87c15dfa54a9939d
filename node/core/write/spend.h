/* Removes bounded counters. Their rights must be spent, which only the holder of each share can do.
 *
 * A write that deletes an aggregate, unsets a counter with `force`, or rolls back to a time without the counter, spends
 * the counter's rights in the same event. A client's write first asks the other regions for theirs, so that its result
 * is that of a single node. If they do not arrive, it spends only those of this region. Every other region then spends
 * its share when the event arrives, in an event of type gs.rights.spent, and the designated owner
 * (node/core/peers/keepers.h) draws and spends the pool. A counter that was changed concurrently stays, with all
 * remaining rights.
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
    uint8_t bytes[]; /* the type, followed by the id */
};

/* Builds the ops that delete the whole aggregate, in `arena`. Returns 0 or GS_ENOMEM. */
int gs_spend_delete_ops(const struct gs_core *core, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                        uint32_t *ret_count);

/* If the change may remove counters, replaces `*ops` and `*count` with ops that also spend their rights.
 * `*ret_numbers`, if not NULL, maps each new op to the index of the original. `stamp` is the change's stamp. Returns 0
 * or GS_ENOMEM. */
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

/* Queues the aggregate if this region may still hold rights of a counter that the applied delta removed. Returns 0 or
 * GS_ENOMEM. */
int gs_spend_notice(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
/* Like gs_spend_notice, for a cell that a start has restored. */
int gs_spend_restored(struct gs_core *core, struct gs_cell *cell);
/* Spends the leftover rights in the queued aggregates. Returns 0 or a failure of the core. */
int gs_spend_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_spend_deadline(const struct gs_core *core);
void gs_spend_close(struct gs_core *core);

/* Schedules a scan of all aggregates, because rights of other regions may have passed to this one. */
void gs_spend_request_scan(struct gs_core *core);

#endif

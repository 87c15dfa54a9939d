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

/* A queue entry for an aggregate in which this region may still hold rights of a removed bounded counter. */
struct gs_spend_note {
    struct gs_spend_note *next;
    size_t type_length, id_length;
    uint8_t bytes[]; /* the type, followed by the id */
};

/* Builds the ops that delete the whole aggregate, in `arena`. */
void gs_spend_delete_ops(const struct gs_core *core, const struct gs_write_change *change,
                         const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                         uint32_t *ret_count);

/* If the change may remove bounded counters, replaces `*ops` and `*count` with operations that also spend their rights.
 * `*ret_numbers` then maps each new operation to the index of the original, and is NULL otherwise. `stamp` has the
 * event's origin, sequence number and time. */
void gs_spend_unset_ops(const struct gs_core *core, const struct gs_write *write, const struct gs_write_change *change,
                        const struct gs_aggregate *aggregate, const struct gs_stamp *stamp, struct gs_arena *arena,
                        const struct gs_op **ops, uint32_t *count, const uint32_t **ret_numbers);

/* True if the change may remove bounded counters, and would first request the other regions' rights in order to spend
 * them. */
bool gs_spend_is_asking(const struct gs_write_change *change);
/* Makes a change that removes bounded counters spend only this region's rights, instead of requesting those of other
 * regions. Returns false if it would not have requested any. */
bool gs_spend_stop_asking(struct gs_write_change *change);

/* Builds operations, in `arena`, that spend this region's remaining rights of the aggregate's removed bounded
 * counters. */
void gs_spend_dropped_ops(const struct gs_core *core, const struct gs_write_change *change,
                          const struct gs_aggregate *aggregate, struct gs_arena *arena, const struct gs_op **ret_ops,
                          uint32_t *ret_count);
/* Builds operations, in `arena`, that spend this region's remaining rights of removed bounded counters. The aggregate
 * in `cell` must be in memory. Sets gs_keepers.left if a pool remains that this region may not spend. */
void gs_spend_leftover_ops(struct gs_core *core, const struct gs_cell *cell, struct gs_arena *arena,
                           const struct gs_op **ret_ops, uint32_t *ret_count);

/* True if one of the ops names the path, or a path above or below it. */
bool gs_spend_is_touched(const struct gs_op *ops, uint32_t count, const struct gs_path *path);

/* Call for each applied delta. If this region may now hold rights of a removed bounded counter, queues the aggregate so
 * that gs_spend_tick spends them. */
void gs_spend_notice(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
/* Call for each aggregate that is restored at startup. If it has unspent rights of removed bounded counters, queues it
 * for gs_spend_tick. */
void gs_spend_restored(struct gs_core *core, struct gs_cell *cell);
/* Writes events that spend this region's remaining rights of removed bounded counters, in the queued aggregates.
 * Returns 0 or a fatal error. */
int gs_spend_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_spend_deadline(const struct gs_core *core);
void gs_spend_close(struct gs_core *core);

/* Schedules a scan of all aggregates for unspent rights of removed bounded counters. Call it when another region's
 * rights may have passed to this one. */
void gs_spend_request_scan(struct gs_core *core);
/* Encodes the amount of an operation that the node writes itself, in `arena`. */
struct gs_slice gs_spend_encode_amount(struct gs_arena *arena, int64_t amount);

#endif

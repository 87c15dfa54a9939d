/* Decides which shard owns an aggregate or an event. After a split, the log of each successor also has the events of
 * the other successors' aggregates, which are called *foreign*. In a cluster that was never split, nothing is foreign.
 *
 * The answers depend only on the arguments, so all regions and all successors agree on them. */
#ifndef GS_NODE_MODEL_OWNERSHIP_H
#define GS_NODE_MODEL_OWNERSHIP_H

#include "gossip/batch.h"
#include "node/base/shard.h"

/* True if the aggregate belongs to another shard than `own`. Aggregates of clients and their home records are placed by
 * their ids. Every shard has its own aggregates of the internal types (internal_types.h), so these are never foreign.
 */
bool gs_is_foreign(struct gs_shard own, struct gs_slice type, struct gs_slice id);

/* True if the event changes at least one aggregate that is foreign to `own`. */
bool gs_event_has_foreign(struct gs_shard own, const struct gs_event *event);

/* True if the changed aggregate is foreign, or is the record of a violation or erasure of a foreign aggregate. */
bool gs_change_belongs_elsewhere(struct gs_shard own, const struct gs_event_change *change);

/* True if the feeds and subscriptions of `own` deliver the event. That is the job of the shard that owns the event's
 * first aggregate outside "gs.*", or else its first aggregate that is placed by id. The record of a violation
 * counts as the aggregate that it is about. Every shard delivers an event that changes only other internal types. */
bool gs_event_is_owned(struct gs_shard own, const struct gs_event *event);

#endif

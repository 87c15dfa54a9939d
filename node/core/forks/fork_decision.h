/* Receives and applies operators' decisions about forks; see fork.h. */
#ifndef GS_NODE_CORE_FORKS_FORK_DECISION_H
#define GS_NODE_CORE_FORKS_FORK_DECISION_H

#include "gossip/message.h"
#include "node/core/forks/cut.h"
#include "node/core/forks/fork.h"

struct gs_core;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

/* Returns the operator's current decision on how to resolve the origin's fork, or NULL. */
struct gs_decision *gs_decision_find(const struct gs_core *core, const gs_origin *origin);
/* True if a log record that conflicts with the origin's history belongs to a fork on which an operator has already
 * decided, and so does not indicate a new fork. Freezes the origin if the record shows that the chosen branch does not
 * fit the local log. */
bool gs_decision_expects(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *record);
/* True if the batch is the first one in a branch of a fork that an operator has decided to discard. */
bool gs_decision_forbids(const struct gs_core *core, const struct gs_batch_head *head);
void gs_decisions_start(struct gs_core *core);
/* Saves all fork decisions to their metadata files (notes) again. A file may have been lost, and discarding a branch
 * may remove the decision's own event from the log. */
void gs_decisions_keep(const struct gs_core *core, struct gs_update *update);
/* Registers any operator's fork decisions that a verified batch contains. The batch was either applied, or received
 * separately without being applied. */
void gs_decisions_note(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
int gs_decision_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                        struct gs_update *update);
int gs_decision_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
void gs_decisions_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
/* Applies each open fork decision once the node can determine which branch its log contains. */
int gs_decisions_tick(struct gs_core *core, struct gs_update *update);
/* Handles a record that was read from the local log to find out which branch of the origin's fork this node has. */
void gs_decision_read(struct gs_core *core, const gs_origin *origin, uint64_t seq, struct gs_slice record);
/* True if an operator's decision on a fork has not been applied yet. */
bool gs_decisions_pending(const struct gs_core *core);
/* True if a decided fork begins at its origin's first batch. The removal of such a branch can leave a log empty. */
bool gs_decisions_may_empty_logs(const struct gs_core *core);
void gs_decisions_close(struct gs_core *core);

/* Asks the store to remove the origin's events after `seq`, and all events that depend on them, from the log. This
 * region will write them again as new events. The log must not have been truncated, unless `is_suspension`. */
void gs_fork_discard_branch(struct gs_core *core, const gs_origin *origin, uint64_t seq, bool is_suspension);
/* True if the store has yet to remove a discarded branch of a fork from the log. */
bool gs_fork_must_discard(const struct gs_core *core);
/* True if the store has yet to remove the events that a suspension has lost. */
bool gs_suspension_must_discard(const struct gs_core *core);

#endif

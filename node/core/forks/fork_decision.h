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

/* Returns the decision that is in force for the origin, or NULL. */
struct gs_decision *gs_decision_find(const struct gs_core *core, const gs_origin *origin);
/* True if an existing decision covers this conflicting record, so that it does not indicate a new fork. */
bool gs_decision_expects(struct gs_core *core, struct gs_origin_state *origin, const struct gs_record *record);
/* True if the batch is the first of a branch that was decided against. */
bool gs_decision_forbids(const struct gs_core *core, const struct gs_batch_head *head);
int gs_decisions_start(struct gs_core *core);
/* Writes the notes of all decisions again, because a note may be lost, and removing a branch may remove the decision's
 * own event from the log. */
int gs_decisions_keep(const struct gs_core *core, struct gs_update *update);
/* Records the decisions in a verified batch, which was either applied or received separately. */
int gs_decisions_note(struct gs_core *core, const struct gs_batch_head *head, const struct gs_event *events);
int gs_decision_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_message *message,
                        struct gs_update *update);
int gs_decision_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
int gs_decisions_tell(struct gs_core *core, struct gs_peer_state *peer, struct gs_update *update);
/* Applies each open fork decision once the node can determine which branch its log contains. */
int gs_decisions_tick(struct gs_core *core, struct gs_update *update);
/* Handles the local log record that was read to determine this node's branch. */
int gs_decision_read(struct gs_core *core, const gs_origin *origin, uint64_t seq, struct gs_slice record);
/* True if a decision has not been applied yet. */
bool gs_decisions_pending(const struct gs_core *core);
void gs_decisions_close(struct gs_core *core);

/* Asks the store to remove the origin's branch at `seq` from the log, with this region as the importer. The log must be
 * complete. */
void gs_fork_discard_branch(struct gs_core *core, const gs_origin *origin, uint64_t seq);
/* True if the store has to remove a branch from the log. */
bool gs_fork_must_discard(const struct gs_core *core);

#endif

/* Suspensions: the other members close the origins of a failed region, which keeps its key and returns by itself.
 * gossip/CLOSING.md ("Suspending a region") has the protocol and its safety argument.
 *
 * Each step is an event that sets /suspension of the writer's own gs.member aggregate. A suspension is identified by
 * the event that proposed it. Its *driver* is the proposer's origin or, once that is closed, the origin that inherits
 * from it. Only the driver declares that the suspension holds, closes the region's origins, and ends the suspension.
 * These decisions are therefore ordered, whatever the clocks do. The lease (lease.h) only limits what a closing loses.
 *
 * The records belong to the core, follow from the applied log alone, and are part of a checkpoint. */
#ifndef GS_NODE_CORE_CLOSING_SUSPENSION_H
#define GS_NODE_CORE_CLOSING_SUSPENSION_H

#include "node/core/closing/closing.h"
#include "node/model/command.h"

struct gs_report;

#define GS_SUSPENSION_FIELD "suspension"

/* The first element of /suspension, which is [step, key, proposer's origin, proposer's seq]. */
enum gs_suspension_step { GS_SUSPENSION_PROPOSES, GS_SUSPENSION_VOTES, GS_SUSPENSION_HOLDS, GS_SUSPENSION_ENDS };

struct gs_suspension {
    gs_public_key key; /* the region to suspend */
    struct gs_vote proposed;
    struct gs_vote held;  /* its `seq` is 0 until the suspension holds */
    struct gs_vote ended; /* its `seq` is 0 until the suspension is aborted, or the region is readmitted */
    bool is_over;         /* it has ended and, if it held, a third member has applied the end */
    gs_hlc clock;
    /* Owned. The proposal is the first vote. The hold replaces the others with *confirmations*: the first batch of each
     * origin that depends on the hold. */
    struct gs_vote *votes;
    uint32_t vote_count, vote_capacity;
};

/* suspension.c records the suspensions, and answers what follows from them. */
/* Records a step that `by` has written. */
void gs_suspension_apply(struct gs_core *core, const gs_origin *by, const struct gs_event *event,
                         const struct gs_closing_decision *decision);
/* Sets `is_over`. Call after a batch is applied, and after a checkpoint is restored. */
void gs_suspensions_review(struct gs_core *core);
/* Records the batch of `origin` that ends at `seq`, if it confirms a hold. */
void gs_suspension_confirm(struct gs_core *core, const struct gs_origin_state *origin, uint64_t seq);
/* True if the causal past of a peer's batch entitles its writer to the step. */
bool gs_suspension_allows(const struct gs_core *core, const struct gs_past *past,
                          const struct gs_closing_decision *decision);
/* Returns the origin that drives the suspension in `past`. */
const gs_origin *gs_suspension_driver(const struct gs_core *core, const struct gs_past *past,
                                      const struct gs_suspension *suspension);
/* Once this node has applied the hold, only a confirmation counts as a vote. */
bool gs_suspension_has_voted(const struct gs_core *core, const struct gs_past *past,
                             const struct gs_suspension *suspension, const gs_public_key *key);
/* Returns a live member, other than the region to suspend, that has not voted in `past`, or NULL. */
const struct gs_trust_entry *gs_suspension_find_nonvoter(const struct gs_core *core, const struct gs_past *past,
                                                         const struct gs_suspension *suspension);
/* True if a closing with this past needs no vote of the key, because the key is suspended. */
bool gs_suspension_exempts(const struct gs_core *core, const struct gs_past *past, const gs_public_key *key);
/* True if `by` drives a suspension of the key that holds in `past`, and so may propose to close the key's origins. */
bool gs_suspension_may_close(const struct gs_core *core, const struct gs_past *past, const gs_origin *by,
                             const gs_public_key *key);
/* True if a proposal or closing of the origin `of` by the origin `by` is part of a suspension. */
bool gs_suspension_closes(const struct gs_core *core, const gs_origin *by, const gs_origin *of);
/* True if a suspension of the key has held, and is not over. */
bool gs_suspension_holds(const struct gs_core *core, const gs_public_key *key);
/* True if this region's vote against the key is open, or its suspension holds. The key then gets no lease, and what it
 * stores does not count toward Stored-In. */
bool gs_suspension_excludes(const struct gs_core *core, const gs_public_key *key);
/* True if a suspension of some other key than `key` holds, so that no vote against `key` is open. */
bool gs_suspension_holds_other(const struct gs_core *core, const gs_public_key *key);
/* True if batches of the key must not make this node accept further events of `of`, whose closing has been proposed.
 * That closing may be written without the key's vote. */
bool gs_suspension_mutes(const struct gs_core *core, const gs_public_key *key, const gs_origin *of);
/* Returns the driver of this region's own suspension, from the hold to the end; otherwise NULL. */
const struct gs_origin_state *gs_suspension_find_own_driver(const struct gs_core *core);
/* Returns the number of suspensions that are not over, including those that are only proposed. */
uint32_t gs_suspensions_open_count(const struct gs_core *core);
/* Returns the number of suspensions that have ever held. */
uint32_t gs_suspensions_held_count(const struct gs_core *core);

/* suspension_check.c has the invariants that check.c describes. */
bool gs_suspensions_are_counted(const struct gs_core *core);
bool gs_suspensions_have_one_vote(const struct gs_core *core);
bool gs_suspension_is_obeyed(const struct gs_core *core);

/* suspension_drive.c writes this node's steps. Functions that return an int return 0 or an error that is fatal to the
 * core. */
int gs_suspensions_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_suspensions_deadline(const struct gs_core *core);
/* Handles GS_COMMAND_SUSPEND. */
int gs_suspend_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* True if an operator's request to suspend the key would start a suspension now. */
bool gs_suspension_is_possible(const struct gs_core *core, const gs_public_key *key);
/* True if only a request with `force` would let this node propose or vote to suspend the key (earlier_votes.h). */
bool gs_suspension_needs_force(const struct gs_core *core, const gs_public_key *key);
/* These describe the open suspension of the key, or of any key for NULL. One that holds has precedence. The texts are
 * borrowed until the next step of the core, or are copied into the report's arena. */
struct gs_suspension_report gs_suspension_describe(const struct gs_core *core, const gs_public_key *key);
struct gs_suspension_report gs_suspension_report(struct gs_report *report, const gs_public_key *key);

#endif

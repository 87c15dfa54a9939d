/* Decides which member may draw an aggregate's grants (include/globalstate/rights.h), and which one may create its home
 * record (node/core/home/home.h). Both are safe only if, of any two members that act on one aggregate, one has applied
 * what the other did. In this file, to *act* is to draw or to create a record.
 *
 * The members are the present origins of all keys that count (gs_joining_counts), including this node's. An aggregate's
 * *keeper* (designated owner) is the member whose key has the greatest hash with the aggregate's name (rendezvous
 * hashing). Nodes may see different members for a while, so each declares the set that it sees under a number: an event
 * of its own sets /sees of gs.member/KEY, and its numbers only grow. A node acts only under an *agreement* (n, S):
 *
 *   1. Each member of S, including the node, has declared S under the same number n in its newest applied declaration.
 *   2. All other known origins are closed (node/core/closing), so no further event of them can arrive.
 *
 * The name of a set includes the rule for drawing. Under the *fixed* rule, which version 0.2 implements, the keeper
 * draws. Under the *following* rule, the holder of the aggregate's home record draws, and the keeper draws only while
 * no origin holds that record. A change of the rule is therefore a new agreement, like a change of the members.
 *
 * Different agreements. Let a act under (n, S), and b under (m, T).
 *
 *   A. a is in T, and b in S. No member declares two sets under one number, so n and m differ. Let n < m. b has applied
 *      a's declaration of m. a acted while its newest number was n, which was earlier, so b has applied that act.
 *   B. a is not in T. If b knows of a, then a is closed, and b has applied all of a that counts. The same holds if a
 *      knows of b, which is then not in S, because otherwise b would have declared a. If neither knows of the other,
 *      no member is in both sets: its later declaration would depend on its earlier one, and so reveal a or b.
 *
 * The same agreement. There is one keeper, which settles the fixed rule. Under the following rule:
 *
 *   C. Only a keeper creates a record, and only while it has applied none that is held. By A and B it has applied every
 *      record that other keepers created before, so at most one is held at a time.
 *   D. The record is one right of a bounded counter. An origin draws only while it holds that right, and a transfer
 *      depends on all earlier events of its writer. So each holder has applied the draws of all earlier holders, and
 *      those that the keepers made before the record was created.
 *   E. The keeper draws again only after it has applied the event that ended the record, and so the holders' draws.
 *   F. A node whose disk was lost, restored or copied continues under a new origin, which holds nothing. It inherits a
 *      record only after the old origin is closed, when it has applied all of that origin that counts.
 *
 * While a member is drained, one other member acts for it (node/core/drain/drain.h). That member is subject to the same
 * agreement, so A and B hold for it. Successive actors have applied each other's acts, so they count as one in C to F.
 *
 * The closed origin of a suspended region (node/core/closing/suspension.h) stays in the set, and declares nothing. Its
 * heir acts for it in the same way. The region's next origin changes the set, like any new incarnation.
 *
 * The argument does not cover sets without a common member. They arise if regions ran with trust files that do not name
 * each other, or if all members start anew with empty disks and the old data returns later, from a backup or a retired
 * region. If both sets drew one grant, the batch that arrives second is quarantined (receive/rights.c).
 *
 * An incarnation that has closed an earlier one on an operator's confirmation (closing/confirm.h) goes by that one's
 * origin in the name of a set. It has applied all that the earlier one drew and declared, so the two are one member in
 * the argument above, and the declaration of an unreachable member remains valid.
 *
 * During a change. Until the next agreement, a goes on acting under its last one, (n, S), if every set that it has
 * declared since has the same rule. As a keeper, it acts only on aggregates whose keeper is the same origin in S and in
 * all of these sets. A still holds: if b becomes the keeper under (m, T), a stopped before it declared T, and b has
 * applied that declaration. D does not depend on the members. Only the process that saw the agreement may go on.
 *
 * The members of a cluster declare their set at the start. A single node declares it when it first needs to. */
#ifndef GS_NODE_CORE_KEEPERS_H
#define GS_NODE_CORE_KEEPERS_H

#include <globalstate/aggregate.h>

struct gs_cell;
struct gs_core;
struct gs_origin_state;
struct gs_update;

enum { GS_KEEPERS_LOOK_MS = 500 };

struct gs_keeper {
    /* The origin that is responsible for turning the aggregate's grants into rights; NULL if it cannot be determined
     * yet. */
    const struct gs_origin_state *origin;
    bool is_agreed; /* this node's log has an agreement on the current members */
    bool draws;     /* `origin` may turn grants into rights now, according to this node's log */
    bool soon;      /* `draws` is true, or should be soon because the members that must still agree are reachable */
    /* Grants are, or soon will be, turned into rights by the holder of the aggregate's home record instead of a fixed
     * member. */
    bool follows;
    char why[160];       /* if `draws` is false, the reason for an error message: "region X …" */
    const char *awaited; /* the region that `why` names, or NULL; valid during this step of the core */
};

/* Finds the member that may draw the aggregate's grants, that is, turn them into spendable rights. Blocks on the store
 * if the aggregate's home record is not in memory. */
void gs_keeper_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id, struct gs_keeper *ret_keeper);
/* Finds the aggregate's designated owner, the member that is chosen by hashing the aggregate's name, regardless of its
 * current home. `*keeper` must be zeroed, or hold a result from the same step of the core. Reusing a result skips the
 * expensive check that all members agree on the membership. */
void gs_keeper_find_designated(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                               struct gs_keeper *keeper);
/* True if hashing the aggregate's name selects this node as its designated owner, both before and after any change of
 * the members that is under way. Does not check that the members agree on the membership. */
bool gs_keeper_is_own_key(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if all members have declared the same membership in the log and all other origins are closed, or if this node is
 * the only member. */
bool gs_keepers_are_agreed(const struct gs_core *core);
/* False while the first agreement needs a region that has written no event, because there is no majority (joining.h) or
 * an origin is not closed. `why` in `*ret_keeper` then has the reason. Nobody could draw a grant until that region
 * starts, so the `initial` value of a bounded counter is a plain increment, which can count once in each region. */
bool gs_keepers_can_begin(const struct gs_core *core, struct gs_keeper *ret_keeper);
/* True if this node is the only member of the cluster. */
bool gs_keepers_is_alone(const struct gs_core *core);
/* Makes the next tick write this node's view of the cluster membership to the log, if that has not happened yet. */
void gs_keepers_want(struct gs_core *core);
/* True if this node may now take rights from the pools of the aggregate's bounded counters. */
bool gs_keeper_is_self(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* Call for each applied delta. Schedules a check that the members agree on the membership, if the delta has the first
 * grant or changes a gs.member aggregate. */
void gs_keepers_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_delta *delta);
/* Writes this node's view of the cluster membership to the log if it has changed, and checks whether all members agree.
 * Returns 0 or an error that is fatal to the core. */
int gs_keepers_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_keepers_deadline(const struct gs_core *core);

/* Records that this node needs the regions to agree on their members. */
void gs_keepers_request_agreement(struct gs_core *core);
/* Records that a deleted bounded counter still has a pool, which another region is responsible for emptying. When the
 * members next agree on a new membership, this node checks whether it has become responsible. */
void gs_keepers_note_unspent_pool(struct gs_core *core);

#endif

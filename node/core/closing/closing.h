/* Identities that end: incarnations of a key that have given way to a later one, and regions that an operator has
 * retired. Their origins are *closed* at one last seq, the same at every node, by decisions in the log alone.
 *
 * Decisions are events on aggregates of the node's own (only `internal` writes touch them):
 *   proposal    sets /closing of gs.origin/ORIGIN to the last seq that its writer has of the origin
 *   closing     sets /closed of gs.origin/ORIGIN to the final seq; by the writer of a proposal, later
 *   retirement  sets /heir of gs.member/KEY to the key (hexadecimal) of the region that inherits
 *
 * Who may: a later incarnation of the same key may propose to close an earlier one (it alone knows that the life has
 * ended), the heir of a retired key its origins, and the driver of a suspension those of its region (suspension.h).
 *
 * How it goes. Who has applied a proposal takes nothing more of the origin, but for what a batch of another region that
 * it has received depends on. A member *votes* by its first batch that depends on the proposal: what it depends on of
 * the origin by then is what the member brings into the closing. When every live member has voted, the proposer's next
 * batch depends on all that anybody has, so nothing further can come to be depended on: its closing names what it has
 * applied of the origin as the final seq. Any node checks that: a closing is a function of what its batch depends on.
 * (The argument, and the corner cases: gossip/CLOSING.md.) An operator's confirmation can replace the votes
 * (confirm.h).
 *
 * Beyond the final seq nothing of the origin is taken, by anybody: not the batches, nor what depends on them. They are
 * held, with GS_EENDED, for people. Its writer inherits: rights of bounded counters pass to it (takeover.c).
 *
 * A live member is a key that is trusted and neither revoked nor retired. A key in the trust file that never runs puts
 * every closing off: it may have been given some of the origin, for all that anybody knows. */
#ifndef GS_NODE_CORE_CLOSING_H
#define GS_NODE_CORE_CLOSING_H

#include "gossip/batch.h"
#include "gossip/trust.h"
#include "node/model/internal_types.h"

struct gs_core;
struct gs_origin_state;
struct gs_peer_state;
struct gs_update;

/* The first batch of `by` that depends on the proposal ends at `seq`. */
struct gs_vote {
    gs_origin by;
    uint64_t seq;
};

struct gs_proposal {
    gs_origin of; /* to be closed */
    gs_origin by; /* who proposes, with its event `seq` */
    uint64_t seq;
    gs_hlc clock;
    struct gs_vote *votes; /* owned */
    uint32_t vote_count, vote_capacity;
    bool over; /* it has led to a closing: votes that come later are not noted */
};

struct gs_closed {
    gs_origin of;
    gs_origin by; /* who has closed it with its event `seq`, and inherits */
    uint64_t seq;
    uint64_t final;
};

struct gs_retired {
    gs_public_key key, heir;
    gs_origin by; /* decided by its event `seq` */
    uint64_t seq;
};

/* What a batch depends on: all that its origin had applied. `head` NULL: all that is applied here. */
struct gs_past {
    const struct gs_origin_state *origin;
    const struct gs_batch_head *head;
};

/* closing.c */
const struct gs_closed *gs_closing_find(const struct gs_core *core, const gs_origin *origin);
/* True if somebody has proposed to close the origin, or has closed it. */
bool gs_closing_begun(const struct gs_core *core, const gs_origin *origin);
/* Whether a verified batch may be taken: 0; GS_EBUSY: not for now, its origin is being closed, or this region is
 * retired and closed itself; GS_EENDED: it lies, or depends on something, beyond where an origin was closed. */
int gs_closing_takes(const struct gs_core *core, const struct gs_batch_head *head);
/* False while nothing more of the origin would be taken. */
bool gs_closing_wants(const struct gs_core *core, const gs_origin *origin);
/* Whether what a batch decides is borne out by what it depends on: 0, GS_ECLOSING. */
int gs_closing_check(const struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                     const struct gs_event *events);
/* What our log has of the origin beyond `seq`, and what depends on it, is to be taken out (gs_cut) and written again by
 * this node: nobody else has it, nor will. Not if the log is truncated, unless `by` acts for a suspension. */
void gs_closing_abandon(struct gs_core *core, const gs_origin *by, const gs_origin *origin, uint64_t seq);
/* What a batch decides is not borne out: because a life that it closes goes on beyond the final seq here, on a disk
 * that was thought lost? Then that is given up (gs_closing_abandon). */
void gs_closing_overtaken(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head,
                          const struct gs_event *events);
/* Takes note of what an event decides. `by` is the origin that wrote it. */
void gs_closing_apply(struct gs_core *core, const gs_origin *by, const struct gs_event *event);
/* Takes note of what a batch of `origin` depends on, after that has advanced. */
void gs_closing_vote(struct gs_core *core, const struct gs_origin_state *origin, const struct gs_batch_head *head);
/* True if the key does not count any more: the log has a decision that it is retired, or it has been rotated and its
 * successor has written. */
bool gs_closing_is_ended(const struct gs_core *core, const gs_public_key *key);
/* True if the key has been rotated, and its successor has written. */
bool gs_closing_is_succeeded(const struct gs_core *core, const gs_public_key *key);
/* True if an origin of our own key is to be closed by another key. */
bool gs_closing_is_handed_on(const struct gs_core *core);
/* True if the log has a decision that the key is retired. */
bool gs_closing_is_retired(const struct gs_core *core, const gs_public_key *key);
/* True if the vector covers the decision to retire the key. */
bool gs_closing_has_retirement(const struct gs_core *core, const struct gs_vector *vector, const gs_public_key *key);
/* True if the key has ended and all that it ever wrote is closed. */
bool gs_closing_is_over(const struct gs_core *core, const gs_public_key *key);
/* True if a link is of no more use, since its peer's key, or ours, is over: once the peer knows that, or has had time
 * to hear of it. */
bool gs_closing_ends_link(const struct gs_core *core, const struct gs_peer_state *peer);
/* True if the origin `heir` may take over what `origin` held: it has closed it, or has closed who did, and so on. */
bool gs_closing_inherits(const struct gs_core *core, const gs_origin *origin, const gs_origin *heir);
void gs_closing_close(struct gs_core *core);

/* closing_proof.c: the conditions of a closing, for who checks one and for who writes one. */
/* The seq of `origin` that a past has. */
uint64_t gs_past_seq(const struct gs_core *core, const struct gs_past *past, const gs_origin *origin);
/* True if the key is neither revoked nor ended in the past. */
bool gs_proof_is_live(const struct gs_core *core, const struct gs_past *past, const struct gs_trust_entry *trusted);
/* True if `by` may propose to close `of`. */
bool gs_proof_may_propose(const struct gs_core *core, const struct gs_past *past, const struct gs_origin_state *by,
                          const struct gs_origin_state *of);
/* True if the origin of `proposal` is not closed yet, and no other proposal has precedence. */
bool gs_proof_is_uncontested(const struct gs_core *core, const struct gs_past *past,
                             const struct gs_proposal *proposal);
/* True if `proposal` may end in a closing. */
bool gs_proof_is_complete(const struct gs_core *core, const struct gs_past *past, const struct gs_proposal *proposal);
/* True if all who are asked have voted on somebody else's proposal, and none of them has the origin beyond `*ret_seq`,
 * while we do: by rule 2 (gossip/CLOSING.md) nobody will ever take that, nor what depends on it. */
bool gs_proof_is_orphaned(const struct gs_core *core, const struct gs_proposal *proposal, uint64_t *ret_seq);

/* closing_keep.c: into a checkpoint, and back: GS_EFORMAT. */
void gs_closing_write(const struct gs_core *core, struct gs_buffer *out);
int gs_closing_read(struct gs_core *core, struct gs_reader *reader);
/* closing.c: marks the origins that what was read is about. */
void gs_closing_restored(struct gs_core *core);

/* An heir uses the homes and rights of a closed origin from the closing on (gs_drain_actor). In the background,
 * takeover.c moves those that no request has needed. This note (metadata file) records that it has finished. */
#define GS_NOTE_TAKEOVER "takeover"

/* Schedules a walk if the delta gives rights to an origin from which this node inherits. */
void gs_takeover_notice(struct gs_core *core, const struct gs_delta *delta);
/* Takes the contents of GS_NOTE_TAKEOVER. Ignores them if they are damaged. */
void gs_takeover_recover(struct gs_core *core, struct gs_slice bytes);
/* After a closing, wakes the requests and timers that waited for it, and schedules a walk if this node inherits. */
void gs_takeover_review(struct gs_core *core);
/* Continues the walk. 0, or a failure of the core. */
int gs_takeover_tick(struct gs_core *core, struct gs_update *update);

/* closing_drive.c: proposes and closes what is this node's to close. Called as time passes. 0, or a failure of the
 * core. */
int gs_closing_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_closing_deadline(const struct gs_core *core);
/* True if `of` has our key, and a peer has lately reported another process with that key. */
bool gs_closing_may_be_a_rival(const struct gs_core *core, const struct gs_origin_state *of);
/* The region of another live member that is neither linked nor suspended, so that a closing may wait long for its vote;
 * or NULL. */
const char *gs_closing_find_unlinked(const struct gs_core *core);
/* Our own origin is to be closed: a new one begins, or this node stops taking writes. 0 or GS_ENOMEM. */
int gs_closing_end_self(struct gs_core *core);

/* What one change of an event decides. */
struct gs_closing_decision {
    enum {
        GS_DECIDES_NOTHING,
        GS_DECIDES_PROPOSAL,
        GS_DECIDES_CLOSING,
        GS_DECIDES_RETIREMENT,
        GS_DECIDES_SUSPENSION,
        GS_DECIDES_LEASE
    } kind;
    gs_origin of;
    uint64_t final;
    bool is_confirmed; /* a closing on an operator's word */
    gs_public_key key, heir;
    uint32_t step; /* of the suspension of `key` that the event `final` of `of` has proposed */
};

/* Decodes the proposal, closing, retirement or step of a suspension that a change contains, if any. */
struct gs_closing_decision gs_closing_read_change(const struct gs_event_change *change);
/* The proposal of `by` to close `of`, or NULL. */
const struct gs_proposal *gs_closing_find_proposal(const struct gs_core *core, const gs_origin *of,
                                                   const gs_origin *by);

/* Schedules another walk of takeover.c if the last one skipped rights, which a drain may have stopped lending. */
void gs_closing_resume_lent_rights(struct gs_core *core);
/* True if every closing that this node's origin has written is stored. It can then use all that it inherits. */
bool gs_closing_are_own_stored(const struct gs_core *core);
/* Records a peer's report that another process with this node's key is running. */
void gs_closing_note_rival(struct gs_core *core);
/* Returns the most recently closed origin. There must be one. */
const struct gs_closed *gs_closing_latest(const struct gs_core *core);
/* Returns the number of closed origins. */
uint32_t gs_closing_closed_count(const struct gs_core *core);
/* True if the closing of some origin has been proposed. */
bool gs_closing_has_proposals(const struct gs_core *core);
/* True if this node's current origin is being closed, and so must write nothing more. */
bool gs_closing_has_ended_self(const struct gs_core *core);

#endif

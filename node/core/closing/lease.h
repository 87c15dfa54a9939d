/* The lease that peers grant a region which may be suspended automatically (suspension.h), and its fence.
 *
 * A region declares its period (GS_SUSPEND_AFTER) in /suspendAfter of its gs.member aggregate. It regularly asks all
 * peers for a lease, and any one grant suffices. A peer grants it once it stores the region's log as of the request,
 * and then does not vote to suspend the region for the whole period. The region counts nine tenths of the period from
 * the request, on both its monotonic clock and its wall clock, since only the latter counts the sleep of a machine.
 *
 * A region without a lease is *fenced*, and so is one that has applied its own suspension. It acknowledges no write
 * that needs a home, spends rights, renews an aggregate or changes a definition. No write waits for a lease. Safety
 * does not depend on this module, which only limits the acknowledged writes that a suspension can lose.
 *
 * An isolated region (isolation.h) is fenced too. While its lease lasts, no other region has its homes, so it still
 * acknowledges the writes that it has accepted, replays them, and serves reads of the newest state. */
#ifndef GS_NODE_CORE_CLOSING_LEASE_H
#define GS_NODE_CORE_CLOSING_LEASE_H

#include "gossip/ask_message.h"
#include "gossip/trust.h"

struct gs_command;
struct gs_core;
struct gs_event;
struct gs_peer_state;
struct gs_update;

#define GS_PEER_LEASE_FIELD "suspendAfter"

/* Returns the period that the key has declared in the log, in milliseconds, or 0. */
uint64_t gs_peer_lease_declared_ms(const struct gs_core *core, const gs_public_key *key);
/* Returns the period that applies to this node: the one that it has declared, or 0 with fewer than three members. */
uint64_t gs_peer_lease_period_ms(const struct gs_core *core);
/* Returns the period that this node should declare now. It is 0 unless the cluster is able to suspend a region. */
uint64_t gs_peer_lease_wanted_ms(const struct gs_core *core);
/* True if the member has lately responded to a ping, over any path. A link that works in one direction is not enough.
 */
bool gs_peer_lease_responds(const struct gs_core *core, const gs_public_key *key);
/* Returns how much longer a lease can last that this process, or an earlier one, has granted the member. */
uint64_t gs_peer_lease_granted_ms(const struct gs_core *core, const gs_public_key *key);

/* True while this node has an unexpired lease. */
bool gs_peer_lease_is_held(const struct gs_core *core);
/* True if this node has applied its own suspension, which is not over, or waits to return from it (failure.h). */
bool gs_peer_lease_is_suspended(const struct gs_core *core);
/* True if this node is fenced for lack of a lease or by its suspension, so that another region may have its homes. */
bool gs_peer_lease_has_lapsed(const struct gs_core *core);
/* True in that case, and while this node is isolated. */
bool gs_peer_lease_is_fenced(const struct gs_core *core);
/* True while gs_peer_lease_lift_fence is in effect. */
bool gs_peer_lease_is_lifted(const struct gs_core *core);
/* Returns why a region that is not suspended is fenced, as a static clause that follows "because". */
const char *gs_peer_lease_explain_silence(const struct gs_core *core);
/* Lets this node continue without a lease until it is next granted one, or is reloaded. It must not be suspended. */
void gs_peer_lease_lift_fence(struct gs_core *core);
/* Sets `problem` to the reason for the fence, and returns GS_EDRAINING, on which clients try another region. */
int gs_peer_lease_refuse(struct gs_core *core, struct gs_problem *problem);
/* True if the delta spends or transfers rights of a bounded counter. */
bool gs_delta_spends(const struct gs_delta *delta);
/* True if the return from a suspension would discard one of the command's writes, whatever it changes. */
bool gs_peer_lease_is_needed(const struct gs_core *core, const struct gs_command *command);
/* Fails a write command as uncertain if it needed the lease, and the lease has lapsed since. */
void gs_peer_lease_check_response(const struct gs_core *core, struct gs_command *command);
/* Returns the number of requests that the fence has rejected. */
uint64_t gs_peer_lease_refused_count(const struct gs_core *core);

/* Call when the core starts. */
void gs_peer_lease_start(struct gs_core *core);
/* The declaration of a period counts as the first lease. Call the first function when this node has written one, and
 * the second when it applies one. */
void gs_peer_lease_note_declared(struct gs_core *core, uint64_t period_ms);
void gs_peer_lease_notice(struct gs_core *core, const gs_origin *by);
void gs_peer_lease_message(struct gs_core *core, struct gs_peer_state *peer, const struct gs_lease_word *word,
                           struct gs_update *update);
int gs_peer_lease_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_peer_lease_deadline(const struct gs_core *core);

#endif

/* Messages for one member, over its link or else through other members (gossip/FORMAT.md, "Relays").
 *
 * If a member's link is missing, silent, or late in responding to a ping, this node searches for a path to the member.
 * While it has one, the member has a *relayed peer*: a gs_peer_state that is not in `core->peers`, and that has the
 * member's version vector, round trip and confirmations like a link. Code that needs something from a member finds it
 * with gs_relay_peer and sends with gs_relay_send, and need not distinguish the two. Only code that is about the
 * connection itself uses gs_members_link.
 *
 * A relayed message was signed by the member for this node, is delivered at most once, and was sent within the last few
 * seconds. It may be lost, so requests are repeated. To relay another kind of message, list it in take_relayed
 * (sync.c).
 *
 * Pointers to peers are valid until the end of the step. */
#ifndef GS_NODE_CORE_PEERS_RELAY_H
#define GS_NODE_CORE_PEERS_RELAY_H

#include "node/core/peers/members.h"
#include "node/core/peers/peer.h"

/* Returns the member's link if it works, else its relayed peer, else its failing link or NULL. */
struct gs_peer_state *gs_relay_peer(const struct gs_core *core, const gs_public_key *key);
/* True if the member's messages arrive, over any path. */
bool gs_relay_reaches(const struct gs_core *core, const gs_public_key *key);
/* The same, but also false while the status shows no path to the member. A relayed message counts for some time after
 * its sender has died, so use this before a change that every region must take part in. */
bool gs_relay_surely_reaches(const struct gs_core *core, const gs_public_key *key);
/* True unless the link or path is silent, or its response to a ping is overdue. `peer` may be NULL. */
bool gs_relay_works(const struct gs_core *core, const struct gs_peer_state *peer);
/* Returns the monotonic time until which a request should wait for a path to a member whose link has just failed. It is
 * in the past otherwise. */
uint64_t gs_relay_search_end(const struct gs_core *core, const gs_public_key *key);
/* These list the links, and then the relayed peers. A member whose link is failing may have both. */
uint32_t gs_relay_peer_count(const struct gs_core *core);
struct gs_peer_state *gs_relay_peer_at(const struct gs_core *core, uint32_t index);
/* Returns the link or the relayed peer with this id, or NULL. */
struct gs_peer_state *gs_relay_find(const struct gs_core *core, gs_peer id);

/* Returns the last event that `origin`, the peer's own, had stored when the peer sent its latest message. */
uint64_t gs_relay_sent_after(const struct gs_peer_state *peer, const gs_origin *origin);

/* Sends a message to a link or a relayed peer. Takes the buffer's contents, even on failure. */
void gs_relay_send(struct gs_core *core, struct gs_peer_state *peer, enum gs_lane lane, struct gs_buffer *message,
                   struct gs_update *update);
/* Like gs_relay_send, for a request. A ping follows if there can be another path, so that a silent failure is noticed
 * within the request's time. Sends nothing to a relayed peer whose link works. */
void gs_relay_ask(struct gs_core *core, struct gs_peer_state *peer, enum gs_lane lane, struct gs_buffer *message,
                  struct gs_update *update);
/* Frees what this module holds for a member. */
void gs_relay_forget(struct gs_core *core, struct gs_member_entry *entry);

#endif

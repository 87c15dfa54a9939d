/* Keys that are trusted, but have not joined the cluster yet.
 *
 * A key *joins* with its first event. Its region writes that event only when it has caught up. Until then the key is
 * *pending*: the members choose feature levels and designated owners without it.
 *
 * Only an *established* node regards keys as pending. Otherwise both sides of a cluster that first starts partitioned
 * would go on without the other. A key is established by its own events:
 *
 *   - It has declared a set of members (keepers.h). The first such set has all keys that it trusts, or a *majority*.
 *   - It has set /established of gs.member/KEY with its feature level. It does so if it is the only member, or if
 *     another key was established before its own first event.
 *
 * So every established key descends from more than half of the keys of some trust file. Two such groups have a common
 * key, unless their trust files differ. A region that has lost its store can be in both groups, as two origins. A node
 * cannot tell either case from a launch, so it acts on what evidence it has: there is no majority while the witness
 * shows that its own events are missing, or while a region that has had a link may have events that it lacks.
 *
 * Closings, starts and retention still wait for a pending key. Its region may have events that this node cannot know
 * of, and a node that was restored from an old backup would otherwise close its origin without the later members. */
#ifndef GS_NODE_CORE_PEERS_JOINING_H
#define GS_NODE_CORE_PEERS_JOINING_H

#include "gossip/trust.h"

#define GS_ESTABLISHED_FIELD "established"

enum { GS_JOINING_ARRIVAL_MS = 5000 /* a member that connects is expected to write within this time */ };

struct gs_core;
struct gs_peer_state;

/* True if this node has applied an event of the key. */
bool gs_joining_has_written(const struct gs_core *core, const gs_public_key *key);
/* True if this node is established, and has applied no event of the key. */
bool gs_joining_is_pending(const struct gs_core *core, const gs_public_key *key);
/* True if the key belongs to another member (gs_stable_counts) and is not pending. */
bool gs_joining_counts(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* Returns the region of a member that has written no event and is not pending, or NULL. */
const char *gs_joining_find_awaited(const struct gs_core *core);
/* True if another member has written an event. */
bool gs_joining_has_others(const struct gs_core *core);
/* True if this node and the members that have written events may agree on the first membership without the others. */
bool gs_joining_has_majority(const struct gs_core *core);
/* True if a member without events has just connected, and completes a majority or adds to it. */
bool gs_joining_is_arriving(const struct gs_core *core);
/* Call when the peer has reported its version vector. */
void gs_joining_note_vector(struct gs_core *core, const struct gs_peer_state *peer);
/* True if this node's next declaration of its feature level must set GS_ESTABLISHED_FIELD. */
bool gs_joining_must_establish(const struct gs_core *core, bool is_alone);
/* True while this node must not write its key's first event, because it is catching up. A region that may be
 * suspended also withholds the first event of a new incarnation. */
bool gs_joining_must_wait(const struct gs_core *core);

#endif

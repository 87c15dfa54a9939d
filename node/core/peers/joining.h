/* Keys that are trusted, but have not joined the cluster yet.
 *
 * A key *joins* with its first event. Its region writes that event only when it has caught up. Until then the key is
 * *pending*: the members choose feature levels and designated owners without it.
 *
 * Only an *established* node regards keys as pending. Otherwise both sides of a cluster that first starts partitioned
 * would go on without the other. A key is established by its own events:
 *
 *   - It has declared a set of members (keepers.h), which at first requires an event of every key that it trusts.
 *   - It has set /established of gs.member/KEY with its feature level. It does so if it is the only member, or if
 *     another key was established before its own first event.
 *
 * So every established key descends from regions that had events of all keys in their trust files. There are two such
 * groups only if their trust files did not name each other.
 *
 * Closings, starts and retention still wait for a pending key. Its region may have events that this node cannot know
 * of, and a node that was restored from an old backup would otherwise close its origin without the later members. */
#ifndef GS_NODE_CORE_PEERS_JOINING_H
#define GS_NODE_CORE_PEERS_JOINING_H

#include "gossip/trust.h"

#define GS_ESTABLISHED_FIELD "established"

struct gs_core;

/* True if this node has applied an event of the key. */
bool gs_joining_has_written(const struct gs_core *core, const gs_public_key *key);
/* True if this node is established, and has applied no event of the key. */
bool gs_joining_is_pending(const struct gs_core *core, const gs_public_key *key);
/* True if the key belongs to another member (gs_stable_counts) and is not pending. */
bool gs_joining_counts(const struct gs_core *core, const struct gs_trust_entry *trusted);
/* True if this node's next declaration of its feature level must set GS_ESTABLISHED_FIELD. */
bool gs_joining_must_establish(const struct gs_core *core, bool is_alone);
/* True while this node must not write its key's first event, because it is catching up. A region that may be
 * suspended also withholds the first event of a new incarnation. */
bool gs_joining_must_wait(const struct gs_core *core);

#endif

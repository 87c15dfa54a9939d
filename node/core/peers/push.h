/* Pushes this node's stored batches to every peer that has the preceding events. Under load, the batches of several
 * commits leave in one message (node/core/log/beat.h), of which a peer verifies only the last signature. */
#ifndef GS_NODE_CORE_PEERS_PUSH_H
#define GS_NODE_CORE_PEERS_PUSH_H

struct gs_core;
struct gs_group;
struct gs_update;

/* Adds this node's batches of a stored commit, which must have some, to the next push. */
int gs_push_add(struct gs_core *core, const struct gs_group *group, struct gs_update *update);
/* Pushes at once. Call it before comparing what this node and a peer have stored. */
int gs_push_flush(struct gs_core *core, struct gs_update *update);
/* Pushes if the delay has ended, and asks the peers to do so if something here has begun to wait for them. */
int gs_push_step(struct gs_core *core, struct gs_update *update);

#endif

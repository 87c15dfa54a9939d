/* A bootstrap's stage (stage.h) behind the store's thread: what the core hands out is kept, then installed. One loop.
 */
#ifndef GS_NODE_SERVE_STAGER_H
#define GS_NODE_SERVE_STAGER_H

#include "node/core/core.h"
#include "node/store/thread/store_thread.h"

struct gs_stager;

/* `installed` is called on the loop, once for each install. `path` is copied, and `cluster` is borrowed. */
struct gs_stager *gs_stager_new(const char *path, const gs_cluster *cluster,
                                void (*installed)(void *context, int error), void *context);
/* Nothing of it may be on a store's thread. NULL is allowed. */
void gs_stager_free(struct gs_stager *stager);

/* Takes the core's summaries of the staged states. Call it before an install is carried out. */
void gs_stager_take_staged(struct gs_stager *stager, struct gs_core *core);
/* Returns those summaries, which the store's thread may be reading, so they must not be changed. They are emptied when
 * the install ends, and by gs_stager_load. */
struct gs_staged *gs_stager_staged(struct gs_stager *stager);
/* Carries out what an update says of stages and an install. Returns true if it has taken an install, which is only read
 * until `installed` is called. */
bool gs_stager_carry_out(struct gs_stager *stager, struct gs_store_thread *store, struct gs_update *update);
/* Removes the file of an abandoned transfer once the core has events, because no erasure would reach it. */
void gs_stager_follow(struct gs_stager *stager, const struct gs_core *core);
/* True if a write or the install has failed, and no call is left on the store's thread. The cause has been logged. The
 * owner must then replace the core and call gs_stager_load, so that the transfer continues with what the file has. */
bool gs_stager_has_failed(const struct gs_stager *stager);
/* Steps a recovered core, not started yet, with the file's records. If a transfer is unfinished, that core serves no
 * state until it has caught up with a peer. If the core is not empty, the file is removed. */
void gs_stager_load(struct gs_stager *stager, struct gs_core *core);
/* The path of the stage, which is borrowed from the stager. */
const char *gs_stager_path(const struct gs_stager *stager);

#endif

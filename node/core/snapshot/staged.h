/* The verified aggregates of a snapshot that is being loaded (bootstrap.h): their hashes, and a summary of each
 * (staged_state.h). The core that begins with the snapshot restores them as evicted, as a start would. */
#ifndef GS_NODE_CORE_STAGED_H
#define GS_NODE_CORE_STAGED_H

#include "node/base/table.h"
#include "node/core/digest/digest_tree.h"

struct gs_core;

/* The tree has one leaf for each state. */
struct gs_staged {
    struct gs_digest_tree tree;
    struct gs_table states; /* struct gs_staged_state; owned */
};

/* An empty one; with the same key and secret as `like`. */
struct gs_staged gs_staged_like(const struct gs_staged *like);
void gs_staged_close(struct gs_staged *staged);

/* Takes one out, if it is there. */
void gs_staged_remove(struct gs_staged *staged, const gs_digest_path *path, struct gs_slice name);
/* A core without cells begins with all of them, kept at `position`. Returns 0, GS_EINVAL if it has cells,
 * GS_ECORRUPT or GS_ENOMEM. */
int gs_staged_restore(struct gs_core *core, const struct gs_staged *staged, uint64_t position);
/* Moves all of `from`, which is empty afterwards. */
int gs_staged_merge(struct gs_staged *staged, struct gs_staged *from);

#endif

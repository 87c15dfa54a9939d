/* What a node does about the sealed files when it opens its store. */
#ifndef GS_NODE_SPLIT_START_H
#define GS_NODE_SPLIT_START_H

#include "node/split/region.h"

/* Completes the store of a new successor that an earlier release has left, and then returns the result of
 * gs_split_directory_claim. With a rejected directory, a node would lose files or continue the predecessor's
 * incarnation.
 */
int gs_split_prepare_successor(struct gs_split_region *region, struct gs_problem *problem);

/* Calls gs_split_prepare_successor if no node has written to the successor. Only the URL and the two directories of
 * `settings` are used. For GS_ECLUSTER, the problem's field is GS_SHARD.
 *
 * If no split is in progress, it tries to delete the files of an interrupted --seal, which erasures would not reach. */
int gs_split_prepare_start(struct gs_store *store, const struct gs_split_state *state,
                           const struct gs_split_settings *settings, struct gs_problem *problem);

#endif

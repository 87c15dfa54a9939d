/* What a node does about the sealed files when it opens its store. */
#ifndef GS_NODE_SPLIT_START_H
#define GS_NODE_SPLIT_START_H

#include "node/store/split.h"

#include <globalstate/error.h>

/* Returns GS_ECLUSTER if the store is a new successor whose files --become did not install in `data_dir`. The node
 * would otherwise lose those files, or continue the predecessor's incarnation. May also return an error of the store.
 *
 * If no split is in progress, it tries to delete the files of an interrupted --seal, which erasures would not reach. */
int gs_split_prepare_start(struct gs_store *store, const struct gs_split_state *state, const char *data_dir,
                           struct gs_problem *problem);

#endif

/* The events that an origin has written again after a suspension (node/core/origins/merged.h). The API shows such a
 * copy under the id of its original. */
#ifndef GS_NODE_MODEL_MERGED_RUNS_H
#define GS_NODE_MODEL_MERGED_RUNS_H

#include <globalstate/merges.h>

/* Such events take an aggregate past the versions that included a listed write. */
#define GS_SKIP_EVENT_TYPE "gs.version.skipped"

#endif

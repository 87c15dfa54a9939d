/* A return from a suspension moves the events that it merges behind those of other regions. A version that the region
 * served before its return can then name another state (gossip/CLOSING.md, "Merging the removed events"). */
#ifndef GS_NODE_HISTORY_RENUMBERED_H
#define GS_NODE_HISTORY_RENUMBERED_H

#include "node/history/past.h"

/* Returns 1 if a return of `past->region` may have given `version` to another state; 0 if not; or an
 * error of the reader. It reads the aggregate's later events, unless the region has never merged any. */
int gs_past_is_renumbered(const struct gs_past *past, struct gs_slice type, struct gs_slice id, uint64_t version);

#endif

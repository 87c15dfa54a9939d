/* Which events are merged copies of others (gossip/CLOSING.md, "Merging the removed events").
 *
 * An origin that merges begins with an event that sets /merges of its gs.origin aggregate to the flat array
 * [origin, first seq, count, …]. Its following events stand for those events, in that order. A copy of a copy names the
 * first original. */
#ifndef GS_NODE_CORE_ORIGINS_MERGED_H
#define GS_NODE_CORE_ORIGINS_MERGED_H

#include "node/model/commands/origins.h"

struct gs_core;

#define GS_MERGES_FIELD "merges"
#define GS_MERGE_EVENT_TYPE "gs.origin.merging"

enum { GS_MERGED_RUNS_MAX = 4096, GS_FIRST_MERGED_SEQ = 2 };

/* Appends the value of GS_MERGES_FIELD. */
void gs_merged_write(const struct gs_merged_runs *runs, struct gs_buffer *out);
/* Reads what `origin` has declared into `arena`. A malformed value declares nothing. Returns 0 or GS_ENOMEM. */
int gs_merged_read(const struct gs_core *core, const gs_origin *origin, struct gs_arena *arena,
                   struct gs_merged_runs *ret_runs);
/* Replaces the event with its original if it is a copy. Returns 0 or GS_ENOMEM. */
int gs_merged_find_original(const struct gs_core *core, gs_origin *origin, uint64_t *seq);

#endif

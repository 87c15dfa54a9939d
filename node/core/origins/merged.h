/* Which events are merged copies of others (gossip/CLOSING.md, "Merging the removed events").
 *
 * An origin that merges begins with an event that sets /merges of its gs.origin aggregate to the flat array
 * [origin, first seq, count, …]. Its following events stand for those events, in that order. A copy of a copy names the
 * first original.
 *
 * Since release 0.7, that event also sets /keepsIds, and two kinds of *marker* can take the place of an event
 * that is not merged. The first lost write of the run that begins with the copy N sets /lostN to its offset in the run.
 * The first write that another region repeats sets /needs to the applied events, in the format of /merges. */
#ifndef GS_NODE_CORE_ORIGINS_MERGED_H
#define GS_NODE_CORE_ORIGINS_MERGED_H

#include "node/model/commands/origins.h"

struct gs_cell;
struct gs_core;

#define GS_MERGES_FIELD "merges"
#define GS_KEEPS_IDS_FIELD "keepsIds"
#define GS_LOST_FIELD_FORMAT "lost%llu"
#define GS_NEEDS_FIELD "needs"
#define GS_MERGE_EVENT_TYPE "gs.origin.merging"

enum { GS_MERGED_RUNS_MAX = 4096, GS_FIRST_MERGED_SEQ = 2, GS_MARKER_NAME_SIZE = 32 };

/* Appends the value of GS_MERGES_FIELD. */
void gs_merged_write(const struct gs_merged_runs *runs, struct gs_buffer *out);
/* Reads what `origin` has declared into `arena`. A malformed value declares nothing. */
void gs_merged_read(const struct gs_core *core, const gs_origin *origin, struct gs_arena *arena,
                    struct gs_merged_runs *ret_runs);
/* Replaces the event with its original if it is a copy. */
void gs_merged_find_original(const struct gs_core *core, gs_origin *origin, uint64_t *seq);

/* Call it for every cell that was changed or loaded. */
void gs_merged_follow(struct gs_core *core, const struct gs_cell *cell);
/* Returns the list of the merges that keep ids, which is valid until the next event is applied. */
const struct gs_merged_runs *gs_merged_list(const struct gs_core *core);
/* Returns a positive number that increases whenever that list changes. */
uint64_t gs_merged_version(const struct gs_core *core);

#endif

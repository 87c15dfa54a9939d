/* Turns the saved records of a suspension into the batches of one attempt to merge them (merge.h). Each record becomes
 * one batch, and each event keeps its place in it. Only merge.c uses this header. */
#ifndef GS_NODE_CORE_MERGE_MERGE_PLAN_H
#define GS_NODE_CORE_MERGE_MERGE_PLAN_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_core;

/* Begins a plan, which core->merge owns. It covers the records that no origin has merged yet, or none if
 * `only_lists`. Returns 0 or GS_EBUSY if the log still has the records, as after a crash before the cut. */
int gs_merge_plan_begin(struct gs_core *core, bool only_lists);
/* True if the plan has batches to write. */
bool gs_merge_plan_writes(const struct gs_core *core);
/* Appends the first batch of this node's origin, which declares the copies. */
int gs_merge_plan_announce(struct gs_core *core, struct gs_buffer *out);
/* Decides the fates of the next note's events, saves them in that note, and appends its batches. The note must be
 * stored before the batches. Returns 0, GS_ENOTFOUND after the last note, or the reason why a batch is invalid. An
 * event whose idempotency key cannot be read is omitted. With `may_wait`, the call instead returns GS_EBUSY, and can be
 * repeated. */
int gs_merge_plan_next(struct gs_core *core, bool may_wait, struct gs_buffer *out);
/* Ends the plan, if there is one. */
void gs_merge_plan_close(struct gs_core *core);

#endif

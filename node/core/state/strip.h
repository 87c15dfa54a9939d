/* Removes the values of erased aggregates from the records that the core holds outside the log: quarantined batches,
 * and the batches of a dropped fork branch that wait to be imported. Their metadata files are written again. */
#ifndef GS_NODE_CORE_STATE_STRIP_H
#define GS_NODE_CORE_STATE_STRIP_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_core;
struct gs_event;

/* If the log record contains values of erased aggregates, or data of erased subjects, appends a copy without them to
 * `out`, and sets `*ret_changed`. A record that cannot be decoded counts as unchanged. */
void gs_strip_with_subjects(const struct gs_core *core, struct gs_slice record, struct gs_buffer *out,
                            bool *ret_changed);
/* If a received record, whose decoded events are `events`, has values of erased foreign aggregates, replaces `*record`
 * with a copy in `arena` that lacks them. Returns 0 or an error of gs_record_strip. */
int gs_strip_foreign(const struct gs_core *core, const struct gs_event *events, uint32_t count, struct gs_arena *arena,
                     struct gs_slice *record);

#endif

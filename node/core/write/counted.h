/* Determines which `once` increments of a write were skipped because their names were already used. Responses omit
 * them. */
#ifndef GS_NODE_CORE_WRITE_COUNTED_H
#define GS_NODE_CORE_WRITE_COUNTED_H

#include "node/model/command.h"

struct gs_core;

/* Fills in `result->stored_ops` if the change has `once` increments, and `result->skipped` too unless `delta` is NULL.
 * `aggregate` is what the change is applied to. Results live in `arena`, the command's. 0 or GS_ENOMEM. */
int gs_counted_report(const struct gs_core *core, const struct gs_write_change *change,
                      const struct gs_aggregate *aggregate, const struct gs_delta *delta, struct gs_arena *arena,
                      struct gs_change_result *result);

/* Fills in `result->skipped` by comparing the `count` ops of `result->stored_ops` with the delta that they became. Uses
 * no core, so any thread that owns the command may call it. 0 or GS_ENOMEM. */
int gs_counted_compare(uint32_t count, const struct gs_delta *delta, struct gs_arena *arena,
                       struct gs_change_result *result);

#endif

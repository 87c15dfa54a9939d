/* Determines which `once` increments of a write were skipped because their names were already used. Responses omit
 * them. */
#ifndef GS_NODE_CORE_WRITE_COUNTED_H
#define GS_NODE_CORE_WRITE_COUNTED_H

#include "node/model/command.h"

struct gs_core;

/* Reports which of the change's `once` increments were skipped as duplicates; does nothing if it has no `once`
 * increments. Copies the operations to `result->stored_ops` and, unless `delta` is NULL, sets a flag for each in
 * `result->skipped`. `aggregate` is the change's target, and `arena` must be the command's. */
void gs_counted_report(const struct gs_core *core, const struct gs_write_change *change,
                       const struct gs_aggregate *aggregate, const struct gs_delta *delta, struct gs_arena *arena,
                       struct gs_change_result *result);

/* Flags in `result->skipped` the `once` increments that were skipped as duplicates: those among the `count` operations
 * of `result->stored_ops` that `delta` lacks. Any thread that owns the command may call it. */
void gs_counted_compare(uint32_t count, const struct gs_delta *delta, struct gs_arena *arena,
                        struct gs_change_result *result);

#endif

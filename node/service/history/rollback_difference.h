/* Lists what a rollback makes appear, disappear and change in one aggregate, for every field type.
 *
 * Only the fields that the plan's operations name are read. Timers and expiry times are never listed. */
#ifndef GS_NODE_SERVICE_HISTORY_ROLLBACK_DIFFERENCE_H
#define GS_NODE_SERVICE_HISTORY_ROLLBACK_DIFFERENCE_H

#include "node/history/rollback/rollback_plan.h"

/* Appends the JSON member "differences". Unless `bytes_max` is SIZE_MAX, "differencesOmitted" counts the items that do
 * not fit into that many bytes. */
void gs_rollback_write_differences(const struct gs_rollback_plan *plan, size_t bytes_max, bool omits_counters,
                                   struct gs_buffer *out);

#endif

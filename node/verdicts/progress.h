/* Encodes the validator's progress, which the core saves for a restart: how far the log is validated, and the
 * violations found. If the progress is lost, the validator scans the whole log again and finds the existing violation
 * records.
 *
 *   progress  := [1, clock, [cursor, ...], [violation, ...]]
 *   cursor    := [origin, seq, floor, [origin, seq, ...]]
 *   violation := [origin, seq, found_ms, compensates, state, findings] */
#ifndef GS_NODE_VERDICTS_PROGRESS_H
#define GS_NODE_VERDICTS_PROGRESS_H

#include "node/verdicts/sweep.h"
#include "node/verdicts/violation_set.h"

void gs_validator_progress_write(const struct gs_sweep *sweep, const struct gs_violation_set *violation_set,
                                 struct gs_buffer *out);
/* Decodes the validator's saved progress into `sweep` and `violation_set`, which must be empty, and must be closed
 * after an error. The violating events are read from `past`. Errors: GS_EFORMAT (malformed, or from another version),
 * GS_ECORRUPT, GS_EIO. */
int gs_validator_progress_read(struct gs_slice bytes, const struct gs_past *past, struct gs_sweep *sweep,
                               struct gs_violation_set *violation_set);

#endif

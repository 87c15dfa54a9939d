/* Encodes the validator's progress, which the core saves in a note: the sweep's position and the violations. It is
 * derived state. Without it, the validator sweeps the whole log and finds the existing violation records.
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
/* Decodes the progress into an empty sweep and violation set, reading the violating events from `past`. Close both
 * after an error: GS_EFORMAT (malformed, or from another version), GS_ECORRUPT, GS_EIO or GS_ENOMEM. */
int gs_validator_progress_read(struct gs_slice bytes, const struct gs_past *past, struct gs_sweep *sweep,
                               struct gs_violation_set *violation_set);

#endif

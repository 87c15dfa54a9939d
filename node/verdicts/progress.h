/* The judge's progress as bytes, which the core saves in a note: where the sweep stands, and the breaches. It is
 * derived state. Without it the judge sweeps the log from its beginning, and finds the verdicts that exist.
 *
 *   progress := [1, clock, [cursor, ...], [breach, ...]]
 *   cursor   := [origin, seq, floor, [origin, seq, ...]]
 *   breach   := [origin, seq, found_ms, compensates, state, findings] */
#ifndef GS_NODE_VERDICTS_PROGRESS_H
#define GS_NODE_VERDICTS_PROGRESS_H

#include "node/verdicts/breaches.h"
#include "node/verdicts/sweep.h"

void gs_progress_write(const struct gs_sweep *sweep, const struct gs_breaches *breaches, struct gs_buffer *out);
/* Fills an empty sweep and empty breaches; the events of the breaches are read from `past`. After an error both must be
 * closed. GS_EFORMAT: the bytes are not progress of this version. GS_ECORRUPT, GS_EIO, GS_ENOMEM. */
int gs_progress_read(struct gs_slice bytes, const struct gs_past *past, struct gs_sweep *sweep,
                     struct gs_breaches *breaches);

#endif

/* Operations that changed no visible value: see "Attempts and runners-up" in crdt/SEMANTICS.md. */
#ifndef GLOBALSTATE_ATTEMPTS_H
#define GLOBALSTATE_ATTEMPTS_H

#include <globalstate/delta.h>

/* A delta records no attempt with a longer value, because no rule of a schema limits it. */
enum { GS_ATTEMPT_BYTES_MAX = 1024 };

/* True if `change`, one of the delta's changes, only stores a second-best `max` or `min`. The delta also has it as an
 * attempt, and gs_delta_write_json omits it. */
bool gs_change_is_runner_up(const struct gs_change *change, const struct gs_delta *delta);

/* Appends the delta's attempts as a JSON array, in the format of gs_delta_write_json. */
void gs_attempts_write_json(const struct gs_delta *delta, struct gs_buffer *out);

#endif

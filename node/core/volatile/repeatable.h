/* Decides whether a write to volatile aggregates may carry an Idempotency-Key.
 *
 * No region records such a write, so a retry is carried out again. The key is accepted only if the second execution
 * leaves the state that the first one left. The decision depends on the request alone, never on the state. */
#ifndef GS_NODE_CORE_VOLATILE_REPEATABLE_H
#define GS_NODE_CORE_VOLATILE_REPEATABLE_H

#include "node/model/command.h"

/* Returns 0 if the write is idempotent. Otherwise returns GS_EVOLATILE, and the problem names the first operation that
 * is not. The problem's field is "Idempotency-Key": client libraries recognise it, and resend without a key. */
int gs_volatile_check_repeatable(const struct gs_write *write, struct gs_problem *problem);

#endif

/* A gateway without a loop, for tests of what calls it: a real replica core, stepped under a lock by whoever calls, on
 * a disk that is instantaneous.
 *
 * Aggregates (and lists) of the type "fault" are answered with what only a shell can produce: the id (for lists: the
 * cursor) "overloaded", "starting", "store", "shutdown", "memory" or "indexing" says what. The id "store-down" makes
 * gs_gateway_status tell of a store that is away, "stuck" of a loop that has not turned for a minute; "well" ends both.
 * "catching-up" begins a catch-up that never ends. */
#ifndef GS_TESTS_SUPPORT_FAKE_GATEWAY_H
#define GS_TESTS_SUPPORT_FAKE_GATEWAY_H

#include "node/runtime/gateway/gateway.h"

/* A gateway to a new, empty node of the region `region`, in a cluster of its own. NULL: it could not be made. */
struct gs_gateway *fake_gateway_new(const char *region, struct gs_shard shard);
void fake_gateway_free(struct gs_gateway *gateway);

/* For a test that submits from one thread. Submitted commands are queued until fake_gateway_release runs them. */
void fake_gateway_hold(struct gs_gateway *gateway);
size_t fake_gateway_held(const struct gs_gateway *gateway);
void fake_gateway_release(struct gs_gateway *gateway);
/* From now on, the process aborts if a write is submitted without gs_gateway_recall. */
void fake_gateway_require_recall(struct gs_gateway *gateway);

#endif

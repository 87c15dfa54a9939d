/* Assertions for preconditions between modules. A failed assertion prints its condition and location, and aborts the
 * process; the next start recovers from the log. NDEBUG does not disable them.
 *
 * Assert only conditions that the calling code guarantees. Input from peers, clients and disks is validated, and
 * rejected with an error code. */
#ifndef GS_NODE_BASE_ASSERTION_H
#define GS_NODE_BASE_ASSERTION_H

#undef NDEBUG
#include <assert.h>

#define GS_ASSERT assert

#endif

/* Distinguishes an overload from a short stall. The gateway applies admission.h only during an overload.
 *
 * As in CoDel, only a standing queue counts: an overload begins when the delay has exceeded its limit in every sample
 * for GS_OVERLOAD_INTERVAL_MS. It ends when no call has had to be rejected for GS_OVERLOAD_HOLD_MS. A zeroed struct is
 * ready for use. The caller holds a lock. */
#ifndef GS_NODE_RUNTIME_GATEWAY_OVERLOAD_H
#define GS_NODE_RUNTIME_GATEWAY_OVERLOAD_H

#include "node/runtime/gateway/admission.h"

enum {
    GS_OVERLOAD_INTERVAL_MS = 1000,
    GS_OVERLOAD_HOLD_MS = 500,
    /* An overload begins only if this many calls are waiting for the core. The extra 16 leave room for the node's
     * internal calls. */
    GS_OVERLOAD_CALLS_MIN = GS_ADMISSION_ALWAYS + 16
};

/* The state of overload detection. All times are CLOCK_MONOTONIC. */
struct gs_overload {
    bool is_late; /* the delay exceeded its limit in the last sample */
    int64_t sampled_ms;
    int64_t late_since_ms;
    int64_t until_ms;         /* the end of the overload, unless it is extended */
    int64_t excused_until_ms; /* set by the owner: delays before this time are ignored */
};

/* Samples the current delays, and returns true if a new call must be rejected because of overload. `processor_ms` is
 * how long threads wait for a processor. `front_ms` is how long the oldest request has waited in the HTTP server's
 * queue. */
bool gs_overload_sample(struct gs_overload *overload, const struct gs_admission *admission, uint64_t processor_ms,
                        uint64_t front_ms, int64_t now_ms);

#endif

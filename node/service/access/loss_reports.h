/* Decides whether a causal token that covers lost events gets `causal_token_lost` or `not_caught_up`.
 *
 * A client of release 0.4 gives up such a token only after a whole call has failed with `not_caught_up`, and a later
 * client only after `causal_token_lost`. Their requests look alike, and several clients can share a subject, an address
 * and a token. The two codes therefore alternate for each such sender:
 *
 *   1. The first request gets `causal_token_lost`.
 *   2. The next one begins a period of `not_caught_up` that outlasts the default timeout of a call.
 *   3. The first request after it begins a period of `causal_token_lost` that outlasts the delay between two attempts.
 *   4. The next one repeats step 2 with twice the time, up to a limit.
 *
 * The table has a fixed size. A subject can fill only a small part of it, and players cannot displace servers. A sender
 * that has lost its place, or meets another process, begins again at step 1. Any thread may call the functions. */
#ifndef GS_NODE_SERVICE_ACCESS_LOSS_REPORTS_H
#define GS_NODE_SERVICE_ACCESS_LOSS_REPORTS_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_LOSS_HIDDEN_MS = 45000, GS_LOSS_HIDDEN_MS_MAX = 8 * GS_LOSS_HIDDEN_MS, GS_LOSS_REPORTED_MS = 5000 };

struct gs_loss_reports;

/* All members are borrowed. */
struct gs_loss_sender {
    struct gs_slice subject, address, token;
    bool is_player;
};

/* Returns NULL when out of memory. */
struct gs_loss_reports *gs_loss_reports_new(const uint8_t secret[16]);
void gs_loss_reports_free(struct gs_loss_reports *reports);

/* Records a rejected request at the monotonic time `now_ms`. Returns true if it gets `causal_token_lost`. */
bool gs_loss_reports_take(struct gs_loss_reports *reports, const struct gs_loss_sender *sender, uint64_t now_ms);

#endif

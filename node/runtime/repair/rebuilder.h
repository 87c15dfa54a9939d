/* Carries out what the core asks of the log (gs_core_rebuild): aggregates made again from their events, on libuv's
 * thread pool, one round of them at a time, in the order in which they were asked for. States pass the leaves of
 * comparisons, which can be thousands, because a peer that loads a snapshot waits only briefly for each. */
#ifndef GS_NODE_SERVE_REBUILDER_H
#define GS_NODE_SERVE_REBUILDER_H

#include "gossip/trust.h"
#include "node/base/system/background_pool.h"
#include "node/core/core.h"
#include "node/history/pool.h"

struct gs_rebuilder;

/* On the loop, for each request; `state` and `leaf` (gs_core_event.rebuilt) are borrowed for the call. */
typedef void (*gs_rebuilt_fn)(void *context, uint64_t number, int error, uint64_t version, gs_hlc updated,
                              struct gs_slice state, const gs_hash *leaf);

/* On the loop, before the work for a request begins. If it returns false, the request is answered with GS_EGONE. */
typedef bool (*gs_rebuild_awaited_fn)(void *context, uint64_t number);

/* Lives, and borrows everything, until `pool` is stopped; no answer comes after that. */
struct gs_rebuilder *gs_rebuilder_new(struct gs_background_pool *pool, struct gs_history_pool *history,
                                      gs_rebuild_awaited_fn is_awaited, gs_rebuilt_fn rebuilt, void *context);
/* Takes the cut of the request. `trust` is copied before this returns. */
void gs_rebuilder_put(struct gs_rebuilder *rebuilder, struct gs_core_rebuild *rebuild, const struct gs_trust *trust);
/* Forgets what was asked for: no answer comes any more, also none of the round under way. */
void gs_rebuilder_forget(struct gs_rebuilder *rebuilder);

#endif

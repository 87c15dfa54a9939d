/* Caches the states and change texts that many clients are about to receive, so that each is built once. This header is
 * private to its folder. */
#ifndef GS_NODE_STREAM_VIEWS_H
#define GS_NODE_STREAM_VIEWS_H

#include "node/service/live/change.h"
#include "node/service/live/hub.h"

struct gs_hub_views *gs_hub_views_new(void);
/* Empties the cache, which the caller can then free. NULL is allowed. */
void gs_hub_views_clear(struct gs_hub_views *views);

/* Gets the aggregate's current view (its rendered state), which is borrowed until the next call. Its version must be
 * above `ask->from` and at most `newest`, unless the aggregate is volatile or `newest` is 0, which denotes a change
 * that is not in the log. Returns 0 or GS_EBUSY if no such view is available yet. */
int gs_hub_current_view(struct gs_hub *hub, const struct gs_change_ask *ask, uint64_t newest,
                        const struct gs_view **ret_view);

/* Rebuilds the aggregate's state at version `ask->to` from the log. The result is borrowed until the next call. Returns
 * NULL if the aggregate is large, its history cannot be read, or the budget for rebuilding states is used up. */
const struct gs_view *gs_hub_earlier_view(struct gs_hub *hub, const struct gs_change_ask *ask);

/* Rebuilds from the log the last state that a player could read before losing access, at version `ask->to`. The result
 * is borrowed until the next call. No later state may be sent instead, so even a large aggregate is rebuilt, in a
 * bounded share of the thread's time. Returns GS_EBUSY if the caller must retry shortly, or GS_EACCESS if the log no
 * longer has that version or is corrupt. */
int gs_hub_last_readable_view(struct gs_hub *hub, const struct gs_change_ask *ask, const struct gs_view **ret_view);

/* Returns 0 if the player may read the aggregate. A cached permission is used only until the next gs_hub_iterate.
 * Otherwise returns GS_EACCESS or GS_EBUSY (retry shortly). */
int gs_hub_check_reader(struct gs_hub *hub, uint64_t hash, struct gs_slice type, struct gs_slice id,
                        const struct gs_player_names *player);
/* Invalidates the cached lists of permitted readers. */
void gs_hub_invalidate_readers(struct gs_hub *hub);

/* Appends the members of a "change" message to `out` like gs_change_write, and caches the text for other clients. */
int gs_hub_change_text(struct gs_hub *hub, const struct gs_change_ask *ask, struct gs_buffer *out, bool *ret_wanted);

#endif

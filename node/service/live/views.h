/* Caches the states and change texts that many clients are about to receive, so that each is built once. This header is
 * private to its folder. */
#ifndef GS_NODE_STREAM_VIEWS_H
#define GS_NODE_STREAM_VIEWS_H

#include "node/service/live/change.h"
#include "node/service/live/hub.h"

struct gs_hub_views *gs_hub_views_new(void); /* NULL when out of memory */
void gs_hub_views_free(struct gs_hub_views *views);

/* Finds a view of the aggregate with a version after `ask->from`, up to `newest`; or that of a volatile aggregate,
 * whatever its version. `newest` is 0 for a change that is in no record. The result is borrowed until the next call.
 * Returns GS_EBUSY if the log does not describe the current state yet, or GS_ENOMEM. */
int gs_hub_current_view(struct gs_hub *hub, const struct gs_change_ask *ask, uint64_t newest,
                        const struct gs_view **ret_view);

/* The view at version `ask->to`, rebuilt from the log. The result is borrowed until the next call. NULL: the aggregate
 * is large, its past cannot be read, or the hub has used up its budget for this work. */
const struct gs_view *gs_hub_earlier_view(struct gs_hub *hub, const struct gs_change_ask *ask);

/* Works like gs_hub_earlier_view for the last version that a player could read, which no later state can replace. It is
 * rebuilt whatever its size, in a bounded share of the hub's time. Returns GS_EBUSY if the caller must retry shortly,
 * or GS_EACCESS if the log no longer has that version. */
int gs_hub_last_readable_view(struct gs_hub *hub, const struct gs_change_ask *ask, const struct gs_view **ret_view);

/* Returns 0 if the player may read the aggregate, as of this hub iteration or later. Otherwise returns GS_EACCESS,
 * GS_EBUSY or GS_ENOMEM. */
int gs_hub_check_reader(struct gs_hub *hub, uint64_t hash, struct gs_slice type, struct gs_slice id,
                        const struct gs_player_names *player);
/* Invalidates the cached lists of permitted readers. */
void gs_hub_invalidate_readers(struct gs_hub *hub);

/* Works like gs_change_write, but caches the text. */
int gs_hub_change_text(struct gs_hub *hub, const struct gs_change_ask *ask, struct gs_buffer *out, bool *ret_wanted);

#endif

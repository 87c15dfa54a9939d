/* The states and texts of changes that many clients are about to be sent, so that each is made once. For this folder.
 */
#ifndef GS_NODE_STREAM_VIEWS_H
#define GS_NODE_STREAM_VIEWS_H

#include "node/service/live/change.h"
#include "node/service/live/hub.h"

struct gs_hub_views *gs_hub_views_new(void); /* NULL when out of memory */
void gs_hub_views_free(struct gs_hub_views *views);

/* A view of the aggregate with a version after `ask->from`, up to `newest`; or that of a volatile aggregate, whatever
 * its version. `newest` is 0 for a change that is in no record. Borrowed until the next call. GS_EBUSY: the log does
 * not describe the current state yet. GS_ENOMEM. */
int gs_hub_current_view(struct gs_hub *hub, const struct gs_change_ask *ask, uint64_t newest,
                        const struct gs_view **ret_view);

/* The view at version `ask->to`, rebuilt from the log. Borrowed until the next call. NULL: the aggregate is large, its
 * past cannot be read, or the hub has used up its budget for this work. */
const struct gs_view *gs_hub_earlier_view(struct gs_hub *hub, const struct gs_change_ask *ask);

/* The same for the last version that a player could read, which no later state can replace. It is rebuilt whatever its
 * size, in a bounded share of the hub's time. GS_EBUSY: try again in a moment. GS_EACCESS: the log no longer has it. */
int gs_hub_last_readable_view(struct gs_hub *hub, const struct gs_change_ask *ask, const struct gs_view **ret_view);

/* 0 if the player may read the aggregate, as of this turn or later. GS_EACCESS, GS_EBUSY, GS_ENOMEM. */
int gs_hub_check_reader(struct gs_hub *hub, uint64_t hash, struct gs_slice type, struct gs_slice id,
                        const struct gs_player_names *player);
/* Makes the next checks read the readers again. */
void gs_hub_forget_readers(struct gs_hub *hub);

/* As gs_change_write. */
int gs_hub_change_text(struct gs_hub *hub, const struct gs_change_ask *ask, struct gs_buffer *out, bool *ret_wanted);

#endif

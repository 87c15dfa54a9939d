/* Adapts changes to announced expiries (node/core/state/expiry.h). This header is private to its folder.
 *
 * An event alone does not show whether an announcement is in effect, so this module rebuilds the states around it
 * where they are in doubt. It examines only aggregates with an announcement, and only until they are visible again.
 *
 * A version is *silent* if it is a late write to a hidden aggregate, or a deletion that was reported already. No change
 * ends with a silent version. The next change counts it in `merged`, so that versions have no gaps. */
#ifndef GS_NODE_SERVICE_LIVE_HIDING_H
#define GS_NODE_SERVICE_LIVE_HIDING_H

#include "node/service/live/change.h"

struct gs_hub;

/* Zero-initialize it. */
struct gs_hiding {
    struct gs_shown facts; /* a bounded cache of what the log says about aggregates */
    uint64_t position, ms; /* the log position and wall time after which gs_hiding_note has had every event */
};

/* Frees the cache, and starts a new one after `position`. */
void gs_hiding_reset(struct gs_hiding *hiding, uint64_t position);
/* Records a change of the record that the hub is reading. */
int gs_hiding_note(struct gs_hub *hub, const struct gs_journal_change *change);

/* Call this before choosing `ask->to`. It sets `ask->is_reordered`. Both functions fail like gs_change_write. */
int gs_hiding_examine(struct gs_hub *hub, struct gs_change_ask *ask, uint64_t newest);
/* Adapts a logged change. Returns 1, or 0 if all of its versions are silent. */
int gs_hiding_adapt(struct gs_hub *hub, struct gs_change_ask *ask);

#endif

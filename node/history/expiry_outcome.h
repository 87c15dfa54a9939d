/* What has become of an expiry, as far as this region's log goes (node/core/state/expiry.h).
 *
 * An announcement is *void* while a renewal overrides it. It becomes true again if a reuse of the id deletes the
 * renewed aggregate. The functions use `past->records` if that is set, which invalidates a cursor with the same cache.
 * They are deterministic, and return 0, GS_ECORRUPT or GS_EIO. */
#ifndef GS_NODE_HISTORY_EXPIRY_OUTCOME_H
#define GS_NODE_HISTORY_EXPIRY_OUTCOME_H

#include "node/history/event_cursor.h"

struct gs_expiry_outcome {
    bool is_void;
    uint64_t deletion;      /* the version of the event that has completed the aggregate's deletion, or 0 */
    uint64_t reinstatement; /* the version of the deletion that has made a void announcement true again, or 0 */
    /* Owned: the aggregate with all writes before that deletion, and with the rights that it discards. NULL unless the
     * expiry is true and retention has left enough of the log. */
    struct gs_aggregate *state;
};

/* Follows the expiry that hides or has deleted the aggregate at `version`, or that this version announces. The outcome
 * is empty if there is none. The cost is that of a rebuild, and of the aggregate's events up to its deletion. A caller
 * that has found the version visible sets `is_visible`, which saves that cost unless the version is an expiry event. */
int gs_expiry_outcome_find(const struct gs_past *past, struct gs_slice type, struct gs_slice id, uint64_t version,
                           bool is_visible, struct gs_expiry_outcome *ret_outcome);

/* True if the cursor's event is an announcement that is void now, which no worker may receive. */
int gs_expiry_is_void(const struct gs_event_cursor *cursor, bool *ret_is_void);
/* True if the cursor's event is a silent deletion that a copy needs (node/store/index/published_ops.h). */
int gs_expiry_corrects_copy(const struct gs_event_cursor *cursor, bool *ret_corrects);
/* If the cursor's event is a silent deletion that makes a void gs.expired event true again, moves the cursor to that
 * event. Otherwise it returns GS_ENOTFOUND, and the cursor may be anywhere. */
int gs_expiry_seek_reinstated(struct gs_event_cursor *cursor);

#endif

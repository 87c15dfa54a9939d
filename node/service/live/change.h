/* A change as clients read it: several versions of one aggregate, in one. */
#ifndef GS_NODE_STREAM_CHANGE_H
#define GS_NODE_STREAM_CHANGE_H

#include "node/service/live/subscription.h"
#include "node/service/live/tail.h"

enum { GS_CHANGE_EVENTS_MAX = 20 /* that are named */ };

/* For a view of which only the version, and whether it exists, are wanted: of a large aggregate no state is written. */
extern const struct gs_view_fields gs_change_no_fields;

struct gs_change_ask {
    uint64_t hash; /* gs_recent_hash of the aggregate */
    struct gs_slice type;
    struct gs_slice id;
    uint64_t from, to; /* what came after the version `from`, up to `to`; the same: the aggregate is volatile */
    bool ops;          /* of the last version, which is the only one */
    const struct gs_view *view;                 /* the state at `to`; NULL: without it */
    const struct gs_subscription *subscription; /* its `fields`, `show` and progress shape the change */
    const struct gs_view *unlogged; /* the state after a change that is in no record, even if it is not sent; or NULL */
    const struct gs_access_loss *loss; /* the player's, as known when the change was chosen; or NULL */
};

/* Appends a state document as the subscription's client gets it: with the fields of `show`, and redacted for a player.
 */
void gs_change_write_document(struct gs_gateway *gateway, const struct gs_subscription *subscription,
                              struct gs_slice document, struct gs_buffer *out);

/* Appends the members of "change" but for its id and cursor, unless the subscription does not want the change: then
 * `ret_wanted` is false. GS_EGONE: what there is to say of it is no longer kept. GS_EBUSY: ask again in a moment. Other
 * errors: gs_past_record_load. */
int gs_change_write(struct gs_tail *tail, const struct gs_change_ask *ask, struct gs_buffer *out, bool *ret_wanted);

#endif

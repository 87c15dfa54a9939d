/* Events of the region's whole feed, in the order in which it applied them, from one place to another. */
#ifndef GS_NODE_SERVICE_FEED_H
#define GS_NODE_SERVICE_FEED_H

#include "node/service/history/look.h"

/* Between two events of the log. */
struct gs_feed_place {
    uint64_t position; /* from 1 */
    uint64_t event;    /* of that record, the next to be shown */
};

/* "POSITION.EVENT"; false: it is not. */
bool gs_feed_place_parse(struct gs_slice text, struct gs_feed_place *ret_place);

/* Zero-initialise, fill in, and close `cursor` at the end. */
struct gs_feed {
    struct gs_request *request; /* its principal sees what it may */
    const struct gs_look *look;
    struct gs_buffer *out;
    struct gs_feed_place place; /* where it stands */
    uint32_t limit;
    struct gs_slice actor;               /* only what this one wrote; empty: all */
    struct gs_slice subject;             /* only this subject's events (gs_actor_owns_event); empty: all */
    struct gs_slice type, id;            /* only what changed these aggregates; empty: all */
    const struct gs_causal_token *known; /* events that are passed over; NULL: none */
    struct gs_causal_token *cut;         /* NULL, or what the log holds before the place: kept up with it */
    uint32_t shown;                      /* events, so far */
    void (*after_event)(void *context);  /* NULL, or called when an event was shown and the place is after it */
    void *context;
    /* Its own. */
    struct gs_event_cursor cursor;
};

/* Appends events up to the record `last` as JSON values with commas between, and moves the place: it ends at the limit,
 * at GS_LOOK_BODY_MAX, after a bounded number of records, or after `last`. Errors as gs_event_cursor_next. */
int gs_feed_write(struct gs_feed *feed, uint64_t last, struct gs_fault *fault);

#endif

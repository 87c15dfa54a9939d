/* The feed from a cursor on, for as long as somebody reads: pages, a wait for the next event, server-sent events. */
#ifndef GS_NODE_SERVICE_FEED_FOLLOW_H
#define GS_NODE_SERVICE_FEED_FOLLOW_H

#include "node/runtime/gateway/cursor.h"
#include "node/service/history/feed.h"

/* Zero-initialise but for the request; gs_feed_follow_close. */
struct gs_feed_follow {
    struct gs_request *request;
    struct gs_feed feed;
    struct gs_look look; /* while the feed is looked at */
    struct gs_cursor_log log;
    struct gs_cursor *since;        /* in the request's arena; NULL: none was given */
    struct gs_causal_token *cut;    /* what the log held before the feed's place, once that is known */
    struct gs_causal_token *stored; /* what the node had before this look */
    bool at_end;                    /* it begins after the last event */
    bool knows_cut, placed;
    uint64_t last; /* record of this look */
    uint64_t news; /* when it was taken */
};

/* Reads where to begin: a cursor of any region, "now", or nothing. Waits, as long as `Causal-Wait` says, until this
 * region has what the cursor stands for. GS_EINVAL, GS_ENOTCAUGHTUP, GS_EGONE (it never will), GS_ENOMEM. */
int gs_feed_follow_open(struct gs_feed_follow *follow, struct gs_slice since, const char *parameter,
                        struct gs_fault *fault);
void gs_feed_follow_close(struct gs_feed_follow *follow);

/* A look at the feed of now; gs_feed_write goes on in it. GS_EGONE and others, as gs_look_open. */
int gs_feed_follow_look(struct gs_feed_follow *follow, struct gs_fault *fault);
void gs_feed_follow_rest(struct gs_feed_follow *follow);
/* Waits until there may be more than the last look showed; false after `ms`. */
bool gs_feed_follow_await(struct gs_feed_follow *follow, uint32_t ms);

/* Appends the cursor of the feed's place; during a look. */
void gs_feed_follow_write_cursor(struct gs_feed_follow *follow, struct gs_buffer *out);

#endif

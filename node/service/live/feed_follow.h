/* Follows the event feed from a cursor, for pages, long polls and server-sent events.
 *
 * A follower is the state (request->state) of its request's steps, and the request frees it. It holds a history reader
 * only within one disk step, never while it waits. */
#ifndef GS_NODE_SERVICE_FEED_FOLLOW_H
#define GS_NODE_SERVICE_FEED_FOLLOW_H

#include "node/runtime/gateway/cursor.h"
#include "node/service/history/feed.h"

/* A follower must be the first member of a use case's zeroed state, whose close function calls gs_feed_follow_close. */
struct gs_feed_follow {
    struct gs_feed feed;
    struct gs_look look; /* the read transaction, which is open only during a read */
    struct gs_cursor_log log;
    struct gs_cursor *since;        /* in the request's arena; NULL if the client gave no cursor */
    const char *parameter;          /* the name of the parameter that carried the cursor */
    struct gs_causal_token *cut;    /* the events before the feed's position; valid if `knows_cut` is true */
    struct gs_causal_token *stored; /* the events that the node had stored before this read */
    bool at_end;                    /* the follower begins after the last event */
    bool knows_cut, placed;
    uint64_t last;    /* the last record of this read */
    uint64_t news;    /* the count of change notifications before this read */
    gs_step_fn poll;  /* the step with which a waiting follower polls for changes */
    gs_step_fn after; /* the step that follows each wait */
    uint64_t sent_ms; /* see gs_event_stream_send */
};

/* Begins at `since`: a cursor of any region, "now", or empty for the oldest event. Waits, for as long as Causal-Wait
 * allows, until this region has the events that the cursor requires. GS_EINVAL, GS_ENOTCAUGHTUP, GS_EGONE if it never
 * will have them, GS_ENOMEM. */
int gs_feed_follow_open(struct gs_request *request, struct gs_slice since, const char *parameter, gs_step_fn next);
void gs_feed_follow_close(struct gs_feed_follow *follow);

/* Runs `step` as a disk step, which reads the feed between gs_feed_follow_begin_read and gs_feed_follow_end_read. */
int gs_feed_follow_await_read(struct gs_request *request, gs_step_fn step);
/* Returns 0, GS_EGONE or an error of gs_look_open. The caller must end the read even after an error. */
int gs_feed_follow_begin_read(struct gs_feed_follow *follow, struct gs_fault *fault);
void gs_feed_follow_end_read(struct gs_feed_follow *follow);
/* Appends the cursor of the feed's position. Call it during a read. */
void gs_feed_follow_write_cursor(struct gs_feed_follow *follow, struct gs_buffer *out);

/* Waits for changes until the monotonic `until_ms`, and at most until the token must be checked. Then runs `poll` if
 * there may be unread events, and `after` in any case. If the node is stopping, the request succeeds without either. */
int gs_feed_follow_await_change(struct gs_request *request, uint64_t until_ms, gs_step_fn poll, gs_step_fn after);
/* Sends response->body as the beginning of an event stream, and then whatever `poll` appends to it after each change,
 * until the client leaves, its token is no longer accepted, or the node stops. */
int gs_feed_follow_stream(struct gs_request *request, gs_step_fn poll);

#endif

/* Follows the event feed from a cursor, for pages, long polls and server-sent events.
 *
 * A follower is stored in request->state, and the request frees it. It holds a history reader only while it reads the
 * store, never while it waits. */
#ifndef GS_NODE_SERVICE_FEED_FOLLOW_H
#define GS_NODE_SERVICE_FEED_FOLLOW_H

#include "node/runtime/gateway/cursor.h"
#include "node/service/history/feed.h"

/* A request's position in the event feed. It must be the first member of the handler's zero-initialized request->state,
 * whose close function must call gs_feed_follow_close. */
struct gs_feed_follow {
    struct gs_feed feed;
    struct gs_look look; /* the read transaction, which is open only during a read */
    struct gs_cursor_log log;
    struct gs_cursor *since;        /* in the request's arena; NULL if the client gave no cursor */
    const char *parameter;          /* the name of the parameter that carried the cursor */
    struct gs_causal_token *cut;    /* the events before the feed's position; valid if `knows_cut` is true */
    struct gs_causal_token *stored; /* the events that the node had stored before this read */
    bool at_end;                    /* the follower begins after the last event */
    bool has_undone;                /* the cursor covers events that the log no longer has */
    bool knows_cut, placed;
    uint64_t generation; /* gs_history_generation before the position was found */
    uint64_t last;       /* the position of the last log record that the current read can see */
    uint64_t news;       /* the count of change notifications before this read */
    gs_step_fn poll;     /* the step with which a waiting follower polls for changes */
    gs_step_fn after;    /* the step that follows each wait */
    uint64_t sent_ms;    /* when the stream last sent data, for the keep-alive of gs_event_stream_send */
};

/* Starts following the feed at `since`: a cursor of any region, "now", or empty for the oldest event. Continues with
 * `next` once this region has the events that the cursor requires. Fails with GS_ENOTCAUGHTUP if they do not arrive
 * within the request's Causal-Wait, or GS_EGONE if they never will. The other error is GS_EINVAL. */
int gs_feed_follow_open(struct gs_request *request, struct gs_slice since, const char *parameter, gs_step_fn next);
void gs_feed_follow_close(struct gs_feed_follow *follow);

/* Schedules `step` on a thread that may block on the store. The step must read the feed between
 * gs_feed_follow_begin_read and gs_feed_follow_end_read. */
int gs_feed_follow_await_read(struct gs_request *request, gs_step_fn step);
/* Begins a read transaction on the feed. Returns 0, GS_EGONE if retention has removed the next events or the cursor
 * is from another history, GS_EINVAL if it is past the end of the log, or an error from reading the store. Call
 * gs_feed_follow_end_read even after an error. */
int gs_feed_follow_begin_read(struct gs_feed_follow *follow, struct gs_fault *fault);
void gs_feed_follow_end_read(struct gs_feed_follow *follow);
/* Appends the cursor of the feed's position. Call it during a read. */
void gs_feed_follow_write_cursor(struct gs_feed_follow *follow, struct gs_buffer *out);

/* Waits for changes until the monotonic time `until_ms`, but at most GS_TOKEN_CHECK_MS, so that the client's token can
 * be rechecked. Then runs `poll` if there may be unread events, and `after` in any case. If the node is stopping, the
 * request succeeds without running them. */
int gs_feed_follow_await_change(struct gs_request *request, uint64_t until_ms, gs_step_fn poll, gs_step_fn after);
/* Sends response->body as the beginning of an event stream, and then whatever `poll` appends to it after each change,
 * until the client leaves, its token is no longer accepted, or the node stops. */
int gs_feed_follow_stream(struct gs_request *request, gs_step_fn poll);

#endif

/* A look at the past, for handlers: a reader that stands in a cut of the log, and the names that origins go by. */
#ifndef GS_NODE_SERVICE_LOOK_H
#define GS_NODE_SERVICE_LOOK_H

#include "node/history/event_cursor.h"
#include "node/service/context.h"

enum { GS_LOOK_BODY_MAX = 4 * 1024 * 1024 /* a page ends when its text is this long */ };

/* Zero-initialise; gs_look_close in any case. */
struct gs_look {
    struct gs_past past;
    struct gs_history_pool *pool;
    struct gs_command *names;
    uint64_t final_ms; /* no event stamped before this millisecond can still arrive here */
};

/* Asks the core for the origins, then runs `step` as a disk step, which may call gs_look_open once. A loop may repeat
 * the call. */
int gs_await_look(struct gs_request *request, gs_step_fn step);
/* Only in the disk step of gs_await_look. GS_EUNSUPPORTED if there is no store to read, GS_EOVERLOADED, GS_ESTORE or
 * GS_ECORRUPT, with `fault` filled in. */
int gs_look_open(struct gs_request *request, struct gs_look *look, struct gs_fault *fault);
void gs_look_close(struct gs_look *look);

/* The finder, with all that the look has. GS_EINDEXING: it has a long way to go; GS_EUNSUPPORTED: there is none. */
struct gs_finder;
int gs_look_settle(const struct gs_request *request, const struct gs_look *look, struct gs_finder **ret_finder,
                   struct gs_fault *fault);

/* After GS_EGONE: says in the fault from where on the past of the aggregate, or the feed, is kept. Returns GS_EGONE. */
int gs_look_gone(const struct gs_look *look, struct gs_slice type, struct gs_slice id, struct gs_fault *fault);
int gs_look_feed_gone(const struct gs_base *base, struct gs_fault *fault);

/* GS_EVOLATILE, because aggregates of this type have no history. */
int gs_volatile_fault(struct gs_slice type, struct gs_fault *fault);
/* If the running step, or one that it schedules later, fails with GS_ENOTFOUND and the aggregate is volatile, the
 * request fails with gs_volatile_fault instead. request->state is unchanged. */
void gs_catch_volatile(struct gs_request *request, struct gs_slice type, struct gs_slice id);

/* What the request's principal may see. */
struct gs_past_filter gs_look_filter(const struct gs_request *request);
struct gs_past_filter gs_look_filter_of(const struct gs_principal *principal);

#endif

#include "node/service/admin/sync_watch.h"

#include "node/base/clock.h"
#include "node/model/render/render.h"
#include "node/service/access/patterns.h"
#include "node/service/request/event_stream.h"

enum { POLL_MS = 200, WATCH_MS_MAX = 3600 * 1000 };

struct watch {
    atomic_uint *watchers;
    struct gs_buffer shown; /* the sync as it was sent last */
    uint64_t sent_ms;       /* see gs_event_stream_send */
    uint64_t until_ms;      /* monotonic */
};

static void close_watch(void *state) {
    struct watch *watch = state;
    atomic_fetch_sub(watch->watchers, 1);
    gs_buffer_close(&watch->shown);
}

static int poll_sync(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int await_poll(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct watch *watch = request->state;
    (void)response, (void)fault;
    return gs_mono_ms() < watch->until_ms ? gs_await_timer(request, POLL_MS, poll_sync) : 0;
}

/* Sends the sync if it has changed or ended. */
static int send_sync(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct watch *watch = request->state;
    struct gs_command *command = gs_step_result(request);
    struct gs_buffer job = {0};
    const bool over = command->result.sync.over;
    int error = gs_sync_fault(command, fault);
    if (error == 0) {
        gs_render_result(command, &job);
        gs_patterns_filter(request, &job);
    }
    struct gs_slice json = gs_slice_make(job.bytes, job.length);
    if (error == 0 && (over || gs_slice_compare(json, gs_slice_make(watch->shown.bytes, watch->shown.length)) != 0)) {
        gs_event_stream_add(&response->body, (struct gs_slice){0}, over ? "done" : "progress", json);
    }
    gs_buffer_close(&watch->shown);
    watch->shown = job;
    return error != 0 ? error : gs_event_stream_send(request, &watch->sent_ms, over ? NULL : await_poll);
}

static int poll_sync(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    if (response->streamed && request->woken == GS_WAKE_STOPPING) {
        return 0;
    }
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_SYNC);
    command->request.sync.ask = GS_SYNC_GET;
    command->request.sync.id = request->target.segments[1];
    return gs_await_command(request, command, send_sync);
}

int gs_sync_watch(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct watch *watch = gs_step_state(request, sizeof *watch, close_watch);
    watch->watchers = &request->service->sync_watchers;
    watch->until_ms = gs_mono_ms() + WATCH_MS_MAX;
    if (atomic_fetch_add(watch->watchers, 1) >= GS_SYNC_WATCHERS_MAX) {
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL, "%d clients are already watching syncs",
                              GS_SYNC_WATCHERS_MAX);
    }
    response->body.length = 0;
    return gs_step_then(request, poll_sync);
}

#include "node/service/admin/sync_watch.h"

#include "node/base/clock.h"
#include "node/model/command.h"
#include "node/model/render/render.h"
#include "node/service/access/caller.h"
#include "node/service/access/patterns.h"
#include "node/service/request/event_stream.h"

#include <time.h>

enum { LOOK_MS = 200, WATCH_MS_MAX = 3600 * 1000 };

static bool write_event(struct gs_request *request, const char *name, struct gs_slice json) {
    struct gs_buffer text = {0};
    gs_event_stream_add(&text, (struct gs_slice){0}, name, json);
    bool ok = gs_event_stream_write(request, &text);
    gs_buffer_close(&text);
    return ok;
}

/* The sync as it is now, in `shown` if it has changed. True while there is more to come. */
static bool look(struct gs_request *request, struct gs_buffer *shown, bool *ret_changed, bool *ret_over) {
    struct gs_command *command = gs_command_new(GS_COMMAND_SYNC);
    struct gs_fault fault = {0};
    if (command == NULL) {
        return false;
    }
    command->request.sync.ask = GS_SYNC_GET;
    command->request.sync.id = request->target.segments[1];
    gs_gateway_call(request->service->gateway, command);
    int error = gs_sync_fault(command, &fault);
    struct gs_buffer job = {0};
    if (error == 0) {
        gs_render_result(command, &job);
        error = job.failed != 0 ? job.failed : gs_patterns_filter(request, &job);
    }
    struct gs_slice json = gs_slice_make(job.bytes, job.length);
    *ret_over = command->result.sync.over;
    *ret_changed = gs_slice_compare(json, gs_slice_make(shown->bytes, shown->length)) != 0;
    if (error == 0 && *ret_changed) {
        shown->length = 0;
        gs_buffer_append(shown, json.bytes, json.length);
    }
    gs_buffer_close(&job);
    gs_command_free(command);
    return error == 0 && shown->failed == 0;
}

static void follow(struct gs_request *request, struct gs_response *response) {
    static const struct timespec pause = {.tv_nsec = LOOK_MS * 1000000L};
    struct gs_buffer *shown = &response->body;
    uint32_t quiet_ms = 0;
    bool changed = true;
    bool over = false;
    bool ok = gs_event_stream_begin(request, response) && look(request, shown, &changed, &over) &&
              write_event(request, over ? "done" : "progress", gs_slice_make(shown->bytes, shown->length));
    for (uint32_t ms = 0; ok && !over && ms < WATCH_MS_MAX; ms += LOOK_MS) {
        nanosleep(&pause, NULL);
        if (!gs_request_is_authorized(request)) {
            gs_event_stream_end(request);
            break;
        }
        ok = look(request, shown, &changed, &over);
        quiet_ms = changed || over ? 0 : quiet_ms + LOOK_MS;
        if (ok && (changed || over)) {
            ok = write_event(request, over ? "done" : "progress", gs_slice_make(shown->bytes, shown->length));
        } else if (ok && quiet_ms >= GS_EVENT_STREAM_ALIVE_MS) {
            quiet_ms = 0;
            ok = gs_event_stream_alive(request);
        }
    }
}

int gs_sync_watch(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    if (atomic_fetch_add(&request->service->sync_watchers, 1) >= GS_SYNC_WATCHERS_MAX) {
        atomic_fetch_sub(&request->service->sync_watchers, 1);
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL, "%d clients are already watching syncs",
                              GS_SYNC_WATCHERS_MAX);
    }
    response->body.length = 0;
    follow(request, response);
    atomic_fetch_sub(&request->service->sync_watchers, 1);
    return 0;
}

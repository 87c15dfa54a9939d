#include "node/service/request/event_stream.h"

#include "node/base/clock.h"
#include "node/service/access/budget.h"
#include "node/service/access/caller.h"
#include "node/service/context.h"
#include "node/service/request/text.h"

enum { KEEP_ALIVE_MS = 5000 /* a write reveals a client that has vanished */ };

static void leave(void *state) {
    struct gs_long_waits **waits = state;
    atomic_fetch_sub(&(*waits)->followers, 1);
}

int gs_follower_enter(struct gs_request *request, struct gs_fault *fault) {
    struct gs_long_waits *waits = gs_request_long_waits(request);
    if (gs_budget_begin_wait(request, fault) != 0) {
        return fault->problem.code;
    }
    if (atomic_fetch_add(&waits->followers, 1) >= gs_request_waits_max(request)) {
        leave(&waits);
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL,
                              "%u requests are already waiting for changes: use a WebSocket live stream instead",
                              (unsigned)gs_request_waits_max(request));
    }
    void *state = request->state;
    struct gs_long_waits **slot = gs_step_state(request, sizeof(struct gs_long_waits *), leave);
    request->state = state;
    *slot = waits;
    request->deadline_ms = 0;
    return 0;
}

int gs_follower_authorize(struct gs_request *request, struct gs_fault *fault) {
    enum gs_token_state state = gs_request_check_token(request);
    if (state == GS_TOKEN_BANNED) {
        return gs_request_check_ban(request, fault);
    }
    if (state == GS_TOKEN_EXPIRED) {
        return gs_problem_set(&fault->problem, GS_ETOKEN, NULL, "%s", gs_token_flaw_text(GS_FLAW_EXPIRED));
    }
    return state == GS_TOKEN_VALID ? 0 : gs_fault_set(fault, GS_ETOKEN);
}

bool gs_event_stream_is_wanted(const struct gs_request *request) {
    const char *accept = gs_request_find_header(request, "Accept");
    return request->method == GS_METHOD_GET && accept != NULL && strstr(accept, "text/event-stream") != NULL;
}

struct gs_slice gs_event_stream_last(const struct gs_request *request) {
    const char *id = gs_request_find_header(request, "Last-Event-ID");
    return id != NULL ? gs_text_slice(id) : (struct gs_slice){0};
}

void gs_event_stream_add(struct gs_buffer *out, struct gs_slice id, const char *name, struct gs_slice json) {
    if (id.length > 0) {
        gs_buffer_text(out, "id: ");
        gs_buffer_append(out, id.bytes, id.length);
        gs_buffer_byte(out, '\n');
    }
    if (name[0] != '\0') {
        gs_buffer_printf(out, "event: %s\n", name);
    }
    gs_buffer_text(out, "data: ");
    gs_buffer_append(out, json.bytes, json.length);
    gs_buffer_text(out, "\n\n");
}

int gs_event_stream_send(struct gs_request *request, uint64_t *sent_ms, gs_step_fn next) {
    struct gs_response *response = &request->response;
    const uint64_t now_ms = gs_mono_ms();
    const enum gs_token_state state = gs_request_check_token(request);
    if (state != GS_TOKEN_VALID) {
        const char *reason = state == GS_TOKEN_BANNED ? "{\"code\":\"banned\"}" : "{\"code\":\"unauthorized\"}";
        response->body.length = 0;
        gs_event_stream_add(&response->body, (struct gs_slice){0}, "end", gs_text_slice(reason));
        next = NULL;
    } else if (response->streamed && response->body.length == 0) {
        if (now_ms - *sent_ms < KEEP_ALIVE_MS) {
            return gs_step_then(request, next);
        }
        gs_buffer_text(&response->body, ": \n\n");
    }
    *sent_ms = now_ms;
    response->status = 200;
    response->content_type = "text/event-stream";
    return gs_await_output(request, next);
}

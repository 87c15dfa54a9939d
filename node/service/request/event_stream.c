#include "node/service/request/event_stream.h"

#include "node/service/access/caller.h"
#include "node/service/request/text.h"

bool gs_event_stream_is_wanted(const struct gs_request *request) {
    const char *accept = gs_request_find_header(request, "Accept");
    return request->method == GS_METHOD_GET && accept != NULL && strstr(accept, "text/event-stream") != NULL;
}

struct gs_slice gs_event_stream_last(const struct gs_request *request) {
    const char *id = gs_request_find_header(request, "Last-Event-ID");
    return id != NULL ? gs_text_slice(id) : (struct gs_slice){0};
}

int gs_follower_enter(struct gs_request *request, struct gs_fault *fault) {
    struct gs_service *service = request->service;
    if (atomic_fetch_add(&service->followers, 1) >= service->waits_max) {
        atomic_fetch_sub(&service->followers, 1);
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL,
                              "%u requests are already waiting for changes: use a WebSocket live stream instead",
                              (unsigned)service->waits_max);
    }
    return 0;
}

void gs_follower_leave(struct gs_request *request) {
    atomic_fetch_sub(&request->service->followers, 1);
}

bool gs_event_stream_write(struct gs_request *request, const struct gs_buffer *text) {
    const struct gs_completion *completion = &request->steps.completion;
    return text->failed == 0 && completion->flush(completion->context, gs_slice_make(text->bytes, text->length));
}

bool gs_event_stream_begin(struct gs_request *request, struct gs_response *response) {
    response->streamed = true;
    response->status = 200;
    response->content_type = "text/event-stream";
    return gs_event_stream_write(request, &(struct gs_buffer){0});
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

bool gs_event_stream_alive(struct gs_request *request) {
    struct gs_buffer text = {0};
    gs_buffer_text(&text, ": \n\n");
    bool ok = gs_event_stream_write(request, &text);
    gs_buffer_close(&text);
    return ok;
}

void gs_event_stream_end(struct gs_request *request) {
    struct gs_fault ignored = {0};
    struct gs_buffer text = {0};
    const char *why =
        gs_request_check_ban(request, &ignored) != 0 ? "{\"code\":\"banned\"}" : "{\"code\":\"unauthorized\"}";
    gs_event_stream_add(&text, (struct gs_slice){0}, "end", gs_text_slice(why));
    (void)gs_event_stream_write(request, &text);
    gs_buffer_close(&text);
}

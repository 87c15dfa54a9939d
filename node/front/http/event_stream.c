#include "node/front/http/event_stream.h"

#include "node/base/clock.h"
#include "node/front/http/cors.h"
#include "node/front/http/text.h"
#include "node/service/access/session.h"

bool gs_event_stream_is_wanted(const struct gs_http_request *request) {
    const char *accept = mg_get_header(request->connection, "Accept");
    return request->method == GS_HTTP_GET && accept != NULL && strstr(accept, "text/event-stream") != NULL;
}

struct gs_slice gs_event_stream_last(const struct gs_http_request *request) {
    const char *id = mg_get_header(request->connection, "Last-Event-ID");
    return id != NULL ? gs_text_slice(id) : (struct gs_slice){0};
}

int gs_http_follower_enter(struct gs_http_request *request, struct gs_http_fault *fault) {
    struct gs_http_context *context = request->context;
    if (atomic_fetch_add(&context->followers, 1) >= context->waits_max) {
        atomic_fetch_sub(&context->followers, 1);
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL,
                              "%u requests are already waiting for changes: use a WebSocket live stream instead",
                              (unsigned)context->waits_max);
    }
    return 0;
}

void gs_http_follower_leave(struct gs_http_request *request) {
    atomic_fetch_sub(&request->context->followers, 1);
}

bool gs_event_stream_write(struct gs_http_request *request, const struct gs_buffer *text) {
    struct gs_watch watch;
    gs_watch_begin(&request->context->watchdog, &watch, request->info, request->context->request_timeout_ms);
    bool ok = text->failed == 0 && mg_write(request->connection, text->bytes, text->length) == (int)text->length;
    gs_watch_end(&request->context->watchdog, &watch);
    return ok;
}

bool gs_event_stream_begin(struct gs_http_request *request, struct gs_http_response *response) {
    struct gs_buffer text = {0};
    request->close = true;
    response->sent = true;
    response->status = 200;
    gs_buffer_text(&text, "HTTP/1.1 200 OK\r\n");
    gs_http_date_write(gs_wall_ms(), &text);
    gs_cors_write(request, &text);
    gs_buffer_printf(&text,
                     "Content-Type: text/event-stream\r\nCache-Control: no-store\r\n" GS_HTTP_SECURITY_HEADERS
                     "X-Request-Id: %s\r\nConnection: close\r\n\r\n",
                     request->id);
    bool ok = gs_event_stream_write(request, &text);
    gs_buffer_close(&text);
    return ok;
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

bool gs_event_stream_alive(struct gs_http_request *request) {
    struct gs_buffer text = {0};
    gs_buffer_text(&text, ": \n\n");
    bool ok = gs_event_stream_write(request, &text);
    gs_buffer_close(&text);
    return ok;
}

void gs_event_stream_end(struct gs_http_request *request) {
    struct gs_http_fault ignored = {0};
    struct gs_buffer text = {0};
    const char *why =
        gs_http_session_check_ban(request, &ignored) != 0 ? "{\"code\":\"banned\"}" : "{\"code\":\"unauthorized\"}";
    gs_event_stream_add(&text, (struct gs_slice){0}, "end", gs_text_slice(why));
    (void)gs_event_stream_write(request, &text);
    gs_buffer_close(&text);
}

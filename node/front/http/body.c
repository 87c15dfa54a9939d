#include "node/front/http/body.h"

#include "node/base/clock.h"
#include "node/service/request/text.h"
#include "node/service/route.h"

enum { CHUNKS_PIECE = 16384 };

/* CivetWeb takes the chunks apart, and is strict: extensions, signs, bare line feeds and sizes that overflow are
 * errors. After trailers it closes the connection. */
static int read_chunks(struct gs_http_exchange *exchange, struct gs_fault *fault) {
    struct gs_buffer body = {0};
    struct gs_watch watch;
    int got = 1;
    gs_watch_begin(&exchange->server->watchdog, &watch, exchange->info, exchange->server->request_timeout_ms);
    while (got > 0 && body.length <= GS_HTTP_BODY_MAX && body.failed == 0) {
        uint8_t *piece = gs_buffer_reserve(&body, CHUNKS_PIECE);
        got = piece != NULL ? mg_read(exchange->connection, piece, CHUNKS_PIECE) : 0;
        body.length -= piece != NULL ? CHUNKS_PIECE - (size_t)(got > 0 ? got : 0) : 0;
    }
    bool late = (int64_t)gs_mono_ms() >= watch.deadline_ms;
    gs_watch_end(&exchange->server->watchdog, &watch);
    int error = 0;
    if (got < 0) {
        exchange->body_read = true; /* where it ends is in doubt */
        error = gs_problem_set(&fault->problem, late ? GS_ETIMEOUT : GS_EREQUEST, "Transfer-Encoding",
                               "the chunked body is malformed or incomplete");
    } else if (body.length > GS_HTTP_BODY_MAX) {
        error = gs_problem_set(&fault->problem, GS_EBODY, NULL, "the body has more than %d bytes", GS_HTTP_BODY_MAX);
    } else {
        const void *copy = body.failed == 0 ? gs_arena_copy(&exchange->request->arena, body.bytes, body.length) : NULL;
        exchange->body_read = body.failed == 0;
        exchange->request->body = gs_slice_make(copy, copy != NULL ? body.length : 0);
        error = copy != NULL ? 0 : gs_fault_set(fault, GS_ENOMEM);
    }
    exchange->close = exchange->close || error != 0;
    gs_buffer_close(&body);
    return error;
}

static int check_encoding(const struct gs_http_exchange *exchange, struct gs_fault *fault) {
    struct gs_slice encoding = {0};
    int error = gs_request_header(exchange->request, "Content-Encoding", &encoding, fault);
    if (error == 0 && encoding.length > 0 && !gs_slice_is_nocase(encoding, "identity")) {
        error = gs_problem_set(&fault->problem, GS_EMEDIA, "Content-Encoding",
                               "content encodings are not supported: send the body uncompressed");
    }
    return error;
}

int gs_http_body_read(struct gs_http_exchange *exchange, struct gs_fault *fault) {
    static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    const struct gs_http_framing *framing = &exchange->framing;
    if (!framing->has_length && !framing->chunked && exchange->request->route->may_lack_it) {
        return 0;
    }
    if (!framing->has_length && !framing->chunked && exchange->request->method != GS_METHOD_DELETE) {
        return gs_fault_set(fault, GS_ELENGTH);
    }
    int error = check_encoding(exchange, fault);
    if (error != 0 || exchange->body_read) {
        return error;
    }
    if (framing->expects_continue) {
        (void)gs_departure_write(exchange->departure, exchange->connection, go_on, sizeof go_on - 1);
    }
    if (framing->chunked) {
        return read_chunks(exchange, fault);
    }
    size_t length = (size_t)framing->length;
    uint8_t *bytes = gs_arena_alloc(&exchange->request->arena, length);
    if (bytes == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    struct gs_watch watch;
    gs_watch_begin(&exchange->server->watchdog, &watch, exchange->info, exchange->server->request_timeout_ms);
    int got = mg_read(exchange->connection, bytes, length);
    gs_watch_end(&exchange->server->watchdog, &watch);
    exchange->body_read = true; /* there is no second try */
    if (got < 0 || (size_t)got != length) {
        exchange->close = true;
        return gs_problem_set(&fault->problem, GS_ETIMEOUT, NULL, "only %d of %zu bytes of the body arrived",
                              got < 0 ? 0 : got, length);
    }
    exchange->request->body = gs_slice_make(bytes, length);
    return 0;
}

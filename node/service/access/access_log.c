#include "node/service/access/access_log.h"

#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/service/access/address.h"
#include "node/service/access/trace_context.h"
#include "node/service/context.h"
#include "node/service/request/text.h"
#include "node/service/route.h"

#include <globalstate/json_document.h>

#include <string.h>

enum { PATH_MAX_SHOWN = 256 };

static bool is_wanted(const struct gs_access_log *log, int status) {
    return log->level == GS_ACCESS_LOG_ALL || (log->level == GS_ACCESS_LOG_REFUSALS && status >= 400) ||
           (log->level == GS_ACCESS_LOG_ERRORS && status >= 500);
}

/* A proxy probes a node several times a second, and the node logs the cause of a 503 by itself. */
static bool is_probe(const struct gs_request *request, int status) {
    return status == 503 && request->route != NULL && strncmp(request->route->path, "/health", strlen("/health")) == 0;
}

/* A few lines too many when a second ends are no harm. */
static bool has_room(struct gs_access_log *log, int status, int64_t second) {
    if (atomic_exchange(&log->second, second) != second) {
        atomic_store(&log->lines, 0);
        atomic_store(&log->refused, 0);
    }
    bool room = status != 503 || atomic_fetch_add(&log->refused, 1) < GS_ACCESS_LOG_RATE_503;
    if (room && atomic_fetch_add(&log->lines, 1) < GS_ACCESS_LOG_RATE) {
        return true;
    }
    atomic_fetch_add(&log->omitted, 1);
    return false;
}

/* The path as it came, cut, with anything but printable ASCII replaced: it has not been checked yet, perhaps. */
static void write_path(const char *raw, struct gs_buffer *out) {
    char path[PATH_MAX_SHOWN];
    size_t length = 0;
    for (; raw[length] != '\0' && length < sizeof path; length++) {
        path[length] = raw[length] >= ' ' && raw[length] < 0x7f ? raw[length] : '?';
    }
    gs_json_slice(out, "path", gs_slice_make(path, length));
}

static void write_line(const struct gs_request *request, int status, const char *code, uint64_t duration_us,
                       uint64_t omitted, struct gs_buffer *out) {
    gs_log_begin(status >= 500 ? GS_LOG_ERROR : status >= 400 ? GS_LOG_WARNING : GS_LOG_INFO, "request", out);
    gs_json_text(out, "requestId", request->id);
    const struct gs_slice traceparent = gs_request_traceparent(request);
    if (traceparent.length > 0) {
        gs_json_slice(out, "traceparent", traceparent);
    }
    if (request->head.method != NULL) {
        char client[INET6_ADDRSTRLEN];
        gs_client_address_text(&request->client, client);
        const char *method = request->head.method;
        gs_json_slice(out, "method", gs_slice_make(method, strnlen(method, 16)));
        write_path(request->head.path != NULL ? request->head.path : "", out);
        gs_json_text(out, "client", client);
    }
    gs_json_int(out, "status", status);
    if (code != NULL) {
        gs_json_text(out, "code", code);
    }
    if (request->principal != NULL) {
        gs_json_slice(out, "subject", request->principal->subject);
    }
    if (omitted > 0) {
        gs_json_uint(out, "omitted", omitted);
    }
    gs_json_decimal(out, "ms", (double)duration_us / 1000, 3);
    if (request->has_waited) {
        gs_timing_write_json(request->timing.us, out);
    }
    gs_json_end_object(out);
}

void gs_access_log_write(struct gs_access_log *log, const struct gs_request *request, int status, const char *code,
                         uint64_t duration_us) {
    if (!is_wanted(log, status) || (log->level != GS_ACCESS_LOG_ALL && is_probe(request, status)) ||
        !has_room(log, status, (int64_t)(gs_mono_ms() / 1000))) {
        return;
    }
    struct gs_buffer line = {0};
    write_line(request, status, code, duration_us, atomic_exchange(&log->omitted, 0), &line);
    gs_log_write(&line);
    gs_buffer_close(&line);
}

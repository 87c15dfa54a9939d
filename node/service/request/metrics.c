#include "node/service/request/metrics.h"

#include "node/service/route.h"

#include <inttypes.h>
#include <stdio.h>

enum { LABELS_SIZE = 256 };

static size_t place_of(int status) {
    size_t place = 0;
    while (place < gs_status_code_count && gs_status_codes[place] != status) {
        place++;
    }
    return place < gs_status_code_count ? place : GS_METRIC_CODES;
}

void gs_metrics_count(struct gs_request_metrics *metrics, size_t route, int status, uint64_t duration_us) {
    struct gs_route_metrics *one = &metrics->routes[route < GS_METRIC_ROUTES ? route : GS_METRIC_ROUTES];
    int class = status / 100 - 2;
    class = class < 0 ? 0 : class >= GS_METRIC_CLASSES ? GS_METRIC_CLASSES - 1 : class;
    atomic_fetch_add_explicit(&one->answers[class], 1, memory_order_relaxed);
    gs_durations_add(&one->took[place_of(status)], duration_us);
    if (status == 429) {
        atomic_fetch_add_explicit(&metrics->limited, 1, memory_order_relaxed);
    }
}

static uint64_t read_count(const atomic_ullong *count) {
    return atomic_load_explicit((atomic_ullong *)(uintptr_t)count, memory_order_relaxed);
}

static uint64_t answers_of(const struct gs_route_metrics *one) {
    uint64_t all = 0;
    for (int i = 0; i < GS_METRIC_CLASSES; i++) {
        all += read_count(&one->answers[i]);
    }
    return all;
}

static const char *method_of(size_t index) {
    static const char *const names[] = {"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"};
    size_t method = 0;
    while (index < gs_route_count && (gs_routes[index].methods >> method & 1) == 0) {
        method++;
    }
    return index < gs_route_count ? names[method] : "";
}

static void write_answers(const struct gs_request_metrics *metrics, struct gs_buffer *out) {
    gs_metric_write_head(out, "gs_http_requests_total", "counter", "HTTP requests completed (GET includes HEAD).");
    for (size_t i = 0; i <= GS_METRIC_ROUTES; i++) {
        const char *path = i < gs_route_count ? gs_routes[i].path : "none";
        for (int class = 0; class < GS_METRIC_CLASSES && answers_of(&metrics->routes[i]) > 0; class ++) {
            gs_buffer_printf(out, "gs_http_requests_total{route=\"%s\",method=\"%s\",status=\"%dxx\"} %" PRIu64 "\n",
                             path, method_of(i), class + 2, read_count(&metrics->routes[i].answers[class]));
        }
    }
}

static void write_times(const struct gs_request_metrics *metrics, struct gs_buffer *out) {
    gs_metric_write_head(
        out, "gs_http_request_seconds", "histogram",
        "Time from receiving the request headers to sending the end of the response (GET includes HEAD).");
    for (size_t i = 0; i <= GS_METRIC_ROUTES; i++) {
        const char *path = i < gs_route_count ? gs_routes[i].path : "none";
        for (size_t k = 0; k <= GS_METRIC_CODES; k++) {
            struct gs_duration_counts took = gs_durations_read(&metrics->routes[i].took[k]);
            char labels[LABELS_SIZE], code[8] = "other";
            if (k < gs_status_code_count) {
                snprintf(code, sizeof code, "%u", gs_status_codes[k]);
            }
            if (took.all > 0) {
                snprintf(labels, sizeof labels, "route=\"%s\",method=\"%s\",code=\"%s\"", path, method_of(i), code);
                gs_metric_write_durations(out, "gs_http_request_seconds", labels, &took);
            }
        }
    }
}

void gs_metric_write_head(struct gs_buffer *out, const char *name, const char *type, const char *help) {
    gs_buffer_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

void gs_metric_write(struct gs_buffer *out, const char *name, const char *type, const char *help, uint64_t value) {
    gs_metric_write_head(out, name, type, help);
    gs_buffer_printf(out, "%s %" PRIu64 "\n", name, value);
}

void gs_metric_write_durations(struct gs_buffer *out, const char *name, const char *labels,
                               const struct gs_duration_counts *durations) {
    const char *comma = labels[0] != '\0' ? "," : "";
    const char *open = labels[0] != '\0' ? "{" : "";
    const char *close = labels[0] != '\0' ? "}" : "";
    uint64_t sum = 0;
    for (size_t i = 0; i < GS_DURATION_BOUNDS; i++) {
        sum += durations->counts[i];
        gs_buffer_printf(out, "%s_bucket{%s%sle=\"%g\"} %" PRIu64 "\n", name, labels, comma,
                         gs_duration_bounds_us[i] / 1e6, sum);
    }
    gs_buffer_printf(out, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", name, labels, comma, durations->all);
    gs_buffer_printf(out, "%s_sum%s%s%s %.6f\n", name, open, labels, close, (double)durations->sum_us / 1e6);
    gs_buffer_printf(out, "%s_count%s%s%s %" PRIu64 "\n", name, open, labels, close, durations->all);
}

void gs_metrics_write(const struct gs_request_metrics *metrics, struct gs_buffer *out) {
    write_answers(metrics, out);
    write_times(metrics, out);
    gs_metric_write(out, "gs_http_requests_under_way", "gauge", "HTTP requests in progress.",
                    atomic_load((atomic_uint *)(uintptr_t)&metrics->under_way));
    gs_metric_write(out, "gs_http_requests_limited_total", "counter", "Requests rejected by a rate limit (429).",
                    read_count(&metrics->limited));
}

/* What /metrics says of HTTP: requests by route and status, how long they took, how many are under way.
 * Counters that any thread adds to without a lock. */
#ifndef GS_NODE_SERVICE_METRICS_H
#define GS_NODE_SERVICE_METRICS_H

#include "node/base/durations.h"

#include <globalstate/memory.h>

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum { GS_METRIC_ROUTES = 112, GS_METRIC_CLASSES = 4, GS_METRIC_CODES = 32 };

struct gs_route_metrics {
    atomic_ullong answers[GS_METRIC_CLASSES]; /* 2xx … 5xx */
    struct gs_durations
        took[GS_METRIC_CODES + 1]; /* by place in gs_status_codes; the last: a status that is not there */
};

struct gs_request_metrics {
    struct gs_route_metrics routes[GS_METRIC_ROUTES + 1]; /* by place in the table; the last: no route */
    atomic_uint under_way;
    atomic_ullong limited; /* answered 429 */
};

/* A request was answered. `route` GS_METRIC_ROUTES: it had none. */
void gs_metrics_count(struct gs_request_metrics *metrics, size_t route, int status, uint64_t duration_us);

/* Appends all of them in the text format of Prometheus. */
void gs_metrics_write(const struct gs_request_metrics *metrics, struct gs_buffer *out);

/* "# HELP" and "# TYPE". `type`: "counter", "gauge" or "histogram". */
void gs_metric_write_head(struct gs_buffer *out, const char *name, const char *type, const char *help);
/* Both, and one value. */
void gs_metric_write(struct gs_buffer *out, const char *name, const char *type, const char *help, uint64_t value);
/* One series of a histogram, in seconds. `labels`: `a="b",c="d"`, or "". */
void gs_metric_write_durations(struct gs_buffer *out, const char *name, const char *labels,
                               const struct gs_duration_counts *durations);

#endif

/* The metrics and health of subscriptions. They show each one's state at its last use or background count. */
#include "node/service/subscriptions/registry.h"

#include "node/base/clock.h"
#include "node/core/show/trouble_text.h"

#include <inttypes.h>

static void write_gauge(struct gs_queues *queues, const char *name, const char *help,
                        uint64_t (*value)(const struct gs_queue_shown *shown), struct gs_buffer *out) {
    gs_buffer_printf(out, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
    for (const struct gs_queue *queue = queues->list; queue != NULL; queue = queue->next) {
        if (queue->shown.ours) {
            gs_buffer_printf(out, "%s{subscription=\"%s\"} %" PRIu64 "\n", name, queue->name, value(&queue->shown));
        }
    }
}

static uint64_t events_of(const struct gs_queue_shown *shown) {
    return shown->lag.events;
}

static uint64_t seconds_of(const struct gs_queue_shown *shown) {
    uint64_t now_ms = gs_wall_ms();
    return shown->lag.since_ms == 0 || shown->lag.since_ms > now_ms ? 0 : (now_ms - shown->lag.since_ms) / 1000;
}

/* When the oldest unacknowledged or parked event was written, or `now_ms` if there is none. */
static uint64_t oldest_ms_of(const struct gs_queue_shown *shown, uint64_t now_ms) {
    const uint64_t since_ms = shown->lag.since_ms != 0 && shown->lag.since_ms < now_ms ? shown->lag.since_ms : now_ms;
    return shown->parked_since_ms != 0 && shown->parked_since_ms < since_ms ? shown->parked_since_ms : since_ms;
}

static uint64_t retention_percent_of(const struct gs_queue_shown *shown) {
    const uint64_t now_ms = gs_wall_ms();
    return (now_ms - oldest_ms_of(shown, now_ms)) * 100 / shown->retention_ms;
}

static uint64_t leased_of(const struct gs_queue_shown *shown) {
    return shown->leased;
}

static uint64_t parked_of(const struct gs_queue_shown *shown) {
    return shown->parked;
}

static uint64_t gone_of(const struct gs_queue_shown *shown) {
    return shown->gone;
}

void gs_queues_write_metrics(struct gs_queues *queues, struct gs_buffer *out) {
    pthread_mutex_lock(&queues->lock);
    bool any = false;
    for (const struct gs_queue *queue = queues->list; queue != NULL && !any; queue = queue->next) {
        any = queue->shown.ours;
    }
    if (any) {
        write_gauge(queues, "gs_subscription_lag_events", "Events that no worker has acknowledged yet.", events_of,
                    out);
        write_gauge(queues, "gs_subscription_lag_seconds",
                    "Age of the oldest event that no worker has acknowledged yet.", seconds_of, out);
        write_gauge(queues, "gs_subscription_leased", "Events currently leased to workers.", leased_of, out);
        write_gauge(queues, "gs_subscription_parked", "Events parked (dead-lettered) after too many failures.",
                    parked_of, out);
        write_gauge(queues, "gs_subscription_gone", "Unacknowledged or parked events that the region no longer has.",
                    gone_of, out);
        write_gauge(queues, "gs_subscription_retention_used_percent",
                    "Age of the oldest unacknowledged or parked event, as a percentage of its retention period.",
                    retention_percent_of, out);
    }
    pthread_mutex_unlock(&queues->lock);
}

bool gs_queues_get_trouble(struct gs_queues *queues, struct gs_trouble *ret_trouble) {
    const uint64_t now_ms = gs_wall_ms();
    uint64_t since_ms = now_ms;
    pthread_mutex_lock(&queues->lock);
    for (const struct gs_queue *queue = queues->list; queue != NULL; queue = queue->next) {
        const uint64_t oldest_ms = oldest_ms_of(&queue->shown, now_ms);
        if (queue->shown.ours && oldest_ms < since_ms && since_ms - oldest_ms > queue->shown.retention_ms) {
            since_ms = oldest_ms + queue->shown.retention_ms;
            *ret_trouble = (struct gs_trouble){.code = "retention_held", .since_ms = since_ms};
            DETAIL(ret_trouble, "retention waits for unacknowledged or parked events of the subscription %s",
                   queue->name);
            REMEDY(ret_trouble, "run its worker and retry its parked events, or delete the subscription; see "
                                "docs/runbook.md, \"A subscription falls behind\"");
        }
    }
    pthread_mutex_unlock(&queues->lock);
    return since_ms < now_ms;
}

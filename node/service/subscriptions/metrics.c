/* The metrics and health of subscriptions. They show each one's state at its last use or background count. */
#include "node/service/subscriptions/registry.h"

#include "node/base/clock.h"
#include "node/core/show/trouble_text.h"

#include <inttypes.h>

enum {
    PATIENCE_MS = 10000, /* a shorter wait for another region is ordinary replication, or a restart */
    REFUSAL_MS = 60000
};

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

void gs_queues_write_metrics(struct gs_queues *queues, struct gs_buffer *out) {
    static const struct {
        const char *name, *help;
    } gauges[] = {
        {"gs_subscription_lag_events", "Events that no worker has acknowledged yet."},
        {"gs_subscription_lag_seconds", "Age of the oldest event that no worker has acknowledged yet."},
        {"gs_subscription_leased", "Events currently leased to workers."},
        {"gs_subscription_parked", "Events parked (dead-lettered) after too many failures."},
        {"gs_subscription_gone", "Upper bound of the events that accepted gaps have skipped."},
        {"gs_subscription_gap", "Upper bound of the missing events that stop the subscription."},
        {"gs_subscription_retention_used_percent",
         "Age of the oldest unacknowledged or parked event, as a percentage of its retention period."},
    };
    pthread_mutex_lock(&queues->lock);
    bool any = false;
    for (const struct gs_queue *queue = queues->list; queue != NULL && !any; queue = queue->next) {
        any = queue->shown.ours;
    }
    for (size_t i = 0; any && i < sizeof gauges / sizeof gauges[0]; i++) {
        gs_buffer_printf(out, "# HELP %s %s\n# TYPE %s gauge\n", gauges[i].name, gauges[i].help, gauges[i].name);
        for (const struct gs_queue *queue = queues->list; queue != NULL; queue = queue->next) {
            const struct gs_queue_shown *shown = &queue->shown;
            if (shown->ours) {
                const uint64_t values[] = {
                    shown->lag.events, seconds_of(shown),          shown->leased, shown->parked, shown->gone,
                    shown->gap,        retention_percent_of(shown)};
                gs_buffer_printf(out, "%s{subscription=\"%s\"} %" PRIu64 "\n", gauges[i].name, queue->name, values[i]);
            }
        }
    }
    pthread_mutex_unlock(&queues->lock);
}

static bool is_refusing(const struct gs_queue_shown *shown) {
    return shown->gap > 0 && gs_wall_ms() < shown->refused_ms + REFUSAL_MS;
}

bool gs_queue_is_reported(const struct gs_queue_shown *shown) {
    return shown->ours || is_refusing(shown);
}

/* A gap degrades health only while a worker suffers from it. */
static bool describe_gap(const struct gs_queue *queue, uint64_t now_ms, struct gs_trouble *trouble) {
    (void)now_ms;
    const struct gs_queue_shown *shown = &queue->shown;
    const bool is_idle = !is_refusing(shown);
    *trouble = (struct gs_trouble){
        .code = "subscription_gap", .harmless = is_idle, .is_notice = is_idle, .since_ms = shown->stopped_ms};
    DETAIL(trouble,
           "the subscription %s is stopped, because this region lacks events that it may not have processed; %s has "
           "them, unless it has removed them too",
           queue->name, shown->source[0] != '\0' ? shown->source : "a backup");
    REMEDY(trouble,
           "process them there, and then run globalstate subscription resume %s in this region; with --accept-gap, it "
           "skips them",
           queue->name);
    return shown->gap > 0;
}

static bool describe_wait(const struct gs_queue *queue, uint64_t now_ms, struct gs_trouble *trouble) {
    const struct gs_queue_lag *lag = &queue->shown.lag;
    if (lag->held_ms < PATIENCE_MS) {
        return false;
    }
    *trouble = (struct gs_trouble){.code = "subscription_waits", .since_ms = now_ms - lag->held_ms};
    DETAIL(trouble, "the subscription %s waits until another region, such as %s, has stored its next event",
           queue->name, lag->awaited);
    REMEDY(trouble,
           "start that region, or check the network; if it is permanently lost, run globalstate retire %s --stopped",
           lag->awaited);
    return true;
}

static bool describe_hold(const struct gs_queue *queue, uint64_t now_ms, struct gs_trouble *trouble) {
    const uint64_t oldest_ms = oldest_ms_of(&queue->shown, now_ms);
    if (now_ms - oldest_ms <= queue->shown.retention_ms) {
        return false;
    }
    *trouble = (struct gs_trouble){.code = "retention_held", .since_ms = oldest_ms + queue->shown.retention_ms};
    DETAIL(trouble, "retention waits for unacknowledged or parked events of the subscription %s", queue->name);
    REMEDY(trouble, "run its worker and retry its parked events, or delete the subscription; see "
                    "docs/operations/runbook.md, \"A subscription falls behind\"");
    return true;
}

bool gs_queues_get_trouble(struct gs_queues *queues, enum gs_queue_trouble kind, struct gs_trouble *ret_trouble) {
    static bool (*const describe[GS_QUEUE_TROUBLES])(const struct gs_queue *, uint64_t, struct gs_trouble *) = {
        [GS_QUEUE_STOPPED] = describe_gap, [GS_QUEUE_WAITS] = describe_wait, [GS_QUEUE_HOLDS] = describe_hold};
    const uint64_t now_ms = gs_wall_ms();
    bool found = false;
    pthread_mutex_lock(&queues->lock);
    for (const struct gs_queue *queue = queues->list; queue != NULL; queue = queue->next) {
        struct gs_trouble trouble;
        if (gs_queue_is_reported(&queue->shown) && describe[kind](queue, now_ms, &trouble) &&
            (!found || (trouble.harmless == ret_trouble->harmless ? trouble.since_ms < ret_trouble->since_ms
                                                                  : !trouble.harmless))) {
            *ret_trouble = trouble;
            found = true;
        }
    }
    pthread_mutex_unlock(&queues->lock);
    return found;
}

#include "node/cli/rollback/rollback_group.h"

#include "node/base/items.h"
#include "node/history/rollback/rollback_plan.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* Other clients wait while the node applies a part. However, each part reads a shared aggregate's events again. */
    PART_AGGREGATES_MAX = 64
};

struct task {
    struct gs_rollback_run *run;
    struct gs_bulk_job job;
    const struct gs_event_group *group;
    /* A dry run leaves no state, so each request repeats the accepted events, and its response replaces `preview`. */
    bool is_cumulative;
    /* In the first pass over several parts, a part that a hub blocks waits for the refunds of the later ones. */
    bool postpones;
    /* Each request also cancels what has come to depend on its events since the search. Only that overtakes a timer
     * or a player that writes more often than a search takes. */
    bool overtakes;
    bool holds; /* the group follows, and fits into one request */
    bool has_checked_sizes;
    struct gs_buffer preview;
    uint64_t requests;
    uint32_t done;
};

/* Some events of the group. */
struct part {
    struct gs_found_event **events;
    uint32_t count;
};

void gs_rollback_write_options(const struct gs_rollback_options *options, bool follows, struct gs_buffer *out) {
    if (follows) {
        gs_json_bool(out, "follow", true);
        gs_json_array(out, "keep");
        for (uint32_t i = 0; i < options->kept_type_count; i++) {
            gs_json_text(out, NULL, options->kept_types[i]);
        }
        gs_json_end_array(out);
    }
    if (options->keeps_timers) {
        gs_json_bool(out, "keepTimers", true);
    }
}

static void write_body(const struct task *task, struct part part, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_array(out, "events");
    for (uint32_t i = 0; task->is_cumulative && i < task->group->count; i++) {
        if (task->group->events[i]->is_done) {
            gs_json_text(out, NULL, task->group->events[i]->id);
        }
    }
    for (uint32_t i = 0; i < part.count; i++) {
        gs_json_text(out, NULL, part.events[i]->id);
    }
    gs_json_end_array(out);
    gs_json_text(out, "reason", task->run->options->reason);
    gs_rollback_write_options(task->run->options, task->overtakes, out);
    gs_json_end_object(out);
}

/* Returns true for the status 200. A failure that other events would also have stops the shard. */
static bool post(struct task *task, struct part part, bool is_dry_run) {
    const bool is_traced = !task->overtakes;
    char path[80];
    (void)snprintf(path, sizeof path, "/rollback%s%s%s%s", is_dry_run ? "?dryRun=true" : "",
                   !is_traced   ? ""
                   : is_dry_run ? "&"
                                : "?",
                   is_traced ? "consequences=false" : "",
                   is_dry_run && task->run->report.keeps_json ? "&differences=all" : "");
    struct gs_buffer body = {0};
    write_body(task, part, &body);
    /* With --follow, later rounds cancel what has come to depend on the events meanwhile. */
    const bool is_guarded = part.count == task->group->count && !task->run->options->follows;
    struct gs_http_client *client = task->job.connection->client;
    gs_http_client_require(client, is_guarded && !is_dry_run ? task->group->events[0]->tag : "");
    const bool is_accepted = gs_bulk_post(&task->job, path, &body);
    if (is_guarded && task->run->is_dry_run) {
        gs_http_client_read_tag(client, task->group->events[0]->tag);
    }
    gs_buffer_close(&body);
    return is_accepted;
}

/* Returns the aggregate of the part that an item of the response describes, or NULL. */
static struct gs_found_aggregate *find_aggregate(struct part part, struct gs_slice item) {
    const struct gs_slice type = gs_map_text(item, "aggregateType");
    const struct gs_slice id = gs_map_text(item, "aggregateId");
    for (uint32_t i = 0; i < part.count; i++) {
        for (uint32_t j = 0; j < part.events[i]->count; j++) {
            const struct gs_slice key = part.events[i]->aggregates[j]->entry.key;
            if (key.length == type.length + 1 + id.length &&
                gs_slice_compare(gs_slice_make(key.bytes + type.length + 1, id.length), id) == 0 &&
                gs_slice_compare(gs_slice_make(key.bytes, type.length), type) == 0) {
                return part.events[i]->aggregates[j];
            }
        }
    }
    return NULL;
}

static struct gs_items list_aggregates(const struct task *task) {
    return gs_items_of(gs_map_get(gs_contents_of(&task->job.response), "aggregates"));
}

/* Sends a dry run, and marks the aggregates that prevent the rollback. Returns true if nothing does. */
static bool preview(struct task *task, struct part part) {
    for (uint32_t i = 0; i < part.count; i++) {
        for (uint32_t j = 0; j < part.events[i]->count; j++) {
            part.events[i]->aggregates[j]->is_blocked = false;
        }
    }
    bool is_possible = post(task, part, true);
    const bool lacks_refunds = task->run->is_dry_run && !task->is_cumulative; /* those of the other parts */
    for (struct gs_items each = list_aggregates(task); gs_items_next(&each);) {
        const struct gs_slice detail = gs_map_text(gs_map_get(each.value, "obstacle"), "detail");
        if (detail.length == 0 || (lacks_refunds && gs_map_get(each.value, "counters").length > 0)) {
            continue;
        }
        struct gs_found_aggregate *aggregate = find_aggregate(part, each.value);
        const struct gs_slice name = aggregate != NULL ? aggregate->entry.key : gs_characters_of("another aggregate");
        (void)snprintf(task->job.why, sizeof task->job.why, "%.*s: %.*s", (int)name.length, (const char *)name.bytes,
                       (int)detail.length, (const char *)detail.bytes);
        if (aggregate != NULL) {
            aggregate->is_blocked = true;
        }
        is_possible = false;
    }
    return is_possible;
}

static void accept_part(struct task *task, struct part part) {
    struct gs_rollback_run *run = task->run;
    uint32_t changed = 0;
    for (uint32_t i = 0; i < part.count; i++) {
        part.events[i]->is_done = true;
        free(part.events[i]->failure);
        part.events[i]->failure = NULL;
    }
    for (struct gs_items each = list_aggregates(task); gs_items_next(&each);) {
        struct gs_found_aggregate *aggregate = find_aggregate(part, each.value);
        if (aggregate != NULL && !aggregate->is_changed[run->is_dry_run]) {
            aggregate->is_changed[run->is_dry_run] = true;
            changed++;
        }
    }
    task->done += part.count;
    const char *tag = gs_http_client_header(task->job.connection->client, "Preview-Tag");
    pthread_mutex_lock(&run->bulk.lock);
    run->digest += tag != nullptr ? strtoull(tag + strspn(tag, "\""), nullptr, 16) : part.count;
    if (task->is_cumulative) {
        gs_buffer_close(&task->preview);
        task->preview = task->job.response;
        task->job.response = (struct gs_buffer){0};
    } else {
        const uint64_t before = run->report.canceled;
        gs_rollback_report_add(&run->report, gs_contents_of(&task->job.response));
        run->report.estimated += run->is_dry_run ? run->report.canceled - before : 0;
    }
    run->report.done += part.count;
    run->report.aggregates += changed;
    gs_progress_update(&run->bulk.progress, run->report.done + run->report.failed);
    pthread_mutex_unlock(&run->bulk.lock);
}

static void reject_part(struct task *task, struct part part) {
    for (uint32_t i = 0; i < part.count; i++) {
        free(part.events[i]->failure);
        part.events[i]->failure = strdup(task->job.why);
    }
}

/* Moves the events without a blocked aggregate to the front, and returns their number. Both sides keep their order. */
static uint32_t separate_blocked(struct part part) {
    uint32_t front = 0;
    for (uint32_t i = 0; i < part.count; i++) {
        struct gs_found_event *event = part.events[i];
        bool is_blocked = false;
        for (uint32_t j = 0; j < event->count; j++) {
            is_blocked = is_blocked || event->aggregates[j]->is_blocked;
        }
        if (!is_blocked) {
            memmove((void *)&part.events[front + 1], (void *)&part.events[front], (i - front) * sizeof(void *));
            part.events[front++] = event;
        }
    }
    return front;
}

/* Returns how many of the first events fit into one request with at most `limit` aggregates. It divides only
 * a cluster that does not fit alone. */
static uint32_t count_fitting(struct task *task, struct part part, uint32_t limit) {
    uint32_t aggregates = 0;
    uint32_t whole = 0; /* the events of the complete clusters */
    task->requests++;
    for (uint32_t count = 0; count < part.count; count++) {
        const struct gs_found_event *event = part.events[count];
        whole = count > 0 && event->cluster != part.events[count - 1]->cluster ? count : whole;
        for (uint32_t i = 0; i < event->count; i++) {
            aggregates += event->aggregates[i]->request != task->requests;
            event->aggregates[i]->request = task->requests;
        }
        if ((aggregates > limit && count > 0) || count == GS_ROLLBACK_NAMED_MAX) {
            return whole > 0 ? whole : count;
        }
    }
    return part.count;
}

static bool has_code(struct gs_slice item, const char *code) {
    return gs_slice_is(gs_map_text(gs_map_get(item, "obstacle"), "code"), code);
}

static bool has_obstacle(const struct task *task, const char *code) {
    bool any = false;
    for (struct gs_items each = list_aggregates(task); !any && gs_items_next(&each);) {
        any = has_code(each.value, code);
    }
    return any;
}

/* Holds back the events that are too large even alone. The others only need smaller parts. */
static void hold_oversized(struct task *task, struct part part) {
    task->has_checked_sizes = true;
    for (uint32_t i = 0; i < part.count && !gs_bulk_is_stopped(&task->job); i++) {
        const struct part alone = {part.events + i, 1};
        if (!preview(task, alone) && has_obstacle(task, "too_large")) {
            reject_part(task, alone);
            part.events[i]->is_held = part.events[i]->failure != NULL;
        }
    }
}

/* Applies the obstacles of the last preview, and removes the held events from the part. Returns true if it had any. */
static bool hold_blocked(struct task *task, struct part *part) {
    /* The search assumes that such events stay, so the bounds count only after these have been separated. */
    const bool has_stuck =
        has_obstacle(task, "erased") || has_obstacle(task, "gone") || has_obstacle(task, "cross_shard");
    if (!has_stuck && !task->has_checked_sizes && has_obstacle(task, "too_large")) {
        hold_oversized(task, *part);
        task->job.response.length = 0;
    }
    for (struct gs_items each = list_aggregates(task); gs_items_next(&each);) {
        struct gs_found_aggregate *aggregate = find_aggregate(*part, each.value);
        if (aggregate != NULL && (has_code(each.value, "insufficient_rights") || has_code(each.value, "forbidden"))) {
            aggregate->is_blocked = false;
            aggregate->obstacle =
                has_stuck ? (struct gs_slice){0} : gs_map_text(gs_map_get(each.value, "obstacle"), "detail");
        }
    }
    (void)gs_found_hold(part->events, part->count);
    const uint32_t count = part->count;
    part->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        part->events[part->count] = part->events[i];
        part->count += !part->events[i]->is_held;
    }
    return part->count < count;
}

/* Returns the position nearest to the middle at which a cluster begins, or 0 if the part is one cluster. */
static uint32_t find_border(struct part part) {
    uint32_t border = 0;
    for (uint32_t i = 1; i < part.count && (border == 0 || i <= part.count / 2); i++) {
        border = part.events[i]->cluster != part.events[i - 1]->cluster ? i : border;
    }
    return border;
}

/* With `seeks_blocked`, a dry run finds all aggregates that prevent the rollback. Halving alone would replay the
 * history of a shared aggregate once for each of them. */
static void cancel_part(struct task *task, struct part part, bool seeks_blocked) {
    const bool is_dry_run = task->run->is_dry_run;
    if (part.count == 0) {
        return;
    }
    if (!gs_bulk_is_stopped(&task->job) && (is_dry_run ? preview(task, part) : post(task, part, false))) {
        accept_part(task, part);
        return;
    }
    if (gs_bulk_is_stopped(&task->job)) {
        return;
    }
    const bool lacks_home = gs_bulk_has_code(&task->job, "home_unreachable");
    const bool breaks_limit =
        gs_bulk_has_code(&task->job, "insufficient_rights") || gs_bulk_has_code(&task->job, "forbidden");
    if (part.count == 1 || gs_bulk_has_code(&task->job, "precondition_failed") ||
        (lacks_home && count_fitting(task, part, 1) == part.count)) {
        reject_part(task, part);
        return;
    }
    const bool is_marked = (seeks_blocked || task->holds) && (is_dry_run || !preview(task, part));
    if (is_marked && task->holds && hold_blocked(task, &part)) {
        cancel_part(task, part, true);
        return;
    }
    uint32_t front = is_marked ? separate_blocked(part) : 0;
    /* An unreachable region does not show in the plan, and may block the cause of any event in its cluster. */
    if (task->run->options->follows && !is_marked && (lacks_home || (breaks_limit && task->holds))) {
        front = find_border(part);
        if (front == 0) {
            reject_part(task, part);
            return;
        }
    }
    if (is_marked && front == 0 && task->postpones) {
        return;
    }
    const bool is_separated = front > 0 && front < part.count;
    front = is_separated ? front : part.count / 2;
    cancel_part(task, (struct part){part.events, front}, is_separated);
    cancel_part(task, (struct part){part.events + front, part.count - front}, false);
}

/* `space` has room for all events of the group. */
static void cancel_remaining(struct task *task, struct gs_found_event **space) {
    struct part rest = {.events = space};
    for (uint32_t i = 0; i < task->group->count; i++) {
        if (!task->group->events[i]->is_done && !task->group->events[i]->is_held) {
            rest.events[rest.count++] = task->group->events[i];
        }
    }
    const bool fits = count_fitting(task, rest, GS_EVENT_AGGREGATES_MAX) == rest.count;
    const uint32_t limit = fits || task->run->is_dry_run ? GS_EVENT_AGGREGATES_MAX : PART_AGGREGATES_MAX;
    while (rest.count > 0) {
        const uint32_t count = count_fitting(task, rest, limit);
        cancel_part(task, (struct part){rest.events, count}, true);
        rest = (struct part){rest.events + count, rest.count - count};
    }
}

/* Counts the failures, and resets the aggregates for another round. */
static void finish(struct task *task) {
    pthread_mutex_lock(&task->run->bulk.lock);
    gs_rollback_report_add(&task->run->report, gs_contents_of(&task->preview));
    for (uint32_t i = 0; i < task->group->count; i++) {
        struct gs_found_event *event = task->group->events[i];
        task->run->report.failed += event->failure != NULL;
        event->rounds++;
        for (uint32_t j = 0; j < event->count; j++) {
            event->aggregates[j]->request = 0;
        }
    }
    pthread_mutex_unlock(&task->run->bulk.lock);
    gs_buffer_close(&task->job.response);
    gs_buffer_close(&task->preview);
}

void gs_rollback_cancel_group(void *context, struct gs_sender_connection *connection, void *job) {
    struct task task = {.run = context, .group = job};
    task.job = (struct gs_bulk_job){.bulk = &task.run->bulk, .connection = connection, .shard = task.group->shard};
    const struct part all = {task.group->events, task.group->count};
    struct gs_found_event **space = (struct gs_found_event **)calloc(all.count, sizeof(void *));
    const bool fits = count_fitting(&task, all, GS_EVENT_AGGREGATES_MAX) == all.count;
    bool has_timer = false;
    bool was_blocked = false;
    for (uint32_t i = 0; task.run->is_later_round && i < all.count; i++) {
        has_timer |= all.events[i]->is_timer_run;
        was_blocked |= all.events[i]->rounds > 0;
    }
    task.holds = task.run->options->follows && fits;
    task.overtakes = true;
    if (was_blocked && fits && !gs_bulk_is_stopped(&task.job) && post(&task, all, false)) {
        accept_part(&task, all);
    }
    task.overtakes = has_timer;
    task.is_cumulative = task.run->is_dry_run && fits;
    if (!task.run->is_dry_run && !fits) {
        task.postpones = true;
        cancel_remaining(&task, space);
        task.postpones = false;
    }
    uint32_t before = 0;
    do {
        before = task.done;
        cancel_remaining(&task, space);
    } while (task.done > before);
    free((void *)space);
    finish(&task);
}

/* Creates and shows subscriptions, and retries parked events. */
#include "node/service/request/text.h"
#include "node/service/subscriptions/registry.h"

#include "node/base/clock.h"
#include "node/service/subscriptions/losses.h"
#include "node/service/subscriptions/regions.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

static int look(struct gs_queue *queue) {
    return queue->past.reader == NULL ? gs_queue_begin_read(queue) : 0;
}

/* Updates the lag and the gap. */
static int count_events(struct gs_queue *queue) {
    const int error = look(queue);
    return error == 0 ? gs_queue_count(queue) : error;
}

static void write_lag(const struct gs_queue_lag *lag, uint64_t now_ms, struct gs_buffer *out) {
    gs_json_object(out, "lag");
    gs_json_uint(out, "events", lag->events);
    gs_json_uint(out, "seconds", lag->since_ms == 0 || lag->since_ms > now_ms ? 0 : (now_ms - lag->since_ms) / 1000);
    if (lag->more) {
        gs_json_bool(out, "more", true);
    }
    if (lag->is_held) {
        gs_json_bool(out, "awaitsRegions", true);
    }
    gs_json_end_object(out);
}

static int show(struct gs_queue *queue, struct gs_buffer *out) {
    const int error = count_events(queue);
    if (error != 0) {
        return error;
    }
    gs_json_object(out, NULL);
    gs_json_text(out, "name", queue->name);
    gs_queue_settings_show(&queue->settings, out);
    write_lag(&queue->lag, gs_wall_ms(), out);
    gs_json_uint(out, "leased", gs_work_leased(&queue->work));
    gs_json_uint(out, "parked", queue->work.parked_count);
    gs_json_uint(out, "gone", queue->reach.gone);
    if (queue->reach.gap > 0) {
        gs_json_uint(out, "gap", queue->reach.gap);
    }
    gs_json_end_object(out);
    return 0;
}

static int check_capacity(struct gs_queue_call *call) {
    struct gs_buffer names = {0};
    struct gs_queue_counts count = {0};
    int error = gs_queues_names(call->queues, &names, &count);
    gs_buffer_close(&names);
    if (error == 0 && call->who->limited && count.limited >= GS_QUEUES_LIMITED_MAX) {
        return gs_problem_set(call->problem, GS_ETOOBIG, NULL,
                              "tokens with aggregate patterns have %d subscriptions in this region: delete one first",
                              GS_QUEUES_LIMITED_MAX);
    }
    /* Concurrent requests, failovers and earlier versions can exceed that share. The excess does not reduce the
     * capacity for other subscriptions. */
    uint32_t excess = count.limited > GS_QUEUES_LIMITED_MAX ? count.limited - GS_QUEUES_LIMITED_MAX : 0;
    return error == 0 && count.all - excess >= GS_QUEUES_MAX
               ? gs_problem_set(call->problem, GS_ETOOBIG, NULL,
                                "this region already has %d subscriptions: delete one first", GS_QUEUES_MAX)
               : error;
}

/* `from` applies only when the subscription is created or the setting changes. A worker can therefore repeat its PUT at
 * each start without losing events. */
static int move(struct gs_queue_call *call, struct gs_queue *queue, struct gs_slice from) {
    int error = look(queue);
    error = error == 0 ? gs_reach_move(&queue->reach, from, &queue->log, queue->past.reader) : error;
    if (error == GS_EINVAL) {
        return gs_problem_set(call->problem, error, "/from", "is past the end of this region's log");
    }
    error = error == 0 ? gs_reach_check(&queue->reach, &queue->past, queue->last) : error;
    if (error == GS_EGONE) {
        return gs_problem_set(call->problem, GS_EINVAL, "/from", "is from another history of a forked region");
    }
    gs_work_clear(&queue->work);
    if (error == 0) {
        gs_queue_regions_restart(queue);
    }
    return error;
}

/* `before` and `wanted` are those of gs_queue_regions_change. */
static int change_regions(struct gs_queue *queue, const struct gs_queue_settings *before,
                          struct gs_queue_sources wanted) {
    struct gs_buffer document = {0};
    struct gs_slice state;
    int error = gs_queue_read_state(queue, &document, &state);
    error = error != 0 ? error : gs_queue_begin_read(queue); /* the log then has all events that the state refers to */
    error = error != 0 ? error : gs_queue_regions_change(queue, before, state, wanted);
    gs_buffer_close(&document);
    return error;
}

/* Another region has the subscription, but for other writing regions, perhaps. Those that no region has delivered begin
 * at `from`. */
static int join_regions(struct gs_queue_call *call, struct gs_queue *queue, const struct gs_queue_settings *settings) {
    queue->settings = *settings;
    queue->settings.from = settings->from.length > 0 ? settings->from : gs_slice_make("now", 3);
    gs_work_close(&queue->work);
    int error = move(call, queue, queue->settings.from);
    return error != 0 ? error : change_regions(queue, NULL, (struct gs_queue_sources){.from = settings->from});
}

static int replace_settings(struct gs_queue_call *call, struct gs_queue *queue, struct gs_queue_settings settings,
                            bool is_new) {
    const struct gs_queue_settings before = queue->settings;
    const bool has_regions = gs_queue_settings_has_regions(&settings) || gs_queue_settings_has_regions(&before);
    if (has_regions && !is_new && !queue->ours) {
        return join_regions(call, queue, &settings);
    }
    bool moves = is_new || (settings.from.length > 0 && gs_slice_compare(settings.from, queue->settings.from) != 0);
    int error = moves && queue->ours ? count_events(queue) : 0;
    error = error == 0 && moves && queue->ours ? gs_losses_refuse(queue, call->problem) : error;
    settings.from = settings.from.length > 0 ? settings.from : is_new ? gs_slice_make("now", 3) : queue->settings.from;
    queue->settings = settings;
    if (moves) {
        return error != 0 ? error : move(call, queue, settings.from);
    }
    return has_regions ? change_regions(queue, &before, (struct gs_queue_sources){0}) : 0;
}

static bool are_equal(const struct gs_queue_settings *a, const struct gs_queue_settings *b) {
    struct gs_buffer both = {0};
    gs_queue_settings_write(a, &both);
    const size_t length = both.length;
    gs_queue_settings_write(b, &both);
    const bool is_equal = both.length == 2 * length && memcmp(both.bytes, both.bytes + length, length) == 0;
    gs_buffer_close(&both);
    return is_equal;
}

static int change(struct gs_queue_call *call, struct gs_queue *queue, struct gs_slice document, bool is_new) {
    struct gs_queue_settings settings = {0};
    const struct gs_slice copy = gs_text_copy(&queue->arena, document);
    int error = gs_queue_settings_read(copy, false, &queue->arena, &settings, call->problem);
    if (error != 0) {
        return error;
    }
    gs_queue_settings_limit(&settings, call->who);
    const struct gs_queue_settings before = queue->settings;
    error = replace_settings(call, queue, settings, is_new);
    /* A position that is taken over with a gap is not stored, so that it keeps following the other region's. */
    if (error == 0 && !queue->ours && gs_slice_compare(before.from, queue->settings.from) == 0) {
        error = count_events(queue);
    }
    const bool is_repeated = error == 0 && are_equal(&before, &queue->settings);
    if (error == 0 && (!is_repeated || queue->reach.gap == 0)) {
        const enum gs_queue_part part = is_repeated && queue->ours ? GS_QUEUE_PLACE : GS_QUEUE_ALL;
        error = gs_losses_refuse(queue, call->problem);
        error = error == 0 ? gs_queue_store(queue, part, call->who->subject, call->problem) : error;
    }
    gs_queue_unload(queue); /* also discards the previous state */
    return error == 0 ? gs_queue_load(queue) : error;
}

int gs_queues_put(struct gs_queue_call *call, struct gs_slice document, bool *ret_created) {
    struct gs_queue *queue = NULL;
    int error = gs_queue_call_enter(call, &queue);
    bool is_new = error == GS_ENOTFOUND;
    if (is_new) {
        call->problem->code = 0;
        error = 0;
    }
    if (error == 0) {
        const bool was_ours = queue->ours;
        error = queue->ours ? 0 : check_capacity(call);
        error = error == 0 ? change(call, queue, document, is_new) : error;
        *ret_created = queue->ours && !was_ours;
        error = error == 0 ? show(queue, call->out) : error;
    }
    gs_queues_leave(call->queues, queue);
    return error;
}

int gs_queues_show(struct gs_queue_call *call) {
    struct gs_queue *queue = NULL;
    int error = gs_queue_call_enter(call, &queue);
    error = error == 0 ? show(queue, call->out) : error;
    gs_queues_leave(call->queues, queue);
    return error;
}

/* Replaces the position and the unfinished events of each origin with those of the region that delivered it last. */
static int follow(struct gs_queue *queue) {
    const uint64_t gone = queue->reach.gone;
    gs_work_close(&queue->work);
    int error = gs_reach_move(&queue->reach, gs_slice_make("now", 3), &queue->log, queue->past.reader);
    queue->reach.gone = gone;
    return error != 0 ? error : change_regions(queue, NULL, (struct gs_queue_sources){.has_same_filter = true});
}

static int end_gap(struct gs_queue_call *call, struct gs_queue *queue, bool accepts_gap) {
    int error = accepts_gap ? 0 : follow(queue);
    error = error == 0 ? gs_losses_collect_all(queue) : error;
    if (accepts_gap) {
        queue->reach.gone += queue->reach.gap;
        queue->reach.gap = 0;
    }
    if (error == 0 && queue->reach.gap > 0) {
        error = gs_problem_set(call->problem, GS_EGONE, "subscription",
                               "no subscription with this name and filter has processed all missing events yet: run "
                               "its workers in %s until the lag is 0, or accept the gap",
                               queue->source[0] != '\0' ? queue->source : "another region");
    }
    error = error == 0 ? gs_queue_store(queue, GS_QUEUE_ALL, call->who->subject, call->problem) : error;
    gs_queue_unload(queue);
    const int loaded = gs_queue_load(queue);
    const int shown = loaded == 0 ? show(queue, call->out) : loaded; /* health needs a gap that remains */
    return error != 0 ? error : shown;
}

int gs_queues_resume(struct gs_queue_call *call, bool accepts_gap) {
    struct gs_queue *queue = NULL;
    int error = gs_queue_call_enter(call, &queue);
    error = error == 0 ? count_events(queue) : error;
    if (error == 0) {
        error = queue->reach.gap > 0 ? end_gap(call, queue, accepts_gap) : show(queue, call->out);
    }
    gs_queues_leave(call->queues, queue);
    return error;
}

int gs_queues_remove(struct gs_queue_call *call, bool forget) {
    struct gs_queue *queue = NULL;
    int error = gs_queue_call_enter(call, &queue);
    if (error == 0 && !queue->ours && !forget) {
        error =
            gs_problem_set(call->problem, GS_ENOTFOUND, "subscription", "the subscription belongs to another region");
    }
    const enum gs_queue_part part = forget ? GS_QUEUE_FORGOTTEN : GS_QUEUE_NOTHING;
    error = error == 0 ? gs_queue_store(queue, part, call->who->subject, call->problem) : error;
    gs_queues_leave(call->queues, queue);
    return error;
}

int gs_queues_list(struct gs_queue_call *call) {
    struct gs_buffer names = {0};
    struct gs_queue_counts count = {.others = call->who->limited ? NULL : call->out};
    gs_json_object(call->out, NULL);
    gs_json_array(call->out, "otherRegions");
    int error = gs_queues_names(call->queues, &names, &count);
    gs_json_end_array(call->out);
    const char *name = (const char *)names.bytes;
    gs_json_array(call->out, "items");
    for (uint32_t i = 0; i < count.all && error == 0; i++, name += strlen(name) + 1) {
        call->name = gs_slice_make(name, strlen(name));
        error = gs_queues_show(call);
        if (error == GS_ENOTFOUND || call->forbidden) { /* removed since, or not for this token */
            call->forbidden = false;
            call->problem->code = 0;
            error = 0;
        }
    }
    gs_json_end_array(call->out);
    gs_json_end_object(call->out);
    gs_buffer_close(&names);
    return error;
}

/* The event, if the log still has it. */
static int write_parked_event(struct gs_queue_call *call, struct gs_queue *queue, const struct gs_parked *parked) {
    int error = gs_queue_find(queue, &parked->origin, parked->seq);
    error = error == 0 ? gs_queue_write_event(queue, call->who, call->out) : error;
    return error == GS_ENOTFOUND ? 0 : error;
}

static void write_fate(const struct gs_past *past, const struct gs_parked *parked, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_shown_id_write(past, &parked->origin, parked->seq, out);
    gs_json_close_text(out);
    gs_json_uint(out, "attempts", parked->attempts);
    gs_json_time(out, "parkedAt", parked->parked_ms);
    gs_json_end_object(out);
}

int gs_queues_show_parked(struct gs_queue_call *call) {
    struct gs_queue *queue = NULL;
    int error = gs_queue_call_enter(call, &queue);
    error = error == 0 ? look(queue) : error;
    uint32_t count = error == 0 ? queue->work.parked_count : 0;
    gs_json_object(call->out, NULL);
    gs_json_array(call->out, "events");
    for (uint32_t i = 0; i < count && error == 0 && call->out->length <= GS_QUEUE_TAKE_BYTES_MAX; i++) {
        error = write_parked_event(call, queue, &queue->work.parked[i]);
    }
    gs_json_end_array(call->out);
    gs_json_array(call->out, "parked");
    for (uint32_t i = 0; i < count; i++) {
        write_fate(&queue->past, &queue->work.parked[i], call->out);
    }
    gs_json_end_array(call->out);
    gs_json_end_object(call->out);
    gs_queues_leave(call->queues, queue);
    return error;
}

/* Returns a parked event to delivery with its attempts reset, or adds it to the gap if it was removed. */
static int retry(struct gs_queue *queue, const struct gs_event_name *name) {
    struct gs_work_item item = {.origin = name->origin, .seq = name->seq};
    int error = gs_queue_describe(queue, &item);
    if (error == 0) {
        gs_work_add(&queue->work, &item);
    }
    queue->reach.gap += error == GS_ENOTFOUND ? 1 : 0;
    return error == GS_ENOTFOUND ? 0 : error;
}

/* Retries the named events, or all of them, as far as the capacity allows. */
static int retry_all(struct gs_queue_call *call, struct gs_queue *queue, const struct gs_event_name *names,
                     uint32_t count, bool all) {
    struct gs_work *work = &queue->work;
    uint32_t tried = 0;
    int error = look(queue);
    while (error == 0 && (all ? work->parked_count > 0 : tried < count) && work->count < GS_WORK_ITEMS_MAX) {
        struct gs_event_name name =
            all ? (struct gs_event_name){.origin = work->parked[0].origin, .seq = work->parked[0].seq} : names[tried];
        gs_past_resolve_id(&queue->past, &name.origin, &name.seq);
        if (!gs_work_unpark(work, &name.origin, name.seq)) {
            char field[GS_PROBLEM_FIELD_MAX];
            snprintf(field, sizeof field, "/events/%u", (unsigned)tried);
            return gs_problem_set(call->problem, GS_EINVAL, field, "is not a parked event");
        }
        error = retry(queue, &name);
        tried++;
    }
    error = error == 0 ? gs_losses_refuse(queue, call->problem) : error;
    if (error == 0 && tried > 0) {
        error = gs_queue_store(queue, GS_QUEUE_PLACE, call->who->subject, call->problem);
    }
    gs_json_object(call->out, NULL);
    gs_json_uint(call->out, "retried", tried);
    gs_json_uint(call->out, "parked", work->parked_count);
    gs_json_end_object(call->out);
    return error;
}

int gs_queues_retry(struct gs_queue_call *call, struct gs_slice events) {
    struct gs_arena arena = {0};
    struct gs_event_name *names = NULL;
    struct gs_queue *queue = NULL;
    uint32_t count = 0;
    int error = gs_event_names_read(events, "/events", &arena, &names, &count, call->problem);
    error = error == 0 ? gs_queue_call_enter(call, &queue) : error;
    error = error == 0 ? gs_losses_refuse(queue, call->problem) : error;
    if (error == 0 && (error = retry_all(call, queue, names, count, events.length == 0)) != 0) {
        gs_queue_unload(queue); /* some may have moved */
    }
    if (queue != NULL) {
        gs_queues_leave(call->queues, queue);
    }
    gs_arena_close(&arena);
    return error;
}

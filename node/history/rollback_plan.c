#include "node/history/rollback_planning.h"

#include <globalstate/json.h>
#include <globalstate/timers.h>

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { PAGE = 128, READ_MAX = 10000 /* events that are looked at, also those cancelled already */ };

void gs_rollback_plan_close(struct gs_rollback_plan *plan) {
    gs_aggregate_free(plan->before);
    gs_aggregate_free(plan->target);
    gs_arena_close(&plan->arena);
    *plan = (struct gs_rollback_plan){0};
}

static struct gs_slice copy(struct gs_arena *arena, struct gs_slice slice) {
    return gs_slice_make(gs_arena_copy(arena, slice.bytes, slice.length), slice.length);
}

struct gs_slice gs_planning_cancels(const struct gs_event *event) {
    struct gs_slice data = event->detached.length > 0 ? gs_map_get(event->detached, "data") : (struct gs_slice){0};
    struct gs_slice ids = data.bytes != NULL ? gs_map_get(data, "cancels") : (struct gs_slice){0};
    bool named = ids.length > 0 && gs_value_kind(ids) == GS_KIND_ARRAY;
    return named && gs_slice_is(event->event_type, GS_ROLLBACK_EVENT_TYPE) ? ids : (struct gs_slice){0};
}

static int add_others(struct gs_planning *planning, const struct gs_event *event, struct gs_cancelled *cancelled) {
    struct gs_arena *arena = &planning->plan->arena;
    cancelled->others = gs_arena_alloc(arena, event->change_count * sizeof *cancelled->others + 1);
    if (cancelled->others == NULL) {
        return GS_ENOMEM;
    }
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        if (gs_slice_compare(change->aggregate_type, planning->type) == 0 &&
            gs_slice_compare(change->aggregate_id, planning->id) == 0) {
            continue;
        }
        struct gs_read_key *other = &cancelled->others[cancelled->other_count++];
        other->aggregate_type = copy(arena, change->aggregate_type);
        other->aggregate_id = copy(arena, change->aggregate_id);
        if (other->aggregate_type.bytes == NULL || other->aggregate_id.bytes == NULL) {
            return GS_ENOMEM;
        }
    }
    return 0;
}

int gs_planning_name(struct gs_planning *planning, uint64_t version, const struct gs_event *event,
                     struct gs_cancelled *ret_cancelled) {
    struct gs_arena *arena = &planning->plan->arena;
    *ret_cancelled = (struct gs_cancelled){
        .version = version,
        .origin = planning->record.head.origin,
        .seq = event->seq,
        .clock = event->clock,
        .event_type = copy(arena, event->event_type),
        .actor = copy(arena, event->actor),
        .cancels = copy(arena, gs_planning_cancels(event)),
    };
    bool complete = ret_cancelled->event_type.bytes != NULL && ret_cancelled->actor.bytes != NULL &&
                    ret_cancelled->cancels.bytes != NULL;
    return complete ? add_others(planning, event, ret_cancelled) : GS_ENOMEM;
}

const struct gs_delta *gs_planning_delta(const struct gs_planning *planning, const struct gs_event *event) {
    uint32_t i = 0;
    while (gs_slice_compare(event->changes[i].aggregate_type, planning->type) != 0 ||
           gs_slice_compare(event->changes[i].aggregate_id, planning->id) != 0) {
        i++; /* the index says that it is there, and gs_planning_walk has looked */
    }
    return &event->changes[i].delta;
}

static bool changes_it(const struct gs_planning *planning, const struct gs_event *event) {
    bool found = false;
    for (uint32_t i = 0; i < event->change_count && !found; i++) {
        found = gs_slice_compare(event->changes[i].aggregate_type, planning->type) == 0 &&
                gs_slice_compare(event->changes[i].aggregate_id, planning->id) == 0;
    }
    return found;
}

static int visit_entry(struct gs_planning *planning, const struct gs_history_entry *entry, gs_planning_fn visit,
                       void *context) {
    int error = gs_past_record_load(planning->past, entry->position, &planning->record, planning->problem);
    if (error != 0) {
        return error;
    }
    const struct gs_event *event =
        entry->event < planning->record.head.count ? &planning->record.events[entry->event] : NULL;
    return event != NULL && changes_it(planning, event) ? visit(planning, entry->version, event, context) : GS_ECORRUPT;
}

int gs_planning_walk(struct gs_planning *planning, uint64_t first, uint64_t last, gs_planning_fn visit, void *context) {
    struct gs_history_reader *reader = planning->past->reader;
    struct gs_history_range range = {.first = first, .last = last};
    struct gs_history_entry *entries = malloc(PAGE * sizeof *entries);
    uint32_t count = PAGE;
    int error = entries == NULL ? GS_ENOMEM : 0;
    while (error == 0 && count == PAGE) {
        error = reader->methods->entries(reader, planning->type, planning->id, &range, entries, PAGE, &count);
        for (uint32_t i = 0; error == 0 && i < count; i++) {
            error = gs_past_follows(range.first + i, entries[i].version, planning->problem);
            error = error == 0 ? visit_entry(planning, &entries[i], visit, context) : error;
        }
        range.first = error == 0 && count > 0 ? entries[count - 1].version + 1 : range.first;
    }
    error = error == 0 ? gs_past_follows(range.first, range.last + 1, planning->problem) : error;
    free(entries);
    return error;
}

struct found {
    struct gs_cancelled *events;
    uint32_t count;
    uint32_t capacity;
};

static int refuse_many(struct gs_planning *planning) {
    return gs_problem_set(planning->problem, GS_ETOOBIG, "/toVersion",
                          "is more than %d events back: roll back in several steps", GS_ROLLBACK_NAMED_MAX);
}

static int add_event(struct gs_planning *planning, uint64_t version, const struct gs_event *event, void *context) {
    struct found *found = context;
    if (found->count == READ_MAX) {
        return refuse_many(planning);
    }
    if (gs_arena_grow(&planning->plan->arena, &found->events, found->count, &found->capacity, 16,
                      sizeof *found->events) != 0) {
        return GS_ENOMEM;
    }
    int error = gs_planning_note_seasons(planning, gs_planning_delta(planning, event));
    return error != 0 ? error : gs_planning_name(planning, version, event, &found->events[found->count++]);
}

/* The index of the event among the first `count`, or `count`. */
static uint32_t find_event(const struct found *found, uint32_t count, struct gs_slice id) {
    struct gs_rollback_event wanted;
    uint32_t i = gs_rollback_event_parse(id, &wanted) == 0 ? 0 : count;
    while (i < count &&
           (found->events[i].seq != wanted.seq || !gs_origin_equal(&found->events[i].origin, &wanted.origin))) {
        i++;
    }
    return i;
}

/* A rollback that cancels nothing but what lies after our goal leads no further back than we do: it stays, and so does
 * what it did. False: it went further, and is itself cancelled. */
static bool stands(const struct found *found, uint32_t index, bool *done) {
    struct gs_reader reader;
    bool all = found->events[index].cancels.length > 0;
    for (int pass = 0; pass < 2 && all; pass++) {
        gs_reader_init(&reader, found->events[index].cancels.bytes, found->events[index].cancels.length);
        for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && all && reader.error == 0; left--) {
            uint32_t at = find_event(found, index, gs_read_str(&reader, SIZE_MAX));
            all = at < index;
            if (pass > 0) {
                done[at] = true;
            }
        }
    }
    return all;
}

/* Of the events after the goal those that count: newest first, since a later rollback may cancel an earlier one. */
static int settle(struct gs_planning *planning, struct found *found) {
    struct gs_rollback_plan *plan = planning->plan;
    bool *done = gs_arena_alloc(&plan->arena, found->count + 1);
    if (done == NULL) {
        return GS_ENOMEM;
    }
    memset(done, 0, found->count + 1);
    for (uint32_t i = found->count; i > 0; i--) {
        done[i - 1] = done[i - 1] || stands(found, i - 1, done);
    }
    for (uint32_t i = 0; i < found->count; i++) {
        if (!done[i]) {
            found->events[plan->count++] = found->events[i];
        }
    }
    plan->cancelled = found->events;
    return plan->count > GS_ROLLBACK_NAMED_MAX ? refuse_many(planning) : 0;
}

/* The last version before the first event that is stamped later. */
static int version_at(const struct gs_planning *planning, uint64_t ms, uint64_t current, uint64_t *ret_version) {
    struct gs_history_reader *reader = planning->past->reader;
    struct gs_history_range range = {.first = 1, .last = current};
    struct gs_history_entry *entries = malloc(PAGE * sizeof *entries);
    uint32_t count = PAGE;
    struct gs_past_oldest oldest = {0};
    bool passed = false;
    int error = entries == NULL ? GS_ENOMEM : gs_past_oldest(planning->past, planning->type, planning->id, &oldest);
    uint64_t version = gs_hlc_ms(oldest.updated) <= ms ? oldest.gone : 0; /* 0, which is gone, too */
    range.first = oldest.gone + 1;
    while (error == 0 && !passed && count == PAGE) {
        error = reader->methods->entries(reader, planning->type, planning->id, &range, entries, PAGE, &count);
        for (uint32_t i = 0; error == 0 && !passed && i < count; i++) {
            passed = gs_hlc_ms(entries[i].clock) > ms;
            version = passed ? version : entries[i].version;
        }
        range.first = version + 1;
    }
    free(entries);
    *ret_version = version;
    return error;
}

int gs_planning_rebuild(const struct gs_planning *planning, uint64_t version, struct gs_aggregate **ret_aggregate) {
    const struct gs_past_point point = {.kind = GS_POINT_VERSION, .version = version};
    struct gs_past_state state = {0};
    int error = gs_past_rebuild(planning->past, planning->type, planning->id, &point, &state, planning->problem);
    *ret_aggregate = state.aggregate;
    return error;
}

int gs_planning_invert(const struct gs_planning *planning, const struct gs_aggregate *now,
                       const struct gs_aggregate *past, struct gs_arena *arena, struct gs_op **ret_ops,
                       uint32_t *ret_count) {
    int error = gs_aggregate_inverse(now, past, arena, ret_ops, ret_count, planning->problem);
    error = error != 0 ? error : gs_aggregate_inverse_timers(now, past, arena, ret_ops, ret_count);
    return error == 0 && planning->releases_names ? gs_aggregate_inverse_names(now, past, arena, ret_ops, ret_count)
                                                  : error;
}

static int resolve_goal(const struct gs_planning *planning, const struct gs_rollback_goal *goal) {
    struct gs_history_reader *reader = planning->past->reader;
    struct gs_rollback_plan *plan = planning->plan;
    int error = reader->methods->version(reader, planning->type, planning->id, &plan->current);
    plan->to_version = goal->version;
    if (error == 0 && plan->current == 0) {
        return gs_problem_set(planning->problem, GS_ENOTFOUND, NULL, "the aggregate does not exist");
    }
    if (error == 0 && goal->has_time) {
        error = version_at(planning, goal->time_ms, plan->current, &plan->to_version);
    }
    if (error == 0 && plan->to_version > plan->current) {
        error = gs_problem_set(planning->problem, GS_ENOTFOUND, "/toVersion",
                               "the aggregate has not reached this version: it is at version %" PRIu64, plan->current);
    }
    return error;
}

static int plan_back(struct gs_planning *planning) {
    struct gs_rollback_plan *plan = planning->plan;
    struct found found = {0};
    int error = gs_planning_rebuild(planning, plan->current, &plan->before);
    error = error == 0 ? gs_planning_walk(planning, plan->to_version + 1, plan->current, add_event, &found) : error;
    error = error == 0 ? settle(planning, &found) : error;
    error = error == 0 ? gs_planning_rebuild(planning, plan->to_version, &plan->target) : error;
    return error == 0
               ? gs_planning_invert(planning, plan->before, plan->target, &plan->arena, &plan->ops, &plan->op_count)
               : error;
}

int gs_rollback_plan_make(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                          const struct gs_rollback_goal *goal, struct gs_rollback_plan *plan,
                          struct gs_problem *problem) {
    struct gs_planning planning = {
        .past = past, .type = type, .id = id, .plan = plan, .problem = problem, .releases_names = goal->releases_names};
    int error = resolve_goal(&planning, goal);
    if (error == 0 && goal->event_count > 0) {
        error = gs_planning_pick(&planning, goal);
    } else if (error == 0 && plan->to_version < plan->current) {
        error = plan_back(&planning);
    }
    gs_past_record_close(&planning.record);
    return error;
}

int gs_rollback_event_parse(struct gs_slice id, struct gs_rollback_event *ret_event) {
    char text[2 * GS_ORIGIN_SIZE + 24];
    char *end = NULL;
    if (id.length <= 2 * GS_ORIGIN_SIZE + 1 || id.length >= sizeof text || id.bytes[2 * GS_ORIGIN_SIZE] != '-' ||
        id.bytes[2 * GS_ORIGIN_SIZE + 1] < '1' || id.bytes[2 * GS_ORIGIN_SIZE + 1] > '9') {
        return GS_EINVAL;
    }
    memcpy(text, id.bytes, id.length);
    text[id.length] = '\0';
    ret_event->seq = strtoull(text + 2 * GS_ORIGIN_SIZE + 1, &end, 10);
    bool read = *end == '\0' && sodium_hex2bin(ret_event->origin.bytes, GS_ORIGIN_SIZE, text, 2 * GS_ORIGIN_SIZE, NULL,
                                               NULL, NULL) == 0;
    return read ? 0 : GS_EINVAL;
}

void gs_rollback_write_data(const struct gs_rollback_plan *plan, struct gs_slice reason, struct gs_buffer *out) {
    struct gs_buffer id = {0};
    gs_write_map(out, 1);
    gs_write_str(out, "data", 4);
    gs_write_map(out, 2U + (reason.length > 0) + !plan->picks + (plan->season_count > 0));
    gs_write_str(out, "cancels", 7);
    gs_write_array(out, plan->count);
    for (uint32_t i = 0; i < plan->count; i++) {
        id.length = 0;
        gs_past_event_id_write(&plan->cancelled[i].origin, plan->cancelled[i].seq, &id);
        gs_write_str(out, id.bytes, id.length);
    }
    gs_write_str(out, "fromVersion", 11);
    gs_write_uint(out, plan->current);
    if (plan->season_count > 0) {
        gs_write_str(out, "keptSeasons", 11);
        gs_rollback_write_seasons(plan, out);
    }
    if (reason.length > 0) {
        gs_write_str(out, "reason", 6);
        gs_write_str(out, reason.bytes, reason.length);
    }
    if (!plan->picks) {
        gs_write_str(out, "toVersion", 9);
        gs_write_uint(out, plan->to_version);
    }
    out->failed = out->failed != 0 ? out->failed : id.failed;
    gs_buffer_close(&id);
}

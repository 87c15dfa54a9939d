/* Also serves POST /rollback/consequences, which searches for more events than one rollback can name. */
#include "node/service/history/consequences.h"

#include "node/history/past_schema.h"
#include "node/service/handlers.h"
#include "node/service/history/consequence_search.h"
#include "node/service/history/look.h"
#include "node/service/history/rollback_set.h"
#include "node/service/history/rollback_show.h"
#include "node/service/request/members.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/timers.h>

#include <stdio.h>
#include <stdlib.h>

enum { BODY_DEPTH_MAX = 4, ROLLBACK_EVENTS_MAX = 200000 /* that the search of one rollback reads */ };

static const char caveat[] = "The log has no conditions, and does not show what an action read, so other events may "
                             "also have relied on the canceled ones.";

static int read_flag(struct gs_slice body, const char *name, bool *ret_flag, struct gs_problem *problem) {
    const struct gs_slice value = gs_map_get(body, name);
    return value.bytes != NULL ? gs_member_bool(value, "", name, ret_flag, problem) : 0;
}

static int read_kept_types(struct gs_slice value, struct gs_arena *arena, struct gs_consequences_goal *goal,
                           struct gs_problem *problem) {
    struct gs_reader reader;
    int error = gs_member_array(value, "", "keep", &reader, &goal->kept_type_count, problem);
    if (error == 0 && goal->kept_type_count > GS_CONSEQUENCES_KEPT_TYPES_MAX) {
        return gs_problem_set(problem, GS_EINVAL, "/keep", "must have at most %d event types",
                              GS_CONSEQUENCES_KEPT_TYPES_MAX);
    }
    struct gs_slice *types = error == 0 ? gs_arena_alloc(arena, (goal->kept_type_count + 1) * sizeof *types) : NULL;
    for (uint32_t i = 0; error == 0 && i < goal->kept_type_count; i++) {
        char index[16];
        (void)snprintf(index, sizeof index, "%u", (unsigned)i);
        error = gs_member_name(gs_skip_value(&reader), "/keep", index, &types[i], problem);
    }
    goal->kept_types = types;
    return error;
}

int gs_consequences_read_options(struct gs_slice body, struct gs_arena *arena, struct gs_consequences_goal *goal,
                                 struct gs_problem *problem) {
    const struct gs_slice keep = gs_map_get(body, "keep");
    int error = read_flag(body, "follow", &goal->follows, problem);
    error = error != 0 ? error : read_flag(body, "keepTimers", &goal->keeps_timers, problem);
    return error != 0 || keep.bytes == NULL ? error : read_kept_types(keep, arena, goal, problem);
}

static void write_key(const struct gs_read_key *key, struct gs_buffer *out) {
    gs_json_slice(out, "aggregateType", key->aggregate_type);
    gs_json_slice(out, "aggregateId", key->aggregate_id);
}

static void write_path(const struct gs_path *path, struct gs_buffer *out) {
    struct gs_buffer text = {0};
    gs_path_write(path, &text);
    gs_json_slice(out, "path", gs_slice_make(text.bytes, text.length));
    gs_buffer_close(&text);
}

static void write_path_or_timer(const struct gs_path *path, struct gs_buffer *out) {
    const bool is_timer = gs_path_is_timer(path);
    write_path(is_timer ? &(struct gs_path){0} : path, out);
    if (is_timer) {
        gs_json_slice(out, "timer", path->names[1]);
    }
}

static void write_dependent(const struct gs_dependent *event, const struct gs_past *past, struct gs_buffer *out) {
    static const char *const causes[] = {
        [GS_LACK_BOUND] = "bound", [GS_LACK_ABSENT] = "absent", [GS_LACK_GAIN] = "gain", [GS_LACK_TIMER] = "timer"};
    gs_json_object(out, NULL);
    gs_json_open_text(out, "eventId");
    gs_past_shown_id_write(past, &event->id.origin, event->id.seq, out);
    gs_json_close_text(out);
    gs_json_clock(out, "timestamp", event->clock);
    gs_json_slice(out, "eventType", event->event_type);
    gs_json_slice(out, "actor", event->actor);
    if (event->player.length > 0) {
        gs_json_slice(out, "player", event->player);
    }
    gs_json_text(out, "cause", causes[event->lack.kind]);
    write_key(&event->aggregates[event->lacking], out);
    write_path_or_timer(&event->lack.path, out);
    if (event->kept_because != NULL) {
        gs_json_text(out, "keptBecause", event->kept_because);
    }
    gs_json_array(out, "changes");
    for (uint32_t i = 0; i < event->aggregate_count; i++) {
        gs_json_object(out, NULL);
        write_key(&event->aggregates[i], out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    gs_json_end_object(out);
}

struct type_count {
    struct gs_slice type;
    bool is_kept;
};

static int compare_types(const void *a, const void *b) {
    return gs_slice_compare(((const struct type_count *)a)->type, ((const struct type_count *)b)->type);
}

static void write_types(const struct gs_consequences *found, struct gs_buffer *out) {
    struct type_count *all = calloc(found->dependent_count + (size_t)1, sizeof *all);
    for (uint32_t i = 0; i < found->dependent_count; i++) {
        all[i] = (struct type_count){found->dependents[i].event_type, found->dependents[i].kept_because != NULL};
    }
    qsort(all, found->dependent_count, sizeof *all, compare_types);
    gs_json_array(out, "dependentTypes");
    for (uint32_t first = 0, end = 0; first < found->dependent_count; first = end) {
        uint32_t kept = 0;
        for (; end < found->dependent_count && compare_types(&all[first], &all[end]) == 0; end++) {
            kept += all[end].is_kept;
        }
        gs_json_object(out, NULL);
        gs_json_slice(out, "eventType", all[first].type);
        gs_json_uint(out, "count", end - first);
        gs_json_uint(out, "kept", kept);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    free(all);
}

static void write_shortfalls(const struct gs_shortfall *each, struct gs_buffer *out) {
    gs_json_array(out, "shortfalls");
    for (; each != NULL; each = each->next) {
        gs_json_object(out, NULL);
        write_key(&each->aggregate, out);
        gs_rollback_write_obstacle(&each->obstacle, out);
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
}

static void write_broken_rule(const struct gs_read_key *key, const struct gs_violation *violation,
                              struct gs_buffer *out) {
    gs_json_object(out, NULL);
    write_key(key, out);
    write_path(&violation->path, out);
    gs_json_text(out, "rule", violation->rule);
    gs_json_text(out, "detail", violation->detail);
    gs_json_end_object(out);
}

static void write_timer(const struct gs_pending_timer *timer, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    write_key(&timer->aggregate, out);
    gs_json_slice(out, "key", timer->key);
    gs_json_slice(out, "action", timer->action);
    gs_json_time(out, "dueAt", timer->at_ms);
    gs_json_end_object(out);
}

static void write_places(const struct gs_consequences *found, uint32_t limit, struct gs_buffer *out) {
    gs_json_array(out, "uncertain");
    for (uint32_t i = 0; i < found->place_count && i < limit; i++) {
        const struct gs_uncertain_place *place = &found->places[i];
        gs_json_object(out, NULL);
        write_key(&place->aggregate, out);
        write_path_or_timer(&place->at.path, out);
        gs_json_text(out, "reason", place->at.reason);
        if (place->event_type.length > 0) {
            gs_json_slice(out, "eventType", place->event_type);
        }
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    if (found->place_count > limit) {
        gs_json_uint(out, "uncertainOmitted", found->place_count - limit);
    }
}

static void write_unmatched(const struct gs_consequences *found, const struct gs_consequences_goal *goal,
                            struct gs_buffer *out) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < goal->kept_type_count; i++) {
        bool matches = false;
        for (uint32_t j = 0; j < found->dependent_count && !matches; j++) {
            matches = gs_slice_compare(found->dependents[j].event_type, goal->kept_types[i]) == 0;
        }
        if (!matches) {
            if (count++ == 0) {
                gs_json_array(out, "unmatchedKeep");
            }
            gs_json_slice(out, NULL, goal->kept_types[i]);
        }
    }
    if (count > 0) {
        gs_json_end_array(out);
    }
}

/* The list of places has at most `place_limit` items, and each other list at most `limit`. `failure` is NULL, or says
 * why the search ended early. */
static void write_consequences(const struct gs_consequences *found, const struct gs_consequences_goal *goal,
                               const struct gs_past *past, uint32_t limit, uint32_t place_limit, const char *failure,
                               struct gs_buffer *out) {
    gs_json_object(out, NULL);
    write_types(found, out);
    if (found->shortfalls != NULL) {
        write_shortfalls(found->shortfalls, out);
    }
    gs_json_array(out, "dependents");
    for (uint32_t i = 0; i < found->dependent_count && i < limit; i++) {
        write_dependent(&found->dependents[i], past, out);
    }
    gs_json_end_array(out);
    gs_json_array(out, "brokenRules");
    for (uint32_t i = 0; i < found->broken_rule_count && i < limit; i++) {
        write_broken_rule(&found->broken_rules[i].aggregate, &found->broken_rules[i].violation, out);
    }
    gs_json_end_array(out);
    gs_json_array(out, "pendingTimers");
    for (uint32_t i = 0; i < found->timer_count && i < limit; i++) {
        write_timer(&found->timers[i], out);
    }
    gs_json_end_array(out);
    if (found->place_count > 0) {
        write_places(found, place_limit, out);
    }
    if (failure == NULL) {
        write_unmatched(found, goal, out);
    }
    gs_json_uint(out, "overwrites", found->overwrites);
    gs_json_uint(out, "otherPlayers", found->other_players);
    gs_json_text(out, "caveat", caveat);
    if (failure != NULL) {
        gs_json_text(out, "incomplete", failure);
    } else if (found->dependent_count > limit || found->broken_rule_count > limit || found->timer_count > limit ||
               found->place_count > limit) {
        gs_json_format(out, "incomplete", "each list shows only its first %u items", (unsigned)limit);
    }
    gs_json_end_object(out);
}

int gs_consequences_trace(const struct gs_past *past, struct gs_consequences_goal goal, struct gs_consequences *found,
                          struct gs_buffer *out, struct gs_problem *problem) {
    struct gs_problem failure = {0};
    goal.events_max = ROLLBACK_EVENTS_MAX;
    const int error = gs_consequence_search(NULL, past, goal, found, goal.follows ? problem : &failure);
    if ((error != 0 && goal.follows) || out == NULL) {
        return error;
    }
    const char *why = error == 0 ? NULL : failure.code == error ? failure.detail : gs_error_message(error);
    out->length = 0;
    write_consequences(found, &goal, past, GS_ROLLBACK_NAMED_MAX, GS_ROLLBACK_NAMED_MAX, why, out);
    return 0;
}

uint64_t gs_consequences_digest(const struct gs_consequences *found, const struct gs_past *past) {
    struct gs_buffer fact = {};
    gs_buffer_printf(&fact, "%u %u %u", found->broken_rule_count, found->timer_count, found->place_count);
    uint64_t digest = gs_preview_hash(&fact);
    for (uint32_t i = 0; i < found->dependent_count; i++) {
        write_dependent(&found->dependents[i], past, &fact);
        digest += gs_preview_hash(&fact);
    }
    return digest;
}

int gs_consequences_extend(struct gs_consequences *found, struct gs_rollback_goal *goal, struct gs_problem *problem) {
    struct gs_rollback_event *events = gs_arena_alloc(&found->arena, GS_ROLLBACK_NAMED_MAX * sizeof *events);
    for (uint32_t i = 0; i < goal->event_count; i++) {
        events[i] = goal->events[i];
    }
    goal->events = events;
    for (uint32_t i = 0; i < found->dependent_count; i++) {
        if (found->dependents[i].kept_because != NULL) {
            continue;
        }
        if (goal->event_count == GS_ROLLBACK_NAMED_MAX) {
            return gs_problem_set(
                problem, GS_ETOOBIG, "/follow",
                "the events and their dependent events are more than %d; use globalstate rollback --follow",
                GS_ROLLBACK_NAMED_MAX);
        }
        events[goal->event_count++] = found->dependents[i].id;
    }
    return 0;
}

int gs_consequences_write_rules(const struct gs_past *past, const struct gs_read_key *key,
                                const struct gs_rollback_plan *plan, uint64_t *digest, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_violations violations = {.arena = &arena};
    const struct gs_schema *schema = NULL;
    int error = gs_past_read_schema(past, key->aggregate_type, NULL, &arena, &schema, &(struct gs_problem){0});
    if (error == 0 && schema != NULL) {
        gs_rollback_compare_rules(schema, plan->before, plan->target, &violations);
    }
    *digest += violations.count;
    if (error == 0 && violations.count > 0) {
        gs_json_array(out, "brokenRules");
        for (uint32_t i = 0; i < violations.count; i++) {
            write_broken_rule(key, &violations.items[i], out);
        }
        gs_json_end_array(out);
    }
    gs_arena_close(&arena);
    return error;
}

/* --- POST /rollback/consequences --- */

enum { PLACES_MAX = 25000 /* without `allUncertain` */ };

struct inquiry {
    bool wants_all_places;
    struct gs_consequences_goal goal;
    struct gs_rollback_event *events; /* those of `goal` */
};

/* A number continues the origin of the item before it, so that many events fit into a body. */
static bool read_event(struct gs_reader *reader, struct gs_rollback_event *events, uint32_t index) {
    if (gs_peek_kind(reader) == GS_KIND_STR) {
        return gs_rollback_event_parse(gs_read_str(reader, SIZE_MAX), &events[index]) == 0;
    }
    const uint64_t distance = gs_read_uint(reader);
    if (index == 0 || reader->error != 0 || distance == 0) {
        return false;
    }
    events[index].origin = events[index - 1].origin;
    return !__builtin_add_overflow(events[index - 1].seq, distance, &events[index].seq);
}

static int read_events(struct gs_slice value, struct gs_arena *arena, struct inquiry *inquiry,
                       struct gs_problem *problem) {
    struct gs_reader reader;
    uint32_t count = 0;
    const int error = gs_member_array(value, "", "events", &reader, &count, problem);
    if (error != 0 || count > GS_CONSEQUENCES_NAMED_MAX) {
        return error != 0 ? error
                          : gs_problem_set(problem, GS_EINVAL, "/events", "must have at most %d events",
                                           GS_CONSEQUENCES_NAMED_MAX);
    }
    inquiry->goal.event_count = count;
    inquiry->goal.events = inquiry->events = gs_arena_alloc(arena, (count + (size_t)1) * sizeof *inquiry->events);
    for (uint32_t i = 0; i < count; i++) {
        if (!read_event(&reader, inquiry->events, i)) {
            char field[GS_FIELD_SIZE];
            (void)snprintf(field, sizeof field, "/events/%u", (unsigned)i);
            return gs_problem_set(problem, GS_EINVAL, field,
                                  "must be an eventId, or a positive number after the first item");
        }
    }
    return 0;
}

/* Disk step. */
static int search(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct inquiry *inquiry = request->state;
    struct gs_look look = {0};
    struct gs_consequences found = {0};
    gs_rollback_set_begin_turn();
    int error = gs_look_open(request, &look, fault);
    for (uint32_t i = 0; error == 0 && i < inquiry->goal.event_count; i++) {
        gs_past_resolve_id(&look.past, &inquiry->events[i].origin, &inquiry->events[i].seq);
    }
    error = error != 0 ? error : gs_consequence_search(look.pool, &look.past, inquiry->goal, &found, &fault->problem);
    if (error == 0 || error == GS_ETOOBIG) {
        const char *failure = error != 0 ? fault->problem.detail : NULL;
        response->status = 200;
        write_consequences(&found, &inquiry->goal, &look.past, UINT32_MAX,
                           inquiry->wants_all_places ? UINT32_MAX : PLACES_MAX, failure, &response->body);
        error = 0;
        fault->problem = (struct gs_problem){0};
    }
    gs_consequences_close(&found);
    gs_look_close(&look);
    gs_rollback_set_end_turn();
    return error;
}

int gs_handle_find_rollback_consequences(struct gs_request *request, struct gs_response *response,
                                         struct gs_fault *fault) {
    static const char *const names[] = {"events", "follow", "keep", "keepTimers", "allUncertain"};
    struct gs_slice members[5];
    struct gs_slice body = {0};
    struct inquiry *inquiry = gs_step_state(request, sizeof *inquiry, NULL);
    (void)response;
    inquiry->goal.events_max = GS_CONSEQUENCES_EVENTS_MAX;
    int error = gs_request_parse_body(request, BODY_DEPTH_MAX, &request->arena, &body, fault);
    error = error != 0 ? error : gs_members_read(body, "", names, 5, members, &fault->problem);
    error = error != 0 ? error : read_events(members[0], &request->arena, inquiry, &fault->problem);
    error = error != 0 ? error : gs_consequences_read_options(body, &request->arena, &inquiry->goal, &fault->problem);
    error = error != 0 ? error : read_flag(body, "allUncertain", &inquiry->wants_all_places, &fault->problem);
    return error != 0 ? error : gs_await_look(request, search);
}

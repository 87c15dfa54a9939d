#include "node/verdicts/duplicate.h"

#include "node/base/assertion.h"
#include "node/history/locate.h"
#include "node/history/past_schema.h"
#include "node/model/commands/repeat.h"
#include "node/model/event_types.h"
#include "node/model/internal_types.h"
#include "node/verdicts/compensation.h"
#include "node/verdicts/evaluate.h"
#include "node/verdicts/violation_record.h"

#include <globalstate/fields.h>

enum { CONFLICTS_MAX = 5, SEARCHED_MAX = 256, PAGE = 64, KEY_MS = 86400000 };

/* The events that are canceled together: one, or those of an atomic batch. */
struct unit {
    const struct gs_event *first, *end;
};

static bool are_atomic(const struct gs_event *a, const struct gs_event *b) {
    return (a->flags & b->flags & GS_EVENT_ATOMIC) != 0 &&
           memcmp(a->idempotency.key, b->idempotency.key, sizeof a->idempotency.key) == 0;
}

static struct unit find_unit(const struct gs_event_cursor *cursor) {
    const struct gs_event *events = cursor->record->events;
    struct unit unit = {cursor->event, cursor->event + 1};
    while (unit.first > events && are_atomic(unit.first - 1, cursor->event)) {
        unit.first--;
    }
    while (unit.end < events + cursor->record->head.count && are_atomic(unit.end, cursor->event)) {
        unit.end++;
    }
    return unit;
}

/* The goal for one aggregate has the unit's events that change it. They are in `arena`. */
static struct gs_rollback_goal make_goal(struct unit unit, const struct gs_event_change *change,
                                         struct gs_arena *arena) {
    struct gs_rollback_event *ids = gs_arena_alloc(arena, (size_t)(unit.end - unit.first) * sizeof *ids);
    struct gs_rollback_goal goal = {.events = ids, .releases_names = true};
    for (const struct gs_event *event = unit.first; event != unit.end; event++) {
        if (gs_repeat_find_change(event, change) != NULL) {
            ids[goal.event_count++] = (struct gs_rollback_event){change->delta.origin, event->seq};
        }
    }
    return goal;
}

/* Equal rollbacks are left to their repair, and the node's own records are not rolled back. */
static bool is_cancelable(const struct gs_event_cursor *cursor, const struct gs_event_change *change) {
    return !gs_slice_is(cursor->event->event_type, GS_ROLLBACK_EVENT_TYPE) &&
           !gs_type_is_internal(change->aggregate_type) && gs_event_cursor_owns(cursor, change);
}

static bool is_negative(const struct gs_aggregate *state, const struct gs_path *path) {
    struct gs_buffer value = {0};
    struct gs_reader reader;
    const bool is_counter =
        gs_aggregate_field(state, path, NULL) == GS_TYPE_COUNTER && gs_aggregate_field(state, path, &value) != 0;
    gs_reader_init(&reader, value.bytes, value.length);
    const bool is = is_counter && gs_read_int(&reader) < 0;
    gs_buffer_close(&value);
    return is;
}

/* The surviving event removes the same values, which is no spending. */
static bool only_gives(const struct gs_delta *delta, const struct gs_path *path) {
    bool does = true;
    for (const struct gs_change *it = delta->changes; does && it < delta->changes + delta->count; it++) {
        does = !(gs_change_removes(it) || it->kind == GS_OP_DELETE) || !gs_path_contains(&it->path, path);
    }
    return does;
}

/* Returns 1 if later events have spent or removed what the change gave, 0 if not, or the reason why it must stay. */
static int assess(const struct gs_past *past, const struct gs_event_change *change, struct unit unit,
                  struct gs_problem *problem) {
    struct gs_rollback_plan plan = {0};
    struct gs_rollback_goal goal = make_goal(unit, change, &plan.arena);
    struct gs_violations broken = {.arena = &plan.arena};
    const struct gs_schema *schema = NULL;
    bool is_spent = false;
    goal.finds_places = true;
    int error = gs_rollback_plan_make(past, change->aggregate_type, change->aggregate_id, &goal, &plan, problem);
    error = error != 0 || plan.is_hidden ? error : gs_rollback_check_bounds(&plan, problem);
    error = error != 0 ? error : gs_past_read_schema(past, change->aggregate_type, NULL, &plan.arena, &schema, problem);
    if (error == 0 && schema != NULL) {
        gs_rollback_compare_rules(schema, plan.before, plan.target, &broken);
    }
    if (error == 0 && broken.count > 0) {
        error = gs_problem_set(problem, GS_EINVAL, NULL, "its cancellation would break a rule of the schema");
    }
    for (uint32_t i = 0; error == 0 && i < change->delta.count; i++) {
        const struct gs_path *path = &change->delta.changes[i].path;
        is_spent |= is_negative(plan.target, path) && !is_negative(plan.before, path);
    }
    for (uint32_t i = 0; error == 0 && i < plan.uncertain_count; i++) { /* a log also removes entries by itself */
        is_spent |= strcmp(plan.uncertain[i].reason, "removed") == 0 &&
                    gs_aggregate_field(plan.before, &plan.uncertain[i].path, NULL) != GS_TYPE_LOG &&
                    only_gives(&change->delta, &plan.uncertain[i].path);
    }
    const int result = error == GS_EERASED ? 0 : error != 0 ? error : is_spent && plan.count > 0;
    gs_rollback_plan_close(&plan);
    return result;
}

/* Sets `*ret_command` unless the event has a violation record. `refusal` has code 0 if the event can be canceled. */
static int report(const struct gs_event_cursor *cursor, uint32_t change, const struct gs_problem *refusal,
                  struct gs_command **ret_command) {
    static const char violations[] =
        "[{\"rule\":\"duplicate\",\"path\":\"\",\"detail\":\"another region answered "
        "a retry of the same request, and this event was already spent or cannot be canceled\"}]";
    struct gs_violating_event violating = {.event = {cursor->record->head.origin, cursor->event->seq},
                                           .clock = cursor->event->clock};
    bool exists = false;
    gs_rule_finding_write(change, gs_slice_make(violations, strlen(violations)),
                          gs_slice_make("duplicate", strlen("duplicate")), &violating.findings);
    int error = gs_violation_record_exists(cursor->past, &violating, &exists, NULL);
    if (error == 0 && !exists && refusal->code == 0) {
        error = gs_compensation_command(cursor, &violating, ret_command, &(struct gs_problem){0});
    } else if (error == 0 && !exists) {
        *ret_command = gs_violation_record_command(cursor->past, &violating, cursor->event, false, refusal->detail,
                                                   &(struct gs_write *){0}, &(struct gs_write_change *){0});
    }
    gs_buffer_close(&violating.findings);
    return error;
}

/* If there is nothing to cancel, the write only records its key. `unit` is empty if that is known. */
static int cancel(const struct gs_event_cursor *cursor, struct unit unit, struct gs_command *command) {
    static const char reason[] = "another region answered a retry of the same request";
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, (GS_EVENT_AGGREGATES_MAX + 1) * sizeof *changes);
    struct gs_cancelled *ids = gs_arena_alloc(&command->arena, (size_t)(unit.end - unit.first + 1) * sizeof *ids);
    struct gs_rollback_plan first = {0};
    uint32_t count = 0;
    *write = (struct gs_write){.internal = true, .undivided = true, .changes = changes};
    command->request.write.writes = write;
    command->request.write.count = 1;
    for (const struct gs_event *event = unit.first; event != unit.end; event++) {
        ids[count++] = (struct gs_cancelled){.origin = cursor->record->head.origin, .seq = event->seq};
        for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
            const struct gs_rollback_goal goal = make_goal(unit, on, &command->arena);
            struct gs_rollback_plan plan = {0};
            const int error = is_cancelable(cursor, on) && goal.events->seq == event->seq
                                  ? gs_compensation_plan(command, cursor->past, on, &goal, &plan,
                                                         &changes[write->change_count], &(struct gs_problem){0})
                                  : 0;
            if (error == 0 && plan.count > 0 && write->change_count++ == 0) {
                first = plan;
            }
            if ((error != 0 && error != GS_EERASED) || write->change_count > GS_EVENT_AGGREGATES_MAX) {
                return error != 0 ? error : GS_ETOOBIG;
            }
        }
    }
    first.cancelled = ids;
    first.count = count;
    first.confirmed_count = 0;
    if (write->change_count == 0) {
        write->event_type = gs_slice_make("gs.answered", strlen("gs.answered"));
        changes[write->change_count++] =
            (struct gs_write_change){.aggregate_type = gs_slice_make(GS_REQUEST_TYPE, strlen(GS_REQUEST_TYPE)),
                                     .aggregate_id = gs_slice_make("ok", strlen("ok"))};
        return 0;
    }
    gs_compensation_describe(command, write, &first, gs_slice_make(reason, strlen(reason)));
    return 0;
}

/* Returns 0 or a transient error. Sets `*ret_spent` to a change that was spent or must stay, if there is one. */
static int assess_unit(const struct gs_event_cursor *cursor, struct unit unit, struct gs_problem *refusal,
                       const struct gs_event_change **ret_spent) {
    for (const struct gs_event *event = unit.first; event != unit.end; event++) {
        for (uint32_t i = 0; refusal->code == 0 && i < event->change_count; i++) {
            const struct gs_event_change *on = &event->changes[i];
            struct gs_problem problem = {0};
            int result = is_cancelable(cursor, on) ? assess(cursor->past, on, unit, &problem) : 0;
            if (gs_compensation_is_transient(result)) {
                return result;
            }
            if (result > 0 && unit.end - unit.first > 1) { /* a compensation cancels only one event */
                result = gs_problem_set(&problem, GS_EINVAL, NULL, "it was spent, and belongs to an atomic batch");
            }
            *ret_spent = result != 0 ? on : *ret_spent;
            if (result < 0) {
                gs_compensation_refuse(refusal, result, &problem);
            }
        }
    }
    return 0;
}

/* `newer` is the preceding duplicate of the exchange, or NULL. If it is in the same unit, it decides for this one. Sets
 * `*ret_command`, possibly also after an error. */
static int prepare(struct gs_event_cursor *cursor, const struct gs_duplicate *duplicate,
                   const struct gs_duplicate *newer, struct gs_problem *refusal, struct gs_command **ret_command) {
    int error = gs_event_cursor_find(cursor, &duplicate->origin, duplicate->seq);
    if (gs_compensation_is_transient(error)) {
        return error;
    }
    const bool is_there = error == 0 && cursor->event->clock == duplicate->clock;
    struct unit unit = is_there ? find_unit(cursor) : (struct unit){0};
    if (is_there && newer != NULL && gs_origin_equal(&newer->origin, &duplicate->origin) &&
        newer->seq > duplicate->seq && newer->seq <= unit.end[-1].seq) {
        unit = (struct unit){0};
    }
    const struct gs_event_change *spent = unit.first != unit.end && refusal->code != 0 ? cursor->event->changes : NULL;
    error = assess_unit(cursor, unit, refusal, &spent);
    if (error == 0 && spent != NULL) {
        GS_ASSERT(unit.first != NULL);
        struct gs_event_cursor at = *cursor;
        at.event = unit.first + (spent->delta.seq - unit.first->seq);
        error = report(&at, (uint32_t)(spent - at.event->changes), refusal, ret_command);
    }
    if (error == 0 && *ret_command == NULL) {
        *ret_command = gs_command_new(GS_COMMAND_WRITE);
        error = cancel(cursor, refusal->code == 0 ? unit : (struct unit){0}, *ret_command);
    }
    return error;
}

/* Moves to the next duplicate, unless this one gets another write now. */
static void advance(struct gs_cancellations *progress, int error, const struct gs_problem *problem) {
    if (error != 0 && !gs_compensation_is_transient(error) && progress->refusal.code == 0) {
        gs_compensation_refuse(&progress->refusal, error, problem);
    } else if (error != GS_EVERSIONCONFLICT || ++progress->conflicts == CONFLICTS_MAX) {
        *progress =
            (struct gs_cancellations){.next = progress->next + 1, .postponed = progress->postponed + (error != 0)};
    }
}

void gs_cancellations_begin(struct gs_cancellations *progress, const struct gs_verdict_exchange *facts) {
    const uint32_t first = progress->postponed < facts->duplicate_count ? progress->postponed : 0;
    *progress = (struct gs_cancellations){.next = first, .postponed = first};
}

struct gs_command *gs_cancellations_next(struct gs_cancellations *progress, const struct gs_past *past,
                                         const struct gs_verdict_exchange *facts) {
    struct gs_event_cursor cursor = {.past = past};
    struct gs_command *command = NULL;
    while (command == NULL && progress->next < facts->duplicate_count) {
        const struct gs_duplicate *next = &facts->duplicates[progress->next];
        const int error = prepare(&cursor, next, progress->next > 0 ? next - 1 : NULL, &progress->refusal, &command);
        if (error == 0) {
            GS_ASSERT(command != NULL);
            ((struct gs_write *)command->request.write.writes)->idempotency = next->key;
        } else {
            gs_command_free(command);
            command = NULL;
            advance(progress, error, &(struct gs_problem){0});
        }
    }
    gs_event_cursor_close(&cursor);
    return command;
}

bool gs_cancellations_answer(struct gs_cancellations *progress, const struct gs_command *write) {
    const struct gs_write_result *result = write->error == 0 ? write->result.write.items : NULL;
    const int error = result == NULL ? write->error : result->is_unreachable ? GS_EBUSY : result->error;
    advance(progress, error, result != NULL ? &result->problem : &write->problem);
    return error == 0;
}

bool gs_duplicate_precedes(const struct gs_event_cursor *later, const struct gs_violating_event *violating,
                           const struct gs_violation_set *violation_set) {
    const struct gs_event *event = later->event;
    struct gs_rule_finding finding;
    struct gs_reader reader;
    gs_reader_init(&reader, violating->findings.bytes, violating->findings.length);
    if (!event->idempotency.present || !gs_rule_finding_read(&reader, &finding)) {
        return false;
    }
    const struct gs_slice type = event->changes[finding.change].aggregate_type;
    const struct gs_slice id = event->changes[finding.change].aggregate_id;
    struct gs_event_cursor cursor = {.past = later->past, .cache = later->past->records};
    struct gs_history_range range = {.first = 1, .descending = true};
    const struct gs_history_entry *entry = NULL;
    struct gs_versions versions;
    bool found = false;
    int error = later->past->reader->methods->version(later->past->reader, type, id, &range.last);
    gs_versions_begin(&versions, later->past->reader, type, id, range, PAGE);
    for (uint32_t left = SEARCHED_MAX; !found && left > 0 && (entry = gs_versions_next(&versions, &error)) != NULL;) {
        if (entry->clock <= event->clock && gs_hlc_ms(event->clock - entry->clock) < KEY_MS &&
            entry->position != later->record->position && gs_event_cursor_visit(&cursor, type, id, entry) == 0) {
            const struct gs_idempotency *key = &cursor.event->idempotency;
            found = key->present && key->item == event->idempotency.item &&
                    memcmp(key->key, event->idempotency.key, sizeof key->key) == 0 &&
                    memcmp(key->request, event->idempotency.request, sizeof key->request) == 0 &&
                    gs_delta_precedes(&cursor.change->delta, &event->changes->delta) &&
                    gs_violation_set_find(violation_set, &cursor.change->delta.origin, cursor.event->seq) == NULL;
            left--;
        }
    }
    gs_event_cursor_close(&cursor);
    return found;
}

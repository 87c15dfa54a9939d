#include "node/verdicts/duplicate.h"

#include "node/base/assertion.h"
#include "node/history/locate.h"
#include "node/history/past_schema.h"
#include "node/model/event_types.h"
#include "node/model/internal_types.h"
#include "node/verdicts/compensation.h"
#include "node/verdicts/evaluate.h"
#include "node/verdicts/violation_record.h"

#include <globalstate/fields.h>

enum { CONFLICTS_MAX = 5, SEARCHED_MAX = 256, PAGE = 64, KEY_MS = 86400000 };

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

/* Returns 1 if later events have spent or removed what the change gave, 0 if not, or the reason why it must stay. */
static int assess(const struct gs_past *past, const struct gs_event_change *change, struct gs_rollback_goal goal,
                  struct gs_problem *problem) {
    struct gs_rollback_plan plan = {0};
    struct gs_violations broken = {.arena = &plan.arena};
    const struct gs_schema *schema = NULL;
    bool is_spent = false;
    goal.finds_places = true;
    int error = gs_rollback_plan_make(past, change->aggregate_type, change->aggregate_id, &goal, &plan, problem);
    error = error != 0 || plan.is_hidden ? error : gs_rollback_check_bounds(&plan, problem);
    error = error != 0 ? error : gs_past_read_schema(past, change->aggregate_type, NULL, &plan.arena, &schema, problem);
    error = error != 0 || schema == NULL ? error : gs_rollback_compare_rules(schema, plan.before, plan.target, &broken);
    if (error == 0 && broken.count > 0) {
        error = gs_problem_set(problem, GS_EINVAL, NULL, "its cancellation would break a rule of the schema");
    }
    for (uint32_t i = 0; error == 0 && i < change->delta.count; i++) {
        const struct gs_path *path = &change->delta.changes[i].path;
        is_spent |= is_negative(plan.target, path) && !is_negative(plan.before, path);
    }
    for (uint32_t i = 0; error == 0 && i < plan.uncertain_count; i++) { /* a log also removes entries by itself */
        is_spent |= strcmp(plan.uncertain[i].reason, "removed") == 0 &&
                    gs_aggregate_field(plan.before, &plan.uncertain[i].path, NULL) != GS_TYPE_LOG;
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

/* If there is nothing to cancel, the write only records its key. `goal` is NULL if that is known. */
static int cancel(const struct gs_event_cursor *cursor, const struct gs_rollback_goal *goal,
                  struct gs_command *command) {
    static const char reason[] = "another region answered a retry of the same request";
    const uint32_t count = goal != NULL ? cursor->event->change_count : 0;
    struct gs_write *write = gs_arena_alloc(&command->arena, sizeof *write);
    struct gs_write_change *changes = gs_arena_alloc(&command->arena, (count + 1) * sizeof *changes);
    *write = (struct gs_write){.internal = true, .undivided = true, .changes = changes};
    command->request.write.writes = write;
    command->request.write.count = 1;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_event_change *change = &cursor->event->changes[i];
        struct gs_rollback_plan plan = {0};
        int error = is_cancelable(cursor, change)
                        ? gs_compensation_plan(command, cursor->past, change, goal, &plan,
                                               &changes[write->change_count], &(struct gs_problem){0})
                        : 0;
        if (error == 0 && plan.count > 0 && write->change_count++ == 0) {
            error = gs_compensation_describe(command, write, &plan, gs_slice_make(reason, strlen(reason)));
        }
        if (error != 0 && error != GS_EERASED) {
            return error;
        }
    }
    if (write->change_count == 0) {
        write->event_type = gs_slice_make("gs.answered", strlen("gs.answered"));
        changes[write->change_count++] =
            (struct gs_write_change){.aggregate_type = gs_slice_make(GS_REQUEST_TYPE, strlen(GS_REQUEST_TYPE)),
                                     .aggregate_id = gs_slice_make("ok", strlen("ok"))};
    }
    return 0;
}

/* Sets `*ret_command`, possibly also after an error. */
static int prepare(struct gs_event_cursor *cursor, const struct gs_duplicate *duplicate, struct gs_problem *refusal,
                   struct gs_command **ret_command) {
    const struct gs_rollback_goal goal = {.events = &(struct gs_rollback_event){duplicate->origin, duplicate->seq},
                                          .event_count = 1,
                                          .releases_names = true};
    int result = gs_event_cursor_find(cursor, &duplicate->origin, duplicate->seq);
    if (gs_compensation_is_transient(result)) {
        return result;
    }
    const bool is_there = result == 0 && cursor->event->clock == duplicate->clock;
    uint32_t reported = refusal->code != 0 ? 0 : UINT32_MAX;
    for (uint32_t i = 0; is_there && refusal->code == 0 && i < cursor->event->change_count; i++) {
        const struct gs_event_change *change = &cursor->event->changes[i];
        struct gs_problem problem = {0};
        result = is_cancelable(cursor, change) ? assess(cursor->past, change, goal, &problem) : 0;
        if (gs_compensation_is_transient(result)) {
            return result;
        }
        reported = result != 0 ? i : reported;
        if (result < 0) {
            gs_compensation_refuse(refusal, result, &problem);
        }
    }
    result = is_there && reported != UINT32_MAX ? report(cursor, reported, refusal, ret_command) : 0;
    if (result == 0 && *ret_command == NULL) {
        *ret_command = gs_command_new(GS_COMMAND_WRITE);
        result = cancel(cursor, is_there && refusal->code == 0 ? &goal : NULL, *ret_command);
    }
    return result;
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
        const int error = prepare(&cursor, &facts->duplicates[progress->next], &progress->refusal, &command);
        if (error == 0) {
            GS_ASSERT(command != NULL);
            ((struct gs_write *)command->request.write.writes)->idempotency = facts->duplicates[progress->next].key;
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

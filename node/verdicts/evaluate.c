#include "node/verdicts/evaluate.h"

#include "node/core/rules/checks.h"
#include "node/model/event_types.h"
#include "node/model/render/render.h"
#include "node/script/script.h"
#include "node/verdicts/past_gains.h"
#include "node/verdicts/redaction.h"

#include <globalstate/fields.h>
#include <globalstate/json_document.h>

#include <string.h>

enum { SUMMARY_RULES_MAX = 8, BUILD_WORK = 64, INDEX_WORK = 8, RULES_WORK = 4 };

static void drop_rules(const struct gs_evaluator *evaluator, struct gs_cached_rules *cached) {
    if (cached->rules.script != NULL) {
        evaluator->calls->free(cached->rules.script);
    }
    gs_arena_close(&cached->arena);
    *cached = (struct gs_cached_rules){0};
}

static void drop_state(struct gs_cached_state *cached) {
    gs_survivors_close(&cached->survivors);
    *cached = (struct gs_cached_state){0};
}

void gs_evaluator_clear(struct gs_evaluator *evaluator) {
    for (int i = 0; i < GS_EVALUATOR_STATES; i++) {
        drop_state(&evaluator->states[i]);
    }
    for (int i = 0; i < GS_EVALUATOR_SCHEMAS; i++) {
        drop_rules(evaluator, &evaluator->schemas[i]);
    }
}

int gs_rules_at_change(const struct gs_past *past, const struct gs_event_change *change,
                       struct gs_cached_rules *cached) {
    const struct gs_past_point point = {
        .kind = GS_POINT_BEFORE, .clock = change->delta.clock, .origin = change->delta.origin};
    struct gs_past_state schema = {0};
    struct gs_problem problem = {0};
    int error = gs_past_rebuild(past, gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE)), change->aggregate_type,
                                &point, &schema, &problem);
    if (error == 0) {
        gs_rules_load(schema.aggregate, &cached->arena, &cached->rules, &cached->exists);
    }
    gs_past_state_close(&schema);
    return error;
}

static int load_rules(const struct gs_evaluator *evaluator, const struct gs_event_change *change,
                      struct gs_cached_rules *cached) {
    struct gs_problem problem = {0};
    int error = gs_rules_at_change(evaluator->past, change, cached);
    if (error == 0 && cached->exists && cached->rules.check.length > 0 && evaluator->calls != NULL) {
        (void)evaluator->calls->compile(evaluator->scripts, cached->rules.check, &cached->rules.script, &problem);
    }
    if (error == 0) {
        const struct gs_slice type = change->aggregate_type;
        cached->type = gs_slice_make(gs_arena_copy(&cached->arena, type.bytes, type.length), type.length);
    }
    return error;
}

/* The rules of the change's type as of its event; NULL if there were none. */
static int find_rules(struct gs_evaluator *evaluator, const struct gs_event_change *change,
                      const struct gs_rules **ret_rules) {
    struct gs_cached_rules *found = NULL;
    struct gs_cached_rules *oldest = &evaluator->schemas[0];
    for (int i = 0; i < GS_EVALUATOR_SCHEMAS && found == NULL; i++) {
        struct gs_cached_rules *cached = &evaluator->schemas[i];
        found = gs_slice_compare(cached->type, change->aggregate_type) == 0 ? cached : NULL;
        oldest = cached->used < oldest->used ? cached : oldest;
    }
    if (found == NULL) {
        found = oldest;
        drop_rules(evaluator, found);
        int error = load_rules(evaluator, change, found);
        if (error != 0) {
            drop_rules(evaluator, found);
            return error;
        }
    }
    found->used = ++evaluator->uses;
    *ret_rules = found->exists ? &found->rules : NULL;
    return 0;
}

static struct gs_cached_state *cached_state(struct gs_evaluator *evaluator, const struct gs_event_change *change) {
    for (int i = 0; i < GS_EVALUATOR_STATES; i++) {
        struct gs_cached_state *cached = &evaluator->states[i];
        if (cached->used > 0 && gs_changes_share_aggregate(&cached->survivors.of, change)) {
            return cached;
        }
    }
    return NULL;
}

/* The state that the change is validated against. */
static int find_state(struct gs_evaluator *evaluator, const struct gs_event_change *change,
                      const struct gs_episode *episode, struct gs_survivors **ret_survivors) {
    struct gs_cached_state *cached = cached_state(evaluator, change);
    if (cached == NULL) {
        cached = &evaluator->states[0];
        for (int i = 1; i < GS_EVALUATOR_STATES; i++) {
            cached = evaluator->states[i].used < cached->used ? &evaluator->states[i] : cached;
        }
        drop_state(cached);
        evaluator->work += BUILD_WORK;
        const int error =
            gs_survivors_build(&cached->survivors, evaluator->past, change, episode, evaluator->earlier_position);
        if (error != 0) {
            drop_state(cached);
            return error;
        }
    }
    cached->used = ++evaluator->uses;
    *ret_survivors = &cached->survivors;
    return 0;
}

void gs_evaluator_pass(struct gs_evaluator *evaluator, const struct gs_event *event) {
    for (uint32_t i = 0; i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        struct gs_cached_state *cached = cached_state(evaluator, change);
        if (gs_slice_is(change->aggregate_type, GS_SCHEMA_TYPE)) {
            gs_evaluator_clear(evaluator);
        } else if (cached != NULL) {
            const bool is_excluded = gs_violation_set_reverts(evaluator->violation_set, change);
            if (!gs_survivors_pass(&cached->survivors, evaluator->sweep, is_excluded, event, &change->delta)) {
                drop_state(cached);
            }
        }
    }
}

/* A check that fails, as it may by an error of its own, reports nothing. */
static int run_check(const struct gs_evaluator *evaluator, const struct gs_event *event,
                     const struct gs_event_change *change, const struct gs_rules *rules,
                     const struct gs_aggregate *state, struct gs_violations *violations) {
    const char *region = gs_past_region(evaluator->past, &change->delta.origin);
    const bool is_put = gs_slice_is(event->event_type, "state.put");
    const struct gs_check_case validated = {.aggregate = state,
                                            .merges = gs_past_merges(evaluator->past),
                                            .schema = &rules->schema,
                                            .delta = &change->delta,
                                            .updates = is_put ? GS_UPDATES_INFERRED : GS_UPDATES_UNKNOWN,
                                            .type = change->aggregate_type,
                                            .id = change->aggregate_id,
                                            .actor = event->actor,
                                            .event_type = event->event_type,
                                            .region = gs_slice_make(region, strlen(region)),
                                            .detached = event->detached};
    int error = gs_check_run(evaluator->calls, rules->script, &validated, violations, NULL);
    return error == GS_ECHECK ? 0 : error;
}

/* A bounded counter is never below its bound. It seems to be if a violation that is left out gave what was spent; then
 * the spending stays, and the violation cannot be compensated. */
static void drop_spent_bounds(const struct gs_rules *rules, struct gs_violations *violations) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < violations->count; i++) {
        const struct gs_violation *violation = &violations->items[i];
        bool is_min = strcmp(violation->rule, "min") == 0;
        const struct gs_schema_field *field = is_min ? gs_schema_find(&rules->schema, &violation->path) : NULL;
        if (field == NULL || field->type != GS_TYPE_BOUNDED_COUNTER) {
            violations->items[count++] = *violation;
        }
    }
    violations->count = count < GS_FINDING_VIOLATIONS ? count : GS_FINDING_VIOLATIONS;
}

/* Lists fewer violations if they take more than `bytes_max`, but at least one. */
static void write_violations(struct gs_violations listed, size_t bytes_max, struct gs_buffer *json) {
    do {
        json->length = 0;
        gs_json_array(json, NULL);
        gs_render_violations(&listed, json);
        gs_json_end_array(json);
        listed.count /= 2;
    } while (json->length > bytes_max && listed.count > 0);
}

static void write_finding(const struct gs_event *event, uint32_t change, const struct gs_violations *violations,
                          struct gs_buffer *out) {
    struct gs_buffer json = {0};
    struct gs_buffer summary = {0};
    write_violations(*violations, GS_EVENT_BYTES_MAX / 2 / event->change_count, &json); /* all are one event */
    for (uint32_t i = 0; i < violations->count && i < SUMMARY_RULES_MAX; i++) {
        gs_buffer_text(&summary, i > 0 ? ", " : "");
        gs_buffer_text(&summary, violations->items[i].rule);
        gs_buffer_text(&summary, violations->items[i].path.depth > 0 ? " of " : "");
        gs_path_write(&violations->items[i].path, &summary);
    }
    gs_rule_finding_write(change, gs_slice_make(json.bytes, json.length), gs_slice_make(summary.bytes, summary.length),
                          out);
    gs_buffer_close(&json);
    gs_buffer_close(&summary);
}

/* Lists a change that cannot be validated like a violation, because it may be one. */
static void write_skipped(const struct gs_event *event, uint32_t change, struct gs_buffer *out) {
    struct gs_violation skipped = {.rule = "unvalidated",
                                   .detail = "may break a rule: the aggregate has too many writes since an event that "
                                             "is to be compensated"};
    write_finding(event, change, &(struct gs_violations){.items = &skipped, .count = 1}, out);
}

void gs_rule_finding_write(uint32_t change, struct gs_slice violations, struct gs_slice summary,
                           struct gs_buffer *out) {
    gs_write_array(out, 3);
    gs_write_uint(out, change);
    gs_write_bin(out, violations.bytes, violations.length);
    gs_write_bin(out, summary.bytes, summary.length);
}

bool gs_rule_finding_read(struct gs_reader *reader, struct gs_rule_finding *ret_finding) {
    if (reader->at == reader->end) {
        return false;
    }
    gs_read_array_exact(reader, 3);
    ret_finding->change = gs_read_u32(reader, UINT32_MAX);
    ret_finding->violations = gs_read_bin(reader, SIZE_MAX);
    ret_finding->summary = gs_read_bin(reader, SIZE_MAX);
    return reader->error == 0;
}

static int apply_rules(struct gs_evaluator *evaluator, const struct gs_event *event, uint32_t index,
                       const struct gs_rules *rules, const struct gs_aggregate *state,
                       const struct gs_event_change *adapted, struct gs_violating_event *violating) {
    const struct gs_event_change *change = &event->changes[index];
    struct gs_arena arena = {0};
    struct gs_violations violations = {.arena = &arena};
    struct gs_past_gains gains = {.past = evaluator->past,
                                  .violation_set = evaluator->violation_set,
                                  .change = change,
                                  .earlier_position = evaluator->earlier_position};
    gs_schema_judge(&rules->schema, state, &adapted->delta, gs_past_gains_sum, &gains, &violations);
    int error = gains.error;
    evaluator->work += RULES_WORK + gains.events_read;
    if (error == 0 && rules->script != NULL) {
        error = run_check(evaluator, event, adapted, rules, state, &violations);
    }
    drop_spent_bounds(rules, &violations);
    if (change->seal != GS_SEAL_NONE) {
        gs_redact_violations(rules, &violations);
    }
    if (error == 0 && violations.count > 0) {
        violating->compensates = violating->compensates || rules->compensates;
        write_finding(event, index, &violations, &violating->findings);
    }
    gs_arena_close(&arena);
    return error;
}

/* Returns 1 if the change keeps the rules in the state that pending repairs will give, 0 if not, or an error. */
static int is_valid_after_repair(struct gs_evaluator *evaluator, const struct gs_event *event, uint32_t index,
                                 const struct gs_rules *rules) {
    struct gs_event_change adapted = event->changes[index];
    struct gs_survivors repaired = {0};
    struct gs_violating_event again = {0};
    const struct gs_aggregate *state = NULL;
    int error =
        gs_survivors_build_repaired(&repaired, evaluator->past, &event->changes[index], evaluator->earlier_position);
    evaluator->work += repaired.twin != NULL ? BUILD_WORK : 0;
    error = error != 0 ? error : gs_survivors_peek(&repaired, evaluator->sweep, event, &adapted.delta, &state);
    error = error != 0 ? error : apply_rules(evaluator, event, index, rules, state, &adapted, &again);
    const bool is_valid = error == 0 && again.findings.length == 0;
    gs_buffer_close(&again.findings);
    gs_survivors_close(&repaired);
    return error == 0 || error == GS_ENOTFOUND || error == GS_EGONE || error == GS_ETOOBIG ? is_valid : error;
}

static int evaluate_change(struct gs_evaluator *evaluator, const struct gs_event_cursor *cursor, uint32_t index,
                           bool is_next, struct gs_violating_event *violating) {
    const struct gs_event *event = cursor->event;
    const struct gs_event_change *change = &event->changes[index];
    const gs_origin *writer = &change->delta.origin;
    const struct gs_episode *episode = gs_violation_set_episode(evaluator->violation_set, change);
    const bool has_episode = episode != NULL && episode->count > 0;
    bool overtaken = !is_next || gs_sweep_may_be_overtaken(evaluator->sweep, writer, change);
    if (change->delta.count == 0 || (!overtaken && !has_episode)) {
        return 0;
    }
    if (!gs_event_cursor_owns(cursor, change)) {
        return 0; /* its owner validates it */
    }
    const struct gs_rules *rules = NULL;
    struct gs_survivors *survivors = NULL;
    int error = find_rules(evaluator, change, &rules);
    bool in_episode = rules != NULL && rules->compensates && has_episode;
    if (error != 0 || rules == NULL || (!overtaken && !in_episode)) {
        return error;
    }
    if (is_next && !in_episode && cached_state(evaluator, change) == NULL &&
        gs_sweep_has_seen_all(evaluator->sweep, evaluator->past, change)) {
        evaluator->work += INDEX_WORK;
        return 0;
    }
    struct gs_event_change adapted = *change;
    const struct gs_aggregate *state = NULL;
    error = find_state(evaluator, change, episode, &survivors);
    error = error != 0 ? error : gs_survivors_peek(survivors, evaluator->sweep, event, &adapted.delta, &state);
    if (error != 0 ||
        (is_next && !in_episode && !gs_sweep_is_overtaken(evaluator->sweep, writer, gs_aggregate_context(state)))) {
        return error;
    }
    const size_t length = violating->findings.length;
    const bool compensates = violating->compensates;
    int result = apply_rules(evaluator, event, index, rules, state, &adapted, violating);
    if (result == 0 && violating->findings.length > length && survivors->twin == NULL) {
        result = is_valid_after_repair(evaluator, event, index, rules);
    }
    if (result > 0) {
        violating->findings.length = length;
        violating->compensates = compensates;
    }
    return result < 0 ? result : 0;
}

int gs_evaluate(struct gs_evaluator *evaluator, const struct gs_event_cursor *validated, bool is_next,
                struct gs_violating_event *violating) {
    const struct gs_event *event = validated->event;
    int error = 0;
    if (!gs_event_type_has(event->event_type, GS_EVENTS_PLAY)) {
        return 0; /* the node's own events, rollbacks among them, break no rule */
    }
    /* The writer of a merged event validated it in a state with events that its return may have omitted. */
    const bool was_validated =
        is_next && !gs_past_is_copy(evaluator->past, &validated->record->head.origin, event->seq);
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        error = evaluate_change(evaluator, validated, i, was_validated, violating);
        if (error == GS_ETOOBIG) {
            write_skipped(event, i, &violating->findings);
            error = 0;
        }
        error = error == GS_EGONE || error == GS_ENOTFOUND ? 0 : error;
    }
    return error;
}

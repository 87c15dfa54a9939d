/* Finds the reasons for which a rollback cannot be written, and the rules that it would break. */
#include "node/history/rollback/rollback_plan.h"

#include <globalstate/expiry.h>
#include <globalstate/rights.h>

#include <inttypes.h>
#include <stdlib.h>

int gs_rollback_check_removed(const struct gs_past *past, const struct gs_rollback_event *id,
                              struct gs_problem *problem) {
    struct gs_base base = {0};
    int error = past->reader->methods->base(past->reader, &base);
    if (error == 0 && gs_vector_seq(&base.heads, &id->origin) >= id->seq) {
        error = gs_problem_set(problem, GS_EGONE, "/events", "retention has removed one of these events");
    }
    gs_base_close(&base);
    return error;
}

int gs_rollback_explain_missing(const struct gs_past *past, const struct gs_rollback_event *id,
                                struct gs_problem *problem) {
    const int error = gs_rollback_check_removed(past, id, problem);
    return error != 0
               ? error
               : gs_problem_set(problem, GS_ENOTFOUND, "/events", "an event is not in the history of this region");
}

static int compare_violations(const void *a, const void *b) {
    const struct gs_violation *left = a;
    const struct gs_violation *right = b;
    int order = (left->path.depth > right->path.depth) - (left->path.depth < right->path.depth);
    for (uint32_t i = 0; order == 0 && i < left->path.depth; i++) {
        order = gs_slice_compare(left->path.names[i], right->path.names[i]);
    }
    return order != 0 ? order : strcmp(left->detail, right->detail);
}

void gs_rollback_compare_rules(const struct gs_schema *schema, const struct gs_aggregate *before,
                               const struct gs_aggregate *after, struct gs_violations *violations) {
    struct gs_arena arena = {0};
    struct gs_violations old = {.arena = &arena};
    uint32_t count = violations->count;
    gs_schema_judge_state(schema, after, violations);
    if (violations->count != count) {
        gs_schema_judge_state(schema, before, &old);
    }
    if (old.count > 0) {
        qsort(old.items, old.count, sizeof *old.items, compare_violations);
        for (uint32_t i = count; i < violations->count; i++) {
            if (bsearch(&violations->items[i], old.items, old.count, sizeof *old.items, compare_violations) == NULL) {
                violations->items[count++] = violations->items[i];
            }
        }
        violations->count = count;
    }
    gs_arena_close(&arena);
}

/* The core checks the exact size of the event. This lower bound covers the common case. */
int gs_rollback_check_size(const struct gs_rollback_plan *plan, struct gs_problem *problem) {
    size_t bytes = 0;
    for (uint32_t i = 0; i < plan->op_count; i++) {
        bytes += plan->ops[i].value.length;
    }
    return bytes <= GS_EVENT_BYTES_MAX
               ? 0
               : gs_problem_set(problem, GS_ETOOBIG, NULL,
                                "the values to restore take %zu bytes, but one event holds at most %d", bytes,
                                GS_EVENT_BYTES_MAX);
}

static int check_bound(void *context, const struct gs_rights *rights) {
    if (rights->value >= rights->bound) {
        return 0;
    }
    struct gs_buffer path = {0};
    gs_path_write(&rights->path, &path);
    const int error = gs_problem_set(
        context, GS_EBOUND, NULL, "%.*s would be %" PRId64 ", below its minimum of %" PRId64 " (%" PRIu64 " missing)",
        (int)path.length, (const char *)path.bytes, rights->value, rights->bound,
        (uint64_t)rights->bound - (uint64_t)rights->value);
    gs_buffer_close(&path);
    return error;
}

int gs_rollback_check_counters(const struct gs_aggregate *state, struct gs_problem *problem) {
    return gs_aggregate_visit_rights(state, check_bound, problem);
}

int gs_rollback_check_bounds(const struct gs_rollback_plan *plan, struct gs_problem *problem) {
    return gs_rollback_check_counters(plan->target, problem);
}

bool gs_rollback_has_expired(const struct gs_aggregate *state, uint64_t now_ms) {
    struct gs_expiry expiry;
    return gs_aggregate_expiry(state, &expiry) && !expiry.is_left && expiry.at_ms <= now_ms;
}

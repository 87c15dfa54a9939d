/* Finds the reasons for which a rollback cannot be written. */
#include "node/history/rollback_plan.h"

#include <globalstate/rights.h>

#include <inttypes.h>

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
    const int error =
        path.failed != 0
            ? path.failed
            : gs_problem_set(context, GS_EBOUND, NULL, "%.*s would be %" PRId64 ", below its minimum of %" PRId64,
                             (int)path.length, (const char *)path.bytes, rights->value, rights->bound);
    gs_buffer_close(&path);
    return error;
}

int gs_rollback_check_bounds(const struct gs_rollback_plan *plan, struct gs_problem *problem) {
    return gs_aggregate_visit_rights(plan->target, check_bound, problem);
}

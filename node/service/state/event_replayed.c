#include "node/service/state/event_replayed.h"

#include "node/core/write/counted.h"
#include "node/service/history/look.h"

/* The core does not count the versions of aggregates that a split has moved to another shard. */
static bool lacks_version(const struct gs_write_result *result, uint32_t change) {
    return result->seq != 0 && result->changes[change].is_purged && result->changes[change].version == 0;
}

static bool needs_event(const struct gs_write *write, const struct gs_write_result *result) {
    bool needs = false;
    for (uint32_t i = 0; result->replayed && result->error == 0 && i < write->change_count && !needs; i++) {
        needs = result->changes[i].stored_ops != NULL || lacks_version(result, i);
    }
    return needs;
}

static int complete(const struct gs_write *write, struct gs_event_cursor *cursor, struct gs_write_result *result) {
    int error = gs_event_cursor_find(cursor, &result->origin, result->seq);
    for (uint32_t i = 0; error == 0 && i < write->change_count && i < cursor->event->change_count; i++) {
        const struct gs_event_change *change = &cursor->event->changes[i];
        if (result->changes[i].stored_ops != NULL) {
            gs_counted_compare(write->changes[i].op_count, &change->delta, result->arena, &result->changes[i]);
        }
        if (lacks_version(result, i)) {
            error = gs_event_cursor_version(cursor, change, &result->changes[i].version, NULL);
        }
    }
    return error == GS_ENOTFOUND ? 0 : error;
}

static int find_skipped(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = request->state;
    struct gs_look look = {0};
    struct gs_event_cursor cursor = {.past = &look.past, .problem = &fault->problem};
    int error = gs_look_open(request, &look, fault);
    (void)response;
    for (uint32_t i = 0; error == 0 && i < command->request.write.count; i++) {
        struct gs_write_result *result = &command->result.write.items[i];
        if (needs_event(&command->request.write.writes[i], result)) {
            error = complete(&command->request.write.writes[i], &cursor, result);
        }
    }
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

int gs_await_replayed_skips(struct gs_request *request, struct gs_command *command, gs_step_fn next) {
    for (uint32_t i = 0; i < command->request.write.count; i++) {
        if (needs_event(&command->request.write.writes[i], &command->result.write.items[i])) {
            gs_step_push(request, next);
            request->state = command;
            return gs_await_look(request, find_skipped);
        }
    }
    return gs_step_then(request, next);
}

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

static const struct gs_event *find_event(const struct gs_past_record *record, const struct gs_write_result *result) {
    const struct gs_batch_head *head = &record->head;
    bool found = record->position != 0 && gs_origin_equal(&head->origin, &result->origin) &&
                 result->seq >= head->first_seq && result->seq - head->first_seq < head->count;
    return found ? &record->events[result->seq - head->first_seq] : NULL;
}

static int load_event(const struct gs_past *past, const struct gs_write_result *result, struct gs_past_record *record,
                      struct gs_problem *problem) {
    struct gs_buffer bytes = {0};
    uint64_t position = 0;
    int error = past->reader->methods->origin_record(past->reader, &result->origin, result->seq, &bytes, &position);
    gs_buffer_close(&bytes);
    error = error != 0 ? error : gs_past_record_load(past, position, record, problem);
    return error == GS_ENOTFOUND ? 0 : error;
}

int gs_replayed_event_load(const struct gs_past *past, const struct gs_write_result *result,
                           struct gs_past_record *record, const struct gs_event **ret_event,
                           struct gs_problem *problem) {
    const int error = find_event(record, result) == NULL ? load_event(past, result, record, problem) : 0;
    if (error == 0) {
        *ret_event = find_event(record, result);
    }
    return error;
}

static int compare(const struct gs_write *write, const struct gs_event *event, struct gs_write_result *result) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < write->change_count && i < event->change_count; i++) {
        if (result->changes[i].stored_ops != NULL) {
            error = gs_counted_compare(write->changes[i].op_count, &event->changes[i].delta, result->arena,
                                       &result->changes[i]);
        }
    }
    return error;
}

static int read_versions(const struct gs_write *write, const struct gs_past_record *record,
                         const struct gs_event *event, struct gs_write_result *result) {
    struct gs_slice list = gs_slice_make(record->versions.bytes, record->versions.length);
    struct gs_version_vector vector = {0};
    uint32_t first = 0;
    int error = 0;
    for (const struct gs_event *earlier = record->events; earlier < event; earlier++) {
        first += earlier->change_count;
    }
    for (uint32_t i = 0; error == 0 && i < write->change_count && i < event->change_count; i++) {
        if (lacks_version(result, i)) {
            error = gs_version_list_get(list, first + i, &result->changes[i].version, &vector);
        }
    }
    gs_version_vector_close(&vector);
    return error;
}

static int find_skipped(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = request->state;
    struct gs_look look = {0};
    struct gs_past_record record = {0};
    int error = gs_look_open(request, &look, fault);
    (void)response;
    for (uint32_t i = 0; error == 0 && i < command->request.write.count; i++) {
        struct gs_write_result *result = &command->result.write.items[i];
        if (!needs_event(&command->request.write.writes[i], result)) {
            continue;
        }
        const struct gs_event *event = NULL;
        error = gs_replayed_event_load(&look.past, result, &record, &event, &fault->problem);
        if (event != NULL) {
            error = compare(&command->request.write.writes[i], event, result);
            error = error != 0 ? error : read_versions(&command->request.write.writes[i], &record, event, result);
        }
    }
    gs_past_record_close(&record);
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

#include "node/service/state/entries.h"

#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/writing.h"

#include <globalstate/entries.h>

/* One way to say which entries. */
static int check_choice(const struct gs_request *request, struct gs_fault *fault) {
    static const char *const ways[] = {"top", "around", "members", "from"};
    const char *chosen = NULL;
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        if (gs_query_text(request, ways[i]).bytes == NULL) {
            continue;
        }
        if (chosen != NULL) {
            return gs_problem_set(&fault->problem, GS_EINVAL, ways[i], "cannot be combined with %s", chosen);
        }
        chosen = ways[i];
    }
    return 0;
}

/* Names are as they come, blanks included. */
static int read_members(struct gs_request *request, struct gs_entries_wanted *wanted, struct gs_fault *fault) {
    struct gs_slice rest = gs_query_text(request, "members");
    struct gs_slice *members = NULL;
    uint32_t capacity = 0;
    while (rest.bytes != NULL) {
        const uint8_t *comma = rest.length > 0 ? memchr(rest.bytes, ',', rest.length) : NULL;
        size_t length = comma != NULL ? (size_t)(comma - rest.bytes) : rest.length;
        if (wanted->member_count == GS_ENTRIES_MAX) {
            return gs_problem_set(&fault->problem, GS_EINVAL, "members", "names more than %d members", GS_ENTRIES_MAX);
        }
        if (gs_arena_grow(&request->arena, &members, wanted->member_count, &capacity, 8, sizeof *members) != 0) {
            return gs_fault_set(fault, GS_ENOMEM);
        }
        members[wanted->member_count++] = gs_slice_make(rest.bytes, length);
        rest = comma != NULL ? gs_slice_make(comma + 1, rest.length - length - 1) : (struct gs_slice){0};
    }
    wanted->members = members;
    return 0;
}

/* `around` must live as long as `wanted`. */
static int read_wanted(struct gs_request *request, struct gs_slice *around, struct gs_entries_wanted *wanted,
                       struct gs_fault *fault) {
    int error = check_choice(request, fault);
    bool has_top = gs_query_text(request, "top").bytes != NULL;
    *around = gs_query_text(request, "around");
    *wanted = (struct gs_entries_wanted){
        .from = gs_query_uint(request, "from"),
        .limit = (uint32_t)gs_query_uint(request, around->bytes != NULL ? "n"
                                                  : has_top             ? "top"
                                                                        : "limit"),
        .has_scores =
            gs_query_text(request, "minScore").bytes != NULL || gs_query_text(request, "maxScore").bytes != NULL,
        .min_score = gs_query_score(request, "minScore", INT64_MIN),
        .max_score = gs_query_score(request, "maxScore", INT64_MAX),
        .around = around->bytes != NULL ? around : NULL,
    };
    return error != 0 ? error : read_members(request, wanted, fault);
}

static int take_entries(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    (void)fault;
    gs_request_set_view(request, gs_view_retain(command->result.read.views[0]), command->result.read.level);
    gs_buffer_append(&response->body, command->result.read.entries.bytes, command->result.read.entries.length);
    return 0;
}

int gs_await_entries(struct gs_request *request, struct gs_slice type, struct gs_slice id, gs_step_fn next) {
    struct gs_fault *fault = &request->fault;
    struct gs_command *command = gs_step_command(request, GS_COMMAND_READ);
    struct {
        struct gs_read_key key;
        struct gs_entries_wanted wanted;
        struct gs_slice around;
    } *input = gs_arena_alloc(&request->arena, sizeof *input);
    if (command == NULL || input == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    int error = read_wanted(request, &input->around, &input->wanted, fault);
    if (error == 0 &&
        gs_path_parse(gs_query_text(request, "path"), &command->arena, &command->request.read.entries_path) != 0) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, "path", "must be a JSON Pointer, like /board");
    }
    if (error != 0) {
        return error;
    }
    input->key = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
    command->request.read.keys = &input->key;
    command->request.read.count = 1;
    command->request.read.entries = &input->wanted;
    gs_step_push(request, next);
    return gs_await_success(request, command, take_entries);
}

#include "node/service/state/entries.h"

#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/request/view.h"
#include "node/service/state/writing.h"

#include <string.h>

/* A request may select entries in only one way. With a cursor, `top` is the page size. */
static int check_choice(const struct gs_request *request, struct gs_fault *fault) {
    static const char *const ways[] = {"top", "around", "members", "from", "last", "cursor", "since"};
    const char *chosen = NULL;
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        if (gs_query_text(request, ways[i]).bytes == NULL) {
            continue;
        }
        if (chosen != NULL && !(chosen == ways[0] && strcmp(ways[i], "cursor") == 0)) {
            return gs_problem_set(&fault->problem, GS_EINVAL, ways[i], "cannot be combined with %s", chosen);
        }
        chosen = ways[i];
    }
    if (gs_query_text(request, "since").bytes != NULL && gs_query_text(request, "order").bytes != NULL) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "since", "cannot be combined with order");
    }
    return 0;
}

/* Names are used verbatim, including spaces. */
static int read_members(struct gs_request *request, struct gs_entries_wanted *wanted, struct gs_fault *fault) {
    struct gs_slice rest = gs_query_text(request, "members");
    struct gs_slice *members = NULL;
    uint32_t capacity = 0;
    struct gs_slice separator = gs_query_text(request, "separator");
    if (separator.bytes != NULL && (separator.length != 1 || separator.bytes[0] > 0x7f)) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "separator", "must be one ASCII character");
    }
    const int between = separator.bytes != NULL ? separator.bytes[0] : ',';
    while (rest.bytes != NULL) {
        const uint8_t *comma = rest.length > 0 ? memchr(rest.bytes, between, rest.length) : NULL;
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

/* The parameter that has the size of the page. */
static const char *find_size(const struct gs_request *request) {
    if (gs_query_text(request, "around").bytes != NULL) {
        return "n";
    }
    if (gs_query_text(request, "last").bytes != NULL) {
        return "last";
    }
    return gs_query_text(request, "top").bytes != NULL ? "top" : "limit";
}

static enum gs_entries_order read_order(const struct gs_request *request) {
    if (gs_query_text(request, "order").bytes == NULL) {
        return GS_ORDER_DEFAULT;
    }
    return gs_query_is(request, "order", "asc") ? GS_ORDER_ASCENDING : GS_ORDER_DESCENDING;
}

int gs_entries_query_read(struct gs_request *request, struct gs_entries_query *query, struct gs_fault *fault) {
    int error = check_choice(request, fault);
    query->around = gs_query_text(request, "around");
    query->wanted = (struct gs_entries_wanted){
        .from = gs_query_uint(request, "from"),
        .limit = (uint32_t)gs_query_uint(request, find_size(request)),
        .has_scores =
            gs_query_text(request, "minScore").bytes != NULL || gs_query_text(request, "maxScore").bytes != NULL,
        .min_score = gs_query_score(request, "minScore", INT64_MIN),
        .max_score = gs_query_score(request, "maxScore", INT64_MAX),
        .around = query->around.bytes != NULL ? &query->around : NULL,
        .order = read_order(request),
        .is_last = gs_query_text(request, "last").bytes != NULL,
        .cursor = gs_query_text(request, "cursor"),
        .since = gs_query_text(request, "since"),
    };
    error = error != 0 ? error : read_members(request, &query->wanted, fault);
    if (error == 0 && gs_path_parse(gs_query_text(request, "path"), &request->arena, &query->path) != 0) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, "path", "must be a JSON Pointer, like /board");
    }
    return error;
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
        struct gs_entries_query query;
    } *input = gs_arena_alloc(&request->arena, sizeof *input);
    if (command == NULL || input == NULL) {
        return gs_fault_set(fault, GS_ENOMEM);
    }
    int error = gs_entries_query_read(request, &input->query, fault);
    if (error != 0) {
        return error;
    }
    input->key = (struct gs_read_key){.aggregate_type = type, .aggregate_id = id};
    command->request.read.keys = &input->key;
    command->request.read.count = 1;
    command->request.read.entries = &input->query.wanted;
    command->request.read.entries_path = input->query.path;
    gs_step_push(request, next);
    return gs_await_success(request, command, take_entries);
}

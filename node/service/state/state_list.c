/* The aggregates of one type: in the order of their ids, or those that an index finds (node/core/index). */
#include "node/service/handlers.h"
#include "node/service/history/moment.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "node/base/clock.h"
#include "node/model/command.h"
#include "node/model/render/render.h"
#include "node/store/cache_budget.h"

#include <globalstate/json_document.h>

enum {
    INDEX_WAIT_MS = 1000, /* the wait for an index that is being built, which suffices for a small type */
    INDEX_POLL_MS = 20
};

static void copy_where(const struct gs_target *target, struct gs_command *command) {
    struct gs_slice *where = gs_arena_alloc(&command->arena, GS_PARAMETERS_MAX * sizeof *where);
    for (uint32_t i = 0; i < target->parameter_count; i++) {
        if (gs_slice_is(target->parameters[i].name, "where")) {
            where[command->request.list.where_count++] = gs_text_copy(&command->arena, target->parameters[i].value);
        }
    }
    command->request.list.where = where;
}

/* Builds the request's command. */
static struct gs_command *make_command(struct gs_request *request, struct gs_slice type) {
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_LIST);
    command->request.list.limit = (uint32_t)gs_query_uint(request, "limit");
    command->request.list.fields = request->fields;
    command->request.list.count_only = gs_query_is(request, "count", "true");
    command->request.list.ids_only = gs_query_is(request, "ids", "true");
    command->request.list.with_names = gs_query_is(request, "usedNames", "true");
    command->request.list.type = gs_text_copy(&command->arena, type);
    command->request.list.after = gs_text_copy(&command->arena, gs_query_text(request, "cursor"));
    command->request.list.prefix = gs_text_copy(&command->arena, gs_query_text(request, "prefix"));
    command->request.list.order = gs_text_copy(&command->arena, gs_query_text(request, "order"));
    copy_where(&request->target, command);
    return command;
}

struct listing {
    struct gs_slice type;
    uint64_t end_ms;      /* the deadline of the wait for an index */
    atomic_uint *waiters; /* not NULL while the request is counted in it */
};

static void close_listing(void *state) {
    struct listing *listing = state;
    if (listing->waiters != NULL) {
        atomic_fetch_sub(listing->waiters, 1);
    }
}

static bool may_wait_for_index(struct gs_long_waits *waits, struct listing *listing) {
    if (listing->waiters == NULL) {
        listing->waiters = &waits->indexes;
        if (atomic_fetch_add(listing->waiters, 1) >= waits->max) {
            return false;
        }
    }
    return gs_mono_ms() < listing->end_ms;
}

static int ask(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

/* While the index is being built, the core is asked again, for a limited time. */
/* A page that an index has selected does not end early, so it can have a thousand large states. */
static int check_size(const struct gs_command *command, struct gs_problem *problem) {
    const struct gs_list_result *page = &command->result.list;
    const bool is_indexed = command->request.list.where_count > 0 || command->request.list.order.length > 0;
    size_t bytes = 0;
    for (uint32_t i = 0; is_indexed && i < page->view_count; i++) {
        bytes += page->views[i]->json.length;
    }
    return page->view_count < 2 || gs_cache_budget_admits(0, bytes)
               ? 0
               : gs_problem_set(problem, GS_ETOOBIG, "limit",
                                "the states have %zu MiB, which do not fit into the memory budget (GS_MEMORY_BYTES): "
                                "lower the limit, or select fields",
                                bytes >> 20);
}

static int respond(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct listing *listing = request->state;
    const struct gs_command *command = gs_step_result(request);
    if (command->error == GS_EINDEXING && may_wait_for_index(gs_request_long_waits(request), listing)) {
        gs_step_time_as(request, GS_TIMING_LOAD);
        return gs_await_timer(request, INDEX_POLL_MS, ask);
    }
    int error = gs_command_fault(command, fault);
    error = error != 0 ? error : check_size(command, &fault->problem);
    response->status = 200;
    if (error == 0 && command->request.list.count_only) {
        gs_json_object(&response->body, NULL);
        gs_json_uint(&response->body, "count", command->result.list.count);
        gs_json_end_object(&response->body);
    } else if (error == 0) {
        gs_render_result(command, &response->body);
    }
    return error;
}

static int ask(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct listing *listing = request->state;
    (void)response;
    (void)fault;
    return gs_await_command(request, make_command(request, listing->type), respond);
}

int gs_handle_list_states(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct listing *listing = gs_step_state(request, sizeof *listing, close_listing);
    listing->end_ms = gs_mono_ms() + INDEX_WAIT_MS;
    int error = gs_request_aggregate(request, &listing->type, NULL, fault);
    if (error == 0 && gs_query_text(request, "moment").bytes != NULL) {
        return gs_moment_list_states(request, listing->type, fault);
    }
    if (error == 0 && gs_query_is(request, "ids", "true") &&
        gs_query_text(request, "where").length + gs_query_text(request, "order").length > 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "ids", "cannot be combined with where or order");
    }
    return error != 0 ? error : ask(request, response, fault);
}

void gs_types_write(const struct gs_principal *principal, const struct gs_list_result *list, struct gs_buffer *out) {
    gs_json_array(out, "types");
    for (uint32_t i = 0; i < list->type_count; i++) {
        const struct gs_type_count *each = &list->types[i];
        if (gs_principal_covers_type(principal, each->type)) {
            gs_json_object(out, NULL);
            gs_json_slice(out, "aggregateType", each->type);
            gs_json_uint(out, "aggregates", each->aggregates);
            gs_json_bool(out, "volatile", each->is_volatile);
            gs_json_end_object(out);
        }
    }
    gs_json_end_array(out);
    if (list->has_more_types) {
        gs_json_bool(out, "truncated", true);
    }
}

static int respond_with_types(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_types_write(request->principal, &gs_step_result(request)->result.list, &response->body);
    gs_json_end_object(&response->body);
    return 0;
}

int gs_handle_list_types(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    if (gs_query_is(request, "moment", "now")) {
        return gs_moment_list_types(request);
    }
    struct gs_command *command = gs_step_command(request, GS_COMMAND_LIST);
    (void)response;
    command->request.list.types_only = true;
    return gs_await_success(request, command, respond_with_types);
}

/* Several aggregates at one cut: what is answered is the node's state at one point between two events.
 *
 * {"aggregates":[{"type","id"},…]} → {"items":[state or null,…]}, in the order asked for. */
#include "node/runtime/gateway/gateway_overload.h"
#include "node/service/access/player.h"
#include "node/service/access/retry.h"
#include "node/service/context.h"
#include "node/service/handlers.h"
#include "node/service/request/deadline.h"
#include "node/service/request/members.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"
#include "node/service/diagnosis/timing.h"
#include "node/store/cache_budget.h"

#include <globalstate/json_document.h>

#include <stdio.h>

enum { KEYS_MAX = 1000, BODY_DEPTH_MAX = 4 };

static int read_key(const struct gs_request *request, struct gs_slice value, uint32_t index,
                    struct gs_read_key *ret_key, struct gs_fault *fault) {
    /* The long names are those of the state document: both are taken. */
    static const char *const names[] = {"type", "id", "aggregateType", "aggregateId"};
    char prefix[GS_FIELD_SIZE];
    struct gs_slice members[4];
    struct gs_problem *problem = &fault->problem;
    snprintf(prefix, sizeof prefix, "/aggregates/%u", (unsigned)index);
    int error = gs_members_read(value, prefix, names, 4, members, problem);
    int type = members[0].bytes == NULL && members[2].bytes != NULL ? 2 : 0;
    int id = members[1].bytes == NULL && members[3].bytes != NULL ? 3 : 1;
    if (error == 0) {
        error = gs_member_name(members[type], prefix, names[type], &ret_key->aggregate_type, problem);
    }
    if (error == 0) {
        error = gs_member_name(members[id], prefix, names[id], &ret_key->aggregate_id, problem);
    }
    if (error == 0 && !gs_principal_covers(request->principal, ret_key->aggregate_type, ret_key->aggregate_id)) {
        error = gs_problem_set(problem, GS_EFORBIDDEN, prefix, "the token's aggregates do not include this aggregate");
    }
    return error;
}

static int read_keys(struct gs_request *request, struct gs_command *command, struct gs_fault *fault) {
    static const char *const names[] = {"aggregates"};
    struct gs_slice member;
    struct gs_reader reader;
    uint32_t count = 0;
    int error = gs_request_parse_members(request, BODY_DEPTH_MAX, &command->arena, names, 1, &member, fault);
    if (error == 0) {
        error = gs_member_array(member, "", names[0], &reader, &count, &fault->problem);
    }
    const uint32_t most = gs_request_is_player(request) ? GS_PLAYER_AGGREGATES_MAX : KEYS_MAX;
    if (error == 0 && count > most) {
        error = gs_problem_set(&fault->problem, GS_ETOOBIG, "/aggregates", "has more than %u items", (unsigned)most);
    }
    if (error != 0) {
        return error;
    }
    struct gs_read_key *keys = gs_arena_alloc(&command->arena, (count + 1) * sizeof *keys);
    for (uint32_t i = 0; i < count && error == 0; i++) {
        error = read_key(request, gs_skip_value(&reader), i, &keys[i], fault);
    }
    command->request.read.keys = keys;
    command->request.read.count = count;
    return error;
}

static void write_items(const struct gs_command *command, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    gs_json_array(out, "items");
    for (uint32_t i = 0; i < command->request.read.count; i++) {
        const struct gs_view *view = command->result.read.views[i];
        bool exists = view != NULL && view->exists;
        gs_json_raw(out, NULL, exists ? gs_slice_make(view->json.bytes, view->json.length) : (struct gs_slice){0});
    }
    gs_json_end_array(out);
    if (command->result.read.failover != GS_FAILOVER_NONE) {
        gs_json_text(out, "failover", command->result.read.failover == GS_FAILOVER_HEIR ? "heir" : "pending");
    }
    gs_json_end_object(out);
}

static int answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = request->state;
    size_t bytes = 0;
    for (uint32_t i = 0; i < command->request.read.count; i++) {
        const struct gs_read_key *key = &command->request.read.keys[i];
        gs_timings_count_read(request, key->aggregate_type, key->aggregate_id);
        bytes += command->result.read.views[i] != NULL ? command->result.read.views[i]->json.length : 0;
    }
    if (command->request.read.count > 1 && !gs_cache_budget_admits(0, bytes)) {
        return gs_problem_set(
            &fault->problem, GS_ETOOBIG, "/aggregates",
            "the states have %zu MiB, which do not fit into the memory budget (GS_MEMORY_BYTES): read "
            "fewer aggregates",
            bytes >> 20);
    }
    response->status = 200;
    write_items(command, &response->body);
    return 0;
}

int gs_handle_read_states(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_READ);
    (void)response;
    int error = read_keys(request, command, fault);
    if (error != 0) {
        return error;
    }
    if (command->request.read.count == 0 && gs_request_preference(request, "room").bytes != NULL &&
        !gs_gateway_has_room(request->service->gateway)) {
        return gs_request_shed(request, "this region has no room for more writes");
    }
    command->request.read.fields = request->fields;
    command->limits_loads = true;
    request->state = command;
    command->request.read.region = command->request.read.count == 0 ? gs_retry_region(request) : (struct gs_slice){0};
    return command->request.read.count > 0 || command->request.read.region.length > 0
               ? gs_await_success(request, command, answer)
               : gs_step_then(request, answer);
}

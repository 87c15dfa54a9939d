#include "node/service/admin/decision.h"

#include "node/service/access/causal.h"
#include "node/service/context.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

enum { OPS_MAX = GS_DECISION_BESIDE_MAX + 2, REGIONS_WAIT_MS = 5000 };

static void await_regions(struct gs_command *command, uint32_t stored_in) {
    if (stored_in > 1 && stored_in > command->request.write.stored_in) {
        command->request.write.stored_in = stored_in;
        command->wait_ms = REGIONS_WAIT_MS;
    }
}

static void make_op(struct gs_arena *arena, const char *name, struct gs_slice value, struct gs_op *ret_op) {
    struct gs_slice *path = gs_arena_alloc(arena, sizeof *path);
    *path = gs_text_slice(name);
    *ret_op = (struct gs_op){.kind = value.length > 0 ? GS_OP_SET : GS_OP_UNSET,
                             .path = {.depth = 1, .names = path},
                             .value = gs_text_copy(arena, value)};
}

/* What the event sets, in `ret_ops`, which has room for OPS_MAX. */
static void make_ops(struct gs_arena *arena, const struct gs_admin_decision *decision, struct gs_op *ret_ops,
                     uint32_t *ret_count) {
    uint32_t count = 1;
    make_op(arena, decision->member, decision->value, &ret_ops[0]);
    for (int i = 0; i < GS_DECISION_BESIDE_MAX && decision->beside[i].member != NULL; i++) {
        make_op(arena, decision->beside[i].member, decision->beside[i].value, &ret_ops[count++]);
    }
    if (decision->reason.length > 0) {
        make_op(arena, "reason", decision->reason, &ret_ops[count++]);
    }
    *ret_count = count;
}

static void make_write(const struct gs_request *request, const struct gs_admin_decision *decision,
                       struct gs_command *command) {
    struct gs_arena *arena = &command->arena;
    struct gs_op *ops = gs_arena_alloc(arena, OPS_MAX * sizeof *ops);
    struct gs_write_change *change = gs_arena_alloc(arena, sizeof *change);
    struct gs_write *write = gs_arena_alloc(arena, sizeof *write);
    uint32_t count = 0;
    make_ops(arena, decision, ops, &count);
    *change = (struct gs_write_change){
        .aggregate_type = gs_text_slice(decision->type),
        .aggregate_id = gs_text_copy(arena, decision->id),
        .kind = decision->value.length > 0 ? GS_WRITE_OPS : GS_WRITE_DELETE,
        .ops = ops,
        .op_count = count,
        .prefix = "",
        .precondition = decision->precondition,
    };
    *write = (struct gs_write){
        .event_type = gs_text_slice(decision->event_type),
        .actor = request->principal->subject,
        .internal = true,
        .keeps_definition = decision->keeps_definition,
        .change_count = 1,
        .changes = change,
    };
    command->request.write.writes = write;
    command->request.write.count = 1;
    await_regions(command, decision->stored_in);
}

static int check_decision(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_result(request);
    int error = gs_command_fault(command, fault);
    (void)response;
    if (error == GS_ENOTSTORED) {
        gs_problem_set(&fault->problem, error, NULL,
                       "this region has stored the schema, but another has not yet; do not use its new lifetime or "
                       "field name until GET /schema shows it in every region");
    }
    for (uint32_t i = 0; error == 0 && i < command->request.write.count; i++) {
        error = gs_write_result_fault(request, &command->result.write.items[i], fault);
    }
    gs_command_free(command);
    return error;
}

int gs_await_decision(struct gs_request *request, const struct gs_admin_decision *decision) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    make_write(request, decision, command);
    return gs_await_command(request, command, check_decision);
}

static int write_plan(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_backend_result *plan = &gs_step_result(request)->result.backend;
    (void)response;
    (void)fault;
    if (plan->write_count == 0) { /* another request has removed the action */
        return 0;
    }
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    command->request.write.writes = plan->writes;
    command->request.write.count = plan->write_count;
    command->request.write.atomic = plan->write_count > 1;
    const struct gs_backend_request *asked = &gs_step_result(request)->request.backend;
    for (uint32_t i = 0; i < asked->schema_count; i++) {
        await_regions(command, asked->schemas[i].stored_in);
    }
    return gs_await_command(request, command, check_decision);
}

int gs_await_plan(struct gs_request *request, const struct gs_backend_request *plan) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_BACKEND);
    command->request.backend = *plan;
    command->request.backend.query = GS_BACKEND_PLAN;
    command->request.backend.author = request->principal->subject;
    return gs_await_success(request, command, write_plan);
}

/* POST /peers/{region}/suspend and POST /cluster/unfence (node/core/closing/suspension.h and lease.h). A request for a
 * suspension repeats its command until the heir can use the region's homes. */
#include "node/base/clock.h"
#include "node/model/command.h"
#include "node/model/render/render.h"
#include "node/service/handlers.h"
#include "node/service/request/query.h"
#include "node/service/state/writing.h"

#include <globalstate/json_document.h>

#include <string.h>

enum {
    POLL_MS = 25,
    SILENCE_MS = 3500, /* a region that has just failed still counts as reachable for less than this time */
    WAIT_MS = 20000
};

struct suspending {
    uint64_t began_ms;
    bool has_begun;
};

static int submit(struct gs_request *request, struct gs_response *response, struct gs_fault *fault);

static int fail_unfinished(const struct gs_suspension_report *suspension, struct gs_fault *fault) {
    if (suspension->lease_ms > 0) {
        return gs_problem_set(&fault->problem, GS_ENOTSTORED, NULL,
                              "the proposal stands, and waits %llu s for the lease of %s to expire",
                              (unsigned long long)(suspension->lease_ms + 999) / 1000, suspension->region);
    }
    return gs_problem_set(&fault->problem, GS_ENOTSTORED, NULL, "the proposal stands, and waits for the vote of %s",
                          suspension->awaited != NULL ? suspension->awaited : "the other regions");
}

static int examine(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct suspending *suspending = request->state;
    const struct gs_command *command = gs_step_result(request);
    const struct gs_suspension_report *suspension = &command->result.suspend.suspension;
    const uint64_t waited_ms = gs_mono_ms() - suspending->began_ms;
    const bool is_reachable = command->error == GS_ESUSPEND && strcmp(command->problem.field, "region") == 0;
    suspending->has_begun = !is_reachable;
    if (is_reachable && waited_ms < SILENCE_MS) {
        return gs_await_timer(request, POLL_MS, submit);
    }
    if (command->error != 0) {
        return gs_command_fault(command, fault);
    }
    if (suspension->stage == GS_SUSPENSION_RETURNING) {
        return gs_problem_set(&fault->problem, GS_ESUSPEND, NULL, "%s is reachable: it is returning from a suspension",
                              suspension->region);
    }
    if (suspension->stage == GS_SUSPENSION_SUSPENDED) {
        response->status = 200;
        gs_render_suspension(NULL, suspension, &response->body);
        return 0;
    }
    return waited_ms >= WAIT_MS ? fail_unfinished(suspension, fault) : gs_await_timer(request, POLL_MS, submit);
}

static int submit(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct suspending *suspending = request->state;
    (void)response;
    (void)fault;
    struct gs_command *command = gs_step_loop_command(request, GS_COMMAND_SUSPEND);
    command->request.suspend = (struct gs_suspend_request){.region = request->target.segments[1],
                                                           .actor = request->principal->subject,
                                                           .has_begun = suspending->has_begun,
                                                           .is_forced = gs_query_is(request, "force", "true"),
                                                           .is_stopped = gs_query_is(request, "stopped", "true")};
    return gs_await_command(request, command, examine);
}

int gs_handle_suspend_peer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    struct suspending *suspending = gs_step_state(request, sizeof *suspending, NULL);
    (void)response;
    *suspending = (struct suspending){.began_ms = gs_mono_ms()};
    return gs_step_then(request, submit);
}

static int respond_unfenced(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)fault;
    response->status = 200;
    gs_json_object(&response->body, NULL);
    gs_json_bool(&response->body, "wasFenced", gs_step_result(request)->result.suspend.was_fenced);
    gs_json_end_object(&response->body);
    return 0;
}

int gs_handle_unfence_region(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_SUSPEND);
    (void)response, (void)fault;
    command->request.suspend.lifts_fence = true;
    return gs_await_success(request, command, respond_unfenced);
}

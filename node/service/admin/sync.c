/* Sync jobs: POST /sync starts one, GET /sync lists them, GET /sync/{id} shows one (?watch: as it goes on, as
 * server-sent events), DELETE /sync/{id} cancels it. The jobs are the core's (node/core/jobs/jobs.h). */
#include "node/service/access/audit.h"
#include "node/service/handlers.h"
#include "node/service/request/members.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include "node/model/command.h"
#include "node/model/render/render.h"
#include "node/service/access/patterns.h"
#include "node/service/admin/sync_watch.h"

#include <stdio.h>
#include <string.h>

enum { BODY_DEPTH_MAX = 4, REGIONS_MAX = 256 };

int gs_sync_fault(const struct gs_command *command, struct gs_fault *fault) {
    if (command->error == GS_EINVAL) {
        char field[GS_FIELD_SIZE];
        snprintf(field, sizeof field, "/regions/%u", command->result.sync.bad_region);
        return gs_problem_set(&fault->problem, GS_EINVAL, field, "must be another region in the trust file");
    }
    if (command->error == GS_ENOTFOUND) {
        return gs_problem_set(&fault->problem, GS_ENOTFOUND, "id", "the sync does not exist, or is no longer retained");
    }
    if (command->error == GS_EOVERLOADED) {
        return gs_problem_set(&fault->problem, GS_EOVERLOADED, NULL, "too many syncs are already queued or running");
    }
    return gs_command_fault(command, fault);
}

static int read_mode(struct gs_slice value, enum gs_sync_mode *ret_mode, struct gs_problem *problem) {
    static const char *const names[] = {"delta", "verify", "full"};
    struct gs_slice name = {0};
    int error = gs_member_name(value, "", "mode", &name, problem);
    for (int i = 0; error == 0 && i < GS_SYNC_BOOTSTRAP; i++) {
        if (gs_slice_is(name, names[i])) {
            *ret_mode = (enum gs_sync_mode)i;
            return 0;
        }
    }
    return gs_problem_set(problem, GS_EINVAL, "/mode", "must be \"delta\", \"verify\" or \"full\"");
}

/* A list of names; a missing one is empty. */
static int read_names(struct gs_slice value, const char *member, uint32_t max, struct gs_arena *arena,
                      const struct gs_slice **ret_names, uint32_t *ret_count, struct gs_problem *problem) {
    struct gs_reader reader;
    uint32_t count = 0;
    char field[GS_FIELD_SIZE];
    if (value.bytes == NULL) {
        return 0;
    }
    snprintf(field, sizeof field, "/%s", member);
    int error = gs_member_array(value, "", member, &reader, &count, problem);
    if (error == 0 && (count < 1 || count > max)) {
        error = gs_problem_set(problem, GS_EINVAL, field, "must have 1 to %u items", max);
    }
    struct gs_slice *names = error == 0 ? gs_arena_alloc(arena, count * sizeof *names) : NULL;
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        char index[16];
        snprintf(index, sizeof index, "%u", i);
        error = gs_member_name(gs_skip_value(&reader), field, index, &names[i], problem);
    }
    *ret_names = names;
    *ret_count = count;
    return error;
}

static int read_request(struct gs_request *request, struct gs_command *command, struct gs_fault *fault) {
    static const char *const names[] = {"mode", "regions", "aggregateTypes", "dryRun", "rateBytesPerSecond"};
    struct gs_slice members[5];
    struct gs_sync_request *sync = &command->request.sync;
    sync->mode = GS_SYNC_VERIFY;
    if (request->body.length == 0) {
        return 0;
    }
    int error = gs_request_parse_members(request, BODY_DEPTH_MAX, &command->arena, names, 5, members, fault);
    if (error == 0 && members[0].bytes != NULL) {
        error = read_mode(members[0], &sync->mode, &fault->problem);
    }
    if (error == 0) {
        error = read_names(members[1], names[1], REGIONS_MAX, &command->arena, &sync->regions, &sync->region_count,
                           &fault->problem);
    }
    if (error == 0) {
        error = read_names(members[2], names[2], GS_JOB_TYPES_MAX, &command->arena, &sync->types, &sync->type_count,
                           &fault->problem);
    }
    if (error == 0 && members[3].bytes != NULL) {
        error = gs_member_bool(members[3], "", names[3], &sync->dry_run, &fault->problem);
    }
    if (error == 0 && sync->dry_run) {
        gs_request_audit_dry_run(request);
    }
    if (error == 0 && members[4].bytes != NULL) {
        error = gs_member_uint(members[4], "", names[4], &sync->rate, &fault->problem);
    }
    if (error == 0 && sync->mode == GS_SYNC_DELTA && sync->type_count > 0) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, "/aggregateTypes",
                               "cannot be combined with \"delta\", which exchanges the events of all types together");
    }
    return error;
}

/* Only a full sync changes aggregates: it rebuilds them. */
static int check_covered(const struct gs_principal *principal, const struct gs_sync_request *sync,
                         struct gs_problem *problem) {
    if (sync->mode != GS_SYNC_FULL || sync->dry_run) {
        return 0;
    }
    int error = sync->type_count == 0 ? gs_patterns_require_type(principal, gs_text_slice("*"), problem) : 0;
    for (uint32_t i = 0; i < sync->type_count && error == 0; i++) {
        error = gs_patterns_require_type(principal, sync->types[i], problem);
    }
    return error;
}

static int answer(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = gs_step_result(request);
    int error = gs_sync_fault(command, fault);
    if (error != 0) {
        return error;
    }
    response->status = command->request.sync.ask == GS_SYNC_START ? 202 : 200;
    if (command->request.sync.ask == GS_SYNC_START) {
        gs_buffer_printf(&response->headers, "Location: /sync/%s\r\n", command->result.sync.id);
    }
    gs_render_result(command, &response->body);
    return 0;
}

static int submit(struct gs_request *request, enum gs_sync_ask ask, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_SYNC);
    command->request.sync.ask = ask;
    command->request.sync.id = request->target.segment_count > 1 ? request->target.segments[1] : (struct gs_slice){0};
    int error = 0;
    if (ask == GS_SYNC_START) {
        error = read_request(request, command, fault);
        error = error != 0 ? error : check_covered(request->principal, &command->request.sync, &fault->problem);
    }
    return error != 0 ? error : gs_await_command(request, command, answer);
}

int gs_handle_post_sync(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return submit(request, GS_SYNC_START, fault);
}

int gs_handle_list_syncs(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return submit(request, GS_SYNC_LIST, fault);
}

int gs_handle_get_sync(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    bool watch = gs_query_text(request, "watch").bytes != NULL && !gs_query_is(request, "watch", "false");
    (void)response;
    if (watch && request->method == GS_METHOD_GET) {
        gs_step_push(request, gs_sync_watch);
    }
    return submit(request, GS_SYNC_GET, fault);
}

int gs_handle_delete_sync(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    (void)response;
    return submit(request, GS_SYNC_CANCEL, fault);
}

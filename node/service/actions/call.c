/* POST /actions/{name}. The core looks up the idempotency key, validates the arguments and runs the function. */
#include "node/model/commands/call.h"
#include "node/model/action.h"
#include "node/model/import.h"
#include "node/service/access/account.h"
#include "node/service/access/caller.h"
#include "node/service/access/player.h"
#include "node/service/admin/development.h"
#include "node/service/handlers.h"
#include "node/service/history/look.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"
#include "node/service/state/writing.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>

enum { ARGS_DEPTH_MAX = GS_VALUE_DEPTH_MAX - 2 /* the event stores {"data":{"args":…}} */ };

static void write_event_id(const struct gs_write_result *result, struct gs_buffer *out) {
    gs_json_open_text(out, "eventId");
    const bool is_known = result->first_seq > 0;
    gs_past_event_id_write(is_known ? &result->first_origin : &result->origin,
                           is_known ? result->first_seq : result->seq, out);
    gs_json_close_text(out);
}

/* Describes a call that has an event. `value` is its result, or empty if that is unavailable. */
static void write_recorded(const struct gs_write_result *result, struct gs_slice value, struct gs_buffer *out) {
    gs_json_object(out, NULL);
    if (value.length > 0) {
        gs_json_value(out, "result", value);
    } else {
        gs_json_bool(out, "resultGone", true);
    }
    write_event_id(result, out);
    gs_json_end_object(out);
}

static int read_earlier_result(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = request->state;
    const struct gs_write_result *result = &command->result.write.items[0];
    struct gs_look look = {0};
    struct gs_event_cursor cursor = {.past = &look.past, .problem = &fault->problem};
    int error = gs_look_open(request, &look, fault);
    error = error != 0 ? error : gs_event_cursor_find(&cursor, &result->origin, result->seq);
    error = error == GS_ENOTFOUND ? 0 : error;
    if (error == 0) {
        const struct gs_slice detached = cursor.event != NULL ? cursor.event->detached : (struct gs_slice){0};
        gs_response_header(response, "Idempotency-Replayed", "true");
        write_recorded(result, gs_map_get(gs_map_get(detached, "data"), "result"), &response->body);
    }
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    return error == 0 || fault->problem.code != 0 ? error : gs_fault_set(fault, error);
}

static void write_dry_run(const struct gs_action_call *call, struct gs_buffer *out) {
    const struct gs_slice metadata = gs_map_get(call->write.detached, "metadata");
    gs_json_bool(out, "dryRun", true);
    gs_json_uint(out, "steps", call->steps);
    if (call->output.length > 0) {
        gs_json_slice(out, "output", call->output);
    }
    if (call->changes_json.length == 0) {
        return;
    }
    gs_json_object(out, "event");
    gs_json_slice(out, "eventType", call->write.event_type);
    gs_json_slice(out, "actor", call->write.actor);
    gs_json_raw(out, "changes", call->changes_json);
    gs_json_value(out, "data", gs_map_get(call->write.detached, "data"));
    if (metadata.length > 0) {
        gs_json_value(out, "metadata", metadata);
    }
    gs_json_end_object(out);
}

/* The command is freed before the problem is written. */
static struct gs_slice copy_text(struct gs_request *request, struct gs_slice text) {
    return text.length > 0 ? gs_text_copy(&request->arena, text) : (struct gs_slice){0};
}

/* Disk step: repeats a recorded rejection. It has no reason if retention has removed the record's event. */
static int read_earlier_reason(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_write_result *result = ((const struct gs_command *)request->state)->result.write.items;
    struct gs_look look = {0};
    struct gs_event_cursor cursor = {.past = &look.past, .problem = &fault->problem};
    int error = gs_look_open(request, &look, fault);
    (void)response;
    error = error != 0 ? error : gs_event_cursor_find(&cursor, &result->first_origin, result->first_seq);
    if (error == 0) {
        fault->reason = copy_text(request, gs_map_text(gs_map_get(cursor.event->detached, "data"), "reason"));
    }
    gs_event_cursor_close(&cursor);
    gs_look_close(&look);
    return error == 0 || error == GS_ENOTFOUND ? gs_write_result_fault(request, result, fault)
                                               : gs_fault_set(fault, error);
}

static int report_failure(struct gs_request *request, const struct gs_command *command, struct gs_fault *fault) {
    const struct gs_action_call *call = command->request.write.call;
    const struct gs_write_result *result = &command->result.write.items[0];
    const int error = gs_write_result_fault(request, result, fault);
    if (error == GS_EGUARD && call->reason.length > 0) {
        fault->reason = copy_text(request, call->reason);
    } else if (error == GS_ERULE && result->violated != NULL) {
        request->violated = copy_text(request, gs_text_slice(result->violated));
    } else if (error == GS_EACCESS) {
        fault->problem.code = GS_EFORBIDDEN;
    } else if (call->crosses_shards) {
        fault->problem.code = GS_ECROSSSHARD;
        fault->shard.count = request->service->shard.count;
    }
    fault->line = call->line;
    if (call->is_dry_run || gs_service_is_development(request->service)) {
        fault->output = copy_text(request, call->output);
        fault->traceback = copy_text(request, call->traceback);
    }
    return fault->problem.code;
}

static int respond(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = request->state;
    const struct gs_action_call *call = command->request.write.call;
    const struct gs_write_result *result = &command->result.write.items[0];
    struct gs_buffer *out = &response->body;
    if (result->error != 0) {
        return result->replayed && result->error == GS_EGUARD ? gs_await_look(request, read_earlier_reason)
                                                              : report_failure(request, command, fault);
    }
    response->status = 200;
    if (result->replayed) {
        return gs_await_look(request, read_earlier_result);
    }
    gs_json_object(out, NULL);
    gs_json_value(out, "result", call->result);
    if (call->is_dry_run) {
        write_dry_run(call, out);
    } else if (!result->unchanged) {
        write_event_id(result, out);
    }
    if (call->is_skipped) {
        gs_json_bool(out, "skipped", true);
    }
    if (call->warning != NULL && !request->principal->player) {
        gs_json_text(out, "warning", call->warning);
    }
    gs_json_end_object(out);
    return 0;
}

/* A result that exceeds a player's budget of unsent bytes must not turn a call that has written into an error. */
static int fit_result(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_command *command = request->state;
    const int error = gs_account_admit_response(request->budget.account, response->body.length, &fault->problem);
    request->budget.has_response = true;
    if (error == 0 || !request->is_applied) {
        return error;
    }
    fault->problem = (struct gs_problem){0};
    response->body.length = 0;
    write_recorded(&command->result.write.items[0], (struct gs_slice){0}, &response->body);
    return 0;
}

/* A player sees only the code and the reason, because anything else can quote the source or a state. */
static int redact_fault(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    const struct gs_slice reason = fault->reason;
    (void)response;
    if (fault->problem.code != 0) {
        request->hidden_detail = copy_text(request, gs_text_slice(fault->problem.detail));
    }
    gs_player_redact_fault(fault, false);
    fault->reason = reason;
    return fault->problem.code;
}

/* A retry must repeat the action, the player and the arguments. */
static int read_key(const struct gs_request *request, struct gs_action_call *call, struct gs_fault *fault) {
    if (call->is_dry_run || gs_request_find_header(request, "Idempotency-Key") == NULL) {
        return 0;
    }
    struct gs_buffer value = {.memory = request->memory};
    gs_buffer_text(&value, "action");
    gs_write_str(&value, call->write.event_type.bytes, call->write.event_type.length);
    gs_write_str(&value, call->player.bytes, call->player.length);
    gs_buffer_append(&value, call->args.bytes, call->args.length);
    const int error =
        gs_request_idempotency(request, 0, gs_slice_make(value.bytes, value.length), &call->write.idempotency, fault);
    gs_buffer_close(&value);
    return error;
}

/* The router has checked the scope events:write, the aggregate patterns, and the ban of the token's own subject. */
static int read_caller(struct gs_request *request, struct gs_action_call *call, struct gs_fault *fault) {
    const struct gs_principal *principal = request->principal;
    call->write.actor = principal->subject;
    if (principal->player) {
        call->player = gs_player_id(&principal->player_names);
        call->write.limits = request->budget.account != NULL ? gs_account_limits(request->budget.account) : NULL;
        return 0;
    }
    if (!gs_principal_has(principal, GS_SCOPE_STATE_READ)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, NULL, "the token does not have the scope state:read");
    }
    call->is_dry_run = gs_query_is(request, "dryRun", "true");
    call->player = gs_query_text(request, "player");
    if (call->player.bytes == NULL) {
        return 0;
    }
    return gs_is_player_id(call->player)
               ? gs_request_check_player_ban(request, call->player, fault)
               : gs_problem_set(&fault->problem, GS_EINVAL, "player",
                                "must be a player id: pl_ and 32 lowercase hexadecimal digits");
}

/* The name includes the action, so that runs of different actions are independent. */
static int read_migration(const struct gs_request *request, struct gs_command *command, struct gs_fault *fault) {
    struct gs_action_call *call = command->request.write.call;
    const struct gs_slice action = call->write.event_type;
    const struct gs_slice type = gs_query_text(request, "each");
    const struct gs_slice run = gs_query_text(request, "run");
    if (type.bytes == NULL && run.bytes == NULL) {
        return 0;
    }
    if (type.length == 0 || run.length == 0 || gs_map_text(call->args, "id").length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "each", "a migration needs each, run and the argument id");
    }
    char *name = gs_arena_alloc(&command->arena, GS_NAME_BYTES_MAX);
    (void)snprintf(name, GS_NAME_BYTES_MAX, "gs.run/%.*s/%.*s", (int)action.length, (const char *)action.bytes,
                   (int)run.length, (const char *)run.bytes);
    call->migration.type = type;
    call->migration.name = gs_slice_make(name, strlen(name));
    return 0;
}

/* The exemption is part of the event's type, which no other client may use, and which all regions already respect. */
static int read_exemption(const struct gs_request *request, struct gs_action_call *call, struct gs_fault *fault) {
    if (!gs_query_is(request, "skipRules", "true")) {
        return 0;
    }
    if (!gs_principal_has(request->principal, GS_SCOPE_ADMIN)) {
        return gs_problem_set(&fault->problem, GS_EFORBIDDEN, "skipRules",
                              "a migration that skips rules needs the scope admin");
    }
    if (call->migration.name.length == 0) {
        return gs_problem_set(&fault->problem, GS_EINVAL, "skipRules", "needs each and run");
    }
    call->migration.exempt_action = call->write.event_type;
    call->write.event_type = gs_text_slice(GS_IMPORT_EVENT_TYPE);
    return 0;
}

static int call_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    struct gs_command *command = gs_step_command(request, GS_COMMAND_WRITE);
    struct gs_action_call *call = gs_command_add_call(command);
    (void)response;
    call->write.event_type = request->target.segments[1];
    call->request_id = request->id;
    int error = read_caller(request, call, fault);
    error = error != 0 ? error : gs_action_check_name(call->write.event_type, &fault->problem);
    error = error != 0 ? error : gs_request_parse_body(request, ARGS_DEPTH_MAX, &command->arena, &call->args, fault);
    if (error == 0 && gs_value_kind(call->args) != GS_KIND_MAP) {
        error = gs_problem_set(&fault->problem, GS_EINVAL, NULL, "the body must be an object with the arguments");
    }
    error = error != 0 ? error : read_migration(request, command, fault);
    error = error != 0 ? error : read_key(request, call, fault);
    error = error != 0 ? error : read_exemption(request, call, fault);
    if (error != 0) {
        return error;
    }
    request->state = command;
    if (request->principal->player) {
        gs_step_catch(request, gs_service_is_development(request->service) ? NULL : redact_fault);
        gs_step_push(request, request->budget.account != NULL ? fit_result : NULL);
    }
    return gs_await_write(request, command, respond);
}

int gs_handle_call_action(struct gs_request *request, struct gs_response *response, struct gs_fault *fault) {
    return gs_service_is_development(request->service) ? gs_development_await_reload(request, call_action)
                                                       : call_action(request, response, fault);
}

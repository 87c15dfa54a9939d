#include "node/script/action.h"

#include "node/script/constructors.h"
#include "node/script/context.h"
#include "node/script/diagnostics.h"
#include "node/script/keys.h"
#include "node/script/language.h"
#include "node/script/mistakes.h"
#include "node/script/modules.h"
#include "node/script/proxy.h"
#include "node/script/sort.h"
#include "node/script/values.h"

#include <stdio.h>
#include <string.h>

void gs_scripts_set_clock(struct gs_scripts *scripts, uint64_t (*busy_us)(void)) {
    scripts->busy_us = busy_us;
}

static int report(const struct gs_script_location *location, int code, const char *field, const char *reason,
                  struct gs_problem *problem) {
    const char *advice = gs_language_advise(reason);
    char advised[sizeof problem->detail];
    if (advice != NULL) {
        (void)snprintf(advised, sizeof advised, "%s: %s", reason, advice);
        reason = advised;
    }
    if (location->library[0] != '\0') {
        return gs_problem_set(problem, code, field, "library \"%s\", line %u: %s", location->library, location->line,
                              reason);
    }
    return location->line > 0 ? gs_problem_set(problem, code, field, "line %u: %s", location->line, reason)
                              : gs_problem_set(problem, code, field, "%s", reason);
}

static int discard_result(lua_State *lua, int status, lua_KContext unused) {
    (void)lua, (void)status, (void)unused;
    return 0;
}

/* Calls the function at stack index 1 with the `ctx` at index 2, and encodes its result. */
static int call_run(lua_State *lua) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    gs_script_context_fill(lua, 2);
    gs_script_proxy_push_value(lua, context->call->args.length > 0 ? context->call->args : GS_SCRIPT_EMPTY_MAP);
    lua_callk(lua, 2, 1, 0, discard_result);
    gs_mistakes_check_copies(lua);
    const struct gs_slice result = gs_script_encode_result(lua, 1).value;
    if (result.length > GS_SCRIPT_RESULT_MAX) {
        gs_room_fail(lua, "the result has %zu bytes; the limit is %d", result.length, GS_SCRIPT_RESULT_MAX);
    }
    context->outcome->result = gs_script_context_copy(lua, result);
    return 0;
}

/* Runs the modules at stack index 1. Returns call_run and its two arguments, which stay on the image's stack. */
static int load(lua_State *lua) {
    struct gs_script_modules *modules = lua_touserdata(lua, 1);
    gs_keys_open(lua, modules->has_one_key_form);
    gs_script_values_open(lua);
    gs_constructors_open(lua);
    gs_script_sort_open(lua);
    lua_register(lua, "print", gs_script_print);
    gs_script_modules_load(lua, modules);
    gs_constructors_finish(lua);
    lua_pushcfunction(lua, call_run);
    if (lua_getglobal(lua, "run") != LUA_TFUNCTION || lua_iscfunction(lua, -1)) {
        gs_room_fail(lua, "the source does not define function run(ctx, args)");
    }
    gs_script_context_push(lua);
    return 3;
}

static int compile(struct gs_script *script, struct gs_script_modules *modules, struct gs_script_location *location,
                   struct gs_problem *problem) {
    struct gs_scripts *scripts = script->scripts;
    if (!scripts->is_resident) { /* Page faults would count toward the time of the first calls. */
        memset(scripts->block, 0, GS_ROOM_BLOCK_BYTES);
        scripts->is_resident = true;
    }
    gs_room_restore(scripts, &scripts->bare_action);
    scripts->is_action = true;
    lua_pushcfunction(scripts->lua, load);
    lua_pushlightuserdata(scripts->lua, modules);
    const int status = gs_room_call(scripts, 1);
    if (status == LUA_OK && !scripts->full) {
        return gs_room_save(scripts, &script->image);
    }
    const char *reason = gs_script_modules_locate(scripts, gs_room_reason(scripts, status), location);
    char field[GS_PROBLEM_FIELD_MAX] = "/source";
    if (location->library[0] != '\0') {
        (void)snprintf(field, sizeof field, "/lib/%s", location->library);
    }
    return report(location, scripts->error != 0 ? scripts->error : GS_EINVAL, field, reason, problem);
}

int gs_script_compile_action(struct gs_scripts *scripts, struct gs_slice source, struct gs_slice libraries,
                             bool has_one_key_form, struct gs_script **ret_script, struct gs_script_location *location,
                             struct gs_problem *problem) {
    struct gs_script_location unused;
    struct gs_script_modules modules = {.source = source, .libraries = libraries, .has_one_key_form = has_one_key_form};
    location = location != NULL ? location : &unused;
    *location = (struct gs_script_location){0};
    int error = gs_script_modules_check(&modules, problem);
    if (error != 0) {
        return error;
    }
    struct gs_script *script = gs_memory_alloc(scripts->memory, sizeof *script);
    error = GS_ENOMEM;
    if (script != NULL) {
        *script =
            (struct gs_script){.scripts = scripts, .code.memory = scripts->memory, .serial = ++scripts->action_count};
        modules.code = &script->code;
        error = compile(script, &modules, location, problem);
    }
    if (error != 0) {
        gs_script_free(script);
        return error == GS_ENOMEM ? gs_problem_set(problem, error, NULL, "%s", gs_error_message(error)) : error;
    }
    *ret_script = script;
    return 0;
}

static void save_pause(const struct gs_script *script, struct gs_script_pause *pause) {
    const struct gs_scripts *scripts = script->scripts;
    if (pause->capacity < scripts->used) {
        pause->capacity = 2 * scripts->used;
        pause->bytes = gs_arena_alloc(scripts->context->call->arena, pause->capacity);
    }
    pause->is_paused = pause->bytes != NULL;
    if (pause->is_paused) {
        memcpy(pause->bytes, scripts->block, scripts->used);
    }
    pause->length = scripts->used;
    pause->text_longest = scripts->text_longest;
    pause->serial = script->serial;
    pause->steps_left = scripts->steps_left;
    pause->draws = scripts->context->draws;
    pause->reads = scripts->context->reads;
}

/* Reports neither a result nor the reason for a failure. */
static int run_until_pause(const struct gs_script *script, struct gs_script_context *context) {
    struct gs_scripts *scripts = script->scripts;
    struct gs_script_pause *pause = context->call->pause;
    const bool continues = pause->is_paused;
    const struct gs_room_image image = {
        .bytes = pause->bytes, .length = pause->length, .is_action = true, .text_longest = pause->text_longest};
    pause->is_paused = false;
    if (continues && pause->serial != script->serial) {
        return GS_ECHECK;
    }
    gs_room_restore(scripts, continues ? &image : &script->image);
    scripts->steps_left = continues ? pause->steps_left : scripts->steps_left;
    scripts->context = context;
    scripts->host_steps = context->call->host->steps;
    context->draws = pause->draws;
    context->reads = pause->reads;
    const int64_t steps_before = scripts->steps_left;
    const int status = gs_room_call(scripts, continues ? 0 : 2);
    if (status == LUA_YIELD) {
        save_pause(script, pause);
    }
    scripts->context = NULL;
    context->outcome->steps = (uint32_t)(steps_before - scripts->steps_left);
    context->outcome->has_drawn = context->draws > 0;
    return status == LUA_OK || scripts->error != 0 ? scripts->error : GS_ECHECK;
}

int gs_script_run_action(const struct gs_script *script, const struct gs_script_call *call,
                         struct gs_script_outcome *outcome, struct gs_problem *problem) {
    struct gs_scripts *scripts = script->scripts;
    struct gs_problem cause = {0};
    struct gs_script_context context = {.call = call, .outcome = outcome, .problem = &cause};
    *outcome = (struct gs_script_outcome){0};
    if (call->pause != NULL) {
        return run_until_pause(script, &context);
    }
    gs_room_restore(scripts, &script->image);
    scripts->context = &context;
    scripts->host_steps = call->host->steps;
    const int status = gs_room_call(scripts, 2);
    if (status != LUA_OK) {
        gs_script_note_traceback(scripts->lua);
    }
    scripts->context = NULL;
    outcome->steps = (uint32_t)(GS_SCRIPT_STEPS_MAX - scripts->steps_left);
    outcome->has_drawn = context.draws > 0;
    if (status == LUA_OK) {
        return 0;
    }
    const char *reason = gs_script_modules_locate(scripts, gs_room_reason(scripts, status), &outcome->location);
    if (outcome->reason.length > 0) {
        return gs_problem_set(problem, GS_EGUARD, NULL, "the action rejected the call: %.*s",
                              (int)outcome->reason.length, (const char *)outcome->reason.bytes);
    }
    if (scripts->error == 0) {
        return report(&outcome->location, GS_ECHECK, NULL, reason, problem);
    }
    return report(&outcome->location, scripts->error, cause.field, cause.detail[0] != '\0' ? cause.detail : reason,
                  problem);
}

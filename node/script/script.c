#include "node/script/script.h"

#include "node/script/language.h"
#include "node/script/proxy.h"
#include "node/script/room.h"
#include "node/script/syntax.h"
#include "node/script/tables.h"

#include <lauxlib.h>
#include <stdlib.h>
#include <string.h>

/* What Lua puts before the line of an error, and the name of the function that is called. */
#define NAME "check"

/* The arguments of a run, for the function that pushes them. */
struct call {
    const struct gs_script_source *before;
    const struct gs_script_source *after;
    const struct gs_script_source *event;
};

static int open_language(lua_State *lua) {
    gs_script_proxy_open(lua);
    gs_language_open(lua, lua_touserdata(lua, 1));
    return 0;
}

static int open_for_actions(lua_State *lua) {
    gs_script_proxy_open_for_actions(lua);
    gs_language_open_for_actions(lua, lua_touserdata(lua, 1));
    return 0;
}

static int fill(struct gs_scripts *scripts) {
    lua_State *origin = gs_language_origin();
    if (origin == NULL) {
        return GS_ENOMEM;
    }
    int error = GS_ENOMEM;
    scripts->steps_left = GS_SCRIPT_STEPS_MAX;
    lua_State *lua = lua_newstate(gs_room_resize, scripts);
    if (lua != NULL) {
        *(struct gs_scripts **)lua_getextraspace(lua) = scripts;
        (void)lua_gc(lua, LUA_GCSTOP);
        lua_pushcfunction(lua, open_language);
        lua_pushlightuserdata(lua, origin);
        if (lua_pcall(lua, 1, 0, 0) == LUA_OK) {
            gs_room_watch(lua);
            scripts->lua = lua;
            error = gs_room_save(scripts, &scripts->bare);
        }
    }
    if (error == 0) {
        lua_pushcfunction(lua, open_for_actions);
        lua_pushlightuserdata(lua, origin);
        error = lua_pcall(lua, 1, 0, 0) == LUA_OK ? gs_room_save(scripts, &scripts->bare_action) : GS_ENOMEM;
    }
    lua_close(origin);
    return error;
}

int gs_scripts_open(struct gs_memory *memory, struct gs_scripts **ret_scripts) {
    struct gs_scripts *scripts = gs_memory_zalloc(memory, sizeof *scripts);
    if (scripts == NULL) {
        return GS_ENOMEM;
    }
    scripts->memory = memory;
    scripts->encoded.memory = memory;
    scripts->block = gs_memory_alloc(memory, GS_ROOM_BLOCK_BYTES);
    int error = scripts->block == NULL ? GS_ENOMEM : fill(scripts);
    if (error != 0) {
        gs_scripts_close(scripts);
        return error;
    }
    *ret_scripts = scripts;
    return 0;
}

/* lua_close is unnecessary, because the whole state is in the block. */
void gs_scripts_close(struct gs_scripts *scripts) {
    if (scripts != NULL) {
        gs_room_free(scripts, &scripts->bare);
        gs_room_free(scripts, &scripts->bare_action);
        gs_buffer_close(&scripts->encoded);
        gs_memory_free(scripts->memory, scripts->block, GS_ROOM_BLOCK_BYTES);
        gs_memory_free(scripts->memory, scripts, sizeof *scripts);
    }
}

/* What ended a script, from the message on top of the stack. Lua's own messages begin with "check:LINE: ". */
static int report(struct gs_scripts *scripts, int status, int code, struct gs_problem *problem) {
    if (scripts->error != 0) {
        return gs_problem_set(problem, scripts->error, "/check", "%s", gs_error_message(scripts->error));
    }
    long line = scripts->line;
    const char *reason = gs_room_reason(scripts, status);
    if (strncmp(reason, NAME ":", strlen(NAME ":")) == 0) {
        char *end = NULL;
        long named = strtol(reason + strlen(NAME ":"), &end, 10);
        if (named > 0 && strncmp(end, ": ", 2) == 0) {
            line = named;
            reason = end + 2;
        }
    }
    return line > 0 ? gs_problem_set(problem, code, "/check", "line %ld: %s", line, reason)
                    : gs_problem_set(problem, code, "/check", "%s", reason);
}

static int find_check(lua_State *lua) {
    lua_pushglobaltable(lua);
    lua_pushstring(lua, NAME);
    (void)lua_rawget(lua, -2);
    return 1;
}

/* Leaves the function `check` at stack index 2. The nil below it keeps the stack as large as in earlier releases, so
 * that a check exhausts its memory at the same point in all regions. */
static int compile(struct gs_scripts *scripts, struct gs_slice text, struct gs_problem *problem) {
    lua_State *lua = scripts->lua;
    const char *reason = NULL;
    lua_pushnil(lua);
    int status = luaL_loadbufferx(lua, (const char *)text.bytes, text.length, "=" NAME, "t");
    int line = status == LUA_OK ? gs_syntax_find_forbidden(text, false, &reason) : 0;
    if (line > 0) {
        return gs_problem_set(problem, GS_EINVAL, "/check", "line %d: %s", line, reason);
    }
    if (status == LUA_OK) {
        status = gs_room_call(scripts, 0);
    }
    if (status == LUA_OK) {
        lua_settop(lua, 1);
        lua_pushcfunction(lua, find_check);
        status = gs_room_call(scripts, 0);
    }
    if (status != LUA_OK) {
        return report(scripts, status, GS_EINVAL, problem);
    }
    if (lua_type(lua, -1) != LUA_TFUNCTION || lua_iscfunction(lua, -1)) {
        return gs_problem_set(problem, GS_EINVAL, "/check",
                              "the script does not define function check(before, after, event)");
    }
    return 0;
}

int gs_script_compile(struct gs_scripts *scripts, struct gs_slice text, struct gs_script **ret_script,
                      struct gs_problem *problem) {
    if (text.length > GS_SCRIPT_TEXT_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "/check", "the script has %zu bytes; the maximum is %d", text.length,
                              GS_SCRIPT_TEXT_MAX);
    }
    struct gs_script *script = gs_memory_zalloc(scripts->memory, sizeof *script);
    if (script == NULL) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    script->scripts = scripts;
    gs_room_restore(scripts, &scripts->bare);
    int error = compile(scripts, text, problem);
    if (error == 0 && gs_room_save(scripts, &script->image) != 0) {
        error = gs_problem_set(problem, GS_ENOMEM, NULL, "%s", gs_error_message(GS_ENOMEM));
    }
    if (error != 0) {
        gs_script_free(script);
        return error;
    }
    *ret_script = script;
    return 0;
}

void gs_script_free(struct gs_script *script) {
    if (script != NULL) {
        struct gs_scripts *scripts = script->scripts;
        gs_room_free(scripts, &script->image);
        gs_arena_close(&script->code);
        gs_memory_free(scripts->memory, script, sizeof *script);
    }
}

/* The event as a source: its members are what the caller has. */
struct event_source {
    const struct gs_script_event *event;
    uint8_t names[80]; /* those that are there, as a canonical array */
};

enum { MEMBER_OPS = 7, MEMBER_ATTEMPTS, EVENT_MEMBERS };
static const char *const member_names[EVENT_MEMBERS] = {"actor", "eventType", "aggregateType", "aggregateId", "region",
                                                        "data",  "time",      "ops",           "attempts"};

/* Whether the event has the member; `ops` and `attempts` have values only once they are asked for. */
static bool has_member(const struct gs_script_event *event, size_t index, struct gs_slice *ret_value) {
    const struct gs_slice values[EVENT_MEMBERS] = {event->actor,  event->event_type, event->type, event->id,
                                                   event->region, event->data,       event->time, {0}};
    *ret_value = values[index];
    return index == MEMBER_OPS        ? event->ops != NULL
           : index == MEMBER_ATTEMPTS ? event->attempts != NULL
                                      : values[index].length > 0;
}

static int find_in_event(void *context, const struct gs_path *path, struct gs_script_found *ret_found) {
    const struct gs_script_event *event = ((const struct event_source *)context)->event;
    struct gs_script_found found = {.kind = GS_SCRIPT_ABSENT};
    int error = 0;
    for (size_t i = 0; i < EVENT_MEMBERS; i++) {
        if (gs_slice_is(path->names[0], member_names[i]) && has_member(event, i, &found.value)) {
            found.kind = GS_SCRIPT_VALUE;
            error = i == MEMBER_OPS        ? event->ops(event->context, &found.value)
                    : i == MEMBER_ATTEMPTS ? event->attempts(event->context, &found.value)
                                           : 0;
        }
    }
    *ret_found = found;
    return error;
}

static int name_event(void *context, const struct gs_path *path, struct gs_slice *ret_names) {
    struct event_source *source = context;
    size_t length = 1;
    (void)path;
    source->names[0] = 0x90; /* msgpack's heads of a short array and of short texts */
    for (size_t i = 0; i < EVENT_MEMBERS; i++) {
        struct gs_slice value;
        if (has_member(source->event, i, &value)) {
            size_t name_length = strlen(member_names[i]);
            source->names[0]++;
            source->names[length] = (uint8_t)(0xA0 | name_length);
            memcpy(source->names + length + 1, member_names[i], name_length);
            length += 1 + name_length;
        }
    }
    *ret_names = gs_slice_make(source->names, length);
    return 0;
}

/* Calls the function at stack index 1 with what the call at 2 names. */
static int call_check(lua_State *lua) {
    const struct call *call = lua_touserdata(lua, 2);
    lua_settop(lua, 1);
    gs_script_proxy_push(lua, call->before);
    gs_script_proxy_push(lua, call->after);
    gs_script_proxy_push(lua, call->event);
    lua_call(lua, 3, 1);
    return 1;
}

static int add_violation(lua_State *lua, struct gs_script_result *check_result, struct gs_problem *problem) {
    size_t length = 0;
    if (lua_type(lua, -1) != LUA_TSTRING) {
        return gs_problem_set(problem, GS_ECHECK, "/check",
                              "it returned a list that contains a %s; the list must contain only strings",
                              gs_room_type(lua, -1));
    }
    const char *text = lua_tolstring(lua, -1, &length);
    if (check_result->count == GS_SCRIPT_VIOLATIONS_MAX) {
        return gs_problem_set(problem, GS_ECHECK, "/check", "it returned more than %d strings",
                              GS_SCRIPT_VIOLATIONS_MAX);
    }
    if (length > GS_SCRIPT_VIOLATION_BYTES_MAX || !gs_utf8_valid(text, length)) {
        return gs_problem_set(problem, GS_ECHECK, "/check",
                              "it returned a string that is not valid UTF-8 or is longer than %d bytes",
                              GS_SCRIPT_VIOLATION_BYTES_MAX);
    }
    check_result->violations[check_result->count++] = gs_slice_make(text, length);
    return 0;
}

/* Reads what the check returned, on top of the stack. A list has the keys 1 to n and no others. */
static int read_result(lua_State *lua, struct gs_script_result *check_result, struct gs_problem *problem) {
    check_result->count = 0;
    if (lua_isnil(lua, -1)) {
        return 0;
    }
    if (lua_type(lua, -1) == LUA_TSTRING) {
        return add_violation(lua, check_result, problem);
    }
    if (lua_type(lua, -1) != LUA_TTABLE) {
        return gs_problem_set(problem, GS_ECHECK, "/check",
                              "it returned a %s; a check must return nothing, a string, or a list of strings",
                              gs_room_type(lua, -1));
    }
    const lua_Integer count = gs_tables_count(lua, lua_gettop(lua));
    for (lua_Integer i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        int error = add_violation(lua, check_result, problem);
        lua_pop(lua, 1);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

int gs_script_run(const struct gs_script *script, const struct gs_script_source *before,
                  const struct gs_script_source *after, const struct gs_script_event *event,
                  struct gs_script_result *ret_result, struct gs_problem *problem) {
    struct gs_scripts *scripts = script->scripts;
    struct event_source members = {.event = event};
    struct gs_script_source source = {.context = &members, .find = find_in_event, .names = name_event};
    struct call call = {.before = before, .after = after, .event = &source};
    gs_room_restore(scripts, &script->image);
    lua_State *lua = scripts->lua;
    lua_pushcfunction(lua, call_check);
    lua_insert(lua, 2);
    lua_pushlightuserdata(lua, &call);
    if (event->trace != NULL) {
        gs_room_trace(scripts);
    }
    int status = gs_room_call(scripts, 2);
    if (event->trace != NULL) {
        *event->trace = scripts->trace;
    }
    if (status != LUA_OK) {
        return report(scripts, status, GS_ECHECK, problem);
    }
    struct gs_script_result check_result;
    int error = read_result(lua, &check_result, problem);
    if (error == 0) {
        check_result.steps = (uint32_t)(GS_SCRIPT_STEPS_MAX - scripts->steps_left);
        *ret_result = check_result;
    }
    return error;
}

const struct gs_script_calls gs_script_calls = {
    .open = gs_scripts_open,
    .close = gs_scripts_close,
    .compile = gs_script_compile,
    .free = gs_script_free,
    .run = gs_script_run,
    .set_clock = gs_scripts_set_clock,
    .compile_action = gs_script_compile_action,
    .run_action = gs_script_run_action,
};

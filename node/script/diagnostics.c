#include "node/script/diagnostics.h"

#include "node/script/context.h"
#include "node/script/lines.h"
#include "node/script/proxy.h"
#include "node/script/tables.h"

#include <globalstate/json_document.h>

#include <lauxlib.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define CUT_MARK "... (cut)\n"

enum { VALUE_STEPS = 8, BYTES_PER_STEP = 16, DEPTH_MAX = 8, FRAMES_MAX = 16, LINE_WARNINGS_MAX = 12 };

static bool is_full(lua_State *lua) {
    return gs_room_of(lua)->context->outcome->output.length == GS_SCRIPT_OUTPUT_MAX;
}

/* Replaces the bytes that are not UTF-8. */
static void mend(uint8_t *bytes, size_t length) {
    for (size_t at = gs_utf8_valid(bytes, length) ? length : 0; at < length;) {
        const size_t size = 1U + (bytes[at] >= 0xC0) + (bytes[at] >= 0xE0) + (bytes[at] >= 0xF0);
        const bool is_valid = size <= length - at && gs_utf8_valid(bytes + at, size);
        bytes[at] = is_valid ? bytes[at] : '?';
        at += is_valid ? size : 1;
    }
}

/* Raises no Lua error. */
static void append(lua_State *lua, const void *text, size_t length) {
    struct gs_slice *output = &gs_room_of(lua)->context->outcome->output;
    uint8_t *bytes = (uint8_t *)output->bytes;
    if (is_full(lua) || length == 0) {
        return;
    }
    const size_t room = GS_SCRIPT_OUTPUT_MAX - output->length;
    const size_t taken = length < room ? length : room;
    memcpy(bytes + output->length, text, taken);
    mend(bytes + output->length, taken);
    output->length += taken;
    if (is_full(lua)) {
        memcpy(bytes + GS_SCRIPT_OUTPUT_MAX - (sizeof CUT_MARK - 1), CUT_MARK, sizeof CUT_MARK - 1);
        mend(bytes, GS_SCRIPT_OUTPUT_MAX);
    }
}

static void append_text(lua_State *lua, const char *text) {
    append(lua, text, strlen(text));
}

static void print_proxy(lua_State *lua, int index) {
    struct gs_buffer *value = &gs_room_of(lua)->encoded;
    struct gs_buffer json = {0};
    value->length = 0;
    value->failed = 0;
    gs_script_proxy_write(lua, index, value);
    gs_room_spend(lua, value->length / BYTES_PER_STEP);
    gs_json_value(&json, NULL, gs_slice_make(value->bytes, value->failed == 0 ? value->length : 0));
    append(lua, json.bytes, json.length);
    gs_buffer_close(&json);
}

static void print_value(lua_State *lua, int index, int depth);

static void print_table(lua_State *lua, int index, int depth) {
    lua_Integer count = 0;
    bool is_list = true;
    bool is_shown = depth < DEPTH_MAX;
    luaL_checkstack(lua, LUA_MINSTACK, NULL);
    for (lua_pushnil(lua); is_shown && lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        gs_room_spend(lua, 1);
        is_list = is_list && lua_isinteger(lua, -2) && lua_tointeger(lua, -2) == ++count;
        is_shown = lua_isstring(lua, -2) || lua_isboolean(lua, -2); /* other keys have no order */
    }
    if (!is_shown) {
        append_text(lua, "{...}");
        return;
    }
    is_list = is_list && count > 0;
    lua_pushcfunction(lua, gs_tables_pairs);
    lua_pushvalue(lua, index);
    lua_call(lua, 1, 1);
    const int iterator = lua_gettop(lua);
    append_text(lua, is_list ? "[" : "{");
    for (const char *separator = ""; !is_full(lua); separator = ",") {
        lua_settop(lua, iterator);
        lua_pushvalue(lua, iterator);
        lua_call(lua, 0, 2);
        if (lua_isnil(lua, iterator + 1)) {
            break;
        }
        append_text(lua, separator);
        if (!is_list) {
            print_value(lua, iterator + 1, depth + 1);
            append_text(lua, ":");
        }
        print_value(lua, iterator + 2, depth + 1);
    }
    append_text(lua, is_list ? "]" : "}");
}

/* `index` is positive. A number there becomes a string, and values may remain on the stack. */
static void print_value(lua_State *lua, int index, int depth) {
    const int type = lua_type(lua, index);
    const char *quote = type == LUA_TSTRING && depth > 0 ? "\"" : "";
    size_t length = 0;
    gs_room_spend(lua, VALUE_STEPS);
    if (type == LUA_TTABLE) {
        print_table(lua, index, depth);
    } else if (type == LUA_TUSERDATA) {
        print_proxy(lua, index);
    } else if (type == LUA_TBOOLEAN) {
        append_text(lua, lua_toboolean(lua, index) ? "true" : "false");
    } else if (lua_isstring(lua, index)) {
        const char *text = lua_tolstring(lua, index, &length);
        append_text(lua, quote);
        append(lua, text, length);
        append_text(lua, quote);
    } else {
        append_text(lua, gs_room_type(lua, index));
    }
}

int gs_script_print(lua_State *lua) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    const int count = lua_gettop(lua);
    if (context == NULL) {
        return 0;
    }
    struct gs_slice *output = &context->outcome->output;
    const size_t before = output->length;
    output->bytes = output->bytes != NULL
                        ? output->bytes
                        : gs_room_need(lua, gs_arena_alloc(context->call->arena, GS_SCRIPT_OUTPUT_MAX));
    for (int i = 1; i <= count && !is_full(lua); i++) {
        append_text(lua, i > 1 ? "\t" : "");
        print_value(lua, i, 0);
        lua_settop(lua, count);
    }
    append_text(lua, "\n");
    gs_room_spend(lua, VALUE_STEPS + ((output->length - before) / BYTES_PER_STEP));
    return 0;
}

bool gs_script_may_warn(lua_State *lua) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    return context != NULL && context->call->pause == NULL; /* a run that can pause reports nothing */
}

/* A loop must not displace the warnings of other lines. */
static bool has_enough(struct gs_slice warnings, const char *location, size_t length) {
    int count = 0;
    while (warnings.length > 0) {
        const struct gs_slice line = gs_lines_take(&warnings);
        count += line.length >= length && memcmp(line.bytes, location, length) == 0;
    }
    return count >= LINE_WARNINGS_MAX;
}

bool gs_script_locate(lua_State *lua, struct gs_script_site *ret_site) {
    lua_Debug frame;
    if (!gs_room_find_line(lua, &frame)) {
        return false;
    }
    *ret_site = (struct gs_script_site){.chunk = frame.source, .line = frame.currentline};
    return true;
}

void gs_script_warn(lua_State *lua, const char *format, ...) {
    struct gs_script_site site;
    if (gs_script_may_warn(lua) && gs_script_locate(lua, &site)) {
        char message[GS_PROBLEM_DETAIL_MAX];
        va_list arguments;
        va_start(arguments, format);
        (void)vsnprintf(message, sizeof message, format, arguments);
        va_end(arguments);
        gs_script_warn_at(lua, site, message);
    }
}

void gs_script_warn_at(lua_State *lua, struct gs_script_site site, const char *message) {
    char text[GS_PROBLEM_DETAIL_MAX];
    if (!gs_script_may_warn(lua)) {
        return;
    }
    int length = 0;
    if (site.chunk != NULL && strncmp(site.chunk, "=lib/", strlen("=lib/")) == 0) {
        length = snprintf(text, sizeof text, "library \"%s\", line %d: ", site.chunk + strlen("=lib/"), site.line);
    } else if (site.chunk != NULL) {
        length = snprintf(text, sizeof text, "line %d: ", site.line);
    }
    const struct gs_script_context *context = gs_room_of(lua)->context;
    struct gs_slice *warnings = &context->outcome->warning;
    if (has_enough(*warnings, text, (size_t)length)) {
        return;
    }
    (void)snprintf(text + length, sizeof text - (size_t)length, "%s", message);
    mend((uint8_t *)text, strlen(text));
    for (char *end = strchr(text, '\n'); end != NULL; end = strchr(end, '\n')) {
        *end = ' ';
    }
    char *lines = warnings->length > 0 ? (char *)warnings->bytes
                                       : gs_room_need(lua, gs_arena_alloc(context->call->arena, GS_SCRIPT_OUTPUT_MAX));
    lines[warnings->length] = '\0';
    gs_lines_add(lines, GS_SCRIPT_OUTPUT_MAX, gs_slice_make(text, strlen(text)));
    *warnings = gs_slice_make(lines, strlen(lines));
}

/* Lua keeps no record of a function that has ended with a tail call, such as `return lib.price(item)`. */
static void write_frame(const lua_Debug *frame, struct gs_slice action, bool is_outermost, struct gs_buffer *out) {
    const int length = (int)action.length;
    const char *name = length > 0 ? (const char *)action.bytes : "";
    if (strncmp(frame->source, "=lib/", strlen("=lib/")) == 0) {
        gs_buffer_printf(out, "%s.lua:%d", frame->source + 1, frame->currentline);
    } else {
        gs_buffer_printf(out, "actions/%.*s.lua:%d", length, name, frame->currentline);
    }
    const char *function = is_outermost && !frame->istailcall ? "run" : frame->name;
    gs_buffer_printf(out, "%s%.64s\n", function != NULL ? ": in " : "", function != NULL ? function : "");
    if (frame->istailcall && is_outermost) {
        gs_buffer_printf(out, "actions/%.*s.lua: in run (tail call)\n", length, name);
    } else if (frame->istailcall) {
        gs_buffer_text(out, "(tail call)\n");
    }
}

void gs_script_note_traceback(lua_State *lua) {
    const struct gs_scripts *scripts = gs_room_of(lua);
    const struct gs_script_context *context = scripts->context;
    struct gs_buffer text = {0};
    lua_Debug frame;
    lua_Debug caller;
    if (context == NULL || context->outcome->reason.length > 0 || scripts->error > 0) { /* a rejection, or a load */
        return;
    }
    for (int level = 0; level <= FRAMES_MAX && lua_getstack(lua, level, &frame) != 0; level++) {
        if (level == FRAMES_MAX) {
            gs_buffer_text(&text, CUT_MARK);
        } else if (lua_getinfo(lua, "Slnt", &frame) != 0 && frame.currentline > 0) {
            write_frame(&frame, context->call->name, lua_getstack(lua, level + 2, &caller) == 0, &text);
        }
    }
    uint8_t *copy = text.length > 0 ? gs_arena_copy(context->call->arena, text.bytes, text.length) : NULL;
    if (copy != NULL) {
        mend(copy, text.length);
        context->outcome->traceback = gs_slice_make(copy, text.length);
    }
    gs_buffer_close(&text);
}

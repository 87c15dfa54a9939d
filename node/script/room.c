#include "node/script/room.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum {
    COUNT_EVERY = 16, /* The number of instructions between budget checks. */
    /* Comparing or copying a string of any length is one instruction, so this many bytes cost an extra step. */
    TEXT_BYTES_A_STEP = 256,
    ACTION_TEXT_BYTES_A_STEP = 8192, /* Actions pay less, because the time limit covers their worst case. */
    LONG_TEXT_BYTES = 8192,          /* With a longer string, an action's budget is checked at every instruction. */
    CLOCK_EVERY_STEPS = 1024,
    /* The most that one interval between readings counts, so that a stall of the machine does not fail a run. */
    INTERVAL_MAX_US = 10 * 1000,
    PROBE_BYTES = 32 * 1024,
    PROBE_US = 50, /* The time in which an ordinary server hashes PROBE_BYTES. */
    PROBES = 3,
    REASON_MAX = 240,
};

int gs_room_save(const struct gs_scripts *scripts, struct gs_room_image *ret_image) {
    uint8_t *bytes = gs_memory_alloc(scripts->memory, scripts->used);
    if (bytes == NULL) {
        return GS_ENOMEM;
    }
    memcpy(bytes, scripts->block, scripts->used);
    *ret_image = (struct gs_room_image){.bytes = bytes,
                                        .length = scripts->used,
                                        .is_action = scripts->is_action,
                                        .text_longest = scripts->is_action ? scripts->text_longest : 0};
    return 0;
}

void gs_room_restore(struct gs_scripts *scripts, const struct gs_room_image *image) {
    memcpy(scripts->block, image->bytes, image->length);
    scripts->used = image->length;
    scripts->steps_left = GS_SCRIPT_STEPS_MAX;
    scripts->text_longest = image->text_longest;
    scripts->full = false;
    scripts->line = 0;
    scripts->error = 0;
    scripts->chunk = NULL;
    scripts->is_action = image->is_action;
    scripts->context = NULL;
    scripts->code = NULL;
    scripts->table_end = NULL;
    scripts->free_instructions = 0;
    scripts->host_steps = NULL;
    scripts->clock_due = GS_SCRIPT_STEPS_MAX - CLOCK_EVERY_STEPS;
    scripts->clock_us = 0;
    scripts->elapsed_us = 0;
    scripts->allowed_us = GS_SCRIPT_TIME_MAX_MS * UINT64_C(1000);
}

void gs_room_free(struct gs_scripts *scripts, struct gs_room_image *image) {
    gs_memory_free(scripts->memory, image->bytes, image->length);
    *image = (struct gs_room_image){0};
}

static uint64_t hash(uint64_t state, uint64_t word) {
    return (state ^ word) * 0x100000001b3; /* FNV-1a */
}

/* Times a fixed piece of work, and returns the time limit that suits the machine's present speed. */
static uint64_t scale_time_limit(struct gs_scripts *scripts) {
    uint64_t least_us = UINT64_MAX;
    for (int probe = 0; probe < PROBES; probe++) {
        const uint64_t start_us = scripts->busy_us();
        for (size_t i = 0; i < PROBE_BYTES; i++) {
            scripts->trace = hash(scripts->trace, i); /* an action has no other use for `trace` */
        }
        const uint64_t took_us = scripts->busy_us() - start_us;
        least_us = took_us < least_us ? took_us : least_us;
    }
    return GS_SCRIPT_TIME_MAX_MS * UINT64_C(1000) * least_us / PROBE_US;
}

/* The first reading starts the measurement, so a short run makes no system call. */
void gs_room_check_time(lua_State *lua) {
    struct gs_scripts *scripts = gs_room_of(lua);
    if (!scripts->is_action || scripts->busy_us == NULL) {
        scripts->clock_due = INT64_MIN;
        return;
    }
    const uint64_t now_us = scripts->busy_us();
    const uint64_t interval_us = scripts->clock_us != 0 ? now_us - scripts->clock_us : 0;
    scripts->elapsed_us += interval_us < INTERVAL_MAX_US ? interval_us : INTERVAL_MAX_US;
    scripts->clock_us = now_us;
    scripts->clock_due = scripts->steps_left - CLOCK_EVERY_STEPS;
    if (scripts->elapsed_us > scripts->allowed_us) {
        scripts->allowed_us = scale_time_limit(scripts);
    }
    if (scripts->elapsed_us > scripts->allowed_us) {
        const int steps = (int)(GS_SCRIPT_STEPS_MAX - scripts->steps_left);
        scripts->steps_left = 0;
        gs_room_fail(lua, "the limit of %d ms of processor time was exceeded after %d steps", GS_SCRIPT_TIME_MAX_MS,
                     steps);
    }
}

void gs_room_spend(lua_State *lua, size_t steps) {
    struct gs_scripts *scripts = gs_room_of(lua);
    if (steps >= (size_t)scripts->steps_left) {
        scripts->steps_left = 0;
        gs_room_fail(lua, "the limit of %d steps was exceeded", GS_SCRIPT_STEPS_MAX);
    }
    scripts->steps_left -= (int64_t)steps;
    if (scripts->steps_left < scripts->clock_due) {
        gs_room_check_time(lua);
    }
}

void gs_room_spend_instructions(lua_State *lua, size_t count) {
    struct gs_scripts *scripts = gs_room_of(lua);
    size_t surcharge = scripts->text_longest / TEXT_BYTES_A_STEP;
    if (scripts->is_action) {
        scripts->clock_due += (int64_t)(count * surcharge);
        surcharge = scripts->text_longest / ACTION_TEXT_BYTES_A_STEP;
    }
    gs_room_spend(lua, count * (1 + surcharge));
}

void gs_room_spend_host_steps(lua_State *lua) {
    uint64_t *counter = gs_room_of(lua)->host_steps;
    if (counter != NULL && *counter > 0) {
        const uint64_t steps = *counter;
        *counter = 0;
        gs_room_spend(lua, steps);
    }
}

static void count(lua_State *lua, lua_Debug *frame) {
    struct gs_scripts *scripts = gs_room_of(lua);
    const int interval = lua_gethookcount(lua);
    (void)frame;
    if (interval > 1 && scripts->is_action && scripts->text_longest > LONG_TEXT_BYTES) {
        /* This interval is free, because most of its instructions may have preceded the long string. */
        lua_sethook(lua, count, LUA_MASKCOUNT, 1);
        return;
    }
    const int omitted = scripts->free_instructions < interval ? scripts->free_instructions : interval;
    scripts->free_instructions -= omitted;
    gs_room_spend_instructions(lua, (size_t)(interval - omitted));
}

void gs_room_watch(lua_State *lua) {
    lua_sethook(lua, count, LUA_MASKCOUNT, COUNT_EVERY);
}

static void trace(lua_State *lua, lua_Debug *frame) {
    struct gs_scripts *scripts = gs_room_of(lua);
    const bool is_line = frame->event == LUA_HOOKLINE;
    scripts->trace = hash(scripts->trace, is_line ? (uint64_t)frame->currentline : 0);
    if (!is_line && ++scripts->uncharged == COUNT_EVERY) {
        scripts->uncharged = 0;
        gs_room_spend_instructions(lua, COUNT_EVERY);
    }
}

void gs_room_trace(struct gs_scripts *scripts) {
    scripts->trace = 0xcbf29ce484222325; /* FNV-1a */
    scripts->uncharged = 0;
    lua_sethook(scripts->lua, trace, LUA_MASKCOUNT | LUA_MASKLINE, 1);
}

int gs_room_fail(lua_State *lua, const char *format, ...) {
    char reason[REASON_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    lua_pushstring(lua, reason);
    lua_error(lua);
    __builtin_unreachable();
}

void gs_room_abort(lua_State *lua, int error) {
    gs_room_of(lua)->error = error;
    gs_room_fail(lua, "%s", gs_error_message(error));
}

void gs_room_check(lua_State *lua, int error) {
    if (error != 0) {
        gs_room_abort(lua, error);
    }
}

void *gs_room_need(lua_State *lua, void *allocated) {
    gs_room_check(lua, allocated == NULL ? GS_ENOMEM : 0);
    return allocated;
}

const char *gs_room_type(lua_State *lua, int index) {
    return gs_room_name_type(lua, lua_type(lua, index));
}

const char *gs_room_name_type(lua_State *lua, int type) {
    if (type == LUA_TLIGHTUSERDATA) {
        return "null";
    }
    return lua_typename(lua, type == LUA_TUSERDATA ? LUA_TTABLE : type); /* Proxies appear as tables. */
}

bool gs_room_find_line(lua_State *lua, lua_Debug *ret_frame) {
    for (int level = 0; lua_getstack(lua, level, ret_frame) != 0; level++) {
        if (lua_getinfo(lua, "Sl", ret_frame) != 0 && ret_frame->currentline > 0) {
            return true;
        }
    }
    return false;
}

/* lua_pcall calls no message handler for a memory error, but a failed coroutine keeps its frames for any error. */
int gs_room_call(struct gs_scripts *scripts, int argument_count) {
    int result_count = 0;
    lua_Debug frame;
    const int status = lua_resume(scripts->lua, NULL, argument_count, &result_count);
    if (status != LUA_OK && status != LUA_YIELD && gs_room_find_line(scripts->lua, &frame)) {
        scripts->line = frame.currentline;
        scripts->chunk = frame.source + 1; /* after the "=" */
    }
    return status;
}

static_assert(GS_SCRIPT_MEMORY == 2 * 1024 * 1024 && GS_SCRIPT_STRING_MAX == 128 * 1024, "as the messages say");

const char *gs_room_reason(const struct gs_scripts *scripts, int status) {
    if (scripts->is_action && scripts->text_longest > GS_SCRIPT_STRING_MAX) {
        return "the memory limit of 128 KiB for one string was exceeded";
    }
    if (scripts->full || status == LUA_ERRMEM) {
        return "the memory limit of 2 MiB was exceeded";
    }
    return lua_type(scripts->lua, -1) == LUA_TSTRING ? lua_tostring(scripts->lua, -1)
                                                     : "error was called without a string message";
}

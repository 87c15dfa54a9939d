#include "node/script/literal.h"

#include "node/script/constructors.h"
#include "node/script/keys.h"

#include <lauxlib.h>
#include <string.h>

enum { SLOT_BYTES = 16, TABLE_BYTES = 64 /* with its padding, whose last byte is the note */ };
/* The table's cache of absent metamethods. Assigning a new key clears it, but a constructor's list does not. */
enum { FLAGS_OFFSET = sizeof(void *) + 2, FIRST_FLAG = 1 };

void gs_literal_note_table(struct gs_scripts *scripts, uint8_t *table, size_t size) {
    scripts->notes_tables = size > TABLE_BYTES - SLOT_BYTES && size < TABLE_BYTES;
    if (scripts->notes_tables) {
        table[TABLE_BYTES - 1] = 0;
        scripts->table_end = table + TABLE_BYTES;
    }
}

void gs_literal_note_block(const struct gs_scripts *scripts, uint8_t *block, size_t size) {
    if (scripts->is_action && size / SLOT_BYTES <= UINT8_MAX) {
        block[-1] = (uint8_t)(size / SLOT_BYTES);
    }
}

void gs_literal_note_removal(lua_State *lua, int index) {
    if (gs_room_of(lua)->notes_tables && lua_istable(lua, index)) {
        ((uint8_t *)lua_topointer(lua, index))[TABLE_BYTES - 1] = 0;
    }
}

/* The block after an empty table can also be the frame of a function that has received it. */
static bool owns_next_block(const uint8_t *table) {
    const uint8_t *block = table + TABLE_BYTES;
    bool owns = false;
    for (size_t at = 0; at < TABLE_BYTES - sizeof block; at += sizeof block) {
        owns = owns || memcmp(table + at, (const void *)&block, sizeof block) == 0;
    }
    return owns;
}

static int continue_after(lua_State *lua) {
    (void)lua_next(lua, 1);
    return 0;
}

/* A traversal can continue after a key exactly if the table has a slot for it. */
static bool has_slot(lua_State *lua, int index, size_t key) {
    const int top = lua_gettop(lua);
    lua_pushcfunction(lua, continue_after);
    lua_pushvalue(lua, index);
    lua_pushinteger(lua, (lua_Integer)key);
    const bool has = lua_pcall(lua, 2, 0, 0) == LUA_OK;
    lua_settop(lua, top);
    return has;
}

bool gs_literal_ends_with_nil(lua_State *lua, int index) {
    const uint8_t *table = lua_topointer(lua, index);
    const size_t length = lua_rawlen(lua, index);
    if (!gs_room_of(lua)->notes_tables || gs_keys_read_mark(lua, index) != GS_MARK_NONE) {
        return false; /* a copy has slots as if a constructor had made it */
    }
    const size_t slots = table[TABLE_BYTES - 1];
    const bool is_assigned = (table[FLAGS_OFFSET] & FIRST_FLAG) == 0;
    const bool has_grown = is_assigned && slots <= 1; /* from {}, which gets one slot at first */
    if (slots < length || has_grown || !has_slot(lua, index, length + 1)) {
        return false;
    }
    /* If the last expression is a call, the constructor adds its slot later. */
    return (slots > length && owns_next_block(table)) ||
           ((slots == length || length == 0) && !is_assigned && !has_slot(lua, index, length + 2));
}

/* The start of Lua's CallInfo. */
struct frame {
    const void *function, *top, *previous, *next;
    const uint32_t *next_instruction;
};

enum { OP_CALL = 68, OP_TAILCALL = 69 };

static unsigned field_of(uint32_t instruction, unsigned shift, unsigned bits) {
    return instruction >> shift & ((1U << bits) - 1);
}

/* A call with an open number of arguments has 0 in its field B, and follows the call that yields the last ones. The
 * field A of each is the register of the function. */
int gs_literal_count_arguments(lua_State *lua) {
    lua_Debug caller;
    if (lua_getstack(lua, 1, &caller) == 0 || lua_getinfo(lua, "S", &caller) == 0 || strcmp(caller.what, "C") == 0) {
        return lua_gettop(lua);
    }
    struct frame frame;
    memcpy(&frame, caller.i_ci, sizeof frame);
    const uint32_t call = frame.next_instruction[-1];
    const bool is_call = field_of(call, 0, 7) == OP_CALL || field_of(call, 0, 7) == OP_TAILCALL;
    return is_call && field_of(call, 16, 8) == 0
               ? (int)(field_of(frame.next_instruction[-2], 7, 8) - field_of(call, 7, 8))
               : lua_gettop(lua);
}

static const char probe_source[] =
    "local probe = ... local function f(x) local t = {1, 2} return x end local function two() return 1, 2 end "
    "local function ends(t) return select(2, probe(t)) end local function tail() return probe({}, 1, two()) end "
    "assert(probe({}, 1, 2) == 3 and probe({}, two()) == 2 and tail() == 3, 'its call instructions differ') "
    "local grown = {} grown[1] = 1 grown[1] = nil "
    "assert(ends{nil} and ends{1, nil} and ends{1, 2, 3, nil} and ends{1, nil, nil} and ends{1, f()} and ends{f()} "
    "and ends{1, 2, 3, f()} and not (ends{} or ends{1} or ends{1, 2, f(3)} or ends(grown)), 'its tables differ')";

/* The probe's bytecode is in the sandbox's block, so a wrong pointer is recognized before it is followed. */
static int probe(lua_State *lua) {
    lua_Debug caller;
    struct frame frame = {0};
    if (lua_getstack(lua, 1, &caller) != 0) {
        memcpy(&frame, caller.i_ci, sizeof frame);
    }
    if ((uintptr_t)frame.next_instruction - (uintptr_t)gs_room_of(lua)->block >= gs_room_of(lua)->used) {
        gs_room_fail(lua, "its call frames differ");
    }
    lua_pushinteger(lua, gs_literal_count_arguments(lua));
    lua_pushboolean(lua, gs_literal_ends_with_nil(lua, 1));
    return 2;
}

static int run_probe(lua_State *lua) {
    luaL_checkversion(lua);
    gs_keys_open(lua, true);
    gs_constructors_open(lua);
    const struct gs_slice text = gs_constructors_rewrite(lua, gs_slice_make(probe_source, sizeof probe_source - 1));
    (void)luaL_loadbuffer(lua, (const char *)text.bytes, text.length, "=probe"); /* After an error, the call fails. */
    lua_pushcfunction(lua, probe);
    lua_call(lua, 1, 0);
    return 0;
}

int gs_script_probe_lua(struct gs_problem *problem) {
    struct gs_scripts *scripts = NULL;
    if (gs_scripts_open(NULL, &scripts) != 0) {
        return gs_problem_set(problem, GS_ENOMEM, NULL, "cannot create the Lua sandbox");
    }
    gs_room_restore(scripts, &scripts->bare_action);
    scripts->is_action = true;
    lua_pushcfunction(scripts->lua, run_probe);
    const int status = gs_room_call(scripts, 0);
    if (status != LUA_OK) {
        (void)gs_problem_set(problem, GS_EINVAL, NULL, "this Lua library is not supported (%s): use Lua 5.4.4",
                             gs_room_reason(scripts, status));
    }
    gs_scripts_close(scripts);
    return status == LUA_OK ? 0 : GS_EINVAL;
}

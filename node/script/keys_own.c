/* The rule of keys.h for the own tables of an action that does not declare `oneKeyForm`. */
#include "node/script/context.h"
#include "node/script/diagnostics.h"
#include "node/script/fills.h"
#include "node/script/keys_private.h"

#include <lauxlib.h>

/* The addresses are the keys of the metatables in the registry. */
static const char own_marks[TRAITS];

/* What is known about a key that an own table lacks. */
enum {
    UNKNOWN = 0,
    FOUND = 1,    /* Its latest lookup has found the other form. */
    VACATED = 2,  /* Its member has moved to the other form. The higher flags imply this one. */
    ORIGINAL = 4, /* It is the form that the member had first. */
    SUMMED = 8    /* A sum has moved the member, which counts as a change even if it has added 0. */
};
/* These addresses are the registry's keys of records, which are indexed by table and key. */
static const char notes;
static const char old_values; /* of vacated keys */
/* The registry has this key after a split. Another move could then add up the two halves of that member. */
static const char has_split;

bool gs_keys_are_confused(lua_State *lua, int index, bool has_integers) {
    return (read_metatable(lua, index, TRAITS_ELEMENT) & (has_integers ? IS_CONFUSED : IS_OUTDATED)) != 0;
}

/* Returns the traits of the own table whose metamethod is running, as they were when it was called. */
static unsigned read_traits(lua_State *lua) {
    return (unsigned)lua_tointeger(lua, lua_upvalueindex(1));
}

/* All stack indexes below are absolute. */
static bool push_records(lua_State *lua, const char *kind, int table) {
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, kind);
    lua_pushvalue(lua, table);
    return lua_rawget(lua, -2) != LUA_TNIL;
}

/* Pushes three values. If the result is true, the last one is the record. */
static bool push_record(lua_State *lua, const char *kind, int table, int key) {
    const bool has_records = push_records(lua, kind, table);
    lua_pushvalue(lua, key);
    return has_records && lua_rawget(lua, -2) != LUA_TNIL;
}

static unsigned read_note(lua_State *lua, int table, int key) {
    const lua_Integer note = push_record(lua, &notes, table, key) ? lua_tointeger(lua, -1) : UNKNOWN;
    lua_pop(lua, 3);
    return (unsigned)note;
}

/* True if the member with `value` has not changed since it has vacated `key`. */
static bool is_unchanged(lua_State *lua, int table, int key, int value) {
    const bool is_equal = push_record(lua, &old_values, table, key) && lua_rawequal(lua, -1, value);
    lua_pop(lua, 3);
    return is_equal && (read_note(lua, table, key) & SUMMED) == 0;
}

/* Until `code` is reset, tables grow in the call's arena, so that the rule does not use up the script's memory. */
static struct gs_scripts *use_arena(lua_State *lua) {
    struct gs_scripts *room = gs_room_of(lua);
    room->code = gs_script_may_warn(lua) ? room->context->call->arena : NULL;
    return room;
}

/* Pops the record. Nil deletes it. */
static void write_record(lua_State *lua, const char *kind, int table, int key) {
    const int record = lua_gettop(lua);
    struct gs_scripts *room = use_arena(lua);
    if (!push_records(lua, kind, table) && !lua_isnil(lua, record)) {
        lua_pushvalue(lua, table);
        lua_newtable(lua);
        lua_copy(lua, -1, -3);
        lua_rawset(lua, -4);
    }
    if (lua_istable(lua, -1)) {
        lua_pushvalue(lua, key);
        lua_pushvalue(lua, record);
        lua_rawset(lua, -3);
    }
    lua_settop(lua, record - 1);
    room->code = NULL;
}

static void write_note(lua_State *lua, int table, int key, unsigned note) {
    if (read_note(lua, table, key) != note) {
        lua_pushinteger(lua, note);
        write_record(lua, &notes, table, key);
    }
}

static bool has_moves(lua_State *lua, int table) {
    return (read_metatable(lua, table, TRAITS_ELEMENT) & HAS_MOVES) != 0;
}

bool gs_keys_follow(lua_State *lua, int table) {
    const int key = lua_gettop(lua) - 1;
    if (has_moves(lua, table) && read_note(lua, table, key) >= VACATED && has_other_key(lua, table, key)) {
        lua_copy(lua, -1, key + 1);
    }
    lua_settop(lua, key + 1);
    return !lua_isnil(lua, -1);
}

static bool has_position(lua_State *lua, int table, lua_Integer position) {
    lua_pushinteger(lua, position);
    const bool is_present = lua_rawgeti(lua, table, position) != LUA_TNIL || gs_keys_follow(lua, table);
    lua_pop(lua, 2);
    return is_present;
}

/* Continues Lua's search for a border among the vacated positions. */
static int own_length(lua_State *lua) {
    lua_Integer border = (lua_Integer)lua_rawlen(lua, TABLE);
    lua_Integer gap = 1;
    for (; border < LUA_MAXINTEGER / 4 && has_position(lua, TABLE, border + gap); gap *= 2) {
        border += gap;
    }
    while ((gap /= 2) > 0) {
        border += has_position(lua, TABLE, border + gap) ? gap : 0;
    }
    lua_pushinteger(lua, border);
    return 1;
}

static int own_index(lua_State *lua);
static int own_insert(lua_State *lua);

static void set_traits(lua_State *lua, int index, unsigned traits) {
    static const luaL_Reg methods[] = {
        {"__len", own_length}, {"__index", own_index}, {"__newindex", own_insert}, {NULL, NULL}};
    if (lua_rawgetp(lua, LUA_REGISTRYINDEX, &own_marks[traits]) == LUA_TNIL) {
        lua_pop(lua, 1);
        lua_createtable(lua, TRAITS_ELEMENT, 2);
        lua_pushinteger(lua, traits);
        luaL_setfuncs(lua, (traits & HAS_MOVES) != 0 ? methods : methods + 1, 1);
        lua_pushinteger(lua, traits);
        lua_rawseti(lua, -2, TRAITS_ELEMENT);
        lua_pushvalue(lua, -1);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &own_marks[traits]);
    }
    (void)lua_setmetatable(lua, index);
}

static bool is_top_level(lua_State *lua) {
    return gs_room_of(lua)->context == NULL;
}

/* For a member that lua_next has pushed at `key`: pushes its key's other form, and returns the note about that. */
static unsigned push_former_key(lua_State *lua, int table, int key) {
    return push_other_key(lua, key) ? read_note(lua, table, key + 2) : UNKNOWN;
}

int gs_keys_restore(lua_State *lua, int table) {
    if (!has_moves(lua, table)) {
        return table;
    }
    luaL_checkstack(lua, LUA_MINSTACK, NULL);
    const int copy = lua_gettop(lua) + 1;
    bool has_originals = false, has_integers = false, has_others = false, is_list = true;
    lua_Integer count = 0;
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_settop(lua, copy)) {
        has_integers |= lua_isinteger(lua, copy);
        has_others |= !lua_isinteger(lua, copy);
        has_originals |= (push_former_key(lua, table, copy) & ORIGINAL) != 0;
        is_list = is_list && has_position(lua, table, ++count);
    }
    if (!has_originals || (!has_integers && !is_list)) { /* Only strings make a map of scattered numbers. */
        return table;
    }
    const struct gs_script_site *doubt = is_list && !has_others ? gs_fills_find_doubt(lua, table) : NULL;
    if (doubt != NULL) {
        gs_script_warn_at(lua, *doubt,
                          "this table has the keys 1 to n, but began with strings: pass it to json.map or json.list");
    }
    lua_newtable(lua);
    set_traits(lua, copy, read_metatable(lua, table, TRAITS_ELEMENT));
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_settop(lua, copy + 1)) {
        lua_pushvalue(lua, (push_former_key(lua, table, copy + 1) & ORIGINAL) != 0 ? -1 : copy + 1);
        lua_pushvalue(lua, copy + 2);
        lua_rawset(lua, copy);
    }
    return copy;
}

void gs_keys_restore_positions(lua_State *lua, int table) {
    const int top = lua_gettop(lua);
    for (lua_Integer i = 1; has_moves(lua, table) && lua_geti(lua, table, i) != LUA_TNIL; i++) {
        lua_seti(lua, table, i);
    }
    lua_settop(lua, top);
}

void gs_keys_inherit(lua_State *lua, int copy, int source) {
    if (!has_moves(lua, source)) {
        return;
    }
    luaL_checkstack(lua, LUA_MINSTACK, NULL);
    const int key = lua_gettop(lua) + 1;
    for (lua_pushnil(lua); lua_next(lua, source) != 0; lua_settop(lua, key)) {
        const unsigned note = push_former_key(lua, source, key);
        if (note >= VACATED) {
            write_note(lua, copy, key + 2, note);
            set_traits(lua, copy, read_metatable(lua, source, TRAITS_ELEMENT));
            if (is_unchanged(lua, source, key + 2, key + 1) ? has_other_key(lua, copy, key + 2)
                                                            : push_record(lua, &old_values, source, key + 2)) {
                write_record(lua, &old_values, copy, key + 2);
            }
        }
    }
}

/* A table gets one warning, so that a loop over it stays fast. */
static void warn_of_confusion(lua_State *lua, int table, int key, unsigned traits) {
    set_traits(lua, table, traits | IS_CONFUSED);
    if ((traits & IS_CONFUSED) != 0) {
        return;
    }
    lua_pushvalue(lua, key);
    const char *digits = (const char *)gs_keys_name(lua, lua_gettop(lua)).bytes;
    gs_script_warn(lua,
                   "%s and \"%s\" are two keys in this table: to make them one, start with json.map() or table.copy",
                   digits, digits);
}

/* Ends the link of a vacated key. The table gets the traits of one to which the other form was added. */
static void unlink_key(lua_State *lua, int table, int key) {
    const bool began_as_name = (lua_type(lua, key) == LUA_TSTRING) == ((read_note(lua, table, key) & ORIGINAL) != 0);
    const unsigned traits = began_as_name ? IS_OUTDATED : is_top_level(lua) ? 0U : HAS_NAMES;
    write_note(lua, table, key, UNKNOWN);
    warn_of_confusion(lua, table, key, traits | read_metatable(lua, table, TRAITS_ELEMENT));
}

/* Gives vacated keys their old values again: all of them, or only those of unchanged members. */
static void split_members(lua_State *lua, int table, bool splits_all) {
    const int key = lua_gettop(lua) + 3;
    const bool has_records = push_records(lua, &old_values, table);
    for (lua_pushnil(lua); has_records && lua_next(lua, key - 1) != 0; lua_settop(lua, key)) {
        if (read_note(lua, table, key) >= VACATED && has_other_key(lua, table, key)) {
            if (!splits_all && !is_unchanged(lua, table, key, key + 3)) {
                continue;
            }
            lua_pushvalue(lua, key);
            lua_pushvalue(lua, key + 1);
            lua_rawset(lua, table);
            unlink_key(lua, table, key);
            lua_pushboolean(lua, true);
            lua_rawsetp(lua, LUA_REGISTRYINDEX, &has_split);
        }
        lua_pushnil(lua);
        write_record(lua, &old_values, table, key);
    }
    lua_settop(lua, key - 3);
}

unsigned gs_keys_prepare_loop(lua_State *lua, int table, bool warns) {
    const unsigned habits = has_moves(lua, table) && !is_called_by_built_in(lua) ? gs_fills_read_habits(lua) : 0;
    if ((habits & GS_HABIT_SEES_FORMS) == 0) {
        return habits;
    }
    split_members(lua, table, (habits & GS_HABIT_SELECTS) != 0);
    /* With the position 1, the forms decide whether a copy of the members is a list. */
    if (!warns || (gs_fills_is_harmless(lua, GS_USE_KEYS) && !has_position(lua, table, 1))) {
        return habits;
    }
    const int key = lua_gettop(lua) + 1;
    for (lua_pushnil(lua); lua_next(lua, table) != 0; lua_settop(lua, key)) {
        if ((push_former_key(lua, table, key) & ORIGINAL) != 0) {
            const char *digits = lua_tostring(lua, -1);
            gs_script_warn(
                lua,
                "this loop gets %s or \"%s\", whichever was assigned last: to keep a key's form, start with json.map()",
                digits, digits);
            break;
        }
    }
    lua_settop(lua, key - 1);
    return habits;
}

void gs_keys_push_visit(lua_State *lua, int table, unsigned habits) {
    const int key = lua_gettop(lua) - 1;
    if (lua_type(lua, key) != LUA_TSTRING || (habits & GS_HABIT_SEES_FORMS) != 0) {
        lua_pushvalue(lua, key);
    } else if (push_former_key(lua, table, key) < VACATED) {
        lua_copy(lua, key, key + 2);
    }
}

/* `type` is that of the key at `index`. */
static inline unsigned traits_of_key(lua_State *lua, int index, int type) {
    int64_t integer = 0;
    if (type == LUA_TNUMBER) {
        return is_top_level(lua) ? IS_CATALOG : 0;
    }
    return type == LUA_TSTRING && read_digits(lua, index, &integer) ? HAS_DIGITS : 0;
}

static inline unsigned traits_of_insertion(lua_State *lua, int type) {
    return traits_of_key(lua, KEY, type) | (type == LUA_TSTRING && !is_top_level(lua) ? HAS_NAMES : 0U);
}

bool gs_keys_may_be_list(lua_State *lua, int index, bool is_whole_value) {
    const unsigned excluded = is_whole_value ? HAS_NAMES | IS_NOTHING : HAS_NAMES;
    return gs_keys_read_mark(lua, index) == GS_MARK_NONE &&
           (read_metatable(lua, index, TRAITS_ELEMENT) & excluded) == 0;
}

void gs_keys_adopt(lua_State *lua, int index, bool may_be_nothing) {
    unsigned traits = may_be_nothing ? IS_NOTHING : 0;
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        traits = (traits & ~(unsigned)IS_NOTHING) | traits_of_key(lua, -2, lua_type(lua, -2));
    }
    set_traits(lua, index, traits);
}

void gs_keys_push_own_mark(lua_State *lua) {
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &own_marks[0]);
}

/* The functions that work on the positions of a list use the other form only for a vacated position. */
static bool is_position(lua_State *lua) {
    return lua_type(lua, KEY) == LUA_TNUMBER && is_called_by_built_in(lua);
}

/* True if the other form, which the own table has, stands for the key. It does not in a list that also has names, such
 * as an ordered set. */
static bool accepts_other_key(lua_State *lua, unsigned traits) {
    const int top = lua_gettop(lua);
    lua_pushliteral(lua, "1");
    const int first = (read_note(lua, TABLE, top + 1) & ORIGINAL) != 0 ? LUA_TNIL : lua_rawgeti(lua, TABLE, 1);
    const bool is_ordered_set = first == LUA_TSTRING && lua_rawget(lua, TABLE) != LUA_TNIL;
    lua_settop(lua, top);
    if (first != LUA_TNIL && (traits & IS_CATALOG) == 0 && (is_ordered_set || (traits & HAS_NAMES) != 0)) {
        warn_of_confusion(lua, TABLE, KEY, traits);
        return false;
    }
    return true;
}

static int own_index(lua_State *lua) {
    const int type = lua_type(lua, KEY);
    const unsigned traits = read_traits(lua);
    if (((type == LUA_TSTRING ? traits_of_key(lua, KEY, type) : traits) & HAS_DIGITS) == 0) {
        return 0;
    }
    const unsigned note = read_note(lua, TABLE, KEY);
    if (note < VACATED && is_position(lua)) {
        return 0;
    }
    const bool is_found = has_other_key(lua, TABLE, KEY) && (note != UNKNOWN || accepts_other_key(lua, traits));
    const unsigned next = is_found ? note | FOUND : UNKNOWN;
    if (next != note) {
        write_note(lua, TABLE, KEY, next);
    }
    return is_found;
}

/* Stores the running metamethod's value. Lua rebuilds a nearly full table at the same size for each key that replaces
 * another, and a run frees no memory. Temporary members therefore make such a table grow. */
static void store_with_room(lua_State *lua) {
    struct gs_scripts *room = use_arena(lua);
    const size_t before = room->allocations;
    const int kilobytes = lua_gc(lua, LUA_GCCOUNT), bytes = lua_gc(lua, LUA_GCCOUNTB);
    lua_pushvalue(lua, KEY);
    lua_pushvalue(lua, VALUE);
    lua_rawset(lua, TABLE);
    const size_t after = room->allocations;
    const bool is_crowded =
        after != before && lua_gc(lua, LUA_GCCOUNT) == kilobytes && lua_gc(lua, LUA_GCCOUNTB) == bytes;
    const uint8_t *filler = room->block;
    while (is_crowded && room->allocations == after) {
        lua_pushboolean(lua, true);
        lua_rawsetp(lua, TABLE, filler++);
    }
    while (filler > room->block) {
        lua_pushnil(lua);
        lua_rawsetp(lua, TABLE, --filler);
    }
    room->code = NULL;
}

/* Records that the member on top of the stack moves to the running metamethod's key, which has `note`. */
static void vacate(lua_State *lua, unsigned note) {
    const int other = lua_gettop(lua) - 1;
    const bool adds_zero = lua_type(lua, VALUE) == LUA_TNUMBER && lua_rawequal(lua, -1, VALUE) &&
                           (gs_fills_read_habits(lua) & GS_HABIT_ADDS) != 0;
    if (note >= VACATED && (note & FOUND) != 0 && !is_unchanged(lua, TABLE, KEY, other + 1)) {
        lua_pushnil(lua); /* With two members, this update would have lost the previous one. */
    }
    write_record(lua, &old_values, TABLE, other);
    write_note(lua, TABLE, other, VACATED | (~note & ORIGINAL) | (adds_zero ? SUMMED : 0U));
}

static bool may_move(lua_State *lua) {
    const int type = lua_rawgetp(lua, LUA_REGISTRYINDEX, &has_split);
    lua_pop(lua, 1);
    return type == LUA_TNIL;
}

/* If the assignment concerns the member that has_other_key has pushed, applies it, and returns true. */
static bool assign_other(lua_State *lua, unsigned traits) {
    const int other = lua_gettop(lua) - 1;
    const bool removes = lua_isnil(lua, VALUE);
    const unsigned note = read_note(lua, TABLE, KEY);
    if ((note < VACATED && is_position(lua)) || (note == UNKNOWN && (!removes || !accepts_other_key(lua, traits)))) {
        return false;
    }
    if (!removes && note == FOUND && !may_move(lua)) {
        write_note(lua, TABLE, KEY, UNKNOWN);
        return false;
    }
    if (!removes) {
        vacate(lua, note);
        set_traits(lua, TABLE, traits | HAS_MOVES | HAS_DIGITS);
        if (note == FOUND && lua_isinteger(lua, KEY) && lua_tointeger(lua, KEY) == 1) {
            gs_fills_doubt(lua, TABLE);
        }
        store_with_room(lua);
    } else if (note >= VACATED && !is_position(lua)) { /* This completes a conversion. */
        unlink_key(lua, TABLE, KEY);
        return true;
    }
    write_note(lua, TABLE, KEY, UNKNOWN);
    lua_pushvalue(lua, other);
    lua_pushnil(lua);
    lua_rawset(lua, TABLE);
    return true;
}

static int own_insert(lua_State *lua) {
    const int type = lua_type(lua, KEY);
    const unsigned old = read_traits(lua);
    const unsigned traits = old | traits_of_insertion(lua, type);
    const bool has_other = (traits & HAS_DIGITS) != 0 && has_other_key(lua, TABLE, KEY);
    if (has_other && assign_other(lua, old)) {
        return 0;
    }
    if (!lua_isnil(lua, VALUE)) {
        if (type == LUA_TNUMBER && lua_tointeger(lua, KEY) == 1 && lua_isinteger(lua, KEY) &&
            gs_fills_classify(lua) == GS_FILL_ID) {
            gs_fills_doubt(lua, TABLE);
        }
        if (has_other) {
            warn_of_confusion(lua, TABLE, KEY, traits | (type == LUA_TNUMBER ? IS_OUTDATED : 0U));
        } else if (traits != old) {
            set_traits(lua, TABLE, traits);
        }
        if ((old & HAS_MOVES) != 0 && push_other_key(lua, KEY)) { /* The notes were about an earlier member. */
            write_note(lua, TABLE, KEY, UNKNOWN);
            write_note(lua, TABLE, lua_gettop(lua), UNKNOWN);
            store_with_room(lua);
            return 0;
        }
    }
    if ((traits & HAS_DIGITS) != 0) { /* Otherwise nothing was pushed. */
        lua_settop(lua, VALUE);
    }
    lua_rawset(lua, TABLE);
    return 0;
}

void gs_keys_open_own(lua_State *lua) {
    lua_newtable(lua);
    lua_rawsetp(lua, LUA_REGISTRYINDEX, &notes);
    lua_newtable(lua);
    lua_rawsetp(lua, LUA_REGISTRYINDEX, &old_values);
    /* Most runs need these metatables, so they belong in the image. They also make the registry grow now, and not
     * at the first ctx.read of every run. */
    lua_newtable(lua);
    set_traits(lua, lua_gettop(lua), HAS_NAMES);
    set_traits(lua, lua_gettop(lua), IS_NOTHING);
    set_traits(lua, lua_gettop(lua), 0);
    lua_pop(lua, 1);
}

/* The rule of keys.h for the tables that a script constructs itself. */
#include "node/script/context.h"
#include "node/script/diagnostics.h"
#include "node/script/fills.h"
#include "node/script/keys_private.h"

#include <lauxlib.h>

/* What is known about a script's own table. Each combination has a metatable, which is created on demand. */
enum {
    HAS_DIGITS = 1,   /* It has had a key such as "7". Without one, an integer need not be converted to a string. */
    HAS_NAMES = 2,    /* `run` has added a string key. */
    IS_CATALOG = 4,   /* Top-level code has given it an integer key. */
    IS_CONFUSED = 8,  /* It has kept the two forms of a key apart. */
    IS_OUTDATED = 16, /* One of these was an integer that was assigned beside its string. */
    IS_NOTHING = 32,  /* It is the table of `return {}`, or of `return {name = nil}`. */
    HAS_HELD = 64,    /* It has notes of the kind HELD. */
    TRAITS = 128
};

/* The addresses are the keys of the metatables in the registry. */
static const char own_marks[TRAITS];

/* The registry has a map for each kind of note, from an own table and a key to a value. */
enum note {
    FOUND,   /* true, if the key's latest lookup has found its other form */
    UPDATED, /* the gs_script_site that has then assigned to that member */
    HELD,    /* The member's value, while it is outside the table. Lua would otherwise not report its removal. */
    NOTES
};
static const char notes[NOTES]; /* Its address also marks a deleted note, because nil could cause constant rehashing. */

bool gs_keys_are_confused(lua_State *lua, int index, bool has_integers) {
    return (read_metatable(lua, index, TRAITS_ELEMENT) & (has_integers ? IS_CONFUSED : IS_OUTDATED)) != 0;
}

/* Returns the traits of the own table whose metamethod is running, as they were when it was called. */
static unsigned read_traits(lua_State *lua) {
    return (unsigned)lua_tointeger(lua, lua_upvalueindex(1));
}

/* Pushes the note about the key at the positive `index`, and returns its type. */
static int push_note(lua_State *lua, enum note kind, int index) {
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &notes[kind]);
    for (int level = 0; level < 2 && lua_istable(lua, -1); level++) {
        lua_pushvalue(lua, level == 0 ? TABLE : index);
        (void)lua_rawget(lua, -2);
        lua_remove(lua, -2);
    }
    if (lua_touserdata(lua, -1) == notes) {
        lua_pop(lua, 1);
        lua_pushnil(lua);
    }
    return lua_type(lua, -1);
}

/* Pushes the member whose key is on top of the stack, even if it is held, and returns its type. */
static int push_member(lua_State *lua) {
    lua_pushvalue(lua, -1);
    const int type = lua_rawget(lua, TABLE);
    if (type != LUA_TNIL || (read_traits(lua) & HAS_HELD) == 0) {
        return type;
    }
    lua_pop(lua, 1);
    return push_note(lua, HELD, lua_gettop(lua));
}

/* True if the table has the other form of the key. That form and its value are then on top of the stack. */
static bool has_other_key(lua_State *lua) {
    return push_other_key(lua) && push_member(lua) != LUA_TNIL;
}

static int own_index(lua_State *lua);
static int own_insert(lua_State *lua);

static int held_length(lua_State *lua) {
    gs_keys_release(lua, TABLE);
    lua_pushinteger(lua, (lua_Integer)lua_rawlen(lua, TABLE));
    return 1;
}

/* `index` is absolute. */
static void set_traits(lua_State *lua, int index, unsigned traits) {
    static const luaL_Reg methods[] = {
        {"__len", held_length}, {"__index", own_index}, {"__newindex", own_insert}, {NULL, NULL}};
    if (lua_rawgetp(lua, LUA_REGISTRYINDEX, &own_marks[traits]) == LUA_TNIL) {
        lua_pop(lua, 1);
        lua_createtable(lua, TRAITS_ELEMENT, 2);
        lua_pushinteger(lua, traits);
        luaL_setfuncs(lua, (traits & HAS_HELD) != 0 ? methods : methods + 1, 1);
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

/* Copies the members of the table on top of the stack, without deleted notes. */
static void copy_members(lua_State *lua, int target) {
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        if (lua_touserdata(lua, -1) != notes) {
            lua_pushvalue(lua, -2);
            lua_pushvalue(lua, -2);
            lua_rawset(lua, target);
        }
    }
}

int gs_keys_peek(lua_State *lua, int index) {
    if ((read_metatable(lua, index, TRAITS_ELEMENT) & HAS_HELD) == 0) {
        return index;
    }
    lua_newtable(lua);
    const int whole = lua_gettop(lua);
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &notes[HELD]);
    lua_pushvalue(lua, index);
    copy_members(lua, whole);
    (void)lua_rawget(lua, -2);
    copy_members(lua, whole);
    lua_settop(lua, whole);
    return whole;
}

void gs_keys_release(lua_State *lua, int index) {
    const unsigned traits = read_metatable(lua, index, TRAITS_ELEMENT);
    if ((traits & HAS_HELD) == 0) {
        return;
    }
    luaL_checkstack(lua, LUA_MINSTACK, NULL);
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &notes[HELD]);
    lua_pushvalue(lua, index);
    (void)lua_rawget(lua, -2);
    copy_members(lua, index);
    lua_copy(lua, index, -1);
    lua_pushnil(lua);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
    set_traits(lua, index, traits & ~(unsigned)HAS_HELD);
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

/* A table gets one warning, so that a loop over it stays fast. */
static void warn_of_confusion(lua_State *lua, unsigned traits) {
    set_traits(lua, TABLE, traits | IS_CONFUSED);
    if ((traits & IS_CONFUSED) != 0) {
        return;
    }
    lua_pushvalue(lua, KEY);
    const char *digits = (const char *)gs_keys_name(lua, lua_gettop(lua)).bytes;
    gs_script_warn(lua,
                   "%s and \"%s\" are two keys in this table: to make them one, start with json.map() or table.copy",
                   digits, digits);
}

/* The functions that work on the positions of a list never use the other form in an own table. */
static bool is_position(lua_State *lua) {
    return lua_type(lua, KEY) == LUA_TNUMBER && is_called_by_built_in(lua);
}

/* True if the other form, which the own table has, stands for the key. It does not in a list that also has names, such
 * as an ordered set. */
static bool accepts_other_key(lua_State *lua, unsigned traits) {
    const int top = lua_gettop(lua);
    lua_pushinteger(lua, 1);
    const int first = push_member(lua);
    const bool is_ordered_set = first == LUA_TSTRING && push_member(lua) != LUA_TNIL;
    lua_settop(lua, top);
    if (first != LUA_TNIL && (traits & IS_CATALOG) == 0 && (is_ordered_set || (traits & HAS_NAMES) != 0)) {
        warn_of_confusion(lua, traits);
        return false;
    }
    return true;
}

/* Pops the new note about the running metamethod's key. The notes are in the call's arena, so that they do not count
 * toward the script's memory. */
static void write_note(lua_State *lua, enum note kind) {
    struct gs_scripts *room = gs_room_of(lua);
    room->code = gs_script_may_warn(lua) ? room->context->call->arena : NULL;
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &notes[kind]);
    lua_pushvalue(lua, TABLE);
    if (lua_rawget(lua, -2) == LUA_TNIL) {
        lua_pushvalue(lua, TABLE);
        lua_newtable(lua);
        lua_copy(lua, -1, -3);
        lua_rawset(lua, -4);
    }
    lua_pushvalue(lua, KEY);
    lua_pushvalue(lua, -4);
    lua_rawset(lua, -3);
    lua_pop(lua, 3);
    room->code = NULL;
}

/* Pushes the note about the running metamethod's key, and deletes it. Returns false if there is none. */
static bool take_note(lua_State *lua, enum note kind) {
    if (push_note(lua, kind, KEY) == LUA_TNIL) {
        return false;
    }
    lua_pushlightuserdata(lua, (void *)notes);
    write_note(lua, kind);
    return true;
}

/* The member of the running metamethod's key is missing. Warns if that key has updated it. */
static void check_update(lua_State *lua) {
    if (gs_script_may_warn(lua) && take_note(lua, UPDATED) && lua_touserdata(lua, -1) != NULL) {
        gs_script_warn_at(lua, *(const struct gs_script_site *)lua_touserdata(lua, -1),
                          "this updates the key's other form, which is removed later: to convert "
                          "keys, remove first, or fill a new table");
    }
}

static int own_index(lua_State *lua) {
    const int type = lua_type(lua, KEY);
    const unsigned traits = read_traits(lua);
    if ((traits & HAS_HELD) != 0 && take_note(lua, HELD)) {
        lua_pushvalue(lua, KEY);
        lua_pushvalue(lua, -2);
        lua_rawset(lua, TABLE);
        return 1;
    }
    if (((type == LUA_TSTRING ? traits_of_key(lua, KEY, type) : traits) & HAS_DIGITS) == 0 || is_position(lua)) {
        return 0;
    }
    if (!has_other_key(lua)) {
        if (take_note(lua, FOUND)) {
            check_update(lua);
        }
        return 0;
    }
    if (push_note(lua, FOUND, KEY) == LUA_TNIL) {
        if (!accepts_other_key(lua, traits)) {
            return 0;
        }
        lua_pushboolean(lua, true);
        write_note(lua, FOUND);
    }
    lua_pop(lua, 1);
    return 1;
}

/* If the assignment goes to the member that has_other_key has pushed, replaces the arguments, and returns true. */
static bool redirect(lua_State *lua, unsigned traits) {
    const int other = lua_gettop(lua) - 1;
    const bool removes = lua_isnil(lua, VALUE);
    const bool is_same = lua_rawequal(lua, -1, VALUE);
    if (push_note(lua, FOUND, KEY) == LUA_TNIL ? !removes || !accepts_other_key(lua, traits)
                                               : is_same && gs_fills_is_copy(lua)) {
        return false;
    }
    struct gs_script_site site;
    if (removes) {
        (void)take_note(lua, UPDATED);
    } else if (push_note(lua, UPDATED, KEY) == LUA_TNIL && gs_script_locate(lua, &site)) {
        if (gs_script_may_warn(lua)) {
            lua_pushlightuserdata(lua, gs_arena_copy(gs_room_of(lua)->context->call->arena, &site, sizeof site));
        } else { /* Every call reports a loss in top-level code. */
            *(struct gs_script_site *)lua_newuserdatauv(lua, sizeof site, 0) = site;
        }
        write_note(lua, UPDATED);
    }
    lua_copy(lua, other, KEY);
    if (!removes) {
        lua_settop(lua, VALUE);
        write_note(lua, HELD);
        lua_pushnil(lua);
        set_traits(lua, TABLE, traits | HAS_HELD);
    } else {
        (void)take_note(lua, HELD);
    }
    return true;
}

/* Assigns to the held member whose value is on top of the stack. A removal moves it to its key's other form. */
static void assign_held(lua_State *lua, unsigned traits) {
    if (lua_isnil(lua, VALUE) && !has_other_key(lua)) {
        lua_copy(lua, VALUE + 1, VALUE);
        lua_copy(lua, -2, KEY);
        (void)take_note(lua, UPDATED);
        warn_of_confusion(lua, traits | traits_of_insertion(lua, lua_type(lua, KEY)) |
                                   (lua_isinteger(lua, KEY) ? IS_OUTDATED : 0U));
    }
}

/* Lua calls no metamethod when it removes a member, so a loss can only be found afterward. */
void gs_keys_check_updates(lua_State *lua) {
    enum { ALL = 3, OWNER, KEYS, EACH };
    lua_settop(lua, KEY);
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, &notes[UPDATED]);
    for (lua_pushnil(lua); lua_next(lua, ALL) != 0; lua_settop(lua, OWNER)) {
        lua_copy(lua, OWNER, TABLE);
        gs_keys_release(lua, TABLE);
        for (lua_pushnil(lua); lua_next(lua, KEYS) != 0; lua_settop(lua, EACH)) {
            lua_copy(lua, EACH, KEY);
            if (!has_other_key(lua)) {
                check_update(lua);
            }
        }
    }
}

static int own_insert(lua_State *lua) {
    const int type = lua_type(lua, KEY);
    const unsigned old = read_traits(lua);
    const unsigned traits = old | traits_of_insertion(lua, type);
    const bool is_held = (old & HAS_HELD) != 0 && take_note(lua, HELD);
    const bool has_other = !is_held && (traits & HAS_DIGITS) != 0 && has_other_key(lua);
    if (is_held) {
        assign_held(lua, old);
    } else if (!(has_other && !is_position(lua) && redirect(lua, old)) && !lua_isnil(lua, VALUE)) {
        if (type == LUA_TNUMBER && lua_tointeger(lua, KEY) == 1 && lua_isinteger(lua, KEY) &&
            gs_fills_classify(lua) == GS_FILL_ID) {
            gs_fills_doubt(lua, TABLE);
        }
        if (has_other) {
            warn_of_confusion(lua, traits | (type == LUA_TNUMBER ? IS_OUTDATED : 0U));
        } else if (traits != old) {
            set_traits(lua, TABLE, traits);
        }
    }
    if ((traits & (HAS_DIGITS | HAS_HELD)) != 0) { /* Otherwise nothing was pushed. */
        lua_settop(lua, VALUE);
    }
    lua_rawset(lua, TABLE);
    return 0;
}

void gs_keys_open_own(lua_State *lua) {
    for (int kind = 0; kind < NOTES; kind++) {
        lua_newtable(lua);
        lua_rawsetp(lua, LUA_REGISTRYINDEX, &notes[kind]);
    }
    /* Most runs need these metatables, so they belong in the image. They also make the registry grow now, and not
     * at the first ctx.read of every run. */
    lua_newtable(lua);
    set_traits(lua, lua_gettop(lua), HAS_NAMES);
    set_traits(lua, lua_gettop(lua), IS_NOTHING);
    set_traits(lua, lua_gettop(lua), 0);
    lua_pop(lua, 1);
}

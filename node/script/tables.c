#include "node/script/tables.h"

#include "node/script/keys.h"

#include <math.h>
#include <stdlib.h>

enum { SORT_STEPS = 3 }; /* to read a key and put it in its place, in instructions of Lua */

struct key {
    enum { KEY_INTEGER, KEY_FLOAT, KEY_TEXT, KEY_BOOLEAN } kind;
    union {
        lua_Integer integer;
        lua_Number number;
        struct gs_slice text; /* in the table: nothing that a run makes is freed before its end */
        bool boolean;
    } is;
};

struct keys {
    uint32_t next;
    uint32_t count;
    struct key key[];
};

static struct key read_key(lua_State *lua, int index) {
    size_t length = 0;
    const char *text;
    switch (lua_type(lua, index)) {
    case LUA_TNUMBER:
        if (lua_isinteger(lua, index)) {
            return (struct key){.kind = KEY_INTEGER, .is.integer = lua_tointeger(lua, index)};
        }
        return (struct key){.kind = KEY_FLOAT, .is.number = lua_tonumber(lua, index)};
    case LUA_TSTRING:
        text = lua_tolstring(lua, index, &length);
        return (struct key){.kind = KEY_TEXT, .is.text = gs_slice_make(text, length)};
    case LUA_TBOOLEAN:
        return (struct key){.kind = KEY_BOOLEAN, .is.boolean = lua_toboolean(lua, index)};
    default:
        gs_room_fail(lua, "a table with a %s as a key has no defined iteration order", gs_room_type(lua, index));
    }
}

static void push_key(lua_State *lua, const struct key *key) {
    switch (key->kind) {
    case KEY_INTEGER:
        lua_pushinteger(lua, key->is.integer);
        return;
    case KEY_FLOAT:
        lua_pushnumber(lua, key->is.number);
        return;
    case KEY_TEXT:
        lua_pushlstring(lua, (const char *)key->is.text.bytes, key->is.text.length);
        return;
    case KEY_BOOLEAN:
        lua_pushboolean(lua, key->is.boolean);
        return;
    }
}

/* Exact, also where an integer has more digits than a float: a float that is a key is never a whole number that an
 * integer could be. */
static int compare_mixed(lua_Integer integer, lua_Number number) {
    if (number >= 0x1p63) {
        return -1;
    }
    if (number < -0x1p63) {
        return 1;
    }
    return integer <= (lua_Integer)floor(number) ? -1 : 1;
}

static int compare_keys(const void *left, const void *right) {
    const struct key *a = left;
    const struct key *b = right;
    if (a->kind == KEY_INTEGER && b->kind == KEY_FLOAT) {
        return compare_mixed(a->is.integer, b->is.number);
    }
    if (a->kind == KEY_FLOAT && b->kind == KEY_INTEGER) {
        return -compare_mixed(b->is.integer, a->is.number);
    }
    if (a->kind != b->kind) {
        return a->kind < b->kind ? -1 : 1;
    }
    switch (a->kind) {
    case KEY_INTEGER:
        return (a->is.integer > b->is.integer) - (a->is.integer < b->is.integer);
    case KEY_FLOAT:
        return (a->is.number > b->is.number) - (a->is.number < b->is.number);
    case KEY_TEXT:
        return gs_slice_compare(a->is.text, b->is.text);
    case KEY_BOOLEAN:
        return a->is.boolean - b->is.boolean;
    }
    return 0;
}

uint32_t gs_tables_count(lua_State *lua, int index) {
    uint32_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
        count++;
    }
    return count;
}

/* Pushes the key and its value, and returns false if that is nil. */
static bool push_member(lua_State *lua, int table, const struct key *key) {
    push_key(lua, key);
    lua_pushvalue(lua, -1);
    return lua_rawget(lua, table) != LUA_TNIL;
}

static int step(lua_State *lua) {
    struct keys *keys = lua_touserdata(lua, lua_upvalueindex(2));
    while (keys->next < keys->count) {
        if (push_member(lua, lua_upvalueindex(1), &keys->key[keys->next++])) {
            return 2;
        }
        lua_pop(lua, 2); /* taken away since the loop began */
    }
    lua_pushnil(lua);
    return 1;
}

int gs_tables_pairs(lua_State *lua) {
    lua_settop(lua, 1);
    uint32_t count = gs_tables_count(lua, 1);
    gs_room_spend(lua, (size_t)count * SORT_STEPS);
    struct keys *keys = lua_newuserdatauv(lua, sizeof *keys + count * sizeof *keys->key, 0);
    keys->next = 0;
    keys->count = 0;
    for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
        keys->key[keys->count++] = read_key(lua, -2);
    }
    qsort(keys->key, count, sizeof *keys->key, compare_keys);
    lua_pushcclosure(lua, step, 2);
    return 1;
}

int gs_tables_next(lua_State *lua) {
    lua_settop(lua, 2);
    bool from_start = lua_isnil(lua, 2);
    if (!from_start && gs_room_of(lua)->is_action) {
        gs_keys_match_form(lua, 1, 2);
    }
    struct key from = from_start ? (struct key){0} : read_key(lua, 2);
    struct key best = {0};
    bool found = false;
    uint32_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
        struct key key = read_key(lua, -2);
        count++;
        if ((from_start || compare_keys(&key, &from) > 0) && (!found || compare_keys(&key, &best) < 0)) {
            best = key;
            found = true;
        }
    }
    gs_room_spend(lua, count);
    if (!found) {
        lua_pushnil(lua);
        return 1;
    }
    (void)push_member(lua, 1, &best);
    return 2;
}

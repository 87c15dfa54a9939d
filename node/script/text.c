#include "node/script/text.h"

#include "node/script/pattern.h"
#include "node/script/room.h"

#include <lauxlib.h>
#include <string.h>

enum { COMPARED_A_STEP = 64, WRITTEN_A_STEP = 8 }; /* bytes */

struct search {
    struct gs_slice subject;
    struct gs_pattern pattern;
    struct gs_pattern_match match;
    size_t at;   /* where to go on */
    size_t last; /* the end of the last match: no empty one follows there */
};

static struct gs_slice read_text(lua_State *lua, int index) {
    size_t length = 0;
    const char *text = luaL_checklstring(lua, index, &length);
    return gs_slice_make(text, length);
}

/* Subject and pattern are at the stack indexes 1 and 2. */
static void begin_search(lua_State *lua, struct search *search) {
    const char *problem = gs_pattern_parse(read_text(lua, 2), &search->pattern);
    if (problem != NULL) {
        gs_room_fail(lua, "%s", problem);
    }
    search->subject = read_text(lua, 1);
    search->at = 0;
    search->last = SIZE_MAX;
}

static bool search_on(lua_State *lua, struct search *search) {
    struct gs_scripts *room = gs_room_of(lua);
    int found = gs_pattern_find(&search->pattern, search->subject, search->at, &room->steps_left, &search->match);
    while (found == 1 && search->match.end == search->last) {
        search->at = search->match.start + 1;
        found = search->at > search->subject.length
                    ? 0
                    : gs_pattern_find(&search->pattern, search->subject, search->at, &room->steps_left, &search->match);
    }
    if (found < 0) {
        room->steps_left = 0;
        gs_room_spend(lua, 1);
    }
    if (found == 0) {
        return false;
    }
    search->at = search->match.end;
    search->last = search->match.end;
    return true;
}

static void push_capture(lua_State *lua, const struct search *search, uint32_t index) {
    size_t start = search->match.start;
    size_t end = search->match.end;
    if (index < search->pattern.capture_count) {
        if (search->match.captures[index].is_position) {
            lua_pushinteger(lua, (lua_Integer)search->match.captures[index].start + 1);
            return;
        }
        start = search->match.captures[index].start;
        end = search->match.captures[index].end;
    }
    lua_pushlstring(lua, (const char *)search->subject.bytes + start, end - start);
}

/* All captures, or the whole match where there are none. */
static int push_captures(lua_State *lua, const struct search *search, uint32_t least) {
    uint32_t count = search->pattern.capture_count > least ? search->pattern.capture_count : least;
    luaL_checkstack(lua, (int)count, "captures");
    for (uint32_t i = 0; i < count; i++) {
        push_capture(lua, search, i);
    }
    return (int)count;
}

/* The offset that an argument names, counted from 1, or from the end when negative; false if it is behind the end. */
static bool read_start(lua_State *lua, int index, size_t length, size_t *ret_start) {
    lua_Integer start = luaL_optinteger(lua, index, 1);
    if (start < 0) {
        start = start < -(lua_Integer)length ? 1 : (lua_Integer)length + start + 1;
    }
    *ret_start = start == 0 ? 0 : (size_t)start - 1;
    return *ret_start <= length;
}

static int find_plain(lua_State *lua, struct gs_slice subject, struct gs_slice text, size_t start) {
    for (; start + text.length <= subject.length; start++) {
        gs_room_spend(lua, 1 + text.length / COMPARED_A_STEP);
        if (text.length == 0 || memcmp(subject.bytes + start, text.bytes, text.length) == 0) {
            lua_pushinteger(lua, (lua_Integer)start + 1);
            lua_pushinteger(lua, (lua_Integer)start + (lua_Integer)text.length);
            return 2;
        }
    }
    lua_pushnil(lua);
    return 1;
}

static int search_once(lua_State *lua, bool with_place) {
    struct search search;
    size_t start = 0;
    if (!read_start(lua, 3, read_text(lua, 1).length, &start)) {
        lua_pushnil(lua);
        return 1;
    }
    if (with_place && lua_toboolean(lua, 4)) {
        return find_plain(lua, read_text(lua, 1), read_text(lua, 2), start);
    }
    begin_search(lua, &search);
    search.at = start;
    if (!search_on(lua, &search)) {
        lua_pushnil(lua);
        return 1;
    }
    if (!with_place) {
        return push_captures(lua, &search, 1);
    }
    lua_pushinteger(lua, (lua_Integer)search.match.start + 1);
    lua_pushinteger(lua, (lua_Integer)search.match.end);
    return 2 + push_captures(lua, &search, 0);
}

int gs_text_find(lua_State *lua) {
    return search_once(lua, true);
}

int gs_text_match(lua_State *lua) {
    return search_once(lua, false);
}

static int gmatch_on(lua_State *lua) {
    struct search *search = lua_touserdata(lua, lua_upvalueindex(3));
    if (search->at > search->subject.length || !search_on(lua, search)) {
        search->at = search->subject.length + 1;
        lua_pushnil(lua);
        return 1;
    }
    return push_captures(lua, search, 1);
}

int gs_text_gmatch(lua_State *lua) {
    lua_settop(lua, 2);
    struct search *search = lua_newuserdatauv(lua, sizeof *search, 0);
    begin_search(lua, search);
    if (search->pattern.anchored) {
        gs_room_fail(lua, "gmatch does not support a pattern that begins with ^");
    }
    lua_pushcclosure(lua, gmatch_on, 3); /* the texts stay with it */
    return 1;
}

/* %0 to %9 and %% in what a match is replaced by. */
static void add_template(lua_State *lua, luaL_Buffer *out, const struct search *search, struct gs_slice text) {
    gs_room_spend(lua, text.length / WRITTEN_A_STEP);
    for (size_t i = 0; i < text.length; i++) {
        int byte = text.bytes[i];
        if (byte != '%') {
            luaL_addchar(out, (char)byte);
            continue;
        }
        byte = ++i < text.length ? text.bytes[i] : 0;
        if (byte == '%') {
            luaL_addchar(out, '%');
        } else if (byte == '0') {
            luaL_addlstring(out, (const char *)search->subject.bytes + search->match.start,
                            search->match.end - search->match.start);
        } else if (byte >= '1' && byte <= '9' &&
                   (uint32_t)(byte - '1') < (search->pattern.capture_count > 0 ? search->pattern.capture_count : 1)) {
            push_capture(lua, search, (uint32_t)(byte - '1'));
            luaL_addvalue(out);
        } else {
            gs_room_fail(lua, "the replacement string of gsub has a %% that refers to no capture");
        }
    }
}

/* What a match becomes: by a text, a table, or a function, at stack index 3. */
static void add_replacement(lua_State *lua, luaL_Buffer *out, const struct search *search) {
    int type = lua_type(lua, 3);
    if (type == LUA_TSTRING || type == LUA_TNUMBER) {
        add_template(lua, out, search, read_text(lua, 3));
        return;
    }
    if (type == LUA_TFUNCTION) {
        lua_pushvalue(lua, 3);
        lua_call(lua, push_captures(lua, search, 1), 1);
    } else {
        push_capture(lua, search, 0);
        lua_gettable(lua, 3);
    }
    if (!lua_toboolean(lua, -1)) {
        lua_pop(lua, 1);
        luaL_addlstring(out, (const char *)search->subject.bytes + search->match.start,
                        search->match.end - search->match.start);
    } else if (lua_isstring(lua, -1)) {
        luaL_addvalue(out);
    } else {
        gs_room_fail(lua, "gsub cannot use a %s as a replacement value", gs_room_type(lua, -1));
    }
}

int gs_text_gsub(lua_State *lua) {
    struct search search;
    luaL_Buffer out;
    int type = lua_type(lua, 3);
    if (type != LUA_TSTRING && type != LUA_TNUMBER && type != LUA_TFUNCTION && type != LUA_TTABLE &&
        type != LUA_TUSERDATA) {
        gs_room_fail(lua, "the replacement of gsub must be a string, a table or a function, not a %s",
                     gs_room_type(lua, 3));
    }
    begin_search(lua, &search);
    lua_Integer most = luaL_optinteger(lua, 4, (lua_Integer)search.subject.length + 1);
    lua_Integer count = 0;
    size_t done = 0;
    luaL_buffinit(lua, &out);
    while (count < most && search.at <= search.subject.length && search_on(lua, &search)) {
        luaL_addlstring(&out, (const char *)search.subject.bytes + done, search.match.start - done);
        add_replacement(lua, &out, &search);
        done = search.match.end;
        count++;
        if (search.pattern.anchored) {
            break;
        }
    }
    luaL_addlstring(&out, (const char *)search.subject.bytes + done, search.subject.length - done);
    luaL_pushresult(&out);
    lua_pushinteger(lua, count);
    return 2;
}

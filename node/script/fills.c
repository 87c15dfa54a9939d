#include "node/script/fills.h"

#include "node/script/context.h"
#include "node/script/places.h"
#include "node/script/tokens.h"

#include <string.h>

/* The flags of an index, of a variable in it, and of the line that assigns to it. */
enum {
    BY_ID = 1,
    BY_KEY = 2, /* from `pairs`, which yields the integers of a map only if they are declared */
    BY_POSITION = 4,
    BY_LENGTH = 8
};
/* Further flags of a line. */
enum { HARMLESS_LOOP = 16, OTHER_LOOP = 32, EXTENDS_LENGTH = 64 };
enum { IS_EXTENDED = 128 }; /* of a variable to which the source adds 1 */
enum { DOUBTS_MAX = 64 };   /* of a run, because each takes memory */
enum {
    LOOP_TOKENS_MAX = 400,
    OPERAND_TOKENS_MAX = 32,
    NAME_SLOTS = 4096,
    NESTING_MAX = 256 /* more than Lua accepts */
};

struct bracket {
    int line;
    bool is_index; /* a `[` after a table, and not in a constructor */
    uint8_t flags;
};

/* A collision can make an id count as a position. The table then becomes a list, and may get no warning. */
static size_t slot_of(struct gs_slice name) {
    size_t hash = 0;
    for (size_t i = 0; i < name.length; i++) {
        hash = (hash * 31) + name.bytes[i];
    }
    return hash % NAME_SLOTS;
}

/* Returns what the variable `name` holds, if a loop declares it here, or if this statement increments it. */
static uint8_t classify_variable(struct gs_slice source, struct gs_token previous, struct gs_token name) {
    struct gs_token next = gs_token_next(source, name);
    if (gs_slice_is(next.text, "=")) {
        next = gs_token_next(source, next);
        const bool counts =
            gs_slice_compare(next.text, name.text) == 0 && gs_slice_is(gs_token_next(source, next).text, "+");
        return counts || gs_slice_is(previous.text, "for") ? BY_POSITION : 0;
    }
    if (!gs_slice_is(previous.text, "for")) {
        return 0;
    }
    while (next.kind != GS_TOKEN_END && !gs_slice_is(next.text, "in")) {
        next = gs_token_next(source, next);
    }
    return gs_slice_is(gs_token_next(source, next).text, "ipairs") ? BY_POSITION : BY_KEY;
}

/* If one of the `phrases` begins at `*token`, moves to its last token. Each phrase ends with "|". Its word "K" stands
 * for `key`, "?" for any token, and "!" for the first one. */
static bool take_phrase(struct gs_slice source, struct gs_token *token, struct gs_slice key, const char *phrases) {
    const int first = token->text.length > 0 ? token->text.bytes[0] : 0;
    for (const char *at = phrases; *at != '\0'; at = strchr(at, '|') + 1) {
        if (*at != '?' && *at != '!' && first != (*at == 'K' && key.length > 0 ? key.bytes[0] : *at)) {
            continue; /* The first byte rules out most phrases. */
        }
        for (struct gs_token each = *token;; each = gs_token_next(source, each), at++) {
            const struct gs_slice word = gs_slice_make(at, strcspn(at, " |"));
            if (*at != '?' && gs_slice_compare(each.text, *at == 'K' ? key : *at == '!' ? token->text : word) != 0) {
                break;
            }
            at += word.length;
            if (*at == '|') {
                *token = each;
                return true;
            }
        }
    }
    return false;
}

static bool is_phrase(struct gs_slice source, struct gs_token token, struct gs_slice key, const char *phrases) {
    return take_phrase(source, &token, key, phrases);
}

/* `token` is the loop's first variable. Lookups, sums and the paths of operations work with either form of a key. */
static bool is_harmless_loop(struct gs_slice source, struct gs_token token) {
    static const char harmless[] = "[ K ] =|[ K ]|.. K|. K|tostring ( K|local ? =|? = ! +|= { op =|{ op =|"
                                   "insert ( ? , { op =|, path = { ? , K|, path =|, value =|, by =|";
    const struct gs_slice key = token.text;
    bool is_harmless = true;
    for (int depth = 0, left = LOOP_TOKENS_MAX; left > 0; left--) {
        token = gs_token_next(source, token);
        depth += take_phrase(source, &token, key, "do|if|function|");
        if (take_phrase(source, &token, key, "tonumber ( K )|tonumber ( K ,|tointeger ( K )|")) {
            return true;
        }
        if (gs_slice_is(token.text, "end") && --depth == 0) {
            return is_harmless;
        }
        is_harmless =
            is_harmless && (take_phrase(source, &token, key, harmless) ||
                            !take_phrase(source, &token, key, "K|=|break|goto|return|insert|\"append\"|'append'|"));
    }
    return false;
}

/* True if the source adds 1 to the operand that follows `previous` and ends with `last`, and compares no sum. */
static bool is_extended(struct gs_slice source, struct gs_token previous, struct gs_token last) {
    static const char comparisons[] = "< <= > >= == ~=";
    return take_phrase(source, &last, last.text, "? + 1|") && !gs_token_is_any(previous.text, comparisons) &&
           !gs_token_is_any(gs_token_next(source, last).text, comparisons);
}

/* Fills `variables`, and returns the number of the last line. Sets `*converts` if the source converts keys outside of
 * their loop: in a page of entries, or to sort them. */
static int survey(struct gs_slice source, uint8_t *variables, bool *converts) {
    struct gs_token previous = {0};
    for (struct gs_token token; (token = gs_token_next(source, previous)).kind != GS_TOKEN_END; previous = token) {
        if (token.kind == GS_TOKEN_WORD) {
            variables[slot_of(token.text)] |= classify_variable(source, previous, token);
            variables[slot_of(token.text)] |= is_extended(source, previous, token) ? IS_EXTENDED : 0;
            *converts |= gs_slice_is(token.text, "tonumber") &&
                         take_phrase(source, &token, token.text, "! ( ? . key|! ( ? ) < !|! ( ? ) > !|");
        }
    }
    return previous.end_line;
}

static bool is_among(struct gs_token token, const char *signs) {
    return token.kind == GS_TOKEN_SYMBOL && token.text.length == 1 && strchr(signs, token.text.bytes[0]) != NULL;
}

static uint8_t classify_token(const uint8_t *variables, struct gs_token previous, struct gs_token token) {
    if (is_among(token, "#")) {
        return BY_LENGTH;
    }
    if (token.kind == GS_TOKEN_NUMBER || is_among(token, "+")) {
        return BY_POSITION;
    }
    if (token.kind != GS_TOKEN_WORD) {
        return 0;
    }
    const uint8_t known = is_among(previous, ".") ? 0 : variables[slot_of(token.text)] & (BY_KEY | BY_POSITION);
    return known != 0 ? known : BY_ID;
}

/* Returns the last token of the operand after `token`, such as `hero.bags[1]` or `(bag or {})`. */
static struct gs_token skip_operand(struct gs_slice source, struct gs_token token) {
    for (int depth = 0, left = OPERAND_TOKENS_MAX; left > 0; left--) {
        const struct gs_token next = gs_token_next(source, token);
        if (depth == 0 && !is_among(token, "#.") && !is_among(next, "([.")) {
            break;
        }
        depth += is_among(next, "([{") - is_among(next, ")]}");
        token = next;
    }
    return token;
}

/* Returns the flags of a line for the use of keys or of `#` that begins at `token`. */
static uint8_t classify_use(struct gs_slice source, const uint8_t *variables, struct gs_token previous,
                            struct gs_token token) {
    if (gs_slice_is(previous.text, "for") && classify_variable(source, previous, token) == BY_KEY) {
        return is_harmless_loop(source, token) ? HARMLESS_LOOP : OTHER_LOOP;
    }
    const bool extends = is_among(token, "#")          ? is_extended(source, previous, skip_operand(source, token))
                         : token.kind == GS_TOKEN_WORD ? (variables[slot_of(token.text)] & IS_EXTENDED) != 0 &&
                                                             is_phrase(source, token, token.text, "! = #|")
                                                       : is_phrase(source, token, token.text, "1 + #|");
    return extends ? EXTENDS_LENGTH : 0;
}

void gs_fills_scan(lua_State *lua, struct gs_slice source, struct gs_arena *code) {
    lua_Debug function;
    lua_pushvalue(lua, -1);
    (void)lua_getinfo(lua, ">S", &function);
    uint8_t variables[NAME_SLOTS] = {0};
    bool converts = false;
    const size_t size = (size_t)survey(source, variables, &converts) + 1;
    uint8_t *lines = gs_arena_alloc(code, size);
    if (lines == NULL) {
        gs_room_abort(lua, GS_ENOMEM);
    }
    *(struct gs_slice *)lua_newuserdatauv(lua, sizeof(struct gs_slice), 0) = gs_slice_make(lines, size);
    for (size_t i = 0; i < size; i++) {
        lines[i] = converts ? HARMLESS_LOOP : 0;
    }
    lua_rawsetp(lua, LUA_REGISTRYINDEX, function.source);
    struct bracket open[NESTING_MAX] = {0};
    size_t depth = 0;
    struct gs_token previous = {0};
    for (struct gs_token token;
         (token = gs_token_next(source, previous)).kind != GS_TOKEN_END && depth + 1 < NESTING_MAX; previous = token) {
        const uint8_t use = classify_use(source, variables, previous, token);
        lines[token.line] |= converts && use == OTHER_LOOP ? 0 : use;
        if (is_among(token, "([{")) {
            const bool is_index = is_among(token, "[") && !is_among(previous, "{,;");
            open[++depth] = (struct bracket){token.line, is_index, 0};
        } else if (!is_among(token, ")]}")) {
            open[depth].flags |= classify_token(variables, previous, token);
        } else if (depth > 0) {
            const struct bracket closed = open[depth--];
            lines[token.line] |= lines[closed.line]; /* Lua assigns a long value in its last line. */
            if (closed.is_index && is_among(gs_token_next(source, token), "=")) {
                lines[token.line] |= closed.flags;
            }
        }
    }
}

static unsigned read_calling_line(lua_State *lua) {
    lua_Debug caller;
    if (lua_getstack(lua, 1, &caller) == 0 || lua_getinfo(lua, "Sl", &caller) == 0 || caller.currentline <= 0) {
        return BY_LENGTH; /* a function such as table.insert */
    }
    (void)lua_rawgetp(lua, LUA_REGISTRYINDEX, caller.source);
    const struct gs_slice *lines = lua_touserdata(lua, -1);
    lua_pop(lua, 1);
    return lines != NULL && (size_t)caller.currentline < lines->length ? lines->bytes[caller.currentline] : 0;
}

bool gs_fills_ignores_key_forms(lua_State *lua) {
    return (read_calling_line(lua) & (HARMLESS_LOOP | OTHER_LOOP)) == HARMLESS_LOOP;
}

bool gs_fills_extends_length(lua_State *lua) {
    return (read_calling_line(lua) & EXTENDS_LENGTH) != 0;
}

enum gs_fill gs_fills_classify(lua_State *lua) {
    const unsigned flags = read_calling_line(lua);
    const struct gs_script_context *context = gs_room_of(lua)->context;
    const bool has_integers =
        gs_place_has_integer_keys(lua, NULL) || (context != NULL && context->has_seen_integer_keys);
    const unsigned ids = has_integers ? BY_ID | BY_KEY : BY_ID;
    if ((flags & BY_LENGTH) != 0) {
        return GS_FILL_APPEND;
    }
    return (flags & BY_POSITION) == 0 && (flags & ids) != 0 ? GS_FILL_ID : GS_FILL_POSITION;
}

struct gs_doubt {
    const void *table;
    struct gs_script_site site;
    const struct gs_doubt *older;
};

void gs_fills_doubt(lua_State *lua, int index) {
    struct gs_script_context *context = gs_room_of(lua)->context;
    struct gs_doubt doubt = {.table = lua_topointer(lua, index)};
    if (context != NULL && context->doubts++ < DOUBTS_MAX && gs_script_locate(lua, &doubt.site)) {
        doubt.older = context->last_doubt;
        context->last_doubt = gs_room_need(lua, gs_arena_copy(context->call->arena, &doubt, sizeof doubt));
    }
}

const struct gs_script_site *gs_fills_find_doubt(lua_State *lua, int index) {
    const struct gs_script_context *context = gs_room_of(lua)->context;
    const struct gs_doubt *doubt = context != NULL ? context->last_doubt : NULL;
    while (doubt != NULL && doubt->table != lua_topointer(lua, index)) {
        doubt = doubt->older;
    }
    return doubt != NULL ? &doubt->site : NULL;
}

#include "node/script/fills.h"

#include "node/script/context.h"
#include "node/script/places.h"
#include "node/script/tokens.h"

#include <string.h>

/* The flags of an index, and of the line that assigns to it. A line also has two flags for each gs_use: that
 * value for a harmless use, and twice that value for another. Its higher bits are of gs_habit. */
enum {
    BY_ID = 1,
    BY_KEY = 2, /* from `pairs`, which yields the integers of a map only if they are declared */
    BY_POSITION = 4,
    BY_LENGTH = 8
};
enum { UNKNOWN_ITERATION = GS_HABIT_ITERATES | GS_HABIT_SEES_FORMS | GS_HABIT_SELECTS };
enum { DOUBTS_MAX = 64 }; /* of a run, because each takes memory */
enum { LOOP_TOKENS_MAX = 400, SUM_TOKENS_MAX = 32, NAME_SLOTS = 4096, NESTING_MAX = 256 /* more than Lua accepts */ };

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

static bool begins_key_loop(struct gs_slice source, struct gs_token previous, struct gs_token token) {
    return gs_slice_is(previous.text, "for") && classify_variable(source, previous, token) == BY_KEY;
}

/* Returns the flag of the gs_use that begins at `previous`, or 0. */
static uint8_t classify_use(struct gs_slice source, struct gs_token previous, struct gs_token token) {
    if (gs_slice_is(previous.text, "#")) {
        (void)take_phrase(source, &token, token.text, "? . ? . ?|? . ?|( ? . ? or { } )|");
        return take_phrase(source, &token, token.text, "? <|? <=|? >|? >=|? ==|? ~=|") ? GS_USE_LENGTH
                                                                                       : 2 * GS_USE_LENGTH;
    }
    return !begins_key_loop(source, previous, token) ? 0
           : is_harmless_loop(source, token)         ? GS_USE_KEYS
                                                     : 2 * GS_USE_KEYS;
}

/* True if a comparison with this operand has the same result for both forms of an id. */
static bool is_no_id(struct gs_token operand) {
    const struct gs_slice name = gs_token_plain_text(operand);
    return (name.length > 0 && name.bytes[0] > '9') || gs_token_is_any(operand.text, "nil true false 0");
}

/* Fills `variables`, and returns the number of the last line. Sets `*converts` if the source converts keys outside of
 * their loop: in a page of entries, or to sort them. Sets `*compares` if it may test the form of an id. */
static int survey(struct gs_slice source, uint8_t *variables, bool *converts, bool *compares) {
    struct gs_token previous = {0};
    for (struct gs_token token; (token = gs_token_next(source, previous)).kind != GS_TOKEN_END; previous = token) {
        *compares |= (gs_token_is_any(previous.text, "== ~=") && !is_no_id(token)) ||
                     (gs_slice_is(previous.text, "type") && gs_slice_is(token.text, "("));
        if (token.kind == GS_TOKEN_WORD) {
            variables[slot_of(token.text)] |= classify_variable(source, previous, token);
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
    const uint8_t known = is_among(previous, ".") ? 0 : variables[slot_of(token.text)];
    return known != 0 ? known : BY_ID;
}

/* True if the expression after `token` is a sum or a difference. */
static bool precedes_sum(struct gs_slice source, struct gs_token token) {
    for (int depth = 0, left = SUM_TOKENS_MAX; left > 0; left--) {
        const bool follows_operand = depth == 0 && (token.kind != GS_TOKEN_SYMBOL || is_among(token, ")]}"));
        token = gs_token_next(source, token);
        if (follows_operand && !is_among(token, "([.*")) {
            return is_among(token, "+-");
        }
        depth += is_among(token, "([{") - is_among(token, ")]}");
    }
    return false;
}

/* If `*token` begins a use of `key` that has the same result for both forms, moves to its last token. */
static bool take_neutral_use(struct gs_slice source, struct gs_token *token, struct gs_slice key) {
    struct gs_token operand = *token;
    if (take_phrase(source, &operand, key, "K == ?|K ~= ?|")) {
        return operand.kind != GS_TOKEN_NUMBER && is_no_id(operand);
    }
    return take_phrase(source, token, key,
                       "[ K ] = ? [ K ] +|[ K ] = ( ? [ K ] or ? ) +|.. K|. K|K ..|tostring ( K )|tonumber ( K )|"
                       "{ K =|path = { ? , K|path = { ? , ? , K|") ||
           (!is_phrase(source, *token, key, "[ K ] =|") && take_phrase(source, token, key, "[ K ]|"));
}

/* Returns the habits of the loop whose first variable is `token`. `depth` is 1 if its body has begun. */
static unsigned find_loop_habits(struct gs_slice source, struct gs_token token, int depth, bool compares) {
    const struct gs_slice key = token.text;
    const struct gs_slice value = take_phrase(source, &token, key, "K , ?|") ? token.text : (struct gs_slice){0};
    struct gs_slice table = {0};
    bool sees_values = false, sees_forms = false, selects = false, is_condition = false;
    for (int left = LOOP_TOKENS_MAX; left > 0; left--) {
        token = gs_token_next(source, token);
        depth += gs_token_is_any(token.text, "do if function");
        is_condition = is_condition ? !gs_slice_is(token.text, "then") : gs_token_is_any(token.text, "if elseif");
        if (depth == 0) {
            table = token.kind == GS_TOKEN_WORD ? token.text : table;
        } else if (gs_slice_is(token.text, "end") && --depth == 0) {
            return GS_HABIT_ITERATES | (sees_forms ? GS_HABIT_SEES_FORMS : 0U) |
                   (sees_forms && (selects || !sees_values) ? GS_HABIT_SELECTS : 0U);
        } else if (gs_slice_compare(token.text, table) == 0) {
            sees_values |= is_phrase(source, token, key, "! [ K ]|") && !is_phrase(source, token, key, "! [ K ] =|");
        } else if (!take_neutral_use(source, &token, key)) {
            const bool is_key = gs_slice_compare(token.text, key) == 0;
            sees_forms |= is_key;
            sees_values |= gs_slice_compare(token.text, value) == 0;
            const bool copies = is_key && take_phrase(source, &token, value, "! ] = K|");
            sees_values |= copies;
            selects |= (is_key && is_condition) ||
                       (compares && is_phrase(source, token, key, "= K|= ? , K|{ K|insert ( ? , K|")) ||
                       (copies && gs_token_priority(gs_token_next(source, token)) == 0) ||
                       is_phrase(source, token, key, "K ==|K ~=|== K|~= K|K ) ==|K ) ~=|or K|break|goto|return|");
        }
    }
    return UNKNOWN_ITERATION;
}

/* Returns the habits of the code at `token`. */
static unsigned find_habits(struct gs_slice source, struct gs_token previous, struct gs_token token, bool compares) {
    if (is_among(previous, "]") && is_among(token, "=")) {
        return precedes_sum(source, token) ? GS_HABIT_ADDS : 0U;
    }
    if (gs_token_is_any(token.text, "next pairs") && !gs_token_is_any(previous.text, "in .")) {
        (void)take_phrase(source, &token, token.text, "! ( ? )|! ( ? . ? )|");
        const bool tests_emptiness = gs_slice_is(previous.text, "not") ||
                                     (!gs_token_is_any(previous.text, "== ~=") &&
                                      is_phrase(source, token, token.text, ") == nil|) ~= nil|) then|) do|) and|"));
        return tests_emptiness ? GS_HABIT_ITERATES : UNKNOWN_ITERATION;
    }
    return begins_key_loop(source, previous, token) ? find_loop_habits(source, token, 0, compares) : 0;
}

void gs_fills_scan(lua_State *lua, struct gs_slice source, struct gs_arena *code) {
    lua_Debug function;
    lua_pushvalue(lua, -1);
    (void)lua_getinfo(lua, ">S", &function);
    uint8_t variables[NAME_SLOTS] = {0};
    bool converts = false, compares = false;
    const size_t size = (size_t)survey(source, variables, &converts, &compares) + 1;
    uint16_t *lines = gs_arena_alloc(code, size * sizeof *lines);
    if (lines == NULL) {
        gs_room_abort(lua, GS_ENOMEM);
    }
    *(struct gs_slice *)lua_newuserdatauv(lua, sizeof(struct gs_slice), 0) = gs_slice_make(lines, size * sizeof *lines);
    for (size_t i = 0; i < size; i++) {
        lines[i] = converts ? GS_USE_KEYS : 0;
    }
    lua_rawsetp(lua, LUA_REGISTRYINDEX, function.source);
    struct bracket open[NESTING_MAX] = {0};
    size_t depth = 0;
    struct gs_token previous = {0};
    for (struct gs_token token;
         (token = gs_token_next(source, previous)).kind != GS_TOKEN_END && depth + 1 < NESTING_MAX; previous = token) {
        const uint8_t use = classify_use(source, previous, token);
        lines[token.line] |= converts && use == 2 * GS_USE_KEYS ? 0 : use;
        lines[token.line] |= (uint16_t)find_habits(source, previous, token, compares);
        if (is_phrase(source, token, token.text, "while next ( ? ) do local ? , ? = next|")) {
            (void)take_phrase(source, &token, token.text, "while next ( ? ) do local ?|");
            lines[token.line] |= (uint16_t)find_loop_habits(source, token, 1, compares);
            (void)take_phrase(source, &token, token.text, "? , ? = next|");
        } else if (is_among(token, "([{")) {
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
    const bool is_known = lines != NULL && (size_t)caller.currentline < lines->length / sizeof(uint16_t);
    return is_known ? ((const uint16_t *)lines->bytes)[caller.currentline] : 0;
}

unsigned gs_fills_read_habits(lua_State *lua) {
    const unsigned flags = read_calling_line(lua);
    return (flags & GS_HABIT_ITERATES) != 0 ? flags : flags | UNKNOWN_ITERATION;
}

bool gs_fills_is_harmless(lua_State *lua, enum gs_use use) {
    return (read_calling_line(lua) & (use | (2 * use))) == use;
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

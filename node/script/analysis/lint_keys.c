#include "node/script/analysis/lint_keys.h"

enum { ONE_DIGIT_MAX = 9 }; /* Up to here, the order of texts is that of numbers. */

bool gs_lint_keys_is_string(struct gs_shape shape) {
    return shape.kind == GS_SHAPE_TEXT || shape.kind == GS_SHAPE_PREFIX || shape.kind == GS_SHAPE_STRING ||
           shape.kind == GS_SHAPE_NAME || shape.kind == GS_SHAPE_MEMBER;
}

static enum gs_lint_type type_of(const struct gs_facts *facts, struct gs_shape shape) {
    const struct gs_lint_catalog *catalog = facts->lint->catalog;
    const struct gs_path path = {.depth = shape.depth, .names = shape.names};
    switch (shape.kind) {
    case GS_SHAPE_NUMBER:
    case GS_SHAPE_ID:
        return GS_LINT_NUMBER;
    case GS_SHAPE_TABLE:
    case GS_SHAPE_OBJECT:
        return GS_LINT_MAP;
    case GS_SHAPE_ROW:
        return catalog != NULL ? catalog->type_of_column(catalog->context, shape.name, &path) : GS_LINT_UNKNOWN;
    case GS_SHAPE_STATE:
        return catalog != NULL ? catalog->type_of_field(catalog->context, shape.name, &path) : GS_LINT_UNKNOWN;
    default:
        return gs_lint_keys_is_string(shape) ? GS_LINT_STRING : GS_LINT_UNKNOWN;
    }
}

static bool has_integer_ids(const struct gs_facts *facts, struct gs_shape table) {
    const struct gs_shape ids = {
        .kind = GS_SHAPE_ROW, .name = table.name, .depth = 1, .names = {gs_slice_make("id", 2)}};
    return type_of(facts, ids) == GS_LINT_NUMBER;
}

struct gs_shape gs_lint_keys_of(struct gs_facts *facts, struct gs_shape iterator) {
    const enum gs_lint_type type =
        iterator.has_keys && facts->lint->is_action ? type_of(facts, iterator) : GS_LINT_UNKNOWN;
    if (type == GS_LINT_INTEGER_MAP) {
        return (struct gs_shape){.kind = GS_SHAPE_ID};
    }
    if (type != GS_LINT_MAP && type != GS_LINT_UNDECLARED) {
        return (struct gs_shape){0};
    }
    if (gs_facts_ask(facts, GS_FACT_DECLARED_KEYS, NAME(""), NAME("")) != GS_LINT_KEYS_INTEGER) {
        return (struct gs_shape){.kind = type == GS_LINT_MAP ? GS_SHAPE_NAME : GS_SHAPE_UNKNOWN};
    }
    const bool may_be_integer = iterator.kind != GS_SHAPE_TABLE || has_integer_ids(facts, iterator);
    return (struct gs_shape){.kind = may_be_integer ? GS_SHAPE_ID : GS_SHAPE_UNKNOWN};
}

/* A computed number, or one from a state, is more likely a position. */
static bool is_id(const struct gs_facts *facts, struct gs_shape key) {
    return key.kind == GS_SHAPE_ID || (key.kind == GS_SHAPE_ROW && type_of(facts, key) == GS_LINT_NUMBER);
}

void gs_lint_keys_note(struct gs_facts *facts, struct gs_shape table, struct gs_shape key, int line) {
    if (table.kind != GS_SHAPE_LITERAL) {
        return;
    }
    struct gs_shape_literal *literal = table.literal;
    literal->has_other_keys = literal->has_other_keys || !is_id(facts, key);
    literal->id_line = line;
}

/* A set has no useful order, so an argument is hardly a position in it, unless it is a number and the code uses the
 * element. `facts->token` follows the index. */
void gs_lint_keys_check_index(struct gs_facts *facts, struct gs_shape table, struct gs_shape key, int line) {
    const enum gs_lint_type type = table.kind == GS_SHAPE_STATE ? type_of(facts, table) : GS_LINT_UNKNOWN;
    if (type == GS_LINT_SET && is_id(facts, key) && gs_token_is_any(facts->token->text, "then and")) {
        gs_facts_say(facts, facts->lint->is_action, line,
                     "a number finds a position in a set, and not an element; search it with ipairs");
    } else if ((type == GS_LINT_SET && key.kind == GS_SHAPE_INPUT) ||
               ((type == GS_LINT_SET || type == GS_LINT_LIST) && type_of(facts, key) == GS_LINT_STRING)) {
        gs_facts_say(facts, type == GS_LINT_SET && facts->lint->is_action, line,
                     "a string finds at most a position in a set, list, log or leaderboard; search it with ipairs, or "
                     "use tonumber for a position");
    }
}

void gs_lint_keys_check_order(struct gs_facts *facts, struct gs_shape iterator, int line) {
    const struct gs_lint_catalog *catalog = facts->lint->catalog;
    const enum gs_lint_type checked = !facts->lint->is_action ? type_of(facts, iterator) : GS_LINT_UNKNOWN;
    if (!iterator.has_keys && (checked == GS_LINT_MAP || checked == GS_LINT_INTEGER_MAP ||
                               (iterator.kind == GS_SHAPE_PAGE && iterator.depth == 0))) {
        gs_facts_report(facts, line, "ipairs finds nothing in this map; use pairs, or a page's `entries`");
    }
    if (iterator.kind == GS_SHAPE_TABLE && iterator.has_keys && catalog != NULL && facts->lint->is_action &&
        gs_facts_ask(facts, GS_FACT_DECLARED_KEYS, NAME(""), NAME("")) == GS_LINT_KEYS_UNDECLARED &&
        catalog->count_sequence(catalog->context, iterator.name) > ONE_DIGIT_MAX) {
        gs_facts_report(
            facts, line,
            "pairs visits the table %.*s in the order \"1\", \"10\", \"2\"; declare \"keys\":\"integer\" for "
            "the action, or \"keys\":\"string\" to accept that",
            TEXT(iterator.name));
    }
}

void gs_lint_keys_check_equality(struct gs_facts *facts, struct gs_shape a, struct gs_shape b, int line) {
    const bool is_first = a.kind == GS_SHAPE_NAME || a.kind == GS_SHAPE_MEMBER;
    const enum gs_shape_kind kind = is_first ? a.kind : b.kind;
    if ((kind == GS_SHAPE_NAME || kind == GS_SHAPE_MEMBER) && type_of(facts, is_first ? b : a) == GS_LINT_NUMBER) {
        gs_facts_refuse(facts, line,
                        kind == GS_SHAPE_MEMBER
                            ? "a leaderboard's member is a string, which never equals a number; use tostring"
                            : "the key from pairs is a string, which never equals a number; declare "
                              "\"keys\":\"integer\" for the action");
    }
}

static bool has_only_ids(struct gs_shape value) {
    return value.kind == GS_SHAPE_LITERAL && value.literal->id_line > 0 && !value.literal->has_other_keys;
}

static void report_ids(struct gs_facts *facts, struct gs_shape_literal *literal, int line) {
    gs_facts_report(facts, line,
                    "the table that line %d fills becomes a list if its keys are 1 to n, and a map with other numbers; "
                    "create it with json.map() or json.list()",
                    literal->id_line);
    literal->has_other_keys = true; /* one finding is enough */
}

static void check_returned(struct gs_facts *facts, struct gs_shape value, int line) {
    if (value.kind != GS_SHAPE_LITERAL || value.literal->visit == facts->visits) {
        return;
    }
    value.literal->visit = facts->visits;
    if (has_only_ids(value)) {
        report_ids(facts, value.literal, line);
    }
    for (const struct gs_shape_item *item = value.literal->first; item != NULL && gs_shape_spend(facts);
         item = item->next) {
        check_returned(facts, item->value, line);
    }
}

void gs_lint_keys_check_result(struct gs_facts *facts, struct gs_shape result, int line) {
    facts->visits++;
    check_returned(facts, result, line);
}

void gs_lint_keys_check_stored(struct gs_facts *facts, struct gs_shape field, struct gs_shape value, int line) {
    if (has_only_ids(value) && type_of(facts, field) == GS_LINT_UNDECLARED) {
        report_ids(facts, value.literal, line);
    }
}

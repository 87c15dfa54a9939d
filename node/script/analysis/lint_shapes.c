#include "node/script/analysis/lint_shapes.h"

#include "node/script/analysis/lint_keys.h"

#include <stdio.h>
#include <string.h>

static const struct gs_shape unknown = {0};
static const struct gs_shape string = {.kind = GS_SHAPE_STRING};
static const struct gs_slice computed = {0};

bool gs_shape_spend(struct gs_facts *facts) {
    return ++facts->shape_work <= GS_SHAPE_WORK_MAX;
}

static bool is_place(struct gs_shape shape) {
    return shape.kind == GS_SHAPE_STATE || shape.kind == GS_SHAPE_ROW;
}

/* Returns the first item of a literal that still has the items of its constructor, or NULL. */
static const struct gs_shape_item *items_of(struct gs_shape shape) {
    return shape.kind == GS_SHAPE_LITERAL && !shape.literal->is_changed ? shape.literal->first : NULL;
}

static struct gs_shape descend(struct gs_shape place, struct gs_slice name) {
    if (!is_place(place) || place.depth == GS_SHAPE_DEPTH_MAX) {
        return unknown;
    }
    place.names[place.depth++] = name;
    return place;
}

static bool is_missing(const struct gs_facts *facts, struct gs_shape place) {
    const struct gs_lint_catalog *catalog = facts->lint->catalog;
    const struct gs_path path = {.depth = place.depth, .names = place.names};
    return catalog != NULL && is_place(place) && place.depth > 0 && place.names[place.depth - 1].length > 0 &&
           (place.kind == GS_SHAPE_ROW ? catalog->lacks_column : catalog->lacks_field)(catalog->context, place.name,
                                                                                       &path);
}

static void report_missing(struct gs_facts *facts, struct gs_shape place, int line) {
    const bool is_row = place.kind == GS_SHAPE_ROW;
    char text[GS_PROBLEM_DETAIL_MAX];
    (void)snprintf(text, sizeof text, "the %s %.*s has no %s ", is_row ? "table" : "closed schema of", TEXT(place.name),
                   is_row ? "column" : "field");
    for (uint32_t i = 0; i < place.depth; i++) {
        const struct gs_slice name = place.names[i].length > 0 ? place.names[i] : gs_slice_make("*", 1);
        const size_t length = strlen(text);
        (void)snprintf(text + length, sizeof text - length, "%s%.*s", !is_row ? "/" : i > 0 ? "." : "", TEXT(name));
    }
    gs_facts_refuse(facts, line, "%s", text);
}

/* The fields that the code unsets, and the maps whose entries it tests, are members of tables that no code can name. */
#define UNSET_FIELDS NAME("/")
#define TESTED_MAPS NAME("?")

enum access { READ, WRITE, UNSET };

/* A closed schema allows the removal of an undeclared field, and a migration reads such a field before removing it. */
static struct gs_shape enter(struct gs_facts *facts, struct gs_shape place, struct gs_slice name, enum access access,
                             int line) {
    place = gs_shape_spend(facts) ? descend(place, name) : unknown;
    if (!is_missing(facts, place)) {
        return place;
    }
    if (access == UNSET && place.kind != GS_SHAPE_ROW) {
        gs_facts_define(facts, UNSET_FIELDS, name);
    } else if (access == WRITE || place.kind == GS_SHAPE_ROW || !gs_facts_is_defined(facts, UNSET_FIELDS, name)) {
        facts->shape_work += GS_SHAPE_FINDING_WORK;
        report_missing(facts, place, line);
    }
    return unknown;
}

void gs_shape_note_test(struct gs_facts *facts, struct gs_shape entry) {
    if (entry.kind == GS_SHAPE_STATE && entry.depth > 1) {
        gs_facts_define(facts, TESTED_MAPS, entry.names[entry.depth - 2]);
    }
}

/* A write to an entry wins against its concurrent removal. A `set` of a whole entry may be meant to admit the player,
 * so it counts only in code that requires an entry. */
static void check_roster(struct gs_facts *facts, struct gs_shape place, bool is_set, int line) {
    const struct gs_lint_catalog *catalog = facts->lint->catalog;
    const struct gs_path path = {.depth = place.depth, .names = place.names};
    const uint32_t depth = catalog != NULL ? catalog->find_roster(catalog->context, place.name, &path) : 0;
    if (depth > 0 && (place.depth > depth + (is_set ? 1 : 0) ||
                      (is_set && gs_facts_is_defined(facts, TESTED_MAPS, place.names[depth - 1])))) {
        gs_facts_refuse(facts, line,
                        "this write can undo a concurrent removal from %s/%.*s, which grants access to %.*s; write a "
                        "separate field, or give a durable type \"writes\":\"home\"",
                        depth > 1 ? "..." : "", TEXT(place.names[depth - 1]), TEXT(place.name));
        facts->shape_work += GS_SHAPE_FINDING_WORK;
    }
}

/* Enters a member. Returns false, and keeps the place, if nothing is known about that member. */
static bool advance(struct gs_facts *facts, struct gs_shape *place, struct gs_slice name, enum access access,
                    int line) {
    const struct gs_shape member = enter(facts, *place, name, access, line);
    *place = is_place(member) ? member : *place;
    return is_place(member);
}

/* Follows a JSON Pointer or a list of names as far as it is known. Returns true if that is its end. */
static bool enter_path(struct gs_facts *facts, struct gs_shape *place, struct gs_shape path, enum access access,
                       int line) {
    if (path.kind == GS_SHAPE_TEXT || path.kind == GS_SHAPE_PREFIX) {
        for (struct gs_slice rest = path.name; rest.length > 0;) {
            const uint8_t *slash = memchr(rest.bytes + 1, '/', rest.length - 1);
            const size_t length = slash != NULL ? (size_t)(slash - rest.bytes) : rest.length;
            const bool is_plain =
                memchr(rest.bytes, '~', length) == NULL && (slash != NULL || path.kind == GS_SHAPE_TEXT);
            if (rest.bytes[0] != '/' ||
                !advance(facts, place, is_plain ? gs_slice_make(rest.bytes + 1, length - 1) : computed, access, line)) {
                return false;
            }
            rest = gs_slice_make(rest.bytes + length, rest.length - length);
        }
        (void)(path.depth > 0 && advance(facts, place, computed, access, line));
        return path.kind == GS_SHAPE_TEXT;
    }
    for (const struct gs_shape_item *item = items_of(path);
         item != NULL && item->is_element && advance(facts, place, gs_shape_text(item->value), access, line);
         item = item->next) {
        if (item->next == NULL) { /* A last element that is not a constant can be several names, or none. */
            return item->value.kind == GS_SHAPE_TEXT;
        }
    }
    return false;
}

static void write_value(struct gs_facts *facts, struct gs_shape place, struct gs_shape value, int line) {
    gs_lint_keys_check_stored(facts, place, value, line);
    for (const struct gs_shape_item *item = is_place(place) ? items_of(value) : NULL;
         item != NULL && gs_shape_spend(facts); item = item->next) {
        if (item->key.length > 0 && item->value.kind != GS_SHAPE_NOTHING) {
            write_value(facts, enter(facts, place, item->key, WRITE, item->line), item->value, item->line);
        }
    }
}

static struct gs_shape_item find_item(struct gs_facts *facts, struct gs_shape table, const char *key) {
    const struct gs_shape_item *item = items_of(table);
    while (item != NULL && !gs_slice_is(item->key, key)) {
        item = gs_shape_spend(facts) ? item->next : NULL;
    }
    return item != NULL ? *item : (struct gs_shape_item){0};
}

/* Empties the list, because another branch of the code may fill it for another type. */
static void apply_ops(struct gs_facts *facts, struct gs_shape state, struct gs_shape ops) {
    if (ops.kind != GS_SHAPE_LITERAL) {
        return;
    }
    for (const struct gs_shape_item *item = ops.literal->first; item != NULL && gs_shape_spend(facts);
         item = item->next) {
        const struct gs_slice op = gs_shape_text(find_item(facts, item->value, "op").value);
        const struct gs_shape_item path = find_item(facts, item->value, "path");
        const enum access access = gs_slice_is(op, "unset") ? UNSET : gs_slice_is(op, "require") ? READ : WRITE;
        struct gs_shape place = state;
        const bool is_exact = op.length > 0 && enter_path(facts, &place, path.value, access, path.line);
        check_roster(facts, access == WRITE ? place : unknown, gs_slice_is(op, "set"), path.line);
        const struct gs_shape_item value = find_item(facts, item->value, "value");
        write_value(facts, is_exact && gs_slice_is(op, "set") ? place : unknown, value.value, value.line);
    }
    if (ops.literal->is_changed) {
        ops.literal->first = ops.literal->last = NULL;
    }
}

struct gs_shape gs_shape_function(struct gs_slice library, struct gs_slice name, int result) {
    return (struct gs_shape){.kind = GS_SHAPE_FUNCTION, .result = result, .name = name, .names = {library}};
}

struct gs_slice gs_shape_text(struct gs_shape shape) {
    return shape.kind == GS_SHAPE_TEXT ? shape.name : computed;
}

struct gs_shape gs_shape_stored(struct gs_shape shape) {
    return shape.kind == GS_SHAPE_NOTHING ? unknown : shape;
}

struct gs_shape gs_shape_detach(struct gs_shape shape) {
    if (shape.kind != GS_SHAPE_LITERAL) {
        return shape;
    }
    const bool is_empty = shape.literal->first == NULL && !shape.literal->is_changed;
    return (struct gs_shape){.kind = is_empty ? GS_SHAPE_NOTHING : GS_SHAPE_UNKNOWN};
}

struct gs_shape gs_shape_join(struct gs_shape a, struct gs_shape b) {
    if (a.kind == GS_SHAPE_NOTHING || b.kind == GS_SHAPE_NOTHING) {
        return a.kind == GS_SHAPE_NOTHING ? b : a;
    }
    bool is_same = a.kind == b.kind && a.kind != GS_SHAPE_FUNCTION && a.is_iterator == b.is_iterator &&
                   a.literal == b.literal && a.depth == b.depth && gs_slice_compare(a.name, b.name) == 0;
    for (uint32_t i = 0; is_same && i < a.depth; i++) {
        is_same = gs_slice_compare(a.names[i], b.names[i]) == 0;
    }
    const bool are_strings = gs_lint_keys_is_string(a) && gs_lint_keys_is_string(b);
    return is_same ? a : are_strings ? string : unknown;
}

/* True for the literal of `state or {gold = 0}`, if it adds no member to those that the place can have. */
static bool is_default(struct gs_facts *facts, struct gs_shape place, struct gs_shape value) {
    bool fits = place.kind >= GS_SHAPE_TABLE && value.kind == GS_SHAPE_LITERAL && !value.literal->is_changed;
    if (place.kind == GS_SHAPE_PAGE) { /* `page or {entries = {}}` */
        return fits;
    }
    for (const struct gs_shape_item *item = items_of(value); fits && item != NULL; item = item->next) {
        fits = gs_shape_spend(facts) && is_place(place) && item->key.length > 0 &&
               !is_missing(facts, descend(place, item->key));
    }
    return fits;
}

struct gs_shape gs_shape_combine(struct gs_facts *facts, struct gs_slice sign, struct gs_shape a, struct gs_shape b) {
    if (gs_slice_is(sign, "..") && (a.kind == GS_SHAPE_TEXT || a.kind == GS_SHAPE_PREFIX)) {
        const bool descends = a.kind == GS_SHAPE_PREFIX && gs_shape_text(b).length > 0 && b.name.bytes[0] == '/';
        return (struct gs_shape){.kind = GS_SHAPE_PREFIX, .name = a.name, .depth = descends ? 1 : a.depth};
    }
    if (gs_slice_is(sign, "or")) {
        return is_default(facts, a, b) ? a : gs_shape_join(a, b);
    }
    if (sign.length == 1 && strchr("+-*/%^", sign.bytes[0]) != NULL) {
        return (struct gs_shape){.kind = GS_SHAPE_NUMBER};
    }
    return gs_slice_is(sign, "and") ? b : gs_slice_is(sign, "..") ? string : unknown;
}

static struct gs_shape enter_page(struct gs_shape page, struct gs_slice name) {
    static const char *const names[] = {"entries", "", "member"};
    if (page.depth == 1 ? name.length > 0 : !gs_slice_is(name, names[page.depth])) {
        return unknown;
    }
    return ++page.depth < sizeof names / sizeof *names ? page : (struct gs_shape){.kind = GS_SHAPE_MEMBER};
}

struct gs_shape gs_shape_member(struct gs_facts *facts, struct gs_shape shape, struct gs_slice name, bool is_indexed,
                                int line) {
    const struct gs_lint_catalog *catalog = facts->lint->catalog;
    if (shape.kind == GS_SHAPE_PAGE) {
        return enter_page(shape, name);
    }
    if (shape.kind != GS_SHAPE_TABLE && shape.kind != GS_SHAPE_ROWS) {
        return enter(facts, shape, name, READ, line);
    }
    if (shape.kind == GS_SHAPE_TABLE && is_indexed && name.length > 0 && catalog != NULL &&
        catalog->lacks_row(catalog->context, shape.name, name)) {
        gs_facts_refuse(facts, line, "the table %.*s has no row %.*s", TEXT(shape.name), TEXT(name));
    }
    return (struct gs_shape){.kind = GS_SHAPE_ROW, .name = shape.name};
}

struct gs_shape gs_shape_element(struct gs_facts *facts, struct gs_shape iterator) {
    const bool is_iterator = iterator.is_iterator;
    iterator.is_iterator = iterator.has_keys = false;
    return is_iterator ? gs_shape_member(facts, iterator, computed, false, 0) : unknown;
}

struct gs_shape gs_shape_new_literal(struct gs_facts *facts) {
    struct gs_shape_literal *literal = gs_room_need(facts->lua, gs_arena_alloc(facts->arena, sizeof *literal));
    *literal = (struct gs_shape_literal){0};
    return (struct gs_shape){.kind = GS_SHAPE_LITERAL, .literal = literal};
}

void gs_shape_add(struct gs_facts *facts, struct gs_shape table, const struct gs_slice *key, struct gs_shape value,
                  int line) {
    struct gs_shape_item *item = gs_room_need(facts->lua, gs_arena_alloc(facts->arena, sizeof *item));
    *item = (struct gs_shape_item){
        .key = key != NULL ? *key : computed, .is_element = key == NULL, .line = line, .value = value};
    *(table.literal->last != NULL ? &table.literal->last->next : &table.literal->first) = item;
    table.literal->last = item;
}

/* Only a list of operations remains useful after a change, and its order does not matter here. */
void gs_shape_store(struct gs_facts *facts, struct gs_shape table, struct gs_shape value) {
    if (table.kind == GS_SHAPE_LITERAL) {
        table.literal->is_changed = true;
        if (value.kind == GS_SHAPE_LITERAL) {
            gs_shape_add(facts, table, NULL, value, 0);
        }
    }
}

struct gs_shape gs_shape_call(struct gs_facts *facts, const struct gs_shape_call *call) {
    const struct gs_slice name = call->name;
    struct gs_shape first = call->arguments[0];
    const struct gs_slice owner = gs_shape_text(first);
    struct gs_shape state = owner.length > 0 ? (struct gs_shape){.kind = GS_SHAPE_STATE, .name = owner} : unknown;
    if (gs_slice_is(name, "change")) {
        apply_ops(facts, state, call->arguments[2]);
    } else if (gs_slice_is(name, "create")) {
        write_value(facts, state, call->arguments[1], call->lines[1]);
    } else if (gs_slice_is(name, "entries")) {
        (void)enter_path(facts, &state, call->arguments[2], READ, call->lines[2]);
        return (struct gs_shape){.kind = GS_SHAPE_PAGE};
    } else if (call->count > 0 && gs_token_is_any(name, "insert remove")) {
        gs_lint_keys_note(facts, first, unknown, 0);
        gs_shape_store(facts, first, call->count > 1 ? call->arguments[call->count - 1] : unknown);
    } else if (gs_token_is_any(name, "list map")) {
        gs_lint_keys_note(facts, first, unknown, 0);
    } else if (gs_slice_is(name, "tonumber")) {
        return (struct gs_shape){.kind = GS_SHAPE_NUMBER};
    } else if (gs_token_is_any(name, "tostring format")) {
        return string;
    } else if (gs_slice_is(name, "data") && owner.length > 0) {
        return (struct gs_shape){.kind = call->count == 1 ? GS_SHAPE_TABLE : GS_SHAPE_ROWS, .name = owner};
    } else if (gs_token_is_any(name, "pairs ipairs")) {
        first.is_iterator = true;
        first.has_keys = gs_slice_is(name, "pairs");
        gs_lint_keys_check_order(facts, first, call->lines[0]);
        return first;
    } else if (gs_token_is_any(name, "reject error")) {
        return (struct gs_shape){.kind = GS_SHAPE_NOTHING};
    }
    return gs_slice_is(name, "read") ? state : gs_slice_is(name, "assert") ? first : unknown;
}

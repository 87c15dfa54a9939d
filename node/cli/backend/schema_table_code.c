#include "node/cli/backend/schema_table_code.h"

#include "node/base/items.h"
#include "node/script/tokens.h"

#include <string.h>

enum { REACH = 4096 }; /* tokens from a variable's assignment to a use that is found */

struct gs_table_source {
    struct gs_table_source *next;
    enum gs_file_kind kind;
    struct gs_slice name, text;
    const struct gs_token *tokens;
    size_t count;
};

struct gs_table_place {
    struct gs_table_place *next;
    const struct gs_table_source *source;
    size_t index;         /* of the word `data`, or of the column's name */
    struct gs_slice name; /* of the table, unless it is computed, or of the column */
};

/* An index before the first token wraps around, and yields an empty token as well. */
static struct gs_token at(const struct gs_table_source *source, size_t index) {
    return index < source->count ? source->tokens[index] : (struct gs_token){};
}

static bool is(const struct gs_table_source *source, size_t index, const char *words) {
    return index < source->count && gs_token_is_any(source->tokens[index].text, words);
}

static bool is_same(const struct gs_table_source *source, size_t index, size_t other) {
    return gs_slice_compare(at(source, index).text, at(source, other).text) == 0;
}

/* Returns the index of the bracket that matches the one at `index`. `step` is 1, or SIZE_MAX to search backward. */
static size_t find_match(const struct gs_table_source *source, size_t index, size_t step) {
    for (int depth = 0, count = 0; index < source->count && count < REACH; index += step, count++) {
        depth += is(source, index, "( [") - is(source, index, ") ]");
        if (depth == 0) {
            break;
        }
    }
    return index;
}

/* Returns the first token of an expression such as a.b(c)[d].e, which ends at `index`. */
static size_t find_root(const struct gs_table_source *source, size_t index) {
    for (int count = 0; count < GS_VALUE_DEPTH_MAX; count++) {
        if (is(source, index, ") ]")) {
            index = find_match(source, index, SIZE_MAX) - 1;
        } else if (is(source, index - 1, ". :")) {
            index -= 2;
        } else {
            break;
        }
    }
    return index;
}

static bool is_condition(const struct gs_table_source *source, size_t index) {
    if (!is(source, index - 1, ".") || is(source, index + 1, ". [ ( : =") ||
        gs_token_priority(at(source, index + 1)) > 2) {
        return false;
    }
    const size_t before = find_root(source, index) - 1;
    return is(source, before, "not if elseif while until") ||
           (is(source, index + 1, "then and") && gs_token_priority(at(source, before)) <= 2) ||
           (is(source, index + 1, "or") && (is(source, index + 2, "error") || is(source, index + 4, "reject")));
}

static void add_place(struct gs_table_code *code, struct gs_table_place **list, size_t index, struct gs_slice name) {
    const struct gs_table_place place = {*list, code->sources, index, name};
    *list = gs_arena_copy(&code->arena, &place, sizeof place);
}

static void find_places(struct gs_table_code *code, size_t i) {
    const struct gs_table_source *source = code->sources;
    if (is(source, i, "data") && (is(source, i + 1, "(") || at(source, i + 1).kind == GS_TOKEN_STRING)) {
        const size_t first = is(source, i + 1, "(") ? i + 2 : i + 1;
        const struct gs_slice name =
            is(source, first + 1, "..") ? (struct gs_slice){} : gs_token_plain_text(at(source, first));
        code->computes_names |= name.length == 0;
        add_place(code, &code->calls, i, name);
    } else if (is(source, i, "ctx")) {
        code->computes_names |=
            is(source, i + 1, "[") || (is(source, i + 1, ".") && is(source, i + 2, "data") &&
                                       !is(source, i + 3, "( =") && at(source, i + 3).kind != GS_TOKEN_STRING);
    } else if (at(source, i).kind == GS_TOKEN_WORD && is_condition(source, i)) {
        add_place(code, &code->conditions, i, at(source, i).text);
    }
}

static void add_source(struct gs_table_code *code, enum gs_file_kind kind, struct gs_slice name, struct gs_slice text) {
    for (const struct gs_table_source *each = code->sources; each != NULL; each = each->next) {
        if (each->kind == kind && gs_slice_compare(each->name, name) == 0) {
            return;
        }
    }
    struct gs_buffer tokens = {};
    for (struct gs_token token = {}; (token = gs_token_next(text, token)).kind != GS_TOKEN_END;) {
        gs_buffer_append(&tokens, &token, sizeof token);
    }
    const struct gs_table_source source = {code->sources,
                                           kind,
                                           name,
                                           text,
                                           gs_arena_copy(&code->arena, tokens.bytes, tokens.length),
                                           tokens.length / sizeof(struct gs_token)};
    code->sources = gs_arena_copy(&code->arena, &source, sizeof source);
    gs_buffer_close(&tokens);
    for (size_t i = source.count; i-- > 0;) {
        find_places(code, i);
    }
}

void gs_table_code_read(const struct gs_schema_folder *folder, struct gs_table_code *code) {
    for (uint32_t i = 0; i < folder->count; i++) {
        const struct gs_schema_file *file = &folder->files[i];
        if (file->kind == GS_FILE_ACTION && file->error == NULL) {
            add_source(code, GS_FILE_ACTION, gs_characters_of(file->name), gs_map_text(file->definition, "source"));
            for (struct gs_items lib = gs_items_of(gs_map_get(file->definition, "lib")); gs_items_next(&lib);) {
                add_source(code, GS_FILE_LIBRARY, lib.name, gs_item_text(lib.value));
            }
        }
    }
}

bool gs_table_code_names(const struct gs_table_code *code, const char *name) {
    const struct gs_table_place *call = code->calls;
    while (call != NULL && !gs_slice_is(call->name, name)) {
        call = call->next;
    }
    return call != NULL;
}

enum use { BY_POSITION, UNCLEAR, BY_ID };

/* True if the subscript that opens at `open` has a length, a random number, or a counter. */
static bool is_position(const struct gs_table_source *source, size_t open) {
    bool found = false;
    for (size_t i = find_match(source, open, 1); i > open && !found; i--) {
        found = is(source, i, "# random");
    }
    for (size_t i = open > REACH ? open - REACH : 0; i < open + REACH && i < source->count && !found; i++) {
        found = is_same(source, i, open + 1) && is(source, i + 1, "=") &&
                (is(source, i - 1, "for") || is(source, i + 2, "#") || is(source, i + 4, "random") ||
                 (is_same(source, i + 2, i) && is(source, i + 3, "+")));
    }
    return found;
}

/* Classifies the use of a table that is the value of the tokens `first` to `last`. */
static enum use classify(const struct gs_table_source *source, size_t first, size_t last) {
    if (is(source, last + 1, "[ .")) {
        return is(source, last + 1, "[") && is_position(source, last + 1) ? BY_POSITION : BY_ID;
    }
    if (is(source, first - 1, "#") || is(source, first - 2, "ipairs") ||
        (is(source, first - 2, "pairs") && is(source, first - 6, "_"))) {
        return BY_POSITION;
    }
    if (first == last || !is(source, first - 1, "=")) {
        return UNCLEAR;
    }
    size_t name = first - 2;
    while (is(source, name - 1, ",")) {
        name -= 2;
    }
    enum use use = is(source, name - 1, "local") ? BY_POSITION : UNCLEAR;
    for (size_t i = last + 1; i < last + REACH && i < source->count && use != BY_ID; i++) {
        if (is_same(source, i, name) && !is(source, i - 1, ".")) {
            if (is(source, i + 1, "=")) {
                break;
            }
            const enum use found = classify(source, i, i);
            use = found > use ? found : use;
        }
    }
    return use;
}

static bool is_accepted(const struct gs_table_place *place) {
    const struct gs_token token = at(place->source, place->index);
    return gs_token_accepts_warnings(place->source->text, token, token.line);
}

/* A call with a computed name may read any table that no call names. */
static bool looks_up_ids(const struct gs_table_place *call, const struct gs_schema_table *table, bool is_named) {
    const struct gs_table_source *source = call->source;
    if (call->name.length > 0 ? !gs_slice_is(call->name, table->name) : is_named) {
        return false;
    }
    const size_t last = is(source, call->index + 1, "(") ? find_match(source, call->index + 1, 1) : call->index + 1;
    for (size_t i = call->index; i < last; i++) {
        if (is(source, i, ",")) { /* the result is a list */
            return false;
        }
    }
    const enum use use = classify(source, find_root(source, call->index), last);
    return use != BY_POSITION && (table->key.is_evident || (use == BY_ID && call->name.length > 0));
}

/* A value that the line uses again is tested for nil. Arguments and states may have members of the column's name. */
static bool tests_cell(const struct gs_table_place *condition) {
    const struct gs_table_source *source = condition->source;
    const size_t index = condition->index;
    const size_t root = find_root(source, index);
    for (size_t i = index + 1; i < index + REACH && at(source, i).line == at(source, index).line; i++) {
        if (is_same(source, i, index) && is(source, i - 1, ".")) {
            return false;
        }
    }
    for (size_t i = root - 1; i < root && root - i < REACH; i--) {
        if (is_same(source, i, root) && is(source, i + 1, "=") && !is(source, i - 1, ", .")) {
            return !is(source, i + 4, "read lock own");
        }
    }
    return !is(source, root, "args") && !is(source, root + 2, "read");
}

static void report(const struct gs_table_place *place, struct gs_schema_folder *folder, const char *table,
                   uint64_t line, const char *before, struct gs_slice column, const char *after) {
    gs_schema_folder_say(folder, &folder->errors, "%s:%llu: %s%.*s.lua:%d %s column \"%.*s\"%s", table,
                         (unsigned long long)line, gs_schema_folder_subdirectory(place->source->kind),
                         (int)place->source->name.length, (const char *)place->source->name.bytes,
                         at(place->source, place->index).line, before, (int)column.length, (const char *)column.bytes,
                         after);
}

void gs_table_code_check(const struct gs_table_code *code, const struct gs_schema_table *table,
                         struct gs_schema_folder *folder) {
    const bool is_named = gs_table_code_names(code, table->name);
    for (const struct gs_table_place *call = code->calls; table->key.line > 0 && call != NULL; call = call->next) {
        if (looks_up_ids(call, table, is_named) && !is_accepted(call)) {
            report(call, folder, table->path, table->key.line,
                   "uses the ids, which are the positions of the rows and differ from", table->key.name,
                   "; name it id if it is the key, or else add a column id, or read ctx.data(NAME, \"*\")");
            break;
        }
    }
    for (const struct gs_schema_bits *bits = table->bits; bits != NULL; bits = bits->next) {
        for (const struct gs_table_place *each = code->conditions; each != NULL; each = each->next) {
            if (gs_slice_compare(each->name, bits->name) == 0 && tests_cell(each) && !is_accepted(each)) {
                report(each, folder, table->path, bits->line, "has a condition on the 0 and 1 of", bits->name,
                       ", but 0 is true in Lua; write true and false, or end its name with :boolean or :integer");
                break;
            }
        }
    }
}

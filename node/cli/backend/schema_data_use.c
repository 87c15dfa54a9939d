#include "node/cli/backend/schema_data_use.h"

#include "node/base/items.h"
#include "node/script/tokens.h"

#include <string.h>

enum { SEARCHES_MAX = 1000 }; /* in one source, because each reads all of it */
/* The signs of an unclear use: the code names the table, computes a table's name, or looks up ids in an unknown one. */
enum { NAMES = 1, COMPUTES = 2, LOOKS_UP = 4 };

struct code {
    const struct gs_token *tokens;
    size_t count;
    struct gs_slice context, arguments; /* the parameters of `run`, if the source defines it */
    uint32_t searches, signs;
    bool defines_data; /* one of the action's sources defines a function of that name */
};

/* An index before the first token wraps around, and yields an empty token as well. */
static struct gs_token at(const struct code *code, size_t index) {
    return index < code->count ? code->tokens[index] : (struct gs_token){0};
}

static bool is(const struct code *code, size_t index, const char *text) {
    return gs_slice_is(at(code, index).text, text);
}

static bool is_named(const struct code *code, size_t index, struct gs_slice name) {
    return at(code, index).kind == GS_TOKEN_WORD && gs_slice_compare(at(code, index).text, name) == 0;
}

static bool is_context(const struct code *code, size_t index) {
    return is(code, index, "ctx") || is_named(code, index, code->context);
}

static bool begins_arguments(const struct code *code, size_t index) {
    return is(code, index, "(") || at(code, index).kind == GS_TOKEN_STRING;
}

/* True if the source assigns something that begins with `value` to the name at `index`. If `value` is NULL, true if it
 * calls that name. */
static bool has_use(struct code *code, size_t index, const char *value) {
    bool found = false;
    code->searches++;
    for (size_t i = 0; i < code->count && !found && code->searches <= SEARCHES_MAX; i++) {
        found = is_named(code, i, at(code, index).text) &&
                (value == NULL ? begins_arguments(code, i + 1) : is(code, i + 1, "=") && is(code, i + 2, value));
    }
    return found;
}

/* True if the value that begins at `index` is assigned, perhaps among others, to a name that the source calls. */
static bool is_called_later(struct code *code, size_t index) {
    while (is(code, index - 1, ",") && is(code, index - 3, ".")) {
        index -= 4; /* the tokens of an earlier value, such as `ctx.read,` */
    }
    bool is_called = false;
    for (size_t name = index - 2; is(code, index - 1, "=") && !is_called; name -= 2) {
        is_called = has_use(code, name, NULL);
        if (!is(code, name - 1, ",") || code->searches > SEARCHES_MAX) {
            break;
        }
    }
    return is_called;
}

/* Classifies an access to the member `data` of the value that ends at `owner`. `next` is the token after it. */
static enum gs_data_use classify(struct code *code, size_t owner, size_t next) {
    const bool is_indexed = is(code, next, ".") || is(code, next, "[") || is(code, next, ":");
    if (is_indexed || is(code, next, "=") || is(code, owner - 1, "function")) {
        return GS_DATA_UNUSED;
    }
    if (is_context(code, owner)) {
        return GS_DATA_USED;
    }
    if (begins_arguments(code, next)) {
        const bool is_own_table = (is(code, owner, ")") && is(code, owner - 3, "require")) ||
                                  has_use(code, owner, "require") || has_use(code, owner, "{");
        return code->defines_data && is_own_table ? GS_DATA_UNUSED : GS_DATA_USED;
    }
    if (is(code, owner, "args") || is(code, owner, "event") || is_named(code, owner, code->arguments) ||
        (is(code, owner - 2, "value") && is(code, owner - 1, "="))) {
        return GS_DATA_UNUSED;
    }
    return is_called_later(code, owner) ? GS_DATA_USED : GS_DATA_MAYBE_USED;
}

static enum gs_data_use classify_token(struct code *code, size_t i) {
    if (is(code, i, ".") && is(code, i + 1, "data")) {
        return classify(code, i - 1, i + 2);
    }
    if (is(code, i, "[") && gs_slice_is(gs_token_plain_text(at(code, i + 1)), "data") && is(code, i + 2, "]")) {
        return classify(code, i - 1, i + 3);
    }
    return is(code, i, "[") && is_context(code, i - 1) ? GS_DATA_MAYBE_USED : GS_DATA_UNUSED;
}

/* True if the subscript that begins at `index` has a length or a random number, or is a counter. */
static bool is_position(struct code *code, size_t index) {
    bool found = false;
    code->searches++;
    for (size_t i = 0; i < code->count && !found && code->searches <= SEARCHES_MAX; i++) {
        found = is_named(code, i, at(code, index).text) && is(code, i + 1, "=") &&
                (is(code, i - 1, "for") || is(code, i + 4, "random") ||
                 (is_named(code, i + 2, at(code, i).text) && is(code, i + 3, "+")));
    }
    for (size_t i = index; i < code->count && !found && !is(code, i, "]") && !is(code, i, "["); i++) {
        found = is(code, i, "#") || is(code, i, "random");
    }
    return found;
}

/* Returns the index of the name that an assignment on the same line gives to the value at `first`, or 0. */
static size_t find_variable(const struct code *code, size_t first) {
    size_t i = first - 1, commas = 0;
    int depth = 0;
    for (; depth >= 0 && at(code, i).line == at(code, first).line && !is(code, i, "="); i--) {
        depth += is(code, i, ")") + is(code, i, "}") - is(code, i, "(") - is(code, i, "{");
        commas += depth == 0 && is(code, i, ",");
    }
    const bool is_value = depth == 0 && is(code, i, "=") && (i + 1 == first || is(code, first - 1, ","));
    while (is(code, i - 2, ",")) {
        i -= 2;
    }
    return is_value ? i - 1 + (2 * commas) : 0;
}

/* Classifies the use of the ids of a table, which is the value of the tokens `first` to `last`. */
static enum gs_data_use classify_ids(struct code *code, size_t first, size_t last) {
    if (is(code, last + 1, "[") || is(code, last + 1, ".")) {
        return is(code, last + 1, "[") && is_position(code, last + 2) ? GS_DATA_UNUSED : GS_DATA_USED;
    }
    if (is(code, first - 1, "#") || is(code, first - 2, "ipairs") ||
        (is(code, first - 2, "pairs") && is(code, first - 6, "_"))) {
        return GS_DATA_UNUSED;
    }
    const size_t name = first == last || ++code->searches > SEARCHES_MAX ? 0 : find_variable(code, first);
    if (name == 0) {
        return GS_DATA_MAYBE_USED;
    }
    enum gs_data_use use = is(code, name - 1, "local") ? GS_DATA_UNUSED : GS_DATA_MAYBE_USED;
    for (size_t i = last + 1; i < code->count; i++) {
        if (is_named(code, i, at(code, name).text) && !is(code, i - 1, ".")) {
            const enum gs_data_use found = classify_ids(code, i, i);
            use = found > use ? found : use;
        }
    }
    return use;
}

/* True if the token `i` begins a lookup by id in a function's parameter or result, which may be any table. */
static bool is_indirect_lookup(struct code *code, size_t i) {
    if (!is(code, i, "[") || is(code, i - 2, ".") || is_named(code, i - 1, code->arguments) ||
        is_position(code, i + 1)) {
        return false;
    }
    bool found = is(code, i - 1, ")") && !is(code, i - 2, "}") && !is(code, i - 4, "data") && !is(code, i - 6, "data");
    bool is_parameter = false;
    for (size_t k = 0; k < i && !found && code->searches <= SEARCHES_MAX; k++) {
        is_parameter = is(code, k, "function") || (is_parameter && !is(code, k, ")"));
        const size_t call = is(code, k + 3, ".") ? k + 5 : k + 3;
        found = is_named(code, k, at(code, i - 1).text) &&
                (is_parameter || (is(code, k + 1, "=") && is(code, call, "(") &&
                                  (is_context(code, call + 1) || (call == k + 3 && !is(code, k + 2, "require")))));
    }
    return found;
}

/* Narrows the use of any table, at the token `i` after the context, to the search's question. */
static enum gs_data_use narrow(struct code *code, size_t i, const struct gs_data_search *search) {
    const size_t name = is(code, i + 2, "(") ? i + 3 : i + 2;
    const size_t last = name == i + 2 ? name : is(code, name + 1, ".") ? name + 3 : name + 1;
    const struct gs_slice text = is(code, name + 1, "..") ? (struct gs_slice){0} : gs_token_plain_text(at(code, name));
    const bool is_list = search->question == GS_DATA_IDS && last > name && is(code, last, ",");
    if (is_list || (text.length > 0 && !gs_slice_is(text, search->table))) {
        return GS_DATA_UNUSED;
    }
    const enum gs_data_use use = search->question == GS_DATA_IDS ? classify_ids(code, i - 1, last) : GS_DATA_USED;
    const bool is_unclear = search->question == GS_DATA_IDS && use != GS_DATA_UNUSED && is(code, i + 2, "(");
    code->signs |= !is_unclear ? 0 : text.length > 0 ? NAMES : use == GS_DATA_USED ? COMPUTES | LOOKS_UP : COMPUTES;
    return text.length > 0 || use == GS_DATA_UNUSED ? use : GS_DATA_MAYBE_USED;
}

/* The first argument of `require`, or of another function of the context, is no table's name. */
static bool names_table(const struct code *code, size_t i, const char *table) {
    const bool is_other_name =
        is(code, i - 1, "(") && (is(code, i - 2, "require") || (is(code, i - 3, ".") && is_context(code, i - 4)));
    const struct gs_slice text = gs_token_plain_text(at(code, i));
    const bool is_prefix =
        is(code, i + 1, "..") && text.length > 0 && strncmp(table, (const char *)text.bytes, text.length) == 0;
    return !is_other_name && (is_prefix || gs_slice_is(text, table));
}

static void find_parameters(struct code *code) {
    for (size_t i = 0; i < code->count; i++) {
        if (is(code, i, "(") && ((is(code, i - 2, "function") && is(code, i - 1, "run")) ||
                                 (is(code, i - 3, "run") && is(code, i - 2, "=") && is(code, i - 1, "function")))) {
            code->context = at(code, i + 1).text;
            code->arguments = is(code, i + 2, ",") ? at(code, i + 3).text : (struct gs_slice){0};
        }
    }
}

/* Raises `*use` to that of `source`, and returns its signs. */
static uint32_t scan(struct gs_slice source, const struct gs_data_search *search, bool defines_data,
                     enum gs_data_use *use) {
    struct gs_buffer tokens = {0};
    for (struct gs_token token = {0}; (token = gs_token_next(source, token)).kind != GS_TOKEN_END;) {
        gs_buffer_append(&tokens, &token, sizeof token);
    }
    struct code code = {.tokens = (const void *)tokens.bytes,
                        .count = tokens.length / sizeof *code.tokens,
                        .defines_data = defines_data};
    find_parameters(&code);
    *use = tokens.failed != 0 ? GS_DATA_USED : *use;
    for (size_t i = 0; i < code.count && *use != GS_DATA_USED; i++) {
        enum gs_data_use found = classify_token(&code, i);
        found = found == GS_DATA_USED && search->question != GS_DATA_ANY_TABLE ? narrow(&code, i, search) : found;
        *use = found > *use ? found : *use;
        code.signs |= search->table == NULL || names_table(&code, i, search->table) ? NAMES : 0;
        code.signs |= search->question == GS_DATA_IDS && is_indirect_lookup(&code, i) ? LOOKS_UP : 0;
    }
    gs_buffer_close(&tokens);
    return code.signs;
}

/* Looks for `function M.data(` and `data = function`. */
static bool has_data_function(struct gs_slice source) {
    struct gs_token last[4] = {0};
    const struct code code = {.tokens = last, .count = 4};
    bool found = false;
    do {
        memmove(last, last + 1, 3 * sizeof *last);
        last[3] = gs_token_next(source, last[2]);
        found = (is(&code, 0, "function") && is(&code, 2, ".") && is(&code, 3, "data")) ||
                (is(&code, 1, "data") && is(&code, 2, "=") && is(&code, 3, "function"));
    } while (!found && last[3].kind != GS_TOKEN_END);
    return found;
}

struct gs_data_library {
    struct gs_data_library *next;
    struct gs_slice source;
    bool defines_data;
    struct finding {
        bool is_known;
        uint32_t signs;
        enum gs_data_use use;
    } findings[2]; /* by whether any code of the action defines a function `data` */
};

/* Returns NULL when out of memory. */
static struct gs_data_library *get_library(struct gs_data_search *search, struct gs_slice source) {
    struct gs_data_library *library = search->libraries;
    while (library != NULL && gs_slice_compare(library->source, source) != 0) {
        library = library->next;
    }
    if (library == NULL && (library = gs_arena_alloc(&search->arena, sizeof *library)) != NULL) {
        *library = (struct gs_data_library){
            .next = search->libraries, .source = source, .defines_data = has_data_function(source)};
        search->libraries = library;
    }
    return library;
}

enum gs_data_use gs_data_use_find(struct gs_data_search *search, struct gs_slice action) {
    enum gs_data_use use = GS_DATA_UNUSED;
    bool defines_data = has_data_function(gs_map_text(action, "source"));
    for (struct gs_items lib = gs_items_of(gs_map_get(action, "lib")); !defines_data && gs_items_next(&lib);) {
        const struct gs_data_library *library = get_library(search, gs_item_text(lib.value));
        if (library == NULL) {
            return GS_DATA_USED;
        }
        defines_data = library->defines_data;
    }
    uint32_t signs = scan(gs_map_text(action, "source"), search, defines_data, &use);
    for (struct gs_items lib = gs_items_of(gs_map_get(action, "lib")); use != GS_DATA_USED && gs_items_next(&lib);) {
        struct gs_data_library *library = get_library(search, gs_item_text(lib.value));
        if (library == NULL) {
            return GS_DATA_USED;
        }
        struct finding *finding = &library->findings[defines_data];
        if (!finding->is_known) {
            finding->is_known = true;
            finding->signs = scan(library->source, search, defines_data, &finding->use);
        }
        use = finding->use > use ? finding->use : use;
        signs |= finding->signs;
    }
    use = use == GS_DATA_MAYBE_USED && (signs & NAMES) != 0 && (signs & LOOKS_UP) != 0 ? GS_DATA_USED : use;
    return use == GS_DATA_MAYBE_USED && (signs & (NAMES | COMPUTES)) == 0 ? GS_DATA_UNUSED : use;
}

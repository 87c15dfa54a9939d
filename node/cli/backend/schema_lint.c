#include "node/cli/backend/schema_lint.h"

#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/cli/backend/schema_catalog.h"
#include "node/cli/backend/schema_location.h"
#include "node/cli/backend/schema_type_lint.h"
#include "node/model/action.h"
#include "node/script/analysis/lint.h"
#include "node/service/actions/analysis.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

struct linter {
    const char *directory;
    struct gs_schema_folder *folder;
    const struct gs_schema_folder *kept;
    struct gs_analysis *request; /* NULL for a directory */
    struct gs_problem *problem;  /* of a request */
    struct gs_scripts *scripts;
    struct gs_lint_cache cache;
    struct gs_lint_catalog catalog;
    struct gs_arena arena; /* of the current file */
};

static bool lists_action(const struct gs_schema_folder *folder, struct gs_slice name) {
    for (uint32_t i = 0; folder != NULL && i < folder->count; i++) {
        if (folder->files[i].kind == GS_FILE_ACTION && gs_slice_is(name, folder->files[i].name)) {
            return true;
        }
    }
    return false;
}

/* A single action may name anything, because its request cannot bring other definitions along. */
static bool is_in_manifest(const struct gs_analysis *request, const char *kind, struct gs_slice name) {
    return request != NULL && (request->manifest.length == 0 ||
                               gs_items_find(gs_map_get(gs_map_get(request->manifest, "own"), kind), name).length > 0 ||
                               gs_items_find(gs_map_get(gs_map_get(request->manifest, "kept"), kind), name).length > 0);
}

static bool has_action(const void *context, struct gs_slice name) {
    const struct linter *linter = context;
    return lists_action(linter->folder, name) || lists_action(linter->kept, name) ||
           is_in_manifest(linter->request, "actions", name);
}

/* A member of a nested map, such as "stats.attack", may be in the column "stats". The columns of a table without a file
 * or without rows are unknown. */
static bool has_column(const void *context, struct gs_slice name, struct gs_slice column) {
    const struct linter *linter = context;
    const struct gs_schema_folder *folder = linter->folder;
    for (uint32_t i = 0; i < folder->table_count; i++) {
        const struct gs_schema_table *table = &folder->tables[i];
        bool has = column.length == 0 || gs_slice_is(column, "*") || table->error != NULL ||
                   gs_items_of(table->columns).left == 0;
        if (!gs_slice_is(name, table->name)) {
            continue;
        }
        for (struct gs_items each = gs_items_of(table->columns); !has && gs_items_next(&each);) {
            const struct gs_slice text = gs_item_text(each.value);
            const bool is_outer = text.length < column.length && column.bytes[text.length] == '.';
            has = gs_slice_compare(text, gs_slice_make(column.bytes, is_outer ? text.length : column.length)) == 0;
        }
        return has;
    }
    char text[NAME_MAX + 1];
    (void)snprintf(text, sizeof text, "%.*s", (int)name.length, (const char *)name.bytes);
    return (linter->kept != NULL && gs_schema_folder_find_table(linter->kept, text) != NULL) ||
           is_in_manifest(linter->request, "tables", name);
}

/* A type needs no schema, so this must not match two deliberate names. Those tend to be short (chat, cheat), or to
 * differ in a digit, the first letter (quests, guests) or the end (player, players). */
static bool is_misspelling(const char *a, const char *b) {
    enum { SWAP_LENGTH_MIN = 4, EDIT_LENGTH_MIN = 6 };
    if (strlen(a) < strlen(b)) {
        return is_misspelling(b, a);
    }
    size_t at = 0;
    while (b[at] != '\0' && a[at] == b[at]) {
        at++;
    }
    if (b[at] == '\0' || a[at + 1] == '\0' || isdigit((unsigned char)a[at]) || isdigit((unsigned char)b[at])) {
        return false;
    }
    if (a[at] == b[at + 1] && a[at + 1] == b[at] && strcmp(a + at + 2, b + at + 2) == 0) {
        return strlen(a) >= SWAP_LENGTH_MIN;
    }
    return at > 0 && strlen(a) >= EDIT_LENGTH_MIN &&
           (strcmp(a + at + 1, b + at) == 0 || strcmp(a + at + 1, b + at + 1) == 0);
}

static const char *correct_type(const void *context, struct gs_slice name) {
    const struct gs_schema_folder *folder = ((const struct linter *)context)->folder;
    const char *similar = NULL;
    char text[NAME_MAX + 1];
    (void)snprintf(text, sizeof text, "%.*s", (int)name.length, (const char *)name.bytes);
    for (uint32_t i = 0; i < folder->count && folder->files[i].kind == GS_FILE_TYPE; i++) {
        const char *type = folder->files[i].name;
        if (strcmp(type, text) == 0) {
            return NULL;
        }
        similar = strcasecmp(type, text) == 0 || is_misspelling(type, text) ? type : similar;
    }
    return similar;
}

static double magnitude_of(struct gs_slice number) {
    struct gs_reader reader;
    gs_reader_init(&reader, number.bytes, number.length);
    const double value =
        gs_value_kind(number) == GS_KIND_DOUBLE ? gs_read_double(&reader) : (double)gs_read_int(&reader);
    return reader.error != 0 ? GS_LINT_BOUND_MAX : value < 0 ? -value : value;
}

/* Returns 0 unless the argument is a number with bounds. */
static double range_of(const struct gs_schema_field *rule) {
    if (rule->min.length == 0 || rule->max.length == 0) {
        return 0;
    }
    const double low = magnitude_of(rule->min);
    const double high = magnitude_of(rule->max);
    return low > high ? low : high;
}

/* Returns what is unsafe about an argument that players pass, or NULL. */
static const char *find_mistake(const struct gs_declaration *declaration, const struct gs_lint_argument *use) {
    const struct gs_schema_field *rule = &declaration->rule;
    if (declaration->kinds != 0) {
        return declaration->is_closed || declaration->items != NULL || use->is_inspected
                   ? NULL
                   : "has no \"items\" and no \"members\", so a player can put anything into it";
    }
    if (rule->value == GS_SCHEMA_ANY) {
        return use->is_inspected
                   ? NULL
                   : "has no \"value\", so a player can pass anything; declare its type, with \"min\" and "
                     "\"max\" for a number, or test it with type()";
    }
    if (rule->value != GS_SCHEMA_INTEGER && rule->value != GS_SCHEMA_NUMBER) {
        return NULL;
    }
    if (rule->max.length == 0) {
        return rule->min.length == 0
                   ? "has no \"min\" and no \"max\", so a player can pass a negative number, or one that wraps around"
                   : "has no \"max\", so a player can pass a number that wraps around in a product";
    }
    return rule->min.length == 0 ? "has no \"min\", so a player can pass a negative number" : NULL;
}

/* Reports a finding about the member of a definition at `pointer`. An error ends a request with GS_EINVAL. */
static int report_member(struct linter *linter, const struct gs_schema_file *file, struct gs_slice pointer,
                         bool is_error, const char *text) {
    struct gs_schema_folder *folder = linter->folder;
    char path[PATH_MAX];
    if (linter->request != NULL) {
        (void)snprintf(path, sizeof path, "%.*s", (int)pointer.length, (const char *)pointer.bytes);
        return is_error ? gs_problem_set(linter->problem, GS_EINVAL, path, "%s", text) : 0;
    }
    (void)gs_schema_folder_path(linter->directory, file->kind, gs_characters_of(file->name), ".json", path, NULL);
    gs_schema_folder_say(folder, is_error ? &folder->errors : &folder->traps, "%s:%lu: %s", path,
                         gs_schema_locate_member(path, pointer), text);
    return 0;
}

/* The same for a line of code. */
static int report_line(struct linter *linter, const struct gs_schema_file *file,
                       const struct gs_lint_finding *finding) {
    struct gs_schema_folder *folder = linter->folder;
    const bool is_library = finding->library.length > 0;
    const struct gs_slice name = is_library ? finding->library : gs_characters_of(file->name);
    char path[PATH_MAX];
    if (linter->request == NULL) {
        (void)gs_schema_folder_path(linter->directory, is_library ? GS_FILE_LIBRARY : file->kind, name,
                                    file->has_inline_check ? ".json" : ".lua", path, NULL);
        gs_schema_folder_say(folder, finding->is_error ? &folder->errors : &folder->traps, "%s%s%d: %s", path,
                             file->has_inline_check ? ", /check, line " : ":", finding->line, finding->text);
        return 0;
    }
    if (!finding->is_error) {
        return 0;
    }
    linter->request->line = (uint32_t)finding->line;
    (void)snprintf(path, sizeof path, "/lib/%.*s", (int)name.length, (const char *)name.bytes);
    return is_library ? gs_problem_set(linter->problem, GS_EINVAL, path, "library \"%s\", line %d: %s",
                                       path + strlen("/lib/"), finding->line, finding->text)
                      : gs_problem_set(linter->problem, GS_EINVAL, file->kind == GS_FILE_ACTION ? "/source" : "/check",
                                       "line %d: %s", finding->line, finding->text);
}

static int lint_declaration(struct linter *linter, const struct gs_schema_file *file, struct gs_buffer *pointer,
                            const struct gs_declaration *declaration, const struct gs_lint_argument *use) {
    const char *mistake = find_mistake(declaration, use);
    const size_t length = pointer->length;
    int error = 0;
    if (mistake != NULL || use->magnitude >= GS_LINT_BOUND_MAX) { /* An id may need such a range. */
        char text[PATH_MAX];
        (void)snprintf(text, sizeof text, "the argument %.*s %s", (int)use->path.length, (const char *)use->path.bytes,
                       mistake != NULL
                           ? mistake
                           : "has such a wide range that a product can wrap around; narrow \"min\" and \"max\"");
        error = report_member(linter, file, gs_contents_of(pointer), mistake != NULL, text);
    }
    for (uint32_t i = 0; i <= declaration->count && error == 0; i++) {
        const struct gs_declaration *part = i < declaration->count ? &declaration->members[i] : declaration->items;
        if (part == NULL) {
            break;
        }
        gs_buffer_text(pointer, use->path.bytes != NULL && declaration->members != NULL ? "/members" : "");
        gs_path_write(&(struct gs_path){.depth = 1, .names = &part->rule.declared}, pointer);
        error = lint_declaration(linter, file, pointer, part, i < declaration->count ? &use->members[i] : use->items);
        pointer->length = length;
    }
    return error;
}

static int lint_declarations(struct linter *linter, const struct gs_schema_file *file,
                             const struct gs_declaration *root, const struct gs_lint *lint) {
    if (root->kinds == 0 && lint->uses_arguments) {
        return report_member(
            linter, file, gs_characters_of("/players"), true,
            "the action uses its arguments but has no \"args\", so a player can pass anything; declare "
            "each argument, with \"min\" and \"max\" for a number");
    }
    struct gs_buffer pointer = {0};
    gs_buffer_text(&pointer, "/args");
    const int error = root->kinds != 0 ? lint_declaration(linter, file, &pointer, root, &lint->arguments) : 0;
    gs_buffer_close(&pointer);
    return error;
}

/* Completes an argument that has its path. Only the numbers of players are suspected of wrapping around. */
static void describe(const struct gs_declaration *declaration, bool is_for_players, struct gs_arena *arena,
                     struct gs_lint_argument *argument) {
    const uint32_t count = declaration->count;
    argument->name = declaration->rule.declared;
    argument->magnitude = is_for_players ? range_of(&declaration->rule) : 0;
    argument->type = declaration->kinds == GS_DECLARES_OBJECT ? GS_LINT_MAP
                     : declaration->kinds == 0                ? gs_schema_catalog_scalar(&declaration->rule)
                                                              : GS_LINT_UNKNOWN;
    argument->is_required = declaration->rule.required;
    argument->is_closed = declaration->is_closed;
    argument->count = count;
    argument->members = gs_arena_alloc(arena, (count + 1) * sizeof *argument);
    for (uint32_t i = 0; i < count + (declaration->items != NULL); i++) {
        const struct gs_declaration *part = i < count ? &declaration->members[i] : declaration->items;
        const struct gs_slice name = i < count ? part->rule.declared : gs_characters_of("[]");
        const size_t size = argument->path.length + name.length + 2;
        char *path = gs_arena_alloc(arena, size);
        (void)snprintf(path, size, "%.*s%s%.*s", (int)argument->path.length,
                       argument->path.length > 0 ? (const char *)argument->path.bytes : "",
                       i < count && argument->path.length > 0 ? "." : "", (int)name.length, (const char *)name.bytes);
        argument->members[i] = (struct gs_lint_argument){.path = gs_characters_of(path)};
        argument->items = i < count ? NULL : &argument->members[i];
        describe(part, is_for_players, arena, &argument->members[i]);
    }
}

static int lint_source(struct linter *linter, const struct gs_schema_file *file, struct gs_lint *lint) {
    static const struct gs_lint_finding incomplete = {
        .line = 1,
        .text = "the analysis is incomplete, because it has reached its limit of work; simplify the code, or add \"-- "
                "strict: accept\" to this line"};
    lint->catalog = &linter->catalog;
    int error = gs_script_lint(linter->scripts, lint, &linter->arena);
    for (uint32_t i = 0; i < lint->finding_count + lint->is_incomplete && error == 0; i++) {
        error = report_line(linter, file, i < lint->finding_count ? &lint->findings[i] : &incomplete);
    }
    return error;
}

static int lint_action(struct linter *linter, const struct gs_schema_file *file) {
    static const enum gs_lint_keys keys[] = {[GS_ACTION_KEYS_UNDECLARED] = GS_LINT_KEYS_UNDECLARED,
                                             [GS_ACTION_KEYS_STRING] = GS_LINT_KEYS_STRING,
                                             [GS_ACTION_KEYS_INTEGER] = GS_LINT_KEYS_INTEGER};
    struct gs_action_definition action;
    struct gs_problem problem = {0};
    if (gs_action_definition_read(file->definition, &linter->arena, &action, &problem) != 0) {
        return 0;
    }
    struct gs_lint lint = {.source = action.source,
                           .libraries = action.lib,
                           .cache = &linter->cache,
                           .is_action = true,
                           .keys = keys[action.keys],
                           .has_action = has_action,
                           .correct_type = correct_type,
                           .has_column = has_column,
                           .context = linter};
    describe(&action.arguments, action.players, &linter->arena, &lint.arguments);
    const int error = lint_source(linter, file, &lint);
    return error != 0 || !action.players || lint.accepts_arguments
               ? error
               : lint_declarations(linter, file, &action.arguments, &lint);
}

static int lint_file(struct linter *linter, const struct gs_schema_file *file) {
    if (file->kind == GS_FILE_ACTION) {
        return file->error == NULL ? lint_action(linter, file) : 0;
    }
    struct gs_lint check = {.source = gs_map_text(file->definition, "check"),
                            .checked_type = gs_characters_of(file->name)};
    const int error = check.source.length > 0 ? lint_source(linter, file, &check) : 0;
    if (error != 0 || linter->request != NULL) {
        return error;
    }
    gs_schema_type_lint(linter->directory, file, linter->folder);
    return 0;
}

static int lint_folder(struct linter *linter) {
    struct gs_analysis *request = linter->request;
    int error = gs_scripts_open(NULL, &linter->scripts);
    if (error == 0) {
        gs_schema_catalog_make(linter->folder, linter->kept, &linter->cache.arena, &linter->catalog);
    }
    if (error == 0 && request != NULL) {
        gs_scripts_set_clock(linter->scripts, gs_busy_us);
    }
    for (uint32_t i = 0; i < linter->folder->count && error == 0; i++) {
        if (request != NULL) {
            request->failed = i;
        }
        if (request == NULL || (request->items[i].is_new && gs_mono_ms() < request->end_mono_ms)) {
            error = lint_file(linter, &linter->folder->files[i]);
        }
        gs_arena_close(&linter->arena);
    }
    gs_arena_close(&linter->cache.arena);
    gs_scripts_close(linter->scripts);
    return error;
}

int gs_schema_lint(const char *directory, const struct gs_schema_folder *kept, struct gs_schema_folder *folder) {
    return lint_folder(&(struct linter){.directory = directory, .folder = folder, .kept = kept});
}

int gs_schema_lint_request(struct gs_analysis *analysis, struct gs_problem *problem) {
    struct gs_schema_folder folder = {0};
    for (uint32_t i = 0; i < analysis->count; i++) {
        const struct gs_analyzed *item = &analysis->items[i];
        gs_schema_folder_add(&folder, item->is_action ? GS_FILE_ACTION : GS_FILE_TYPE, item->name, item->definition);
    }
    int error = lint_folder(&(struct linter){.folder = &folder, .request = analysis, .problem = problem});
    gs_schema_folder_close(&folder);
    return error == GS_ENOMEM ? gs_problem_set(problem, error, NULL, "%s", gs_error_message(error)) : error;
}

#include "node/cli/schema_lint.h"

#include "node/cli/items.h"
#include "node/cli/schema_location.h"
#include "node/model/action.h"
#include "node/script/lint.h"

#include <stdio.h>

/* Beyond this, a factor of 10,000 makes a 64-bit integer wrap around. */
static const double bound_max = 1e15;

struct linter {
    const char *directory;
    struct gs_schema_folder *folder;
    struct gs_scripts *scripts;
    struct gs_arena arena; /* of the current file */
};

static bool has_action(const void *context, struct gs_slice name) {
    const struct gs_schema_folder *folder = context;
    for (uint32_t i = 0; i < folder->count; i++) {
        if (folder->files[i].kind == GS_FILE_ACTION && gs_slice_is(name, folder->files[i].name)) {
            return true;
        }
    }
    return false;
}

static double magnitude_of(struct gs_slice number) {
    struct gs_reader reader;
    gs_reader_init(&reader, number.bytes, number.length);
    const double value =
        gs_value_kind(number) == GS_KIND_DOUBLE ? gs_read_double(&reader) : (double)gs_read_int(&reader);
    return reader.error != 0 ? bound_max : value < 0 ? -value : value;
}

/* Returns 0 unless the argument is a number with narrow bounds. */
static double range_of(const struct gs_schema_field *rule) {
    if (rule->min.length == 0 || rule->max.length == 0) {
        return 0;
    }
    const double low = magnitude_of(rule->min);
    const double high = magnitude_of(rule->max);
    return low >= bound_max || high >= bound_max ? 0 : low > high ? low : high;
}

/* Returns what is unsafe about an argument that players pass, or NULL. */
static const char *find_trap(const struct gs_schema_field *rule, const struct gs_lint_argument *use) {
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
    if (rule->min.length == 0) {
        return "has no \"min\", so a player can pass a negative number";
    }
    return magnitude_of(rule->min) >= bound_max || magnitude_of(rule->max) >= bound_max
               ? "has such a wide range that a product can wrap around; narrow \"min\" and \"max\""
               : NULL;
}

static int lint_declarations(struct linter *linter, const struct gs_schema_file *file, const struct gs_schema *rules,
                             const struct gs_lint *lint) {
    struct gs_schema_folder *folder = linter->folder;
    char path[PATH_MAX];
    if (gs_schema_folder_path(linter->directory, file->kind, gs_characters_of(file->name), ".json", path, NULL) != 0) {
        return 0;
    }
    if (!lint->declares_arguments && lint->uses_arguments) {
        return gs_schema_folder_say(folder, &folder->traps,
                                    "%s:%lu: the action uses its arguments but has no \"args\", so a player can pass "
                                    "anything; declare each argument, with \"min\" and \"max\" for a number",
                                    path, gs_schema_locate_member(path, gs_characters_of("/players")));
    }
    int error = 0;
    for (uint32_t i = 0; i < rules->count && error == 0; i++) {
        const struct gs_slice names[] = {gs_characters_of("args"), rules->fields[i].declared};
        const char *trap = find_trap(&rules->fields[i], &lint->arguments[i]);
        if (trap != NULL) {
            struct gs_buffer pointer = {0};
            gs_path_write(&(struct gs_path){.depth = 2, .names = names}, &pointer);
            error = gs_schema_folder_say(folder, &folder->traps, "%s:%lu: the argument %.*s %s", path,
                                         gs_schema_locate_member(path, gs_contents_of(&pointer)), (int)names[1].length,
                                         (const char *)names[1].bytes, trap);
            gs_buffer_close(&pointer);
        }
    }
    return error;
}

static int lint_source(struct linter *linter, const struct gs_schema_file *file, struct gs_lint *lint) {
    struct gs_schema_folder *folder = linter->folder;
    int error = gs_script_lint(linter->scripts, lint, &linter->arena);
    for (uint32_t i = 0; i < lint->finding_count && error == 0; i++) {
        const struct gs_lint_finding *finding = &lint->findings[i];
        const bool is_library = finding->library.length > 0;
        char path[PATH_MAX];
        if (gs_schema_folder_path(linter->directory, is_library ? GS_FILE_LIBRARY : file->kind,
                                  is_library ? finding->library : gs_characters_of(file->name),
                                  file->has_inline_check ? ".json" : ".lua", path, NULL) == 0) {
            error =
                gs_schema_folder_say(folder, &folder->traps, "%s%s%d: %s", path,
                                     file->has_inline_check ? ", /check, line " : ":", finding->line, finding->text);
        }
    }
    return error;
}

static int lint_action(struct linter *linter, const struct gs_schema_file *file) {
    struct gs_action_definition action;
    struct gs_lint_argument arguments[GS_ACTION_DECLARATIONS_MAX];
    struct gs_problem problem = {0};
    int error = gs_action_definition_read(file->definition, &linter->arena, &action, &problem);
    if (error != 0) {
        return error == GS_ENOMEM ? error : 0;
    }
    for (uint32_t i = 0; i < action.arguments.count; i++) {
        const struct gs_schema_field *rule = &action.arguments.fields[i];
        arguments[i] = (struct gs_lint_argument){rule->declared, action.players ? range_of(rule) : 0, false};
    }
    struct gs_lint lint = {.source = action.source,
                           .libraries = action.lib,
                           .is_action = true,
                           .declares_arguments = action.args.length > 0,
                           .arguments = arguments,
                           .argument_count = action.arguments.count,
                           .has_action = has_action,
                           .context = linter->folder};
    error = lint_source(linter, file, &lint);
    return error != 0 || !action.players ? error : lint_declarations(linter, file, &action.arguments, &lint);
}

int gs_schema_lint(const char *directory, struct gs_schema_folder *folder) {
    struct linter linter = {.directory = directory, .folder = folder};
    int error = gs_scripts_open(NULL, &linter.scripts);
    for (uint32_t i = 0; i < folder->count && error == 0; i++) {
        const struct gs_schema_file *file = &folder->files[i];
        struct gs_lint check = {.source = gs_map_text(file->definition, "check")};
        if (file->error == NULL && file->kind == GS_FILE_ACTION) {
            error = lint_action(&linter, file);
        } else if (check.source.length > 0) {
            error = lint_source(&linter, file, &check);
        }
        gs_arena_close(&linter.arena);
    }
    gs_scripts_close(linter.scripts);
    return error;
}

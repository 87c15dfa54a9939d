#include "node/cli/import_export/import_warnings.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"

#include <globalstate/json.h>

#include <stdio.h>
#include <string.h>

/* Consumes the next significant character and returns it in lowercase; -1 at the end. */
static int take_letter(struct gs_slice *name) {
    while (name->length > 0) {
        const uint8_t byte = name->bytes[0];
        *name = gs_slice_make(name->bytes + 1, name->length - 1);
        if (byte != ' ' && byte != '_' && byte != '-') {
            return byte >= 'A' && byte <= 'Z' ? byte | 32 : byte;
        }
    }
    return -1;
}

bool gs_import_is_alike(struct gs_slice a, struct gs_slice b) {
    for (int letter = 0; letter >= 0;) {
        letter = take_letter(&a);
        if (letter != take_letter(&b)) {
            return false;
        }
    }
    return true;
}

/* Appends a number as the node will return it: 1.10 loses a zero, and a long fraction loses digits. */
static void write_stored(struct gs_slice json, struct gs_buffer *out) {
    struct gs_buffer value = {0};
    struct gs_problem ignored = {0};
    if (gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &value, &ignored) == 0) {
        gs_json_write(gs_slice_make(value.bytes, value.length), out);
    }
    gs_buffer_close(&value);
}

void gs_import_warnings_see_value(struct gs_import_warnings *warnings, const struct gs_sheet_column *column,
                                  const struct gs_sheet_cell *cell, struct gs_slice json, uint64_t line) {
    const bool is_date = column->kind == GS_SHEET_DATE; /* always a guess, because a schema cannot declare dates */
    const bool is_guess =
        is_date || (column->is_guessed && (column->kind == GS_SHEET_NUMBER || column->kind == GS_SHEET_SWITCH));
    if (!is_guess || cell->kind != GS_SHEET_TYPED || cell->text.bytes[0] == '\'' || gs_slice_is(json, "null")) {
        return;
    }
    struct gs_buffer stored = {0};
    if (is_date) {
        json = gs_slice_make(json.bytes + 1, json.length - 2);
    } else if (memchr(json.bytes, '.', json.length) != NULL) {
        write_stored(json, &stored);
        json = stored.length > 0 ? gs_slice_make(stored.bytes, stored.length) : json;
    }
    bool is_same = column->kind == GS_SHEET_SWITCH ? gs_import_is_alike(json, cell->text)
                                                   : gs_slice_compare(json, cell->text) == 0;
    warnings->rewritten += is_same ? 0 : 1;
    if (!is_same && warnings->rewritten == 1) {
        gs_buffer_printf(&warnings->example, "%.*s (line %llu) becomes %.*s", (int)cell->text.length,
                         (const char *)cell->text.bytes, (unsigned long long)line, (int)json.length,
                         (const char *)json.bytes);
    }
    gs_buffer_close(&stored);
}

/* True if the declared path begins with `path`; unless `is_exact`, in any spelling. */
static bool begins_with(const struct gs_schema_field *field, const struct gs_path *path, bool is_exact) {
    bool begins = field->path.depth >= path->depth;
    for (uint32_t i = 0; begins && i < path->depth; i++) {
        const struct gs_slice name = i == 0 && field->rename != NULL ? field->declared : field->path.names[i];
        begins = gs_slice_is(name, "*") ||
                 (i == 0 && field->rename != NULL && gs_rename_has(field->rename, path->names[0])) ||
                 (is_exact ? gs_slice_compare(name, path->names[i]) == 0 : gs_import_is_alike(name, path->names[i]));
    }
    return begins;
}

/* Returns true if the schema declares the path or a field below it. Otherwise warns if the path almost matches one. */
static bool check_path(struct gs_import_warnings *warnings, const struct gs_schema *schema,
                       const struct gs_path *path) {
    for (uint32_t i = 0; i < schema->count; i++) {
        if (begins_with(&schema->fields[i], path, true)) {
            return true;
        }
    }
    uint32_t at = 0;
    while (at < schema->count && !begins_with(&schema->fields[at], path, false)) {
        at++;
    }
    if (at < warnings->missed.length && warnings->missed.bytes[at] == 0) {
        warnings->missed.bytes[at] = 1;
        gs_path_write(path, &warnings->keys);
        gs_buffer_text(&warnings->keys, " does not match the schema's field ");
        gs_path_write(&schema->fields[at].path, &warnings->keys);
        gs_buffer_byte(&warnings->keys, '\0');
    }
    return false;
}

/* `names` has the `depth` names of the value's path. */
static void check_keys(struct gs_import_warnings *warnings, const struct gs_schema *schema,
                       struct gs_slice names[GS_PATH_DEPTH_MAX], uint32_t depth, struct gs_slice value) {
    if (depth == GS_PATH_DEPTH_MAX || gs_value_kind(value) != GS_KIND_MAP) {
        return;
    }
    for (struct gs_items member = gs_items_of(value); gs_items_next(&member);) {
        names[depth] = member.name;
        if (check_path(warnings, schema, &(struct gs_path){.depth = depth + 1, .names = names})) {
            check_keys(warnings, schema, names, depth + 1, member.value);
        }
    }
}

void gs_import_warnings_see_keys(struct gs_import_warnings *warnings, const struct gs_schema *schema,
                                 struct gs_slice pointer, struct gs_slice json) {
    if (schema == NULL || (warnings->has_checked_path && json.bytes[0] != '{')) {
        return;
    }
    for (uint32_t i = 0; !warnings->has_checked_path && i < schema->count; i++) {
        gs_buffer_byte(&warnings->missed, 0);
    }
    warnings->has_checked_path = true;
    struct gs_arena arena = {0};
    struct gs_buffer value = {0};
    struct gs_problem ignored = {0};
    struct gs_path path;
    if (gs_path_parse(pointer, &arena, &path) == 0 && path.depth <= GS_PATH_DEPTH_MAX &&
        check_path(warnings, schema, &path) &&
        gs_json_parse((const char *)json.bytes, json.length, GS_VALUE_DEPTH_MAX, &value, &ignored) == 0) {
        struct gs_slice names[GS_PATH_DEPTH_MAX];
        memcpy(names, path.names, path.depth * sizeof *names);
        check_keys(warnings, schema, names, path.depth, gs_slice_make(value.bytes, value.length));
    }
    gs_buffer_close(&value);
    gs_arena_close(&arena);
}

void gs_import_warnings_print(const struct gs_import_warnings *warnings, const char *column) {
    if (warnings->example.length > 0) {
        gs_print_to(stderr,
                    "warning: column \"%s\": %.*s (rewritten cells: %llu); --text '%s' imports them unchanged\n",
                    column, (int)warnings->example.length, (const char *)warnings->example.bytes,
                    (unsigned long long)warnings->rewritten, column);
    }
    for (size_t at = 0; at < warnings->keys.length;) {
        const char *text = (const char *)warnings->keys.bytes + at;
        gs_print_to(stderr, "warning: %s; to write that field, correct the name in the file\n", text);
        at += strlen(text) + 1;
    }
}

void gs_import_warnings_close(struct gs_import_warnings *warnings) {
    gs_buffer_close(&warnings->example);
    gs_buffer_close(&warnings->keys);
    gs_buffer_close(&warnings->missed);
}

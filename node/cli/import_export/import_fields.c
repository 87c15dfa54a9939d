#include "node/cli/import_export/import_fields.h"

#include "node/base/items.h"
#include "node/sheet/layout.h"
#include "node/sheet/spelled.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>
#include <globalstate/traits.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

static bool is_word(char c, bool is_first) {
    return ((c | 32) >= 'a' && (c | 32) <= 'z') || c == '_' || (!is_first && ((c >= '0' && c <= '9') || c == '-'));
}

/* "stats.wins", but not "v1.2" or "No." */
static bool is_dotted(const char *name) {
    bool is_first = true;
    bool has_dot = false;
    for (; *name != '\0'; name++) {
        if (*name == '.' && !is_first) {
            has_dot = true;
            is_first = true;
        } else if (!is_word(*name, is_first)) {
            return false;
        } else {
            is_first = false;
        }
    }
    return has_dot && !is_first;
}

void gs_import_pointer(const char *name, bool is_exact, struct gs_buffer *out) {
    if (*name == '/' && !is_exact) {
        gs_buffer_text(out, name);
        return;
    }
    bool dotted = !is_exact && is_dotted(name);
    gs_buffer_byte(out, '/');
    for (; *name != '\0'; name++) {
        if (*name == '~' || *name == '/') {
            gs_buffer_text(out, *name == '~' ? "~0" : "~1");
        } else {
            gs_buffer_byte(out, (uint8_t)(dotted && *name == '.' ? '/' : *name));
        }
    }
}

/* Finds a field in the schema. With `may_differ`, a similar name also matches, and is replaced by the field's name. */
static const struct gs_schema_field *find(const struct gs_schema *schema, struct gs_buffer *pointer, bool may_differ) {
    struct gs_arena arena = {0};
    struct gs_path path = {0};
    const struct gs_schema_field *found = NULL;
    if (gs_path_parse(gs_slice_make(pointer->bytes, pointer->length - 1), &arena, &path) == 0) {
        found = gs_schema_find(schema, &path);
    }
    struct gs_buffer other = {0};
    uint32_t alike = 0;
    for (uint32_t i = 0; may_differ && found == NULL && i < schema->count; i++) {
        struct gs_buffer name = {0};
        gs_path_write(&schema->fields[i].path, &name);
        gs_buffer_byte(&name, '\0');
        if (gs_import_is_alike(gs_slice_make(name.bytes, name.length),
                               gs_slice_make(pointer->bytes, pointer->length))) {
            alike++;
            gs_buffer_close(&other);
            other = name;
            continue;
        }
        gs_buffer_close(&name);
    }
    if (alike == 1) {
        gs_buffer_close(pointer);
        *pointer = other;
        other = (struct gs_buffer){0};
        found = find(schema, pointer, false);
    }
    gs_buffer_close(&other);
    gs_arena_close(&arena);
    return found;
}

/* True if the schema has fields below this one, which is a map then. */
static bool is_above(const struct gs_schema *schema, const struct gs_buffer *pointer) {
    size_t length = pointer->length - 1;
    bool found = false;
    for (uint32_t i = 0; !found && i < schema->count; i++) {
        struct gs_buffer name = {0};
        gs_path_write(&schema->fields[i].path, &name);
        found = name.length > length && memcmp(name.bytes, pointer->bytes, length) == 0 && name.bytes[length] == '/';
        gs_buffer_close(&name);
    }
    return found;
}

static enum gs_sheet_kind kind_of(const struct gs_schema_field *field) {
    static const enum gs_sheet_kind values[] = {
        [GS_SCHEMA_ANY] = GS_SHEET_ANY,         [GS_SCHEMA_STRING] = GS_SHEET_TEXT,
        [GS_SCHEMA_INTEGER] = GS_SHEET_INTEGER, [GS_SCHEMA_NUMBER] = GS_SHEET_NUMBER,
        [GS_SCHEMA_BOOLEAN] = GS_SHEET_SWITCH,
    };
    int type = (int)field->type;
    if (!gs_type_has(type, GS_TRAIT_SETTABLE)) {
        return GS_SHEET_ANY;
    }
    if (gs_type_has(type, GS_TRAIT_NUMERIC)) {
        bool is_integer = gs_type_has(type, GS_TRAIT_INTEGER) || field->value == GS_SCHEMA_INTEGER;
        return is_integer ? GS_SHEET_INTEGER : GS_SHEET_NUMBER;
    }
    if (gs_type_has(type, GS_TRAIT_COLLECTION)) {
        return gs_type_has(type, GS_TRAIT_ELEMENTS) ? GS_SHEET_LIST : GS_SHEET_VALUE;
    }
    return gs_type_has(type, GS_TRAIT_BOOLEAN) ? GS_SHEET_SWITCH : values[field->value];
}

static void apply_schema(struct gs_import_field *field, const struct gs_schema *schema, const struct gs_schema *names,
                         bool is_exact) {
    const struct gs_schema_field *found = schema != NULL ? find(schema, &field->pointer, !is_exact) : NULL;
    if (found == NULL && schema != NULL && is_exact) {
        gs_buffer_append(&field->alike, field->pointer.bytes, field->pointer.length);
        if (find(schema, &field->alike, true) == NULL) {
            gs_buffer_close(&field->alike);
        }
    }
    field->takes_null =
        found == NULL || (gs_type_has((int)found->type, GS_TRAIT_ANY_VALUE) && found->value == GS_SCHEMA_ANY);
    if (found != NULL) {
        field->type = gs_type_name((int)found->type);
        field->shows_list = gs_type_has((int)found->type, GS_TRAIT_MULTI_VALUE);
        field->column.kind = kind_of(found);
        field->left_out =
            gs_type_has((int)found->type, GS_TRAIT_SETTABLE) ? NULL : "counts what was seen, and cannot be set";
    } else if (schema != NULL && is_above(schema, &field->pointer)) {
        field->type = gs_type_name(GS_TYPE_MAP);
        field->column.kind = GS_SHEET_VALUE;
    } else if (schema != NULL && schema->closed) {
        field->left_out = "is no field of the type";
    } else if (names != NULL && !is_exact) {
        found = find(names, &field->pointer, true); /* "Gold" matches an existing /gold */
        field->column.kind = found != NULL ? kind_of(found) : GS_SHEET_ANY;
        field->column.is_likely = true;
    }
}

static bool is_among(const char *const *names, uint32_t count, const char *name) {
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the text after "NAME=" in the column options, or NULL. */
static const char *wish_for(const struct gs_import_column_options *wishes, const char *name) {
    size_t length = strlen(name);
    for (uint32_t i = 0; i < wishes->column_count; i++) {
        if (strncmp(wishes->columns[i], name, length) == 0 && wishes->columns[i][length] == '=') {
            return wishes->columns[i] + length + 1;
        }
    }
    return NULL;
}

static bool is_empty_mark(const struct gs_import_field *field) {
    return field->pointer.length > 0 && strcmp((const char *)field->pointer.bytes, "/" GS_IMPORT_EMPTY) == 0;
}

static void make_field(struct gs_import_field *field, const struct gs_sheet *sheet, uint32_t number,
                       const struct gs_schema *schema, const struct gs_import_column_options *wishes) {
    const char *name = sheet->names[number];
    name += !sheet->is_json && strncmp(name, "'/", 2) == 0; /* it keeps the blanks at the pointer's ends */
    static const char json[] = GS_IMPORT_JSON;
    const char *wish = wish_for(wishes, name);
    size_t length = strlen(name);
    bool is_marked =
        !sheet->is_json && length > sizeof json - 1 && strcmp(name + length - (sizeof json - 1), json) == 0;
    if ((name[0] == '\0' && !sheet->is_json) || (wish != NULL && wish[0] == '\0')) {
        field->left_out = wish == NULL ? "has no name" : "is not wanted";
        return;
    }
    if (wish == NULL && wishes->home != NULL && gs_sheet_is_name(gs_slice_make(name, length), wishes->home)) {
        field->left_out = "names the home region";
        return;
    }
    char *unmarked = strndup(name, length - (is_marked ? sizeof json - 1 : 0));
    gs_import_pointer(wish != NULL ? wish : unmarked, sheet->is_json && wish == NULL, &field->pointer);
    gs_import_pointer(unmarked, sheet->is_json, &field->source);
    free(unmarked);
    gs_buffer_byte(&field->pointer, '\0');
    field->has_names = strcmp((const char *)field->pointer.bytes, "/" GS_IMPORT_NAMES) == 0;
    field->is_notation = is_among((const char *[]){GS_IMPORT_NAMES, GS_IMPORT_TYPES, GS_IMPORT_EXPIRY}, 3,
                                  (const char *)field->pointer.bytes + 1);
    if (is_empty_mark(field) || field->is_notation) {
        return;
    }
    apply_schema(field, schema, wishes->names, sheet->is_json);
    const struct gs_sheet_type type = sheet->is_json ? (struct gs_sheet_type){} : sheet->types[number];
    if (type.kind != GS_SHEET_ANY && (field->column.kind == GS_SHEET_ANY || field->column.is_likely ||
                                      (field->column.kind == GS_SHEET_LIST && type.kind == GS_SHEET_LIST))) {
        gs_sheet_column_declare(&field->column, type);
    }
    if (is_among(wishes->numbers, wishes->number_count, name)) {
        bool is_open = field->column.kind == GS_SHEET_ANY || field->column.is_likely;
        field->column.has_numbers = true;
        field->column.is_likely = false;
        field->column.kind = is_open ? GS_SHEET_NUMBER : field->column.kind;
    }
    field->column.kind = is_marked ? GS_SHEET_VALUE : field->column.kind;
    if (is_among(wishes->texts, wishes->text_count, name)) {
        gs_sheet_column_declare(&field->column, (struct gs_sheet_type){.kind = GS_SHEET_TEXT});
        field->column.is_verbatim = true;
    }
    gs_buffer_text(&field->op, "{\"op\":\"set\",\"path\":");
    gs_json_write_string(field->pointer.bytes, field->pointer.length - 1, &field->op);
    gs_buffer_text(&field->op, ",\"value\":");
}

/* Two columns for the same field are ambiguous. */
static int check_twice(const struct gs_import_fields *fields, uint32_t number, const struct gs_sheet *sheet,
                       struct gs_problem *problem) {
    const struct gs_import_field *field = &fields->fields[number];
    for (uint32_t i = 0; field->left_out == NULL && i < number; i++) {
        const struct gs_import_field *other = &fields->fields[i];
        if (i != sheet->id && other->left_out == NULL &&
            strcmp((const char *)other->pointer.bytes, (const char *)field->pointer.bytes) == 0) {
            return gs_problem_set(
                problem, GS_EINVAL, "",
                "columns %u (\"%s\") and %u (\"%s\") both map to %s; rename one, or skip it with --column 'NAME='",
                i + 1, sheet->names[i], number + 1, sheet->names[number], (const char *)field->pointer.bytes);
        }
    }
    return 0;
}

static bool read_stored(const struct gs_import_field *field, const struct gs_schema *schema, struct gs_arena *arena,
                        struct gs_path *ret_path) {
    return field->left_out == NULL && field->pointer.length > 0 &&
           gs_path_parse(gs_slice_make(field->pointer.bytes, field->pointer.length - 1), arena, ret_path) == 0 &&
           gs_schema_resolve_path(schema, NULL, arena, ret_path) == 0;
}

/* A field that was renamed is shown, and so exported, under both of its names. */
static uint32_t find_twin(const struct gs_import_fields *fields, uint32_t number, const struct gs_schema *schema) {
    struct gs_arena arena = {0};
    struct gs_path path;
    struct gs_path other;
    uint32_t twin = 0;
    bool may_have =
        schema != NULL && schema->rename_count > 0 && read_stored(&fields->fields[number], schema, &arena, &path);
    for (uint32_t i = 0; may_have && twin == 0 && i < number; i++) {
        bool same = read_stored(&fields->fields[i], schema, &arena, &other) && other.depth == path.depth;
        for (uint32_t k = 0; same && k < path.depth; k++) {
            same = gs_slice_compare(path.names[k], other.names[k]) == 0;
        }
        twin = same ? i + 1 : 0;
    }
    gs_arena_close(&arena);
    return twin;
}

static bool overlap(const struct gs_import_fields *fields, uint32_t one, uint32_t other) {
    const struct gs_import_field *a = &fields->fields[one];
    const struct gs_import_field *b = &fields->fields[other];
    const struct gs_buffer *longer = a->pointer.length > b->pointer.length ? &a->pointer : &b->pointer;
    const size_t length = longer == &a->pointer ? b->pointer.length : a->pointer.length;
    return a->twin == other + 1 || b->twin == one + 1 ||
           (length > 0 && longer->bytes[length - 1] == '/' &&
            memcmp(a->pointer.bytes, b->pointer.bytes, length - 1) == 0);
}

int gs_import_fields_follow(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                            const struct gs_schema *schema, const struct gs_import_column_options *wishes,
                            struct gs_problem *problem) {
    fields->schema = schema;
    while (fields->count < sheet->count) {
        gs_array_grow(NULL, &fields->fields, fields->count, &fields->capacity, 16, sizeof *fields->fields);
        uint32_t number = fields->count++;
        fields->fields[number] = (struct gs_import_field){0};
        if (number == sheet->id) {
            continue;
        }
        make_field(&fields->fields[number], sheet, number, schema, wishes);
        int error = check_twice(fields, number, sheet, problem);
        if (error != 0) {
            return error;
        }
        fields->fields[number].twin = find_twin(fields, number, schema);
        for (uint32_t i = 0; i < number; i++) {
            if (overlap(fields, i, number)) {
                fields->fields[i].overlaps = fields->fields[number].overlaps = true;
            }
        }
    }
    return 0;
}

static bool has_value(const struct gs_import_field *field, const struct gs_sheet_cell *cell) {
    const bool is_null = cell->kind == GS_SHEET_JSON && !field->takes_null && gs_slice_is(cell->text, "null");
    return field->left_out == NULL && !is_null && gs_sheet_column_has_value(&field->column, cell);
}

static bool is_gap(const struct gs_import_field *field, const struct gs_sheet *sheet,
                   const struct gs_sheet_cell *cell) {
    return field->op.length > 0 && field->left_out == NULL && !has_value(field, cell) &&
           (!sheet->is_json || cell->kind != GS_SHEET_EMPTY);
}

void gs_import_fields_see(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                          const struct gs_sheet_row *row) {
    for (uint32_t i = 0; !fields->has_gaps && i < row->count && i < fields->count; i++) {
        fields->has_gaps = is_gap(&fields->fields[i], sheet, &row->cells[i]);
    }
    if (sheet->named > 1 && gs_sheet_first_filled(row) == sheet->id && gs_sheet_count_filled(row) == 1) {
        return; /* a heading says nothing about the ids */
    }
    for (uint32_t i = 0; i < row->count && i < fields->count; i++) {
        struct gs_import_field *field = &fields->fields[i];
        gs_sheet_column_see(&field->column, &row->cells[i], row->line);
        gs_sheet_doubts_see(&field->doubts, &field->column, &row->cells[i], sheet->separator, row->line);
        if (sheet->splitter.has_null && field->null_line == 0 && gs_slice_is(row->cells[i].whole, "\\N")) {
            field->null_line = row->line;
        }
    }
}

int gs_import_fields_check_descriptions(const struct gs_import_fields *fields, const struct gs_sheet *sheet,
                                        struct gs_problem *problem) {
    enum { DESCRIPTIONS_MAX = 3 };
    const struct gs_import_field *found = NULL;
    uint64_t line = UINT64_MAX;
    uint64_t evidence = 0;
    for (uint32_t i = 0; i < fields->count; i++) {
        const uint64_t first = fields->fields[i].column.first.line;
        line = first > 0 && first < line ? first : line;
    }
    for (const struct gs_import_field *each = fields->fields; each < fields->fields + fields->count; each++) {
        const struct gs_sheet_column *column = &each->column;
        const struct gs_slice odd = gs_slice_make(column->odd.text, strlen(column->odd.text));
        const uint64_t leading = each->doubts.leading;
        if (column->numbers == 0 || column->first.line != line || column->kind == GS_SHEET_TEXT ||
            each->left_out != NULL) {
            continue;
        }
        if (leading == 0) {
            return 0;
        }
        if (leading <= DESCRIPTIONS_MAX && leading + column->numbers + column->exact == column->filled &&
            !gs_sheet_is_word_for_nothing(odd) && !gs_spelled_is_failure(odd) &&
            !gs_sheet_is_among((uint8_t)column->odd.text[0], "0123456789")) {
            evidence += column->numbers > leading || sheet->types_line > 0 ? 2 : 1;
            found = each;
        }
    }
    if (evidence < 2) {
        return 0;
    }
    const uint32_t number = (uint32_t)(found - fields->fields);
    return gs_problem_set(
        problem, GS_EINVAL, "",
        "line %llu may describe the columns%s, because \"%s\" is above the numbers of \"%s\"; begin a "
        "description or a title with \"# \"; otherwise specify %s",
        (unsigned long long)line, sheet->lacks_ids ? " or be the header" : "", found->column.odd.text,
        sheet->names[number], number == sheet->id ? "--trust-ids" : "--text COLUMN, or correct the cell");
}

static bool contains_any(const char *name, const char *const *words, size_t count) {
    for (size_t i = 0; i < count; i++) {
        for (const char *at = name; *at != '\0'; at++) {
            if (strncasecmp(at, words[i], strlen(words[i])) == 0) {
                return true;
            }
        }
    }
    return false;
}

bool gs_import_names_days(const char *name) {
    static const char *const words[] = {"date", "datum",  "day",     "since",   "until",   "birth", "born",
                                        "seen", "joined", "created", "updated", "release", "expir", "login"};
    return contains_any(name, words, sizeof words / sizeof words[0]);
}

/* Returns true if the column's name suggests dates and its cells look like a spreadsheet's serial dates. */
static bool has_serials(const struct gs_import_field *field, const char *name) {
    const struct gs_sheet_column *column = &field->column;
    bool may_be = column->serials > 0 && column->serials == column->filled && !column->is_literal &&
                  (column->kind == GS_SHEET_TEXT || column->kind == GS_SHEET_ANY);
    return may_be && gs_import_names_days(name);
}

/* Returns true if the column's name suggests versions and a cell, such as 1.10, would change as a number. */
static bool has_versions(const struct gs_sheet_column *column, const char *name) {
    static const char *const words[] = {"version", "patch", "build", "chapter", "section"};
    return column->is_guessed && column->kind == GS_SHEET_NUMBER && column->zero.line > 0 &&
           strncasecmp(name, "conversion", strlen("conversion")) != 0 &&
           contains_any(name, words, sizeof words / sizeof words[0]);
}

int gs_import_fields_decide(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                            const struct gs_import_column_options *wishes, struct gs_problem *problem) {
    struct gs_sheet_locale said = wishes->said;
    for (uint32_t i = 0; i < fields->count; i++) {
        gs_sheet_column_infer_locale(&fields->fields[i].column, &said);
    }
    for (uint32_t i = 0; i < fields->count; i++) {
        struct gs_import_field *field = &fields->fields[i];
        if (i == sheet->id || field->left_out != NULL) {
            continue;
        }
        struct gs_problem question = {0};
        if (has_serials(field, sheet->names[i])) {
            return gs_problem_set(problem, GS_EINVAL, "",
                                  "column \"%s\": %s (line %llu) looks like a spreadsheet date serial number; format "
                                  "the column as dates and save again, or import it unchanged with --text",
                                  sheet->names[i], field->column.first.text,
                                  (unsigned long long)field->column.first.line);
        }
        int error = gs_sheet_column_decide(&field->column, said, &question);
        if (error != 0) {
            return gs_problem_set(problem, error, "", "column \"%s\": %s", sheet->names[i], question.detail);
        }
        if (has_versions(&field->column, sheet->names[i])) {
            return gs_problem_set(problem, GS_EINVAL, "",
                                  "column \"%s\": %s (line %llu) may be a version, which would lose its trailing zero "
                                  "as a number; specify --text COLUMN or --numbers COLUMN",
                                  sheet->names[i], field->column.zero.text,
                                  (unsigned long long)field->column.zero.line);
        }
    }
    return 0;
}

/* Converts an mvregister's array, which starts at `begin`, to the value to write. */
static int take_out(struct gs_buffer *out, size_t begin, struct gs_problem *problem) {
    struct gs_buffer value = {0};
    int error =
        gs_json_parse((const char *)out->bytes + begin, out->length - begin, GS_VALUE_DEPTH_MAX, &value, problem);
    if (error == 0) {
        struct gs_items only = gs_items_of(gs_contents_of(&value));
        if (only.left == 1 && gs_items_next(&only)) {
            out->length = begin;
            gs_json_write(only.value, out);
        } else {
            error =
                gs_problem_set(problem, GS_EINVAL, "",
                               "is an mvregister, which can be written with only one value; remove the other values");
        }
    }
    gs_buffer_close(&value);
    return error;
}

/* Appends the operation for what no `set` of a field can say: an empty aggregate, or an empty mvregister. */
static bool write_empty(const struct gs_import_field *field, const struct gs_sheet_cell *cell, struct gs_buffer *out) {
    if (is_empty_mark(field)) {
        gs_buffer_text(out, "{\"op\":\"set\",\"path\":\"\",\"value\":{}}");
        return true;
    }
    if (field->shows_list && cell->kind != GS_SHEET_STRING && gs_slice_is(cell->text, "[]")) {
        gs_buffer_text(out, "{\"op\":\"create\",\"type\":\"mvregister\",\"path\":");
        gs_json_write_string(field->pointer.bytes, field->pointer.length - 1, out);
        gs_buffer_byte(out, '}');
        return true;
    }
    return false;
}

int gs_import_fields_write(struct gs_import_fields *fields, const struct gs_sheet *sheet,
                           const struct gs_sheet_row *row, struct gs_buffer *out, uint32_t *ret_count,
                           struct gs_problem *problem) {
    *ret_count = 0;
    for (uint32_t i = 0; i < row->count && i < fields->count; i++) {
        struct gs_import_field *field = &fields->fields[i];
        const struct gs_sheet_cell *cell = &row->cells[i];
        if (i == sheet->id || field->is_notation || !has_value(field, cell)) {
            continue;
        }
        const struct gs_sheet_cell *twin = field->twin > 0 ? &row->cells[field->twin - 1] : cell;
        if (twin != cell && twin->kind != GS_SHEET_EMPTY && gs_slice_compare(twin->text, cell->text) != 0) {
            return gs_problem_set(
                problem, GS_EINVAL, "",
                "%s and %s name the same field but have different values; skip one with --column 'NAME='",
                sheet->names[field->twin - 1], sheet->names[i]);
        }
        gs_buffer_text(out, *ret_count > 0 ? "," : "");
        *ret_count += 1;
        if (write_empty(field, cell, out)) {
            continue;
        }
        gs_buffer_append(out, field->op.bytes, field->op.length);
        struct gs_problem found = {0};
        size_t begin = out->length;
        int error = gs_sheet_column_write(&field->column, cell, out, &found);
        if (error == 0 && cell->kind != GS_SHEET_JSON && out->bytes[begin] != '"') {
            const bool is_json =
                field->column.kind == GS_SHEET_VALUE || cell->text.bytes[0] == '['; /* already rounded in `out` */
            error = gs_spelled_check_fractions(
                is_json ? cell->text : gs_slice_make(out->bytes + begin, out->length - begin), &found);
        }
        if (error == 0 && field->shows_list && out->bytes[begin] == '[') {
            error = take_out(out, begin, &found);
        }
        if (error != 0) {
            return gs_problem_set(problem, GS_EINVAL, "", "%s: %s", sheet->names[i], found.detail);
        }
        const struct gs_slice json = gs_slice_make(out->bytes + begin, out->length - begin);
        gs_import_warnings_see_value(&field->warnings, &field->column, cell, json, row->line);
        gs_import_warnings_see_keys(&field->warnings, field->alike.length == 0 ? fields->schema : NULL,
                                    gs_slice_make(field->pointer.bytes, field->pointer.length - 1), json);
        gs_buffer_byte(out, '}');
    }
    return 0;
}

void gs_import_fields_write_unsets(const struct gs_import_fields *fields, const struct gs_sheet *sheet,
                                   const struct gs_sheet_row *row, struct gs_buffer *out) {
    const uint32_t count = row->count < fields->count ? row->count : fields->count;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_import_field *field = &fields->fields[i];
        bool unsets = is_gap(field, sheet, &row->cells[i]);
        for (uint32_t k = 0; unsets && field->overlaps && k < count; k++) {
            unsets = !has_value(&fields->fields[k], &row->cells[k]) || !overlap(fields, i, k);
        }
        if (unsets) {
            gs_buffer_text(out, out->length > 0 ? ",{\"op\":\"unset\",\"path\":" : "{\"op\":\"unset\",\"path\":");
            gs_json_write_string(field->pointer.bytes, field->pointer.length - 1, out);
            gs_buffer_byte(out, '}');
        }
    }
}

void gs_import_fields_map_path(const struct gs_import_fields *fields, struct gs_slice path, struct gs_buffer *out) {
    for (uint32_t i = 0; i < fields->count; i++) {
        const struct gs_import_field *field = &fields->fields[i];
        const size_t length = field->source.length;
        if (length > 0 && length <= path.length && memcmp(path.bytes, field->source.bytes, length) == 0 &&
            (length == path.length || path.bytes[length] == '/')) {
            gs_buffer_text(out, (const char *)field->pointer.bytes);
            path = gs_slice_make(path.bytes + length, path.length - length);
            break;
        }
    }
    gs_buffer_append(out, path.bytes, path.length);
}

static int write_names(const struct gs_import_fields *fields, struct gs_slice list, struct gs_buffer *out) {
    struct gs_buffer path = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, list.bytes, list.length);
    gs_json_array(out, NULL);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0 && reader.error == 0; left--) {
        const struct gs_slice item = gs_skip_value(&reader);
        path.length = 0;
        gs_import_fields_map_path(fields, gs_map_text(item, "path"), &path);
        gs_json_object(out, NULL);
        gs_json_slice(out, "path", gs_slice_make(path.bytes, path.length));
        gs_json_slice(out, "names", gs_map_text(item, "names"));
        gs_json_end_object(out);
    }
    gs_json_end_array(out);
    int error = reader.error != 0 ? GS_EINVAL : 0;
    gs_buffer_close(&path);
    return error;
}

int gs_import_fields_write_names(const struct gs_import_fields *fields, const struct gs_sheet_row *row,
                                 struct gs_buffer *out, struct gs_problem *problem) {
    int error = 0;
    for (uint32_t i = 0; i < row->count && i < fields->count; i++) {
        if (fields->fields[i].has_names && row->cells[i].kind != GS_SHEET_EMPTY) {
            const struct gs_slice text = row->cells[i].text;
            struct gs_buffer list = {0};
            struct gs_problem ignored = {0};
            error = gs_json_parse((const char *)text.bytes, text.length, GS_VALUE_DEPTH_MAX, &list, &ignored);
            error = error != 0 ? error : write_names(fields, gs_slice_make(list.bytes, list.length), out);
            gs_buffer_close(&list);
        }
    }
    return error == 0 ? error
                      : gs_problem_set(problem, GS_EINVAL, "", GS_IMPORT_NAMES " is damaged; export the file again");
}

void gs_import_fields_close(struct gs_import_fields *fields) {
    for (uint32_t i = 0; i < fields->count; i++) {
        gs_buffer_close(&fields->fields[i].pointer);
        gs_buffer_close(&fields->fields[i].source);
        gs_import_warnings_close(&fields->fields[i].warnings);
        gs_buffer_close(&fields->fields[i].op);
        gs_buffer_close(&fields->fields[i].alike);
    }
    free(fields->fields);
    *fields = (struct gs_import_fields){0};
}

#include "node/cli/backend/schema_table.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/base/table.h"
#include "node/cli/backend/schema_table_key.h"
#include "node/cli/import_export/import_fields.h"
#include "node/model/data_table.h"
#include "node/model/revision.h"
#include "node/sheet/ids.h"
#include "node/sheet/layout.h"
#include "node/sheet/type_names.h"

#include <globalstate/json_document.h>
#include <globalstate/whole.h>

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SHOWN_ROWS_MAX = 10, SHOWN_BYTES_MAX = 200 /* of a row's differences */ };

#define TEXT_REMEDY "; correct the cell, or end the column's name with :text"

struct column {
    uint32_t number;     /* in the sheet */
    bool has_suffix;     /* the name in the header ends with a type */
    struct gs_path path; /* in a row */
};

struct id {
    struct gs_table_entry entry;
    uint64_t line;
};

struct table_reader {
    int file;
    const char *path;
    struct gs_schema_folder *folder;
    struct gs_sheet sheet;
    struct gs_import_fields fields;
    struct gs_sheet_ids ids;
    struct gs_arena arena;
    struct gs_table seen;                        /* the ids so far */
    struct column columns[GS_SHEET_COLUMNS_MAX]; /* without the id, sorted by path */
    uint32_t column_count, row_count;
    size_t bytes, bytes_max; /* the image has at least `bytes` for the rows so far */
    uint32_t key;            /* the column of the ids, or else the first one */
    bool has_text_key;       /* its name ends with :text */
    bool has_text_ids, needs_integer_ids;
    bool has_full_rows, has_capital_keys; /* of the rows that have more than a key */
    uint32_t heading_count;
    struct gs_buffer json, row, rows, lines, header;
    struct gs_sheet_strays strays;
    struct gs_sheet_locale locale;
    uint64_t line; /* of the problem, or 0 */
    struct gs_problem problem;
};

static ptrdiff_t read_bytes(void *context, uint64_t at, void *out, size_t size) {
    const ssize_t got = pread(*(const int *)context, out, size, (off_t)at);
    return got >= 0 ? got : GS_EIO;
}

/* Adds an error about a line of the file. */
#define REPORT(reader, line, format, ...)                                                                       \
    (void)gs_schema_folder_say((reader)->folder, &(reader)->folder->errors, "%s:%llu: " format, (reader)->path, \
                               (unsigned long long)(line), __VA_ARGS__)

/* A suffix overrides the row of types. Returns the column's name without it. */
static struct gs_slice declare(struct table_reader *reader, uint32_t number, bool *ret_has_suffix) {
    struct gs_slice name = gs_characters_of(reader->sheet.names[number]);
    struct gs_sheet_type type = reader->sheet.is_json ? (struct gs_sheet_type){} : reader->sheet.types[number];
    *ret_has_suffix = !reader->sheet.is_json && gs_sheet_type_strip(&name, &type);
    gs_sheet_column_declare(&reader->fields.fields[number].column, type);
    reader->has_text_key |= number == reader->key && *ret_has_suffix && type.kind == GS_SHEET_TEXT;
    return name;
}

static int declare_ids(struct table_reader *reader) {
    bool has_suffix = false;
    (void)declare(reader, reader->sheet.id, &has_suffix);
    const enum gs_sheet_kind kind = reader->fields.fields[reader->sheet.id].column.kind;
    reader->ids.is_trusted = reader->has_text_key;
    reader->has_text_ids = kind == GS_SHEET_TEXT;
    reader->needs_integer_ids = kind == GS_SHEET_INTEGER || kind == GS_SHEET_NUMBER;
    if (kind == GS_SHEET_ANY || reader->has_text_ids || reader->needs_integer_ids) {
        return 0;
    }
    reader->line = has_suffix ? reader->sheet.header_line : reader->sheet.types_line;
    return gs_problem_set(&reader->problem, GS_EINVAL, "", "the ids must be text or integers, and not %s",
                          gs_sheet_kind_name(kind));
}

static int add_column(struct table_reader *reader, uint32_t number) {
    const struct gs_slice name = declare(reader, number, &reader->columns[reader->column_count].has_suffix);
    struct gs_buffer text = {0};
    struct gs_buffer pointer = {0};
    gs_buffer_append(&text, name.bytes, name.length);
    gs_buffer_byte(&text, '\0');
    gs_import_pointer((const char *)text.bytes, reader->sheet.is_json, &pointer);
    struct column *added = &reader->columns[reader->column_count++];
    const void *copy = gs_arena_copy(&reader->arena, pointer.bytes, pointer.length);
    added->number = number;
    int error = 0;
    if (gs_path_parse(gs_slice_make(copy, pointer.length), &reader->arena, &added->path) != 0) {
        error = gs_problem_set(&reader->problem, GS_EINVAL, "", "the name of column %u is invalid", number + 1);
    }
    gs_buffer_close(&text);
    gs_buffer_close(&pointer);
    return error;
}

static int follow_columns(struct table_reader *reader) {
    static const struct gs_import_column_options wishes = {.said.order = -1};
    const uint32_t known = reader->fields.count;
    int error = gs_import_fields_follow(&reader->fields, &reader->sheet, NULL, &wishes, &reader->problem);
    for (uint32_t i = known; error == 0 && i < reader->fields.count; i++) {
        error = i == reader->sheet.id                       ? declare_ids(reader)
                : reader->fields.fields[i].left_out != NULL ? 0
                                                            : add_column(reader, i);
    }
    return error;
}

static bool is_integer(const struct gs_sheet_cell *cell) {
    char digits[24] = "";
    (void)snprintf(digits, sizeof digits, "%.*s", (int)cell->text.length, (const char *)cell->text.bytes);
    (void)snprintf(digits, sizeof digits, "%lld", strtoll(digits, NULL, 10));
    return cell->kind != GS_SHEET_STRING && gs_slice_is(cell->text, digits);
}

/* The point of 1.125 marks decimals if the column is declared as numbers, or if another column has a number such as
 * 2.5. A file with semicolons needs both, because its program probably writes a decimal comma. */
static void settle_points(struct table_reader *reader) {
    struct gs_sheet_locale locale = {0};
    for (uint32_t i = 0; i < reader->fields.count; i++) {
        gs_sheet_column_infer_locale(&reader->fields.fields[i].column, &locale);
    }
    reader->locale = locale;
    for (uint32_t i = 0; !locale.has_mark[1] && !locale.shows_mark[1] && i < reader->fields.count; i++) {
        struct gs_sheet_column *column = &reader->fields.fields[i].column;
        const int signs = (column->kind == GS_SHEET_NUMBER) + locale.has_mark[0];
        if (signs > (reader->sheet.separator == ';') && column->kind != GS_SHEET_INTEGER &&
            column->marks[0].line + column->marks[1].line == 0 && strchr(column->any_mark.text, '.') != NULL) {
            column->marks[0] = column->any_mark;
        }
    }
}

/* True for a row that has only a word in the place of its key. */
static bool may_be_heading(const struct table_reader *reader, const struct gs_sheet_row *row) {
    if (reader->sheet.named < 2 || reader->has_text_key || row->problem.code != 0 || reader->key >= row->count) {
        return false;
    }
    const struct gs_sheet_cell *cell = &row->cells[reader->key];
    return cell->kind == GS_SHEET_TYPED && !gs_sheet_is_among(cell->text.bytes[0], "'-0123456789") &&
           gs_sheet_count_filled(row) == 1;
}

static void see_row(struct table_reader *reader, const struct gs_sheet_row *row) {
    const struct gs_sheet_cell *key = &row->cells[reader->key];
    gs_import_fields_see(&reader->fields, &reader->sheet, row);
    gs_sheet_strays_see(&reader->strays, &reader->sheet, row);
    reader->has_full_rows = true;
    reader->has_capital_keys |= key->text.length > 0 && isupper(key->text.bytes[0]);
    reader->has_text_ids = reader->has_text_ids || (!reader->needs_integer_ids && !is_integer(key));
    if (!reader->sheet.lacks_ids) {
        gs_sheet_ids_see(&reader->ids, key);
    }
}

/* Reports the columns that have two readings. */
static void check_doubts(const struct table_reader *reader) {
    static const char *const suffixes[] = {
        [GS_SHEET_ANY] = "", [GS_SHEET_NUMBER] = ":number or ", [GS_SHEET_SWITCH] = ":boolean or "};
    for (const struct column *each = reader->columns; each < reader->columns + reader->column_count; each++) {
        const struct gs_import_field *field = &reader->fields.fields[each->number];
        const struct gs_sheet_doubt doubt = gs_sheet_doubts_find(
            &field->doubts, &field->column, each->number == reader->sheet.first && !each->has_suffix);
        if (doubt.cell != NULL) {
            REPORT(reader, doubt.cell->line, "column \"%s\": \"%s\" %s, or end the column's name with %s:text",
                   reader->sheet.names[each->number], doubt.cell->text, doubt.text, suffixes[doubt.other]);
        }
    }
}

/* The first pass finds the types of the columns. The second one reports the rows that are invalid. */
static int survey(struct table_reader *reader) {
    struct gs_sheet_row row;
    int error = follow_columns(reader);
    int got = 0;
    while (error == 0 && (got = gs_sheet_next(&reader->sheet, &row)) == 1) {
        if (row.problem.code == 0 && (error = follow_columns(reader)) == 0 && !may_be_heading(reader, &row)) {
            see_row(reader, &row);
        }
    }
    reader->has_text_ids |= !reader->has_full_rows && !reader->needs_integer_ids;
    reader->ids.hash_count = 0; /* check_id finds duplicates, with both lines */
    const struct gs_import_column_options wishes = {.said.order = -1};
    error = error != 0 ? error : got;
    error = error != 0 ? error : gs_import_fields_check_descriptions(&reader->fields, &reader->sheet, &reader->problem);
    settle_points(reader);
    error = error != 0 ? error : gs_import_fields_decide(&reader->fields, &reader->sheet, &wishes, &reader->problem);
    if (error == 0) {
        check_doubts(reader);
    }
    return error;
}

/* Returns false if the row, which may be a heading, is data. In a table of two columns, many rows have only a key,
 * so a heading must have a capital that other keys lack, or leave a gap in a column of numbers. */
static bool skip_heading(struct table_reader *reader, const struct gs_sheet_row *row) {
    const struct gs_slice text = row->cells[reader->key].text;
    const bool is_wide = reader->sheet.named > 2;
    const bool is_identifier = islower(text.bytes[0]) && memchr(text.bytes, '_', text.length) != NULL;
    bool stands_out = !reader->has_capital_keys;
    for (uint32_t i = 0; !is_wide && i < reader->fields.count; i++) {
        stands_out |= i != reader->key && reader->fields.fields[i].column.numbers > 0;
    }
    if (!reader->has_full_rows ||
        (reader->has_text_ids && (is_identifier || (!is_wide && !(stands_out && isupper(text.bytes[0])))))) {
        return false;
    }
    if (!reader->has_text_ids && (is_wide || reader->needs_integer_ids)) {
        reader->sheet.skipped_line = reader->sheet.skipped_line > 0 ? reader->sheet.skipped_line : row->line;
    } else if (++reader->heading_count <= SHOWN_ROWS_MAX) {
        REPORT(reader, row->line,
               "\"%.*s\" may be a heading, or a row without values; begin a heading with \"# \", or end the name of "
               "column \"%s\" with :text",
               (int)text.length, (const char *)text.bytes, reader->sheet.names[reader->key]);
    }
    return true;
}

static int check_id(struct table_reader *reader, const struct gs_sheet_cell *cell) {
    const struct gs_slice text = gs_sheet_id(cell);
    const int error = gs_sheet_ids_check(&reader->ids, cell, &reader->problem);
    const struct id *other = error == 0 ? (const struct id *)gs_table_find(&reader->seen, text) : NULL;
    if (error != 0 || other != NULL) {
        return error != 0
                   ? error
                   : gs_problem_set(&reader->problem, GS_EINVAL, "", "the id \"%.*s\" is a duplicate of line %llu",
                                    (int)text.length, (const char *)text.bytes, (unsigned long long)other->line);
    }
    if (reader->needs_integer_ids && !is_integer(cell)) {
        return gs_problem_set(&reader->problem, GS_EINVAL, "", "the id \"%.*s\" is not an integer", (int)text.length,
                              (const char *)text.bytes);
    }
    const struct id fresh = {.entry.key = {gs_arena_copy(&reader->arena, text.bytes, text.length), text.length},
                             .line = reader->line};
    struct id *id = gs_arena_copy(&reader->arena, &fresh, sizeof fresh);
    gs_table_insert(&reader->seen, &id->entry);
    return 0;
}

/* Returns the number of leading names that the paths share. */
static uint32_t count_common(const struct gs_path *a, const struct gs_path *b) {
    uint32_t common = 0;
    while (common < a->depth && common < b->depth && gs_slice_compare(a->names[common], b->names[common]) == 0) {
        common++;
    }
    return common;
}

static int compare_columns(const void *left, const void *right) {
    const struct gs_path *a = &((const struct column *)left)->path;
    const struct gs_path *b = &((const struct column *)right)->path;
    const uint32_t common = count_common(a, b);
    return common < a->depth && common < b->depth ? gs_slice_compare(a->names[common], b->names[common])
                                                  : (a->depth > b->depth) - (a->depth < b->depth);
}

/* Closes and opens objects, so that the member at `path` can follow. `open` is the path of the innermost object. */
static void enter(struct gs_path *open, const struct gs_path *path, struct gs_buffer *out) {
    const struct gs_path parent = {.depth = path->depth > 0 ? path->depth - 1 : 0, .names = path->names};
    for (const uint32_t common = count_common(open, &parent); open->depth > common; open->depth--) {
        gs_buffer_byte(out, '}');
    }
    for (uint32_t i = open->depth; i < path->depth; i++) {
        gs_buffer_text(out, i == open->depth ? "," : "{");
        gs_json_write_string(path->names[i].bytes, path->names[i].length, out);
        gs_buffer_byte(out, ':');
    }
    *open = parent;
}

static int write_json(struct table_reader *reader, const struct gs_sheet_row *row) {
    struct gs_buffer *out = &reader->json;
    struct gs_path open = {0};
    out->length = 0;
    if (reader->sheet.lacks_ids) {
        gs_buffer_printf(out, "{\"id\":%u", (unsigned)reader->row_count + 1);
    } else {
        const struct gs_slice id = gs_sheet_id(&row->cells[reader->sheet.id]);
        gs_buffer_printf(out, reader->has_text_ids ? "{\"id\":\"%.*s\"" : "{\"id\":%.*s", (int)id.length,
                         (const char *)id.bytes);
    }
    for (const struct column *each = reader->columns; each < reader->columns + reader->column_count; each++) {
        const struct gs_sheet_column *column = &reader->fields.fields[each->number].column;
        struct gs_problem cause = {0};
        if (each->number >= row->count || !gs_sheet_column_has_value(column, &row->cells[each->number])) {
            continue;
        }
        enter(&open, &each->path, out);
        const size_t start = out->length;
        if (gs_sheet_column_write(column, &row->cells[each->number], out, &cause) != 0) {
            static const struct gs_sheet_column text = {.kind = GS_SHEET_TEXT, .is_literal = true};
            const bool may_be_text = column->is_guessed && strstr(cause.detail, "(--") == NULL &&
                                     gs_sheet_column_write(&text, &row->cells[each->number], out, NULL) == 0;
            return gs_problem_set(&reader->problem, GS_EINVAL, "", "column \"%s\": %s%s",
                                  reader->sheet.names[each->number], cause.detail, may_be_text ? TEXT_REMEDY : "");
        }
        const bool forbids_text =
            !column->is_guessed && (column->kind == GS_SHEET_SWITCH || column->kind == GS_SHEET_INTEGER);
        if (forbids_text && out->bytes[start] == '"') {
            return gs_problem_set(&reader->problem, GS_EINVAL, "",
                                  "column \"%s\": an apostrophe marks the cell as text; remove it",
                                  reader->sheet.names[each->number]);
        }
        gs_import_warnings_see_value(&reader->fields.fields[each->number].warnings, column, &row->cells[each->number],
                                     gs_slice_make(out->bytes + start, out->length - start), row->line);
    }
    enter(&open, &(struct gs_path){0}, out);
    gs_buffer_byte(out, '}');
    return 0;
}

static int check_size(struct table_reader *reader, size_t bytes) {
    if (bytes <= reader->bytes_max) {
        return 0;
    }
    reader->line = 0;
    return gs_problem_set(&reader->problem, GS_ETOOBIG, "", "the tables and their indexes may have %d MiB together",
                          GS_REVISION_TABLE_BYTES_MAX >> 20);
}

static int add_row(struct table_reader *reader, const struct gs_sheet_row *row) {
    struct gs_arena arena = {0};
    struct gs_slice whole = {0};
    reader->line = row->line;
    reader->problem = row->problem;
    reader->row.length = 0;
    gs_buffer_append(&reader->lines, &row->line, sizeof row->line);
    int error = row->problem.code;
    error = error != 0 || reader->sheet.lacks_ids ? error : check_id(reader, &row->cells[reader->sheet.id]);
    error = error != 0 ? error : write_json(reader, row);
    if (error == 0) {
        error = gs_json_parse((const char *)reader->json.bytes, reader->json.length, GS_VALUE_DEPTH_MAX - 2,
                              &reader->row, &reader->problem);
    }
    if (error == 0) {
        gs_whole_normalize(gs_contents_of(&reader->row), &arena, &whole);
    }
    gs_buffer_append(&reader->rows, whole.bytes, whole.length);
    reader->bytes += error == 0 ? gs_data_table_row_bytes(whole) : 0;
    error = error != 0 ? error : check_size(reader, reader->bytes);
    gs_arena_close(&arena);
    reader->row_count++;
    return error;
}

static void write_header(struct table_reader *reader) {
    gs_write_array(&reader->header, reader->column_count + 1);
    gs_write_str(&reader->header, "id", 2);
    for (const struct column *each = reader->columns; each < reader->columns + reader->column_count; each++) {
        reader->json.length = 0;
        for (uint32_t i = 0; i < each->path.depth; i++) {
            gs_buffer_text(&reader->json, i > 0 ? "." : "");
            gs_buffer_append(&reader->json, each->path.names[i].bytes, each->path.names[i].length);
        }
        gs_write_str(&reader->header, reader->json.bytes, reader->json.length);
    }
}

static int read_rows(struct table_reader *reader) {
    struct gs_sheet_row row;
    int got = 0;
    int error = survey(reader);
    if (error == 0) {
        qsort(reader->columns, reader->column_count, sizeof *reader->columns, compare_columns);
        error = gs_sheet_rewind(&reader->sheet);
    }
    for (uint32_t i = 1; error == 0 && i < reader->column_count; i++) {
        const struct column *pair = &reader->columns[i - 1];
        if (count_common(&pair[0].path, &pair[1].path) == pair[0].path.depth) {
            error = gs_problem_set(&reader->problem, GS_EINVAL, "", "the columns \"%s\" and \"%s\" overlap; rename one",
                                   reader->sheet.names[pair[0].number], reader->sheet.names[pair[1].number]);
        }
    }
    while (error >= 0 && (got = gs_sheet_next(&reader->sheet, &row)) == 1) {
        error = may_be_heading(reader, &row) && skip_heading(reader, &row) ? 0 : add_row(reader, &row);
    }
    if (error >= 0) {
        write_header(reader);
    }
    return error < 0 ? error : got < 0 ? got : 0;
}

struct gs_slice gs_schema_table_page(struct gs_slice image, uint32_t number) {
    const size_t start = (size_t)number * GS_DATA_PAGE_BYTES;
    const size_t left = start < image.length ? image.length - start : 0;
    return left == 0 ? (struct gs_slice){0}
                     : gs_slice_make(image.bytes + start, left < GS_DATA_PAGE_BYTES ? left : GS_DATA_PAGE_BYTES);
}

static uint32_t count_pages(struct gs_slice image) {
    return (uint32_t)((image.length + GS_DATA_PAGE_BYTES - 1) / GS_DATA_PAGE_BYTES);
}

/* Moves the buffer's contents to the arena. */
static void take(struct gs_buffer *buffer, struct gs_arena *arena, struct gs_slice *ret_bytes) {
    const void *copy = gs_arena_copy(arena, buffer->bytes, buffer->length);
    *ret_bytes = gs_slice_make(copy, buffer->length);
    gs_buffer_close(buffer);
}

static int build(struct table_reader *reader, struct gs_arena *arena, struct gs_schema_table *table) {
    struct gs_buffer out = {0};
    gs_write_array(&out, reader->row_count);
    gs_buffer_append(&out, reader->rows.bytes, reader->rows.length);
    take(&out, arena, &table->rows);
    take(&reader->header, arena, &table->columns);
    int error = gs_data_table_write(table->rows, &out);
    take(&out, arena, &table->image);
    error = error != 0 ? error : check_size(reader, table->image.length);
    gs_write_array(&out, count_pages(table->image));
    for (uint32_t i = 0; i < count_pages(table->image); i++) {
        char name[GS_PART_NAME_SIZE];
        gs_part_name(gs_schema_table_page(table->image, i), name);
        gs_write_str(&out, name, strlen(name));
    }
    reader->line = 0;
    take(&out, arena, &table->parts);
    return error;
}

static void add_locations(const struct table_reader *reader, const char *path, struct gs_arena *arena,
                          struct gs_schema_table *table) {
    table->is_numbered = reader->sheet.lacks_ids;
    table->path = gs_arena_copy(arena, path, strlen(path) + 1);
    table->lines = gs_arena_copy(arena, reader->lines.bytes, reader->lines.length);
}

/* Names only the types that resolve the decimal mark of the column that failed, which was decided last. */
static const char *find_decimal_remedy(const struct table_reader *reader) {
    struct gs_sheet_column column = {0};
    for (uint32_t i = 0; i < reader->fields.count; i++) {
        column = reader->fields.fields[i].column.mark != 0 ? reader->fields.fields[i].column : column;
    }
    const bool is_open = column.is_guessed && column.odd.line + column.marks[0].line + column.marks[1].line == 0 &&
                         !(column.has_whole[0] && column.has_whole[1]);
    const bool may_be_fraction = is_open && strchr(column.any_mark.text, '.') != NULL &&
                                 reader->sheet.separator != ';' && !reader->locale.has_mark[1];
    column.kind = GS_SHEET_INTEGER;
    if (is_open && column.exact == 0 && gs_sheet_column_decide(&column, reader->locale, NULL) == 0) {
        if (strchr(column.any_mark.text, ',') != NULL) {
            return "; write a list as [1,2], end the column's name with :integer for thousands, or write a fourth "
                   "decimal";
        }
        return may_be_fraction ? "; end the column's name with :number for decimals, or :integer for thousands"
                               : "; end the column's name with :integer for thousands, or write a fourth decimal";
    }
    return may_be_fraction            ? "; end the column's name with :number for decimals, or remove the separators"
           : column.marks[0].line > 0 ? "; use one decimal mark"
                                      : "; remove the separators of thousands, or write a fourth decimal";
}

/* The importer's remedies name its options, of which `schema apply` has only --encoding. */
static const char *find_remedy(const struct table_reader *reader, const char *options) {
    const char *const remedies[][2] = {
        {"--id", ""},
        {"--column", "; rename one"},
        {"--dialect", ""},
        {"specify --trust-ids", "; otherwise name the column id:text"},
        {"--trust-ids", reader->sheet.is_json ? "; correct the id, or write it as a string"
                                              : "; correct the id, or name the column id:text"},
        {"--dates", "; write dates as 2026-01-31, or end the column's name with :text"},
        {"--decimal", find_decimal_remedy(reader)},
        {"--numbers", "; write a list as [1,2], or end the column's name with :number or :text"},
    };
    for (size_t i = 0; i < sizeof remedies / sizeof remedies[0]; i++) {
        if (strstr(options, remedies[i][0]) != NULL) {
            return remedies[i][1];
        }
    }
    return TEXT_REMEDY;
}

static void describe(struct table_reader *reader, int error, struct gs_arena *arena, struct gs_schema_table *table) {
    char *detail = reader->problem.detail;
    char line[24] = "";
    if (reader->problem.code == 0) {
        (void)gs_problem_set(&reader->problem, error, "", "%s", gs_error_message(error));
    }
    if (error == GS_EUTF8 && reader->folder->lacks_options) {
        detail[strcspn(detail, ",")] = '\0'; /* keeps the first remedy */
    }
    char *option = strstr(detail, " --") != NULL ? strstr(detail, " --") : strstr(detail, "(--");
    option = error == GS_EUTF8 ? NULL : option;
    while (option != NULL && option > detail && *option != ';' && *option != '(') {
        option--;
    }
    const char *remedy = option != NULL && option > detail ? find_remedy(reader, option) : "";
    if (option != NULL && option > detail) {
        option[*option == '(' ? -1 : 0] = '\0';
    }
    (void)snprintf(line, sizeof line, reader->line > 0 ? ":%llu" : "", (unsigned long long)reader->line);
    struct gs_buffer text = {};
    gs_buffer_printf(&text, "%s%s: %s%s%c", reader->path, line, detail, remedy, '\0');
    table->error = gs_arena_copy(arena, text.bytes, text.length);
    gs_buffer_close(&text);
}

/* Numbers are valid names after the id, or beside a word that is above numbers, as in "level,1,2". */
static void check_names(const struct table_reader *reader) {
    const char *number = NULL;
    uint32_t count = 0;
    bool has_word = false;
    bool is_header = reader->sheet.types_line > 0;
    for (const struct column *each = reader->columns; each < reader->columns + reader->column_count; each++) {
        const char *name = reader->sheet.names[each->number];
        const bool is_number = each->number < reader->sheet.id && strpbrk(name, "0123456789") != NULL &&
                               name[strspn(name, "0123456789.,-")] == '\0';
        number = is_number ? name : number;
        count += is_number;
        has_word |= !is_number && reader->fields.fields[each->number].column.kind == GS_SHEET_NUMBER;
        is_header |= each->has_suffix || (has_word && count > 1);
        if (!each->has_suffix && strchr(name, ':') != NULL && strrchr(name, ':')[1] != '\0') {
            gs_schema_folder_say(reader->folder, &reader->folder->traps,
                                 "%s:%llu: column \"%s\" has an unknown type, which becomes part of its name; to "
                                 "keep the name, append a type such as :text, :number or :boolean",
                                 reader->path, (unsigned long long)reader->sheet.header_line, name);
        }
    }
    if (number != NULL && !is_header) {
        REPORT(reader, reader->sheet.header_line,
               "column \"%s\" is named by a number, so the header may be missing; add one, or end a name with a type "
               "such as :number",
               number);
    }
}

/* Reports the cells that would be lost, and the rows that are probably none. */
static void check_layout(const struct table_reader *reader) {
    if (reader->sheet.lost_line > 0) {
        REPORT(reader, reader->sheet.lost_line, "%s",
               "this line may be a divider or a row; delete it, or put an apostrophe before one of its cells");
    }
    if (!reader->has_text_key && reader->strays.found > 0) {
        REPORT(reader, reader->strays.found,
               "this line may be a row of totals, a heading or an empty row; delete it, or end the name of column "
               "\"%s\" with :text",
               reader->sheet.names[reader->key]);
    }
    for (uint32_t i = 0; i < reader->fields.count; i++) {
        const struct gs_import_field *field = &reader->fields.fields[i];
        if (field->left_out != NULL && field->column.filled > 0) {
            REPORT(reader, field->column.first.line,
                   "column %u %s in line %llu; name or delete it, or begin a title with \"# \"", i + 1, field->left_out,
                   (unsigned long long)reader->sheet.header_line);
        }
    }
    if (!reader->sheet.is_json) {
        check_names(reader);
    }
}

static void add_notes(const struct table_reader *reader) {
    struct gs_schema_folder *folder = reader->folder;
    if (reader->sheet.lacks_ids) {
        gs_schema_folder_say(folder, &folder->notes, "%s has no column id, so its rows have the ids 1, 2, 3 and so on",
                             reader->path);
    }
    if (reader->sheet.skipped_line > 0) {
        gs_schema_folder_say(folder, &folder->notes, "%s: headings and descriptions, such as line %llu, are skipped",
                             reader->path, (unsigned long long)reader->sheet.skipped_line);
    }
    for (uint32_t i = 0; i < reader->fields.count; i++) {
        const struct gs_buffer *example = &reader->fields.fields[i].warnings.example;
        if (example->length > 0) {
            gs_schema_folder_say(folder, &folder->notes, "%s: column \"%s\": %.*s; :text after its name prevents that",
                                 reader->path, reader->sheet.names[i], (int)example->length,
                                 (const char *)example->bytes);
        }
    }
}

static void find_bits(const struct table_reader *reader, struct gs_arena *arena, struct gs_schema_table *table) {
    for (const struct column *each = reader->columns; each < reader->columns + reader->column_count; each++) {
        const struct gs_import_field *field = &reader->fields.fields[each->number];
        const enum gs_sheet_kind kind = field->column.kind;
        if (!each->has_suffix && (field->column.is_guessed || kind == GS_SHEET_INTEGER || kind == GS_SHEET_NUMBER) &&
            field->doubts.zeros > 0 && field->doubts.zeros + field->doubts.ones == field->column.filled) {
            const struct gs_slice name = each->path.names[each->path.depth - 1];
            const struct gs_schema_bits bits = {
                table->bits, {gs_arena_copy(arena, name.bytes, name.length), name.length}, field->column.first.line};
            table->bits = gs_arena_copy(arena, &bits, sizeof bits);
        }
    }
}

/* The table's columns are the id, and then those of the reader. */
static struct gs_slice find_first_name(const struct table_reader *reader, const struct gs_schema_table *table) {
    struct gs_items names = gs_items_of(table->columns);
    struct gs_slice first = {0};
    for (uint32_t i = 0, least = UINT32_MAX; gs_items_next(&names); i++) {
        if (i > 0 && reader->columns[i - 1].number < least) {
            least = reader->columns[i - 1].number;
            first = gs_item_text(names.value);
        }
    }
    return first;
}

static void close_reader(struct table_reader *reader) {
    gs_sheet_close(&reader->sheet);
    gs_import_fields_close(&reader->fields);
    gs_sheet_ids_close(&reader->ids);
    gs_table_close(&reader->seen);
    gs_arena_close(&reader->arena);
    gs_buffer_close(&reader->json);
    gs_buffer_close(&reader->row);
    gs_buffer_close(&reader->rows);
    gs_buffer_close(&reader->lines);
    gs_buffer_close(&reader->header);
}

/* A folder may have files of both kinds, so its encoding applies only to those that are not UTF-8. */
static int read_file(struct table_reader *reader) {
    const struct gs_sheet_source source = {read_bytes, &reader->file};
    struct gs_sheet_options options = {.id = "id", .is_json = gs_sheet_has_json_name(reader->path), .is_table = true};
    int error = gs_sheet_open(&reader->sheet, &source, &options, &reader->problem);
    if (error == GS_EUTF8 && reader->folder->encoding != NULL) {
        options.encoding = reader->folder->encoding;
        reader->problem = (struct gs_problem){};
        error = gs_sheet_open(&reader->sheet, &source, &options, &reader->problem);
    }
    reader->key = reader->sheet.id != UINT32_MAX ? reader->sheet.id : reader->sheet.first;
    return error != 0 ? error : read_rows(reader);
}

void gs_schema_table_read(const char *path, size_t bytes_max, struct gs_schema_folder *folder,
                          struct gs_schema_table *table) {
    struct table_reader reader = {
        .file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK), .path = path, .bytes_max = bytes_max, .folder = folder};
    struct stat about;
    int error = 0;
    if (reader.file < 0 || fstat(reader.file, &about) != 0) {
        error = gs_problem_set(&reader.problem, GS_EIO, "", "%s", strerror(errno));
    } else if (about.st_size > GS_REVISION_TABLE_BYTES_MAX) {
        error = gs_problem_set(&reader.problem, GS_ETOOBIG, "", "a table may have at most %d MiB",
                               GS_REVISION_TABLE_BYTES_MAX >> 20);
    }
    error = error != 0 ? error : read_file(&reader);
    error = error != 0 ? error : build(&reader, &folder->arena, table);
    if (error != 0) {
        describe(&reader, error, &folder->arena, table);
    } else {
        add_locations(&reader, path, &folder->arena, table);
        check_layout(&reader);
        add_notes(&reader);
        find_bits(&reader, &folder->arena, table);
    }
    if (error == 0 && table->is_numbered && reader.column_count > 1) {
        gs_schema_table_find_key(find_first_name(&reader, table), !reader.sheet.is_json, table);
    }
    if (reader.file >= 0) {
        (void)close(reader.file);
    }
    close_reader(&reader);
}

static int find_page(void *context, uint32_t number, struct gs_slice *ret_bytes) {
    *ret_bytes = gs_schema_table_page(*(const struct gs_slice *)context, number);
    return 0;
}

int gs_schema_table_visit(struct gs_slice image, void (*visit)(void *context, uint32_t index, struct gs_slice row),
                          void *context) {
    struct gs_data_table table = {.page = find_page, .context = &image, .page_count = count_pages(image)};
    struct gs_buffer row = {0};
    int error = gs_data_table_open(&table);
    for (uint32_t i = 0; error == 0 && i < table.row_count; i++) {
        row.length = 0;
        error = gs_data_table_row(&table, NULL, i, &row);
        if (error == 0) {
            visit(context, i, gs_contents_of(&row));
        }
    }
    gs_buffer_close(&row);
    gs_data_table_close(&table);
    return error;
}

static void write_row(void *out, uint32_t index, struct gs_slice row) {
    gs_buffer_text(out, index > 0 ? ",\n  " : "\n  ");
    gs_json_write(row, out);
}

int gs_schema_table_write_json(struct gs_slice image, struct gs_buffer *out) {
    gs_buffer_byte(out, '[');
    const int error = gs_schema_table_visit(image, write_row, out);
    gs_buffer_text(out, "\n]\n");
    return error;
}

static void write_difference(struct gs_slice id, struct gs_slice old, struct gs_slice new, struct gs_buffer *out) {
    const struct gs_slice null = gs_characters_of("\xc0");
    struct gs_buffer line = {0};
    gs_buffer_printf(&line, "  %c %.*s", old.length == 0 ? '+' : new.length == 0 ? '-' : '~', (int)id.length, id.bytes);
    for (int side = 0, count = 0; side < 2 && old.length > 0 && new.length > 0; side++) {
        for (struct gs_items cell = gs_items_of(side == 0 ? old : new); gs_items_next(&cell);) {
            const struct gs_slice before = gs_items_find(old, cell.name);
            const struct gs_slice after = gs_items_find(new, cell.name);
            if (side == 0 ? gs_slice_compare(before, after) != 0 : before.length == 0) {
                gs_buffer_printf(&line, "%c %.*s ", count++ == 0 ? ':' : ',', (int)cell.name.length, cell.name.bytes);
                gs_json_write(before.length > 0 ? before : null, &line);
                gs_buffer_text(&line, " -> ");
                gs_json_write(after.length > 0 ? after : null, &line);
            }
        }
    }
    gs_terminal_escape(gs_slice_make(line.bytes, line.length < SHOWN_BYTES_MAX ? line.length : SHOWN_BYTES_MAX), out);
    gs_buffer_text(out, line.length > SHOWN_BYTES_MAX ? "…\n" : "\n");
    gs_buffer_close(&line);
}

int gs_schema_table_compare(struct gs_slice before, struct gs_slice after, struct gs_buffer *out) {
    struct gs_data_table tables[2] = {{.page = find_page, .context = &before, .page_count = count_pages(before)},
                                      {.page = find_page, .context = &after, .page_count = count_pages(after)}};
    struct gs_buffer ids = {0};
    struct gs_buffer rows[2] = {0};
    unsigned count = 0;
    int error = gs_data_table_open(&tables[0]);
    error = error != 0 ? error : gs_data_table_open(&tables[1]);
    for (int side = 0; error == 0 && side < 2; side++, ids.length = 0) { /* the second side adds the new rows */
        error = gs_data_table_ids(&tables[side], &ids);
        for (struct gs_items id = gs_items_of(gs_contents_of(&ids)); error == 0 && gs_items_next(&id);) {
            for (int i = 0; error == 0 && i < 2; i++) {
                struct gs_data_rows found = {0};
                rows[i].length = 0;
                error = gs_data_table_find(&tables[i], gs_item_text(id.value), &found);
                error = error != 0 || found.count == 0 ? error : gs_data_table_row(&tables[i], &found, 0, &rows[i]);
            }
            const bool differs = gs_slice_compare(gs_contents_of(&rows[0]), gs_contents_of(&rows[1])) != 0;
            if ((side == 0 ? differs : rows[0].length == 0) && ++count <= SHOWN_ROWS_MAX) {
                write_difference(gs_item_text(id.value), gs_contents_of(&rows[0]), gs_contents_of(&rows[1]), out);
            }
        }
    }
    if (count > SHOWN_ROWS_MAX) {
        gs_buffer_printf(out, "  and %u more\n", count - SHOWN_ROWS_MAX);
    }
    for (int i = 0; i < 2; i++) {
        gs_buffer_close(&rows[i]);
        gs_data_table_close(&tables[i]);
    }
    gs_buffer_close(&ids);
    return error;
}

#include "node/cli/import_export/import_show.h"

#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { CELL = 28, VALUE = 40 };

static const char *format_of(const struct gs_sheet *sheet) {
    if (sheet->is_json) {
        return "JSON";
    }
    return sheet->separator == ';'    ? "semicolon-separated"
           : sheet->separator == '\t' ? "tab-separated"
           : sheet->separator == '|'  ? "pipe-separated"
           : sheet->separator == ','  ? "comma-separated"
                                      : "custom separator";
}

/* The first cell that would be another value if it was meant as text; else the column's first cell. */
static const char *example_of(const struct gs_sheet_column *column) {
    bool is_open = column->is_guessed && column->kind == GS_SHEET_NUMBER;
    return is_open && column->zero.line > 0        ? column->zero.text
           : is_open && column->respelled.line > 0 ? column->respelled.text
                                                   : column->first.text;
}

/* Writes the value to which the example cell is converted. */
static void write_example(const struct gs_import_field *field, struct gs_buffer *out) {
    const char *text = example_of(&field->column);
    struct gs_sheet_cell cell = {.kind = text == field->column.first.text ? field->column.first_kind : GS_SHEET_TYPED,
                                 .text = gs_slice_make(text, strlen(text))};
    struct gs_problem problem = {0};
    if (cell.text.length == sizeof field->column.first.text - 1) {
        out->length = 0; /* the example was truncated */
    } else if (gs_sheet_column_write(&field->column, &cell, out, &problem) != 0) {
        out->length = 0;
        gs_buffer_text(out, "rejected");
    } else if (field->column.kind == GS_SHEET_NUMBER) { /* as the node will show it */
        struct gs_buffer value = {0};
        if (gs_json_parse((const char *)out->bytes, out->length, GS_VALUE_DEPTH_MAX, &value, &problem) == 0) {
            out->length = 0;
            gs_json_write(gs_slice_make(value.bytes, value.length), out);
        }
        gs_buffer_close(&value);
    }
    gs_buffer_byte(out, '\0');
}

static const char *kind_of(const struct gs_import_field *field) {
    return field->column.first_kind == GS_SHEET_JSON && field->column.is_guessed
               ? "JSON"
               : gs_sheet_kind_name(field->column.kind);
}

static void show_column(const char *name, const struct gs_import_field *field) {
    struct gs_buffer example = {0};
    if (field->left_out != NULL) {
        gs_print("  %-20s skipped: %s\n", name[0] != '\0' ? name : "(no name)", field->left_out);
        return;
    }
    if (field->has_names) {
        gs_print("  %-20s used `once` names\n", name);
        return;
    }
    if (field->column.filled == 0) {
        gs_print("  %-20s %-20s empty\n", name, (const char *)field->pointer.bytes);
        return;
    }
    write_example(field, &example);
    gs_print("  %-20s %-20s %s%s%s%s", name, (const char *)field->pointer.bytes, kind_of(field),
             field->type != NULL ? " (" : "", field->type != NULL ? field->type : "", field->type != NULL ? ")" : "");
    if (example.failed == 0 && example.length > 1) {
        gs_print(": %s becomes %s", example_of(&field->column), (const char *)example.bytes);
    }
    if (field->column.currency[0] != '\0') {
        gs_print("; %s is removed", field->column.currency);
    }
    gs_print("\n");
    gs_buffer_close(&example);
}

static void write_plan(const char *file, const char *type, const struct gs_sheet *sheet,
                       const struct gs_import_fields *fields, uint64_t rows) {
    struct gs_buffer out = {0};
    gs_json_object(&out, NULL);
    gs_json_text(&out, "file", file);
    gs_json_text(&out, "aggregateType", type);
    gs_json_text(&out, "form", sheet->is_json ? "json" : "csv");
    gs_json_text(&out, "encoding", sheet->text.encoding);
    if (!sheet->is_json) {
        gs_json_slice(&out, "separator", gs_slice_make(&sheet->separator, 1));
        gs_json_uint(&out, "headerLine", sheet->header_line);
    }
    gs_json_uint(&out, "rows", rows);
    gs_json_array(&out, "columns");
    for (uint32_t i = 0; i < fields->count; i++) {
        const struct gs_import_field *field = &fields->fields[i];
        gs_json_object(&out, NULL);
        gs_json_text(&out, "column", sheet->names[i]);
        if (i == sheet->id) {
            gs_json_text(&out, "takenFor", "id");
        } else if (field->left_out != NULL) {
            gs_json_text(&out, "leftOut", field->left_out);
        } else {
            gs_json_text(&out, "field", (const char *)field->pointer.bytes);
            gs_json_text(&out, "takenFor", kind_of(field));
            gs_json_uint(&out, "cells", field->column.filled);
        }
        gs_json_end_object(&out);
    }
    gs_json_end_array(&out);
    gs_json_end_object(&out);
    gs_cli_print_line(stdout, &out);
}

/* On stderr, so that a script's output stays as it is. */
static void warn(const struct gs_sheet *sheet, const struct gs_import_fields *fields) {
    for (uint32_t i = 0; i < fields->count; i++) {
        const struct gs_import_field *field = &fields->fields[i];
        if (field->alike.length > 0) {
            gs_print_to(
                stderr,
                "warning: \"%s\" does not match the schema's field %s; to write that field, specify --column '%s=%s'\n",
                sheet->names[i], (const char *)field->alike.bytes, sheet->names[i], (const char *)field->alike.bytes);
        }
    }
    if (sheet->skipped_line > 0) {
        gs_print_to(stderr, "note: headings and descriptions, such as line %llu, are skipped\n",
                    (unsigned long long)sheet->skipped_line);
    }
    if (sheet->separator == '\t' && sheet->splitter.escape_line > 0) {
        gs_print_to(
            stderr,
            "warning: backslashes, as on line %llu, are imported unchanged; use --dialect database to decode escapes\n",
            (unsigned long long)sheet->splitter.escape_line);
    }
}

void gs_import_show_plan(const char *file, const char *type, const struct gs_sheet *sheet,
                         const struct gs_import_fields *fields, bool has_schema, uint64_t rows, bool json) {
    warn(sheet, fields);
    if (json) {
        write_plan(file, type, sheet, fields, rows);
        return;
    }
    gs_print("%s: %s, %s", file, format_of(sheet), sheet->text.encoding);
    if (!sheet->is_json) {
        gs_print(", header on line %llu", (unsigned long long)sheet->header_line);
    }
    if (sheet->types_line > 0) {
        gs_print(", types on line %llu", (unsigned long long)sheet->types_line);
    }
    gs_print(", %llu rows\n  %-20s id\n", (unsigned long long)rows, sheet->names[sheet->id]);
    for (uint32_t i = 0; i < fields->count; i++) {
        if (i != sheet->id) {
            show_column(sheet->names[i], &fields->fields[i]);
        }
    }
    if (!has_schema) {
        gs_print("%s has no schema: numbers and lists in new fields become registers, which do not support `increment` "
                 "and `add`\n",
                 type);
    }
    fflush(stdout);
}

void gs_import_show_rejected(uint64_t line, const char *why, bool json) {
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_uint(&out, "line", line);
        gs_json_text(&out, "refused", why);
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
        return;
    }
    if (isatty(STDERR_FILENO) == 1) {
        gs_print_to(stderr, "\r\033[K");
    }
    gs_print_to(stderr, "line %llu: %s\n", (unsigned long long)line, why);
}

void gs_import_show_totals(const char *type, const struct gs_import_totals *totals, bool json) {
    uint64_t rejected = totals->rejected + totals->sent.rejected;
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_uint(&out, "rows", totals->rows);
        gs_json_uint(&out, "written", totals->sent.written);
        gs_json_uint(&out, "writtenBefore", totals->sent.known);
        gs_json_uint(&out, "refused", rejected);
        gs_json_uint(&out, "withoutValues", totals->bare);
        if (totals->foreign > 0) {
            gs_json_uint(&out, "otherShards", totals->foreign);
        }
        gs_json_bool(&out, "dryRun", totals->is_dry);
        gs_json_decimal(&out, "seconds", totals->seconds, 3);
        gs_json_end_object(&out);
        gs_cli_print_line(stdout, &out);
        return;
    }
    if (totals->is_dry) {
        gs_print("%llu rows can be written, %llu rejected; nothing was written",
                 (unsigned long long)(totals->rows - rejected - totals->bare - totals->foreign),
                 (unsigned long long)rejected);
    } else {
        gs_print("%llu rows written to %s, %llu rejected", (unsigned long long)totals->sent.written, type,
                 (unsigned long long)rejected);
    }
    if (totals->bare > 0) {
        gs_print("; %llu contain only an id", (unsigned long long)totals->bare);
    }
    if (totals->foreign > 0) {
        gs_print("; %llu belong to other shards and were skipped", (unsigned long long)totals->foreign);
    }
    if (totals->sent.known > 0) {
        gs_print("; %llu were written by an earlier run and were skipped (--again writes them again)",
                 (unsigned long long)totals->sent.known);
    }
    gs_print("\n");
}

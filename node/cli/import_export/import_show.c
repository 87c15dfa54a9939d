#include "node/cli/import_export/import_show.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"

#include <globalstate/json.h>
#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { SAMPLES = 10, VALUE_BYTES = 60 };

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
    if (field->is_notation) {
        gs_print("  %-20s %s\n", name, field->has_names ? "used `once` names" : "a notation of export-state");
        return;
    }
    if (field->column.filled == 0) {
        gs_print("  %-20s %-20s empty\n", name, (const char *)field->pointer.bytes);
        return;
    }
    write_example(field, &example);
    gs_print("  %-20s %-20s %s%s%s%s", name, (const char *)field->pointer.bytes, kind_of(field),
             field->type != NULL ? " (" : "", field->type != NULL ? field->type : "", field->type != NULL ? ")" : "");
    if (example.length > 1) {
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

static const char *const outcome_names[GS_IMPORT_OUTCOMES] = {
    [GS_IMPORT_EQUAL] = "equal",        [GS_IMPORT_DIFFERENT] = "different", [GS_IMPORT_NEW] = "new",
    [GS_IMPORT_DELETED] = "deleted",    [GS_IMPORT_SKIPPED] = "skipped",     [GS_IMPORT_REJECTED] = "refused",
    [GS_IMPORT_BARE] = "withoutValues", [GS_IMPORT_MISSING] = "missing"};

static void write_row(const struct gs_import_row *row) {
    const struct gs_import_difference *difference = &row->difference;
    struct gs_buffer out = {0};
    gs_json_object(&out, NULL);
    gs_json_uint(&out, "line", row->line);
    gs_json_text(&out, "id", row->id);
    gs_json_text(&out, "result", outcome_names[row->outcome]);
    if (row->outcome == GS_IMPORT_REJECTED || row->outcome == GS_IMPORT_SKIPPED) {
        gs_json_text(&out, outcome_names[row->outcome], row->why);
    }
    if (difference->field.length > 0) {
        gs_json_slice(&out, "field", gs_contents_of(&difference->field));
        gs_json_raw(&out, "file", gs_contents_of(&difference->file));
        gs_json_raw(&out, "cluster", gs_contents_of(&difference->cluster));
    }
    gs_json_end_object(&out);
    gs_cli_print_line(stdout, &out);
}

static void print_value(FILE *to, const struct gs_buffer *json, const char *place) {
    size_t length = json->length < VALUE_BYTES ? json->length : VALUE_BYTES;
    while (length < json->length && (json->bytes[length] & 0xc0) == 0x80) {
        length--;
    }
    gs_print_to(to, "%.*s%s %s", (int)length, length > 0 ? (const char *)json->bytes : "",
                length < json->length ? "…"
                : length == 0         ? "absent"
                                      : "",
                place);
}

void gs_import_show_row(const struct gs_import_row *row, struct gs_import_totals *totals, bool json) {
    const bool is_rejected = row->outcome == GS_IMPORT_REJECTED;
    const bool is_skipped = row->outcome == GS_IMPORT_SKIPPED;
    const uint64_t number = ++totals->outcomes[row->outcome];
    if (!is_rejected && (totals->is_dry ? number > SAMPLES || row->outcome == GS_IMPORT_BARE : !is_skipped)) {
        return;
    }
    if (json) {
        write_row(row);
        return;
    }
    FILE *to = totals->is_dry && !is_rejected ? stdout : stderr;
    if (isatty(STDERR_FILENO) == 1) {
        gs_print_to(stderr, "\r\033[K");
    }
    if (row->line > 0) {
        gs_print_to(to, "line %llu: ", (unsigned long long)row->line);
    } else {
        gs_print_to(to, "not in the file: %s", row->id);
    }
    if (is_rejected) {
        gs_print_to(to, "%s%s\n", row->line > 0 ? "" : ": ", row->why);
        return;
    }
    if (row->line > 0 || is_skipped) {
        gs_print_to(to, "%s is %s", row->line > 0 ? row->id : "", outcome_names[row->outcome]);
    }
    gs_print_to(to, "%s%s", is_skipped ? ", because " : "", is_skipped ? row->why : "");
    if (row->difference.field.length > 0) {
        gs_print_to(to, ": %.*s is ", (int)row->difference.field.length, (const char *)row->difference.field.bytes);
        print_value(to, &row->difference.file, "in the file and ");
        print_value(to, &row->difference.cluster, "in the cluster");
    }
    gs_print_to(to, "\n");
}

static void print_count(uint64_t count, const char *text) {
    if (count > 0) {
        gs_print("; %llu %s", (unsigned long long)count, text);
    }
}

void gs_import_show_totals(const char *type, const struct gs_import_totals *totals, bool json) {
    const uint64_t *counts = totals->outcomes;
    const unsigned long long written = totals->is_dry ? 0 : counts[GS_IMPORT_DIFFERENT] + counts[GS_IMPORT_NEW];
    if (json) {
        struct gs_buffer out = {0};
        gs_json_object(&out, NULL);
        gs_json_uint(&out, "rows", totals->rows);
        gs_json_uint(&out, "written", written);
        for (int i = GS_IMPORT_EQUAL; i < GS_IMPORT_MISSING; i++) {
            gs_json_uint(&out, outcome_names[i], counts[i]);
        }
        if (totals->has_listed) {
            gs_json_uint(&out, "missing", totals->missing);
        }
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
        gs_print("%llu rows equal, %llu different, %llu new", (unsigned long long)counts[GS_IMPORT_EQUAL],
                 (unsigned long long)counts[GS_IMPORT_DIFFERENT], (unsigned long long)counts[GS_IMPORT_NEW]);
    } else {
        gs_print("%llu rows written to %s", written, type);
    }
    gs_print(", %llu rejected", (unsigned long long)counts[GS_IMPORT_REJECTED]);
    print_count(totals->is_dry ? 0 : counts[GS_IMPORT_EQUAL], "already equal");
    print_count(counts[GS_IMPORT_SKIPPED], "skipped because of play (--again overwrites it)");
    print_count(counts[GS_IMPORT_BARE], "contain only an id");
    print_count(totals->foreign, "belong to other shards");
    if (totals->has_listed) {
        gs_print("; the file lacks %llu aggregate%s%s", (unsigned long long)totals->missing,
                 totals->missing == 1 ? "" : "s",
                 counts[GS_IMPORT_MISSING] > 0 ? " (a difference only with --delete-missing)" : "");
    }
    print_count(counts[GS_IMPORT_DELETED], totals->is_dry ? "would be deleted" : "deleted");
    gs_print("%s\n", totals->is_dry ? "; nothing was written" : "");
}

/* A file that claims to be a table. Its rows are the same the second time; a cell becomes one value of JSON or is
 * refused with a reason; and a text that was marked against spreadsheets comes back as it was. */
#include "node/sheet/column.h"
#include "node/sheet/ids.h"
#include "node/sheet/sheet.h"
#include "node/sheet/spelled.h"
#include "tests/fuzz/fuzz.h"

#include <globalstate/json.h>

#include <string.h>

static ptrdiff_t read_memory(void *context, uint64_t at, void *out, size_t size) {
    const struct gs_slice *text = context;
    size_t left = at < text->length ? text->length - (size_t)at : 0;
    size_t count = left < size ? left : size;
    if (count > 0) {
        memcpy(out, text->bytes + at, count);
    }
    return (ptrdiff_t)count;
}

/* A text by itself in a column: with the mark that it needs, it is that text again. */
static void require_kept(struct gs_slice text) {
    struct gs_buffer marked = {0};
    struct gs_buffer out = {0};
    struct gs_buffer expected = {0};
    struct gs_sheet_column column = {.kind = GS_SHEET_ANY};
    struct gs_problem problem = {0};
    gs_buffer_text(&marked, gs_spelled_needs_apostrophe(text) ? "'" : "");
    gs_buffer_append(&marked, text.bytes, text.length);
    struct gs_sheet_cell cell = {.kind = GS_SHEET_TYPED, .text = gs_slice_make(marked.bytes, marked.length)};
    gs_sheet_column_see(&column, &cell, 1);
    FUZZ_REQUIRE(gs_sheet_column_decide(&column, (struct gs_sheet_locale){.order = -1}, &problem) == 0);
    FUZZ_REQUIRE(gs_sheet_column_write(&column, &cell, &out, &problem) == 0);
    gs_json_write_string(text.bytes, text.length, &expected);
    fuzz_require_equal(&out, expected.bytes, expected.length);
    gs_buffer_close(&marked);
    gs_buffer_close(&out);
    gs_buffer_close(&expected);
}

static void require_value(const struct gs_sheet_column *column, const struct gs_sheet_cell *cell) {
    struct gs_buffer out = {0};
    struct gs_buffer value = {0};
    struct gs_problem problem = {0};
    if (gs_sheet_column_write(column, cell, &out, &problem) == 0) {
        FUZZ_REQUIRE(gs_json_parse((const char *)out.bytes, out.length, GS_VALUE_DEPTH_MAX + 2, &value, &problem) == 0);
    } else {
        FUZZ_REQUIRE(problem.detail[0] != '\0' && gs_utf8_valid(problem.detail, strlen(problem.detail)));
    }
    gs_buffer_close(&out);
    gs_buffer_close(&value);
}

/* One time through the file. `columns`: what to hold each cell against, or NULL. Appends all that was read. */
static void read_all(struct gs_sheet *sheet, const struct gs_sheet_column *columns, struct gs_buffer *out) {
    struct gs_sheet_row row;
    uint64_t line = 0;
    while (gs_sheet_next(sheet, &row) == 1) {
        FUZZ_REQUIRE(row.line >= line && (row.problem.code == 0 || row.problem.detail[0] != '\0'));
        line = row.line;
        gs_buffer_printf(out, "%llu %d", (unsigned long long)line, row.problem.code);
        for (uint32_t i = 0; row.problem.code == 0 && i < row.count; i++) {
            const struct gs_sheet_cell *cell = &row.cells[i];
            FUZZ_REQUIRE(gs_utf8_valid(cell->text.bytes, cell->text.length));
            gs_buffer_append(out, cell->text.bytes, cell->text.length);
            for (int kind = 0; columns != NULL && cell->kind != GS_SHEET_EMPTY && kind <= GS_SHEET_VALUE; kind++) {
                require_value(&columns[kind], cell);
            }
            if (columns != NULL && cell->kind != GS_SHEET_JSON && !gs_spelled_closes_quotation(cell->text)) {
                require_kept(cell->text);
            }
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct gs_slice text = gs_slice_make(data, size);
    const struct gs_sheet_source source = {read_memory, &text};
    struct gs_sheet sheet;
    struct gs_problem problem = {0};
    struct gs_buffer first = {0};
    struct gs_buffer second = {0};
    struct gs_sheet_column columns[GS_SHEET_VALUE + 1];
    for (int kind = 0; kind <= GS_SHEET_VALUE; kind++) {
        columns[kind] = (struct gs_sheet_column){.kind = (enum gs_sheet_kind)kind, .mark = kind % 2 == 0 ? '.' : ','};
    }
    if (gs_sheet_open(&sheet, &source, &(struct gs_sheet_options){.id = "id", .is_table = size % 2 == 1}, &problem) !=
        0) {
        FUZZ_REQUIRE(problem.detail[0] != '\0' && gs_utf8_valid(problem.detail, strlen(problem.detail)));
        return 0;
    }
    read_all(&sheet, NULL, &first);
    FUZZ_REQUIRE(gs_sheet_rewind(&sheet) == 0);
    read_all(&sheet, columns, &second);
    fuzz_require_equal(&first, second.bytes, second.length);
    gs_buffer_close(&first);
    gs_buffer_close(&second);
    gs_sheet_close(&sheet);
    return 0;
}

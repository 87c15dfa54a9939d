#include "node/cli/import_export/export_columns.h"

#include "node/base/items.h"
#include "node/cli/import_export/import_fields.h"
#include "node/sheet/ids.h"
#include "node/sheet/layout.h"
#include "node/sheet/spelled.h"
#include "node/sheet/split.h"
#include "node/sheet/type_names.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { TEXT = 1, NUMBER = 2, SWITCH = 4, VALUE = 8, PARTS_MAX = 100, KEPT_DIGITS = 15 /* a spreadsheet's precision */ };

static bool is_long_integer(struct gs_slice value, struct gs_slice json) {
    return gs_value_kind(value) == GS_KIND_INT && json.length > (size_t)KEPT_DIGITS + (json.bytes[0] == '-');
}

/* A long integer needs JSON where Excel would round it, and where import would take it for one that was rounded. */
static uint32_t see_number(struct gs_export_column *column, const struct gs_export_style *style,
                           struct gs_slice value) {
    struct gs_buffer buffer = {0};
    gs_json_write(value, &buffer);
    struct gs_slice json = gs_slice_make(buffer.bytes, buffer.length);
    bool is_safe = (!is_long_integer(value, json) || (!style->is_for_excel && json.bytes[json.length - 1] != '0'));
    column->has_other_numbers |= !gs_sheet_is_serial(json);
    gs_buffer_close(&buffer);
    return is_safe ? NUMBER : NUMBER | VALUE;
}

/* Tables have no zero bytes; a row with the name of the ids may be taken for a header. */
static bool needs_json(struct gs_slice text, const struct gs_export_style *style) {
    return memchr(text.bytes, '\0', text.length) != NULL || gs_sheet_is_name(text, style->id) ||
           (gs_spelled_closes_quotation(text) && gs_spelled_needs_apostrophe(text));
}

static void see_answer(struct gs_export_column *column, struct gs_slice text) {
    bool is_on = false;
    if (!gs_spelled_needs_apostrophe(text)) {
        const bool is_answer = gs_spelled_answer_read(text, &is_on);
        column->texts++;
        column->answers += is_answer;
        column->has_no |= is_answer && !is_on;
        column->has_clear_answer |= is_answer && (is_on || text.length > 1);
    }
}

static uint32_t kind_of(struct gs_export_column *column, const struct gs_export_style *style, struct gs_slice value) {
    switch (gs_value_kind(value)) {
    case GS_KIND_NIL:
        return 0;
    case GS_KIND_BOOL:
        return SWITCH;
    case GS_KIND_INT:
    case GS_KIND_DOUBLE:
        return see_number(column, style, value);
    case GS_KIND_STR:
        see_answer(column, gs_item_text(value));
        return needs_json(gs_item_text(value), style) ? TEXT | VALUE : TEXT;
    default:
        return VALUE;
    }
}

/* Returns the column's index, or `count` if there is none. */
static uint32_t find(struct gs_export_columns *columns, const char *pointer) {
    for (uint32_t i = 0; i < columns->count; i++) {
        uint32_t at = (columns->hint + i) % columns->count;
        if (strcmp(columns->columns[at].pointer, pointer) == 0) {
            columns->hint = at + 1;
            return at;
        }
    }
    return columns->count;
}

static uint32_t find_or_add(struct gs_export_columns *columns, const char *pointer) {
    uint32_t column = find(columns, pointer);
    if (column == columns->count) {
        gs_array_grow(NULL, &columns->columns, columns->count, &columns->capacity, 64, sizeof *columns->columns);
        columns->columns[column] = (struct gs_export_column){.pointer = strdup(pointer)};
        columns->count++;
    }
    return column;
}

/* Receives each value that has a cell. `root` is the index of the column of its top-level field. */
typedef void (*visit_fn)(struct gs_export_columns *columns, const char *pointer, uint32_t root, struct gs_slice value);

struct walk {
    struct gs_export_columns *columns;
    struct gs_buffer pointer;
    visit_fn visit;
    bool may_add; /* missing columns may be added */
};

static void visit_members(struct walk *walk, struct gs_slice map, uint32_t root) {
    size_t begin = walk->pointer.length;
    for (struct gs_items each = gs_items_of(map); gs_items_next(&each);) {
        const struct gs_slice value = each.value;
        gs_path_write(&(struct gs_path){.depth = 1, .names = &each.name}, &walk->pointer);
        gs_buffer_byte(&walk->pointer, '\0');
        if (begin == 0) {
            const char *pointer = (const char *)walk->pointer.bytes;
            root = walk->may_add ? find_or_add(walk->columns, pointer) : find(walk->columns, pointer);
        }
        const struct gs_export_columns *columns = walk->columns;
        bool is_whole = begin == 0 && root < columns->count && columns->columns[root].is_whole;
        if (gs_value_kind(value) == GS_KIND_MAP && gs_items_of(value).left > 0 && !is_whole) {
            walk->pointer.length--;
            visit_members(walk, value, root);
        } else {
            walk->visit(walk->columns, (const char *)walk->pointer.bytes, root, value);
        }
        walk->pointer.length = begin;
    }
}

static void see(struct gs_export_columns *columns, const char *pointer, uint32_t root, struct gs_slice value) {
    if (columns->columns[root].is_whole) {
        columns->columns[root].kinds |= kind_of(&columns->columns[root], columns->style, value);
        return;
    }
    const uint32_t column = find_or_add(columns, pointer);
    if (!columns->columns[column].is_used && column != root) {
        columns->columns[root].parts++;
        columns->columns[root].is_whole = columns->columns[root].parts > PARTS_MAX;
    }
    columns->columns[column].is_used = true;
    columns->columns[column].kinds |= kind_of(&columns->columns[column], columns->style, value);
}

void gs_export_columns_see(struct gs_export_columns *columns, const struct gs_export_style *style,
                           struct gs_slice state) {
    columns->style = style;
    struct walk walk = {.columns = columns, .visit = see, .may_add = true};
    columns->hint = 0;
    visit_members(&walk, state, 0);
    gs_buffer_close(&walk.pointer);
}

static int compare(const void *a, const void *b) {
    return strcmp(((const struct gs_export_column *)a)->pointer, ((const struct gs_export_column *)b)->pointer);
}

/* Returns true if the column belongs to a map that is written as one cell. */
static bool is_part(struct gs_export_columns *columns, const char *pointer) {
    size_t length = 1 + strcspn(pointer + 1, "/");
    for (uint32_t i = 0; pointer[length] != '\0' && i < columns->count; i++) {
        const struct gs_export_column *column = &columns->columns[i];
        if (column->is_whole && strncmp(column->pointer, pointer, length) == 0 && column->pointer[length] == '\0') {
            return true;
        }
    }
    return false;
}

void gs_export_columns_settle(struct gs_export_columns *columns) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < columns->count; i++) {
        struct gs_export_column *column = &columns->columns[i];
        column->is_used = (column->is_used && !is_part(columns, column->pointer)) || column->is_whole;
        if ((column->kinds == NUMBER && !column->has_other_numbers && gs_import_names_days(column->pointer)) ||
            (column->has_no && column->has_clear_answer && column->answers * 2 > column->texts)) {
            column->kinds |= VALUE;
        }
    }
    for (uint32_t i = 0; i < columns->count; i++) {
        if (columns->columns[i].is_used) {
            columns->columns[kept++] = columns->columns[i];
        } else {
            free(columns->columns[i].pointer);
        }
    }
    columns->count = kept;
    if (kept > 0) {
        qsort(columns->columns, kept, sizeof *columns->columns, compare);
    }
    columns->cells = calloc((size_t)kept + 1, sizeof *columns->cells);
}

/* Returns true if all cells must be JSON, because the values have mixed types or the field's name ends in ":json". */
static bool is_mixed(const struct gs_export_column *column) {
    size_t length = strlen(column->pointer);
    bool is_marked = length > strlen(GS_IMPORT_JSON) &&
                     strcmp(column->pointer + length - strlen(GS_IMPORT_JSON), GS_IMPORT_JSON) == 0;
    return is_marked || (column->kinds & (column->kinds - 1)) != 0;
}

static void write_cell(struct gs_slice text, char separator, struct gs_buffer *out) {
    bool needs_quotes = false;
    for (size_t i = 0; i < text.length && !needs_quotes; i++) {
        uint8_t c = text.bytes[i];
        needs_quotes =
            c == '"' || c == '\n' || c == '\r' || c == (uint8_t)separator || c == ',' || c == ';' || c == '\t';
    }
    if (!needs_quotes) {
        gs_buffer_append(out, text.bytes, text.length);
        return;
    }
    gs_buffer_byte(out, '"');
    const size_t start = out->length;
    uint8_t *to = gs_buffer_reserve(out, 2 * text.length);
    size_t length = 0;
    for (size_t i = 0; i < text.length; i++) {
        to[length] = to[length + 1] = text.bytes[i];
        length += text.bytes[i] == '"' ? 2 : 1;
    }
    out->length = start + length;
    gs_buffer_byte(out, '"');
}

/* Writes a pointer as a readable name, if import converts that name back to the same pointer. */
static void write_name(const struct gs_export_column *column, const struct gs_export_style *style,
                       struct gs_buffer *out) {
    struct gs_buffer name = {0};
    struct gs_buffer back = {0};
    for (const char *at = column->pointer + 1; *at != '\0'; at++) {
        gs_buffer_byte(&name, (uint8_t)(*at == '/' ? '.' : *at));
    }
    gs_buffer_byte(&name, '\0');
    gs_import_pointer((const char *)name.bytes, false, &back);
    size_t length = strlen(column->pointer);
    bool has_blanks = gs_sheet_trim(gs_slice_make(column->pointer, length)).length != length;
    bool is_plain = !has_blanks && name.length > 1 &&
                    gs_slice_is(gs_slice_make(back.bytes, back.length), column->pointer) &&
                    strcasecmp((const char *)name.bytes, style->id) != 0 &&
                    !gs_spelled_needs_apostrophe(gs_slice_make(name.bytes, name.length - 1));
    name.length = 0;
    gs_buffer_text(&name, is_plain ? "" : has_blanks ? "'/" : "/");
    for (const char *at = column->pointer + 1; *at != '\0'; at++) {
        gs_buffer_byte(&name, (uint8_t)(*at == '/' && is_plain ? '.' : *at));
    }
    gs_buffer_text(&name, is_mixed(column) ? GS_IMPORT_JSON : "");
    write_cell(gs_slice_make(name.bytes, name.length), style->separator, out);
    gs_buffer_close(&name);
    gs_buffer_close(&back);
}

void gs_export_write_header(const struct gs_export_columns *columns, const struct gs_export_style *style,
                            struct gs_buffer *out) {
    write_cell(gs_slice_make(style->id, strlen(style->id)), style->separator, out);
    for (uint32_t i = 0; i < columns->count; i++) {
        gs_buffer_byte(out, (uint8_t)style->separator);
        write_name(&columns->columns[i], style, out);
    }
    gs_buffer_text(out, "\r\n");
}

static void write_text(struct gs_slice text, char separator, struct gs_buffer *out) {
    struct gs_buffer marked = {0};
    if (!gs_spelled_needs_apostrophe(text)) {
        write_cell(text, separator, out);
        return;
    }
    gs_buffer_byte(&marked, '\'');
    gs_buffer_append(&marked, text.bytes, text.length);
    write_cell(gs_slice_make(marked.bytes, marked.length), separator, out);
    gs_buffer_close(&marked);
}

/* Writes JSON in ASCII, because import rejects text that looks wrongly encoded. */
static void write_escaped(struct gs_slice json, char separator, struct gs_buffer *out) {
    struct gs_buffer plain = {0};
    for (size_t i = 0; i < json.length;) {
        uint8_t first = json.bytes[i];
        size_t size = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
        uint32_t character = size == 1 ? first : first & (0x7fU >> size);
        for (size_t k = 1; k < size && i + k < json.length; k++) {
            character = character << 6 | (json.bytes[i + k] & 0x3fU);
        }
        if (size == 1) {
            gs_buffer_byte(&plain, first);
        } else if (character < 0x10000) {
            gs_buffer_printf(&plain, "\\u%04x", character);
        } else {
            gs_buffer_printf(&plain, "\\u%04x\\u%04x", 0xd7c0 + (character >> 10), 0xdc00 + (character & 0x3ff));
        }
        i += size;
    }
    write_cell(gs_slice_make(plain.bytes, plain.length), separator, out);
    gs_buffer_close(&plain);
}

static void write_value(const struct gs_export_column *column, const struct gs_export_style *style,
                        struct gs_slice value, struct gs_buffer *out) {
    struct gs_buffer json = {0};
    enum gs_kind kind = gs_value_kind(value);
    if (kind == GS_KIND_STR && !is_mixed(column)) {
        write_text(gs_item_text(value), style->separator, out);
        return;
    }
    gs_json_write(value, &json);
    if (kind == GS_KIND_MAP && json.length == 2 && !is_mixed(column)) { /* {} is also an empty SQL array */
        json.length = 1;
        gs_buffer_text(&json, " }");
    }
    for (size_t i = 0; kind == GS_KIND_DOUBLE && !is_mixed(column) && i < json.length; i++) {
        json.bytes[i] = json.bytes[i] == '.' ? (uint8_t)style->mark : json.bytes[i];
    }
    /* 1.125 may be 1125 to a reader that does not know the decimal mark; 1.1250 may not. */
    if (kind == GS_KIND_DOUBLE && !is_mixed(column) && json.length > 4 &&
        json.bytes[json.length - 4] == (uint8_t)style->mark && memchr(json.bytes, 'e', json.length) == NULL) {
        gs_buffer_byte(&json, '0');
    }
    if (kind == GS_KIND_DOUBLE && gs_sheet_may_be_list(gs_slice_make(json.bytes, json.length), style->separator)) {
        gs_buffer_byte(&json, '0');
    }
    if (style->is_for_excel && is_long_integer(value, gs_slice_make(json.bytes, json.length))) {
        gs_buffer_byte(out, '\'');
    }
    bool is_null = kind == GS_KIND_NIL && !is_mixed(column);
    char right[GS_SPELLED_MAX];
    if (gs_spelled_is_garbled(gs_slice_make(json.bytes, json.length), right)) {
        write_escaped(gs_slice_make(json.bytes, json.length), style->separator, out);
    } else {
        write_cell(is_null ? gs_slice_make("(null)", 6) : gs_slice_make(json.bytes, json.length), style->separator,
                   out);
    }
    gs_buffer_close(&json);
}

static void place(struct gs_export_columns *columns, const char *pointer, uint32_t root, struct gs_slice value) {
    uint32_t column = root < columns->count && columns->columns[root].is_whole ? root : find(columns, pointer);
    if (column < columns->count) {
        columns->cells[column] = value;
    }
}

/* Returns true for an id that a spreadsheet would change, such as 007, 1-2 or twenty digits. */
static bool is_changed(struct gs_slice id) {
    size_t digits = 0;
    while (digits < id.length && id.bytes[digits] >= '0' && id.bytes[digits] <= '9') {
        digits++;
    }
    char date[GS_SPELLED_MAX];
    bool is_plain_number = digits == id.length && digits <= 15 && (id.bytes[0] != '0' || digits == 1);
    return !is_plain_number && (gs_spelled_needs_apostrophe(id) || gs_spelled_date_read(id, GS_DAY_FIRST, date));
}

void gs_export_write_row(struct gs_export_columns *columns, const struct gs_export_style *style, struct gs_slice id,
                         struct gs_slice state, struct gs_buffer *out) {
    struct walk walk = {.columns = columns, .visit = place};
    columns->hint = 0;
    memset(columns->cells, 0, ((size_t)columns->count + 1) * sizeof *columns->cells);
    visit_members(&walk, state, 0);
    gs_buffer_close(&walk.pointer);
    const bool is_type = gs_sheet_type_read(id, &(struct gs_sheet_type){});
    const bool is_summary = gs_sheet_id_is_total(id) || gs_sheet_is_name(id, "average");
    gs_buffer_text(out, is_changed(id) || gs_sheet_is_name(id, style->id) || is_summary || is_type ? "'" : "");
    gs_buffer_append(out, id.bytes, id.length);
    for (uint32_t i = 0; i < columns->count; i++) {
        gs_buffer_byte(out, (uint8_t)style->separator);
        if (columns->cells[i].length > 0) {
            write_value(&columns->columns[i], style, columns->cells[i], out);
        }
    }
    gs_buffer_text(out, "\r\n");
}

void gs_export_columns_close(struct gs_export_columns *columns) {
    for (uint32_t i = 0; i < columns->count; i++) {
        free(columns->columns[i].pointer);
    }
    free(columns->columns);
    free(columns->cells);
    *columns = (struct gs_export_columns){0};
}

#include "node/sheet/sheet.h"

#include "node/sheet/header.h"
#include "node/sheet/layout.h"
#include "node/sheet/type_names.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* Without the blanks and remarks at its beginning. */
static struct gs_slice pass_remarks(struct gs_slice text) {
    text = gs_sheet_trim(text);
    while (gs_sheet_objects_is_remark(text)) {
        const uint8_t *end = memchr(text.bytes, '\n', text.length);
        size_t length = end != NULL ? (size_t)(end - text.bytes) : text.length;
        text = gs_sheet_trim(gs_slice_make(text.bytes + length, text.length - length));
    }
    return text;
}

/* True for text that begins as JSON does; "[Draft] players" is a title. */
static bool begins_json(const struct gs_sheet_text *text, bool *ret_is_array) {
    struct gs_slice rest = pass_remarks(gs_slice_make(text->bytes + text->at, text->end - text->at));
    char first = rest.length > 0 ? (char)rest.bytes[0] : '\0';
    *ret_is_array = first == '[';
    if (first != '[' && first != '{') {
        return false;
    }
    rest = pass_remarks(gs_slice_make(rest.bytes + 1, rest.length - 1));
    char second = rest.length > 0 ? (char)rest.bytes[0] : '\0';
    return first == '[' ? second == '{' || second == ']' : second == '"' || second == '}';
}

bool gs_sheet_has_json_name(const char *path) {
    const char *suffix = strrchr(path, '.');
    return suffix != NULL && (strcasecmp(suffix, ".json") == 0 || strcasecmp(suffix, ".jsonl") == 0 ||
                              strcasecmp(suffix, ".ndjson") == 0);
}

static int start(struct gs_sheet *sheet) {
    gs_sheet_text_rewind(&sheet->text);
    sheet->splitter.text = &sheet->text;
    sheet->splitter.separator = (uint8_t)sheet->separator;
    sheet->splitter.line = 1;
    sheet->splitter.nothing = sheet->empty;
    sheet->is_over = sheet->repeats_header = false;
    sheet->objects.text = &sheet->text;
    sheet->objects.line = 1;
    sheet->objects.elements = 0;
    sheet->objects.in_array = false;
    sheet->objects.array_ended = false;
    return gs_sheet_text_more(&sheet->text);
}

/* Reads Excel's separator declaration, such as "sep=;", from the first line. */
static char declared_separator(const struct gs_sheet_text *text) {
    struct gs_slice rest = gs_slice_make(text->bytes + text->at, text->end - text->at);
    size_t at = rest.length > 0 && rest.bytes[0] == '"';
    bool is_told = rest.length >= at + 5 && strncasecmp((const char *)rest.bytes + at, "sep=", 4) == 0;
    char next = is_told && rest.length > at + 5 ? (char)rest.bytes[at + 5] : '\n';
    return is_told && gs_sheet_is_among((uint8_t)next, "\"\r\n") ? (char)rest.bytes[at + 4] : '\0';
}

/* Some programs end every row but the header with a separator. Where only some rows have one more, "1,5," may as well
 * be a number with a comma, and an empty cell. */
static int find_width(struct gs_sheet *sheet) {
    struct gs_sheet_row row;
    int got = gs_sheet_rewind(sheet);
    got = got == 0 ? 1 : got;
    sheet->width = UINT32_MAX;
    for (int i = 0; got == 1 && i < GS_SHEET_HEAD_ROWS_MAX && sheet->width > sheet->count; i++) {
        got = gs_sheet_next(sheet, &row);
        if (got == 1 && row.problem.code == 0) {
            sheet->width = row.count > sheet->count ? row.count : sheet->count;
        }
    }
    return got < 0 ? got : gs_sheet_rewind(sheet);
}

static bool is_better(const struct gs_sheet_head *head, const struct gs_sheet_head *best) {
    if ((head->id == UINT32_MAX) != (best->id == UINT32_MAX)) {
        return best->id == UINT32_MAX;
    }
    return head->names > best->names || (best->names == 0 && head->widest > best->widest);
}

/* The separator is the one whose reading has a header with the id, and the most names in it. */
static int find_header(struct gs_sheet *sheet, const struct gs_sheet_options *options, struct gs_problem *problem) {
    char told = options->separator != '\0' ? options->separator : declared_separator(&sheet->text);
    const char candidates[] = {told != '\0' ? told : ',', ';', '\t', '|'};
    struct gs_sheet_head heads[sizeof candidates] = {};
    size_t best = 0;
    int error = 0;
    for (size_t i = 0; error == 0 && i < (told != '\0' ? 1 : sizeof candidates); i++) {
        sheet->separator = candidates[i];
        error = start(sheet);
        error = error != 0 ? error : gs_sheet_head_read(&heads[i], &sheet->splitter, options);
        best = is_better(&heads[i], &heads[best]) ? i : best;
    }
    sheet->separator = candidates[best];
    sheet->splitter.has_null = false;
    sheet->splitter.escape_line = 0;
    if (error == 0 && heads[best].names == 0) {
        error =
            gs_problem_set(problem, GS_ENOTFOUND, "", "no header row with the id column \"%s\" was found", options->id);
    }
    error = error != 0 ? error : gs_sheet_head_apply(&heads[best], options, sheet, problem);
    for (size_t i = 0; i < sizeof candidates; i++) {
        gs_arena_close(&heads[i].arena);
    }
    return error != 0 ? error : find_width(sheet);
}

static bool begins_markup(struct gs_sheet *sheet) {
    struct gs_slice text = {0};
    if (start(sheet) == 0) {
        text = gs_sheet_trim(gs_slice_make(sheet->text.bytes, sheet->text.end));
    }
    return text.length > 0 && text.bytes[0] == '<';
}

/* The first row that might have been meant as the header, for the message that there is none. */
static void show_first_row(struct gs_sheet *sheet, struct gs_problem *problem) {
    struct gs_sheet_row row = {0};
    struct gs_buffer shown = {0};
    int got = start(sheet) == 0 ? 1 : 0;
    while (got == 1 && row.count < 2) {
        got = gs_sheet_split(&sheet->splitter, &row);
    }
    for (uint32_t i = 0; got == 1 && i < row.count && shown.length < 100; i++) {
        if (row.cells[i].text.length < 40) {
            gs_buffer_text(&shown, shown.length > 0 ? ", " : "");
            gs_buffer_append(&shown, row.cells[i].text.bytes, row.cells[i].text.length);
        }
    }
    gs_buffer_byte(&shown, '\0');
    if (shown.length > 1) {
        char before[GS_PROBLEM_DETAIL_MAX];
        memcpy(before, problem->detail, sizeof before);
        gs_problem_set(problem, problem->code, "", "%s; line %llu has: %s (select the column with --id)", before,
                       (unsigned long long)row.line, (const char *)shown.bytes);
    }
    gs_buffer_close(&shown);
}

static void add_name(struct gs_sheet *sheet, struct gs_slice key) {
    uint32_t capacity = sheet->capacity; /* of both arrays */
    gs_array_grow(NULL, &sheet->names, sheet->count, &capacity, 64, sizeof *sheet->names);
    gs_array_grow(NULL, &sheet->cells, sheet->count, &sheet->capacity, 64, sizeof *sheet->cells);
    char *name = calloc(1, key.length + 1);
    memcpy(name, key.bytes, key.length);
    sheet->cells[sheet->count] = (struct gs_sheet_cell){0};
    sheet->names[sheet->count++] = name;
}

/* A table in a JSON array lacks ids if none of its rows has one. */
static int find_ids(struct gs_sheet *sheet) {
    struct gs_sheet_row row;
    bool has_rows = false;
    int got = 0;
    sheet->lacks_ids = true;
    while (sheet->lacks_ids && (got = gs_sheet_next(sheet, &row)) == 1) {
        sheet->lacks_ids = row.problem.code != 0 || row.cells[sheet->id].text.length == 0;
        has_rows = true;
    }
    sheet->lacks_ids &= has_rows;
    return got < 0 ? got : start(sheet);
}

static int open_text(struct gs_sheet *sheet, const struct gs_sheet_options *options, struct gs_problem *problem) {
    if (gs_sheet_trim(gs_slice_make(sheet->text.bytes, sheet->text.end)).length == 0 && sheet->text.ended) {
        return gs_problem_set(problem, GS_EINVAL, "", "the file is empty");
    }
    sheet->is_json = (options->separator == '\0' && begins_json(&sheet->text, &sheet->is_array)) || options->is_json;
    if (sheet->is_json) {
        add_name(sheet, gs_slice_make(options->id, strlen(options->id)));
        return options->is_table && sheet->is_array ? find_ids(sheet) : 0;
    }
    const bool is_markup = begins_markup(sheet);
    const int error = find_header(sheet, options, problem);
    if (is_markup && (error == GS_ENOTFOUND || sheet->lacks_ids)) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "the file is HTML or XML; open it in a spreadsheet and save it as CSV (UTF-8)");
    }
    if (error == GS_ENOTFOUND) {
        show_first_row(sheet, problem);
    }
    return error == GS_ENOTFOUND ? GS_EINVAL : error;
}

int gs_sheet_open(struct gs_sheet *sheet, const struct gs_sheet_source *source, const struct gs_sheet_options *options,
                  struct gs_problem *problem) {
    *sheet = (struct gs_sheet){.source = *source, .empty = options->empty, .splitter.dialect = options->dialect};
    sheet->objects.may_round = options->is_table;
    int error = gs_sheet_text_open(&sheet->text, &sheet->source, options->encoding, problem);
    error = error != 0 ? error : start(sheet);
    error = error != 0 ? error : open_text(sheet, options, problem);
    if (error != 0) {
        if (problem != NULL && problem->code == 0) {
            gs_problem_set(problem, error, "", "%s", gs_error_message(error));
        }
        gs_sheet_close(sheet);
    }
    return error;
}

void gs_sheet_close(struct gs_sheet *sheet) {
    for (uint32_t i = 0; i < sheet->count; i++) {
        free(sheet->names[i]);
    }
    free(sheet->names);
    free(sheet->types);
    free(sheet->cells);
    gs_buffer_close(&sheet->json);
    gs_sheet_objects_close(&sheet->objects);
    gs_sheet_splitter_close(&sheet->splitter);
    gs_sheet_text_close(&sheet->text);
    *sheet = (struct gs_sheet){0};
}

uint64_t gs_sheet_position(const struct gs_sheet *sheet) {
    return sheet->text.offset;
}

/* What a row with the names of columns is. */
enum header_again { NO_HEADER, SAME_HEADER, OTHER_HEADER };

static enum header_again compare_header(const struct gs_sheet *sheet, const struct gs_sheet_row *row) {
    const char *id = sheet->names[sheet->lacks_ids ? sheet->first : sheet->id];
    bool has_id = false;
    for (uint32_t i = 0; i < row->count && !has_id; i++) {
        has_id = gs_sheet_is_name(row->cells[i].text, id);
    }
    uint32_t same = 0;
    uint32_t known = 0;
    uint32_t filled = 0;
    for (uint32_t i = 0; has_id && i < row->count; i++) {
        struct gs_slice text = row->cells[i].text;
        bool is_known = false;
        for (uint32_t k = 0; text.length > 0 && !is_known && k < sheet->count; k++) {
            is_known = gs_sheet_is_name(text, sheet->names[k]);
        }
        filled += text.length > 0;
        known += is_known;
        same += text.length > 0 && i < sheet->count && gs_sheet_is_name(text, sheet->names[i]);
    }
    if (!has_id || known < 2 || known * 2 < filled) {
        return NO_HEADER;
    }
    return same == filled ? SAME_HEADER : OTHER_HEADER;
}

/* "-,-,-" is more probably a row of placeholders than a divider. */
static bool may_be_placeholders(const struct gs_sheet_row *row) {
    for (uint32_t i = 0; i < row->count; i++) {
        if (row->cells[i].text.length >= 3) {
            return false;
        }
    }
    return gs_sheet_is_ruled(row);
}

int gs_sheet_rewind(struct gs_sheet *sheet) {
    struct gs_sheet_row row;
    uint64_t doubtful_line = 0; /* It is data if the header repeats after it. */
    int got = start(sheet);
    while (got >= 0 && sheet->splitter.line <= sheet->last_header_line &&
           (got = gs_sheet_split(&sheet->splitter, &row)) == 1) {
        if (row.line > sheet->header_line && may_be_placeholders(&row)) {
            doubtful_line = row.line;
        } else if (doubtful_line > 0 && sheet->lost_line == 0 && compare_header(sheet, &row) == SAME_HEADER) {
            sheet->lost_line = doubtful_line;
        }
    }
    return got < 0 ? got : 0;
}

/* True for a row to skip: an empty row, layout, or a header that repeats after a page break or concatenation. */
static bool is_passed(struct gs_sheet *sheet, struct gs_sheet_row *row) {
    if (row->count == 0 || gs_sheet_is_comment(sheet, row)) {
        return true;
    }
    const enum header_again header = compare_header(sheet, row);
    if (header == OTHER_HEADER) {
        sheet->is_over = true;
        gs_problem_set(&row->problem, GS_EINVAL, "",
                       "is the header of another table, which is not imported; save that table as a separate file");
        return false;
    }
    if (gs_sheet_is_ruled(row)) {
        sheet->lost_line = sheet->lost_line == 0 && may_be_placeholders(row) ? row->line : sheet->lost_line;
        return true;
    }
    const bool is_heading = gs_sheet_is_heading(sheet, row);
    const bool repeats_types =
        sheet->repeats_header && sheet->types_line > 0 &&
        gs_sheet_type_read(row->cells[gs_sheet_first_filled(row)].text, &(struct gs_sheet_type){});
    sheet->skipped_line = sheet->skipped_line == 0 && is_heading ? row->line : sheet->skipped_line;
    sheet->repeats_header = header == SAME_HEADER;
    return is_heading || header == SAME_HEADER || repeats_types;
}

/* A row has as many cells as the header; what is beyond may only be empty, and only if other rows have it too. */
static void check_width(const struct gs_sheet *sheet, struct gs_sheet_row *row) {
    uint32_t count = row->count;
    uint32_t wanted = sheet->count;
    while (count > wanted && count <= sheet->width && row->cells[count - 1].kind == GS_SHEET_EMPTY) {
        count--;
    }
    while (count < wanted && sheet->names[wanted - 1][0] == '\0') {
        wanted--;
    }
    if (count < wanted || count > sheet->count) {
        bool is_last = sheet->text.ended && sheet->text.at == sheet->text.end;
        gs_problem_set(&row->problem, GS_EINVAL, "", "has %u cell%s, the header has %u%s", count, count == 1 ? "" : "s",
                       sheet->count,
                       count > sheet->count ? ": an unquoted cell contains a separator"
                       : is_last            ? ": the file may be truncated here"
                       : count == 1         ? ": a separator is missing; a heading begins with #"
                                            : ": a separator is missing");
    }
}

/* Names the shape of an object that is no row because it holds all rows. */
static void check_shape(struct gs_slice object, struct gs_problem *problem) {
    struct gs_reader reader;
    gs_reader_init(&reader, object.bytes, object.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t count = gs_read_map(&reader, UINT32_MAX);
    uint32_t objects = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_slice key = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = gs_skip_value(&reader);
        struct gs_reader inner;
        gs_reader_init(&inner, value.bytes, value.length);
        inner.nodes_left = UINT32_MAX;
        objects += gs_value_kind(value) == GS_KIND_MAP;
        if (gs_value_kind(value) == GS_KIND_ARRAY && gs_read_array(&inner, UINT32_MAX) > 0 &&
            gs_value_kind(gs_skip_value(&inner)) == GS_KIND_MAP) {
            gs_problem_set(problem, GS_EINVAL, "",
                           "has no id member (select one with --id); if the rows are wrapped in the array \"%.*s\", "
                           "unwrap them first: jq .NAME FILE",
                           key.length < 60 ? (int)key.length : 0, (const char *)key.bytes);
            return;
        }
    }
    if (objects == count && count > 0) {
        gs_problem_set(problem, GS_EINVAL, "",
                       "is one object that is keyed by id; convert it to rows first: jq 'to_entries | map({id: .key} + "
                       ".value)' FILE");
    }
}

/* The members of an object, as cells under the columns' names. New names get columns of their own. */
static int spread(struct gs_sheet *sheet, struct gs_slice object, struct gs_sheet_row *row) {
    struct gs_reader reader;
    gs_reader_init(&reader, object.bytes, object.length);
    reader.nodes_left = UINT32_MAX;
    memset(sheet->cells, 0, sheet->count * sizeof *sheet->cells);
    sheet->json.length = 0;
    gs_buffer_byte(&sheet->json, '\0'); /* so that it has an address when all texts are empty */
    bool has_exact_id = gs_map_get(object, sheet->names[sheet->id]).length > 0;
    uint32_t guess = 0; /* objects of one file mostly have the same members, in the order of their bytes */
    for (uint32_t left = gs_read_map(&reader, UINT32_MAX); left > 0; left--) {
        struct gs_slice key = gs_read_str(&reader, SIZE_MAX);
        struct gs_slice value = gs_skip_value(&reader);
        if (!has_exact_id && sheet->cells[sheet->id].kind == GS_SHEET_EMPTY &&
            gs_sheet_is_name(key, sheet->names[sheet->id])) {
            key = gs_slice_make(sheet->names[sheet->id], key.length); /* "Id", as in a header */
        }
        uint32_t column = guess;
        for (uint32_t i = 0; i < sheet->count && !gs_slice_is(key, sheet->names[column]); i++) {
            column = (column + 1) % sheet->count;
        }
        if (column >= sheet->count || !gs_slice_is(key, sheet->names[column])) {
            column = sheet->count;
            if (column == GS_SHEET_COLUMNS_MAX) {
                return gs_problem_set(&row->problem, GS_ETOOBIG, "", "exceeds the limit of %d distinct member names",
                                      GS_SHEET_COLUMNS_MAX);
            }
            add_name(sheet, key);
        }
        guess = (column + 1) % sheet->count;
        bool is_text = gs_value_kind(value) == GS_KIND_STR;
        size_t begin = sheet->json.length;
        if (is_text) {
            struct gs_reader inner;
            gs_reader_init(&inner, value.bytes, value.length);
            struct gs_slice text = gs_read_str(&inner, SIZE_MAX);
            gs_buffer_append(&sheet->json, text.bytes, text.length);
        } else {
            gs_json_write(value, &sheet->json);
        }
        /* The buffer may move: for now the text is its place in it. */
        sheet->cells[column] =
            (struct gs_sheet_cell){.kind = is_text ? GS_SHEET_STRING : GS_SHEET_JSON,
                                   .text = {(const uint8_t *)(uintptr_t)begin, sheet->json.length - begin}};
    }
    for (uint32_t i = 0; i < sheet->count; i++) {
        if (sheet->cells[i].kind != GS_SHEET_EMPTY) {
            sheet->cells[i].text.bytes = sheet->json.bytes + (uintptr_t)sheet->cells[i].text.bytes;
        }
    }
    if (sheet->cells[sheet->id].kind == GS_SHEET_EMPTY && !sheet->lacks_ids) {
        check_shape(object, &row->problem);
    }
    row->cells = sheet->cells;
    row->count = sheet->count;
    return 0;
}

int gs_sheet_next(struct gs_sheet *sheet, struct gs_sheet_row *ret_row) {
    if (sheet->is_json) {
        struct gs_slice object = {0};
        int got = gs_sheet_objects_next(&sheet->objects, ret_row, &object);
        int error = got == 1 && ret_row->problem.code == 0 ? spread(sheet, object, ret_row) : 0;
        return error != 0 && ret_row->problem.code == 0 ? error : got;
    }
    int got = 0;
    if (sheet->is_over) {
        return 0;
    }
    while ((got = gs_sheet_split(&sheet->splitter, ret_row)) == 1 && ret_row->problem.code == 0 &&
           is_passed(sheet, ret_row)) {
    }
    if (got == 1 && ret_row->problem.code == 0) {
        check_width(sheet, ret_row);
    }
    return got;
}

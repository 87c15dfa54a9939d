#include "node/sheet/sheet.h"

#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { HEADER_ROWS_MAX = 200 /* so far down a header is looked for */ };

static bool names_id(struct gs_slice cell, const char *id) {
    return id != NULL && cell.length == strlen(id) && strncasecmp((const char *)cell.bytes, id, cell.length) == 0;
}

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
    gs_sheet_text_close(&sheet->text);
    int error = gs_sheet_text_open(&sheet->text, &sheet->source, &sheet->encoding);
    sheet->splitter.text = &sheet->text;
    sheet->splitter.separator = (uint8_t)sheet->separator;
    sheet->splitter.line = 1;
    sheet->splitter.nothing = sheet->empty;
    sheet->is_over = false;
    sheet->objects.text = &sheet->text;
    sheet->objects.line = 1;
    sheet->objects.elements = 0;
    sheet->objects.in_array = false;
    sheet->objects.array_ended = false;
    sheet->empty_rows = 0;
    return error != 0 ? error : gs_sheet_text_more(&sheet->text);
}

/* Reads Excel's separator declaration, such as "sep=;", from the first line. */
static char declared_separator(const struct gs_sheet_text *text) {
    struct gs_slice rest = gs_slice_make(text->bytes + text->at, text->end - text->at);
    size_t at = rest.length > 0 && rest.bytes[0] == '"';
    bool is_told = rest.length >= at + 5 && strncasecmp((const char *)rest.bytes + at, "sep=", 4) == 0;
    char next = is_told && rest.length > at + 5 ? (char)rest.bytes[at + 5] : '\n';
    return is_told && gs_sheet_is_among((uint8_t)next, "\"\r\n") ? (char)rest.bytes[at + 4] : '\0';
}

/* What one separator makes of the file's first rows. */
struct header {
    uint64_t line; /* 0: no row names the id's column */
    uint32_t count;
};

bool gs_sheet_is_comment(struct gs_slice cell) {
    return cell.length >= 2 && (memcmp(cell.bytes, "# ", 2) == 0 || memcmp(cell.bytes, "//", 2) == 0);
}

/* Returns how many names the row would have as a header. A comment has none. */
static uint32_t count_names(const struct gs_sheet_row *row) {
    uint32_t count = 0;
    if (row->count > 0 && gs_sheet_is_comment(row->cells[0].text)) {
        return 0;
    }
    for (uint32_t i = 0; i < row->count; i++) {
        count += row->cells[i].kind != GS_SHEET_EMPTY;
    }
    return count;
}

static int try_separator(struct gs_sheet *sheet, char separator, const char *id, struct header *ret_header,
                         uint32_t *ret_widest) {
    struct gs_sheet_row row;
    sheet->separator = separator;
    int got = start(sheet);
    got = got == 0 ? 1 : got;
    for (int i = 0; got == 1 && i < HEADER_ROWS_MAX; i++) {
        got = gs_sheet_split(&sheet->splitter, &row);
        *ret_widest = got == 1 && row.count > *ret_widest ? row.count : *ret_widest;
        const uint32_t names = got == 1 && id == NULL ? count_names(&row) : 0;
        if (names > ret_header->count) { /* a row with one name is a title if a row with more follows */
            *ret_header = (struct header){row.line, names};
        }
        if (names > 1) {
            return 0;
        }
        for (uint32_t c = 0; got == 1 && c < row.count; c++) {
            if (names_id(row.cells[c].text, id)) {
                *ret_header = (struct header){row.line, row.count};
                return 0;
            }
        }
    }
    return got < 0 ? got : 0;
}

static int copy_names(struct gs_sheet *sheet, const struct gs_sheet_row *row, const char *id,
                      struct gs_problem *problem) {
    if (row->count > GS_SHEET_COLUMNS_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "", "the header has %u columns; the limit is %d", row->count,
                              GS_SHEET_COLUMNS_MAX);
    }
    sheet->names = calloc(row->count, sizeof *sheet->names);
    sheet->id = UINT32_MAX;
    uint32_t ids = 0;
    for (uint32_t i = 0; sheet->names != NULL && i < row->count; i++) {
        struct gs_slice text = row->cells[i].text;
        sheet->names[i] = calloc(1, text.length + 1);
        if (sheet->names[i] == NULL) {
            return GS_ENOMEM;
        }
        memcpy(sheet->names[i], text.bytes, text.length);
        sheet->count = i + 1;
        if (names_id(text, id)) {
            sheet->id = ids == 0 || strcmp(sheet->names[i], id) == 0 ? i : sheet->id;
            ids++;
        }
    }
    if (ids > 1) {
        return gs_problem_set(problem, GS_EINVAL, "", "the header has the column \"%s\" %u times", id, ids);
    }
    return sheet->names != NULL ? 0 : GS_ENOMEM;
}

/* Keeps the texts of a row, with a NUL behind each. */
static void keep(struct gs_buffer *texts, const struct gs_sheet_row *row) {
    texts->length = 0;
    for (uint32_t i = 0; i < row->count; i++) {
        gs_buffer_append(texts, row->cells[i].text.bytes, row->cells[i].text.length);
        gs_buffer_byte(texts, '\0');
    }
}

/* A line that was drawn with characters: "-----+------", "|:---|---:|". */
static bool is_ruled(const struct gs_sheet_row *row) {
    size_t length = 0;
    for (uint32_t i = 0; i < row->count; i++) {
        for (size_t k = 0; k < row->cells[i].text.length; k++) {
            if (!gs_sheet_is_among(row->cells[i].text.bytes[k], "-=+:_| ")) {
                return false;
            }
            length++;
        }
    }
    return length >= 3;
}

static void note_loss(struct gs_sheet *sheet, uint64_t line) {
    sheet->lost_line = sheet->lost_line > 0 ? sheet->lost_line : line;
}

/* A title is one cell, which no other separator would split. Without ids, the header is itself a guess, so there may be
 * only one title, in the first column. `first` is the row's first cell. */
static void see_above(struct gs_sheet *sheet, const struct gs_sheet_row *row, const char *first, uint32_t *titles) {
    const uint32_t names =
        row->count == 0 || is_ruled(row) || strncasecmp(first, "sep=", 4) == 0 ? 0 : count_names(row);
    if (row->problem.code != 0 || names > 1 ||
        (names == 1 && (sheet->width == 1 || (row->count == 1 && strpbrk(first, ",;\t|") != NULL) ||
                        (sheet->lacks_ids && (first[0] == '\0' || ++*titles > 1))))) {
        note_loss(sheet, row->line);
    }
}

/* Goes to the row behind the header; the header is in `ret_row`. `above`: gets the row above it, or is NULL. */
static int pass_header(struct gs_sheet *sheet, struct gs_sheet_row *ret_row, struct gs_buffer *above) {
    uint32_t titles = 0;
    int got = start(sheet);
    while (got >= 0 && (got = gs_sheet_split(&sheet->splitter, ret_row)) == 1 && ret_row->line < sheet->header_line) {
        if (above != NULL) {
            keep(above, ret_row);
            see_above(sheet, ret_row, above->failed == 0 ? (const char *)above->bytes : "", &titles);
        }
    }
    return got < 0 ? got : 0;
}

/* True for the lower row of a header whose cells are merged: no id, and names under a cell that has none. */
static bool is_lower_header(const struct gs_sheet *sheet, const struct gs_sheet_row *row) {
    bool is_merged = false;
    if (row->problem.code != 0 || row->count <= sheet->id || row->cells[sheet->id].kind != GS_SHEET_EMPTY) {
        return false;
    }
    for (uint32_t i = 0; i < row->count; i++) {
        bool is_there = row->cells[i].kind != GS_SHEET_EMPTY;
        if (is_there && (i >= sheet->count || gs_sheet_is_among(row->cells[i].text.bytes[0], "0123456789+-(.,"))) {
            return false;
        }
        is_merged |= is_there && i > 0 && sheet->names[i][0] == '\0' && row->cells[i - 1].kind != GS_SHEET_EMPTY;
    }
    return is_merged;
}

static int set_name(char **name, const char *group, struct gs_slice text) {
    size_t length = strlen(group);
    char *longer = calloc(1, length + text.length + 2);
    if (longer == NULL) {
        return GS_ENOMEM;
    }
    memcpy(longer, group, length);
    longer[length] = '.';
    memcpy(longer + length + (length > 0), text.bytes, text.length);
    longer[length + (length > 0) + text.length] = '\0';
    free(*name);
    *name = longer;
    return 0;
}

/* Names that are there twice get that of the merged cell above them: "attack.min", "defense.min". */
static int add_groups(struct gs_sheet *sheet, const struct gs_buffer *above) {
    const char *group = "";
    const bool may_be_groups = sheet->lost_line + 1 == sheet->header_line; /* unlike a title or a comment */
    bool is_merged = false;
    if (above->length == 0) {
        return above->failed;
    }
    const char *text = (const char *)above->bytes;
    const char *end = text + above->length;
    bool *repeated = calloc(sheet->count, sizeof *repeated);
    int error = repeated != NULL ? above->failed : GS_ENOMEM;
    for (uint32_t i = 0; error == 0 && i < sheet->count; i++) {
        for (uint32_t k = 0; k < i && sheet->names[i][0] != '\0'; k++) {
            bool is_same = strcasecmp(sheet->names[i], sheet->names[k]) == 0;
            repeated[i] |= is_same;
            repeated[k] |= is_same;
        }
    }
    for (uint32_t i = 0; error == 0 && i < sheet->count && text < end; i++) {
        group = text[0] != '\0' ? text : group;
        is_merged |= repeated[i] && text[0] == '\0' && group[0] != '\0';
        text += strlen(text) + 1;
        if (repeated[i] && group[0] != '\0' && i != sheet->id) {
            note_loss(sheet, sheet->header_line - 1);
            error = set_name(&sheet->names[i], group, gs_slice_make(sheet->names[i], strlen(sheet->names[i])));
        }
    }
    sheet->lost_line = may_be_groups && is_merged ? 0 : sheet->lost_line;
    free(repeated);
    return error;
}

/* Looks whether the row behind the header belongs to it. */
static int read_lower_header(struct gs_sheet *sheet, struct gs_buffer *above) {
    struct gs_sheet_row row = {0};
    int got = gs_sheet_split(&sheet->splitter, &row);
    if (got == 1 && is_lower_header(sheet, &row)) {
        above->length = 0;
        for (uint32_t i = 0; i < sheet->count; i++) {
            gs_buffer_append(above, sheet->names[i], strlen(sheet->names[i]) + 1);
        }
        for (uint32_t i = 0; got == 1 && i < row.count && i < sheet->count; i++) {
            bool is_there = row.cells[i].kind != GS_SHEET_EMPTY;
            got = is_there && set_name(&sheet->names[i], "", row.cells[i].text) != 0 ? GS_ENOMEM : got;
        }
        note_loss(sheet, sheet->header_line);
        sheet->header_line = row.line;
    }
    return got < 0 ? got : add_groups(sheet, above);
}

/* Some programs end every row but the header with a separator. Where only some rows have one more, "1,5," may as well
 * be a number with a comma, and an empty cell. */
static int find_width(struct gs_sheet *sheet) {
    struct gs_sheet_row row;
    int got = gs_sheet_rewind(sheet);
    got = got == 0 ? 1 : got;
    sheet->width = UINT32_MAX;
    for (int i = 0; got == 1 && i < HEADER_ROWS_MAX && sheet->width > sheet->count; i++) {
        got = gs_sheet_next(sheet, &row);
        if (got == 1 && row.problem.code == 0) {
            sheet->width = row.count > sheet->count ? row.count : sheet->count;
        }
    }
    return got < 0 ? got : gs_sheet_rewind(sheet);
}

/* The separator whose reading has a header, and the most columns in it. */
static int find_header(struct gs_sheet *sheet, const struct gs_sheet_options *options, struct gs_problem *problem) {
    char told = options->separator != '\0' ? options->separator : declared_separator(&sheet->text);
    const char candidates[] = {told != '\0' ? told : ',', ';', '\t', '|'};
    size_t count = told != '\0' ? 1 : sizeof candidates;
    struct header best = {0};
    char separator = candidates[0];
    uint32_t widest = 0;
    for (size_t i = 0; i < count; i++) {
        struct header header = {0};
        uint32_t wide = 0;
        int error = try_separator(sheet, candidates[i], options->id, &header, &wide);
        if (error != 0) {
            return error;
        }
        if (header.count > best.count || (best.count == 0 && wide > widest)) {
            best = header;
            separator = candidates[i];
        }
        widest = wide > widest ? wide : widest;
    }
    sheet->separator = separator;
    sheet->header_line = best.line;
    sheet->width = best.count;
    if (best.line > 0) {
        struct gs_sheet_row row;
        struct gs_buffer above = {0};
        int error = pass_header(sheet, &row, &above);
        error = error != 0 ? error : copy_names(sheet, &row, options->id, problem);
        error = error != 0 ? error : read_lower_header(sheet, &above);
        gs_buffer_close(&above);
        return error != 0 ? error : find_width(sheet);
    }
    if (sheet->lacks_ids) {
        return gs_problem_set(problem, GS_EINVAL, "", "no header row was found");
    }
    return gs_problem_set(problem, GS_ENOTFOUND, "", "no header row with the id column \"%s\" was found", options->id);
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
    if (shown.length > 1 && shown.failed == 0) {
        char before[GS_PROBLEM_DETAIL_MAX];
        memcpy(before, problem->detail, sizeof before);
        gs_problem_set(problem, problem->code, "", "%s; line %llu has: %s (select the column with --id)", before,
                       (unsigned long long)row.line, (const char *)shown.bytes);
    }
    gs_buffer_close(&shown);
}

static int add_name(struct gs_sheet *sheet, struct gs_slice key) {
    uint32_t capacity = sheet->capacity; /* of both arrays */
    if (gs_array_grow(NULL, &sheet->names, sheet->count, &capacity, 64, sizeof *sheet->names) != 0 ||
        gs_array_grow(NULL, &sheet->cells, sheet->count, &sheet->capacity, 64, sizeof *sheet->cells) != 0) {
        return GS_ENOMEM;
    }
    char *name = calloc(1, key.length + 1);
    if (name == NULL) {
        return GS_ENOMEM;
    }
    memcpy(name, key.bytes, key.length);
    sheet->cells[sheet->count] = (struct gs_sheet_cell){0};
    sheet->names[sheet->count++] = name;
    return 0;
}

int gs_sheet_open(struct gs_sheet *sheet, const struct gs_sheet_source *source, const struct gs_sheet_options *options,
                  struct gs_problem *problem) {
    *sheet = (struct gs_sheet){.source = *source, .empty = options->empty, .splitter.dialect = options->dialect};
    sheet->lacks_ids = options->id == NULL;
    int error = gs_sheet_encoding_find(&sheet->source, options->encoding, &sheet->encoding, problem);
    if (error != 0) {
        return error;
    }
    error = start(sheet);
    if (error == 0 && gs_sheet_trim(gs_slice_make(sheet->text.bytes, sheet->text.end)).length == 0 &&
        sheet->text.ended) {
        error = gs_problem_set(problem, GS_EINVAL, "", "the file is empty");
    } else if (error == 0) {
        const char *id = sheet->lacks_ids ? "id" : options->id;
        bool is_array = false;
        sheet->is_json = (options->separator == '\0' && begins_json(&sheet->text, &is_array)) || options->is_json;
        if (sheet->lacks_ids && (sheet->is_json ? !is_array : begins_markup(sheet))) {
            error = gs_problem_set(problem, GS_EINVAL, "", "the file is neither CSV nor a JSON array");
        } else {
            error =
                sheet->is_json ? add_name(sheet, gs_slice_make(id, strlen(id))) : find_header(sheet, options, problem);
        }
    }
    if (error == GS_ENOTFOUND) {
        if (begins_markup(sheet)) {
            gs_problem_set(problem, error, "",
                           "the file is HTML or XML; open it in a spreadsheet and save it as CSV (UTF-8)");
        } else {
            show_first_row(sheet, problem);
        }
        error = GS_EINVAL;
    }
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
    free(sheet->cells);
    gs_buffer_close(&sheet->json);
    gs_sheet_objects_close(&sheet->objects);
    gs_sheet_splitter_close(&sheet->splitter);
    gs_sheet_text_close(&sheet->text);
    *sheet = (struct gs_sheet){0};
}

int gs_sheet_rewind(struct gs_sheet *sheet) {
    struct gs_sheet_row row;
    return sheet->is_json ? start(sheet) : pass_header(sheet, &row, NULL);
}

uint64_t gs_sheet_position(const struct gs_sheet *sheet) {
    return sheet->text.offset;
}

/* What a row with the names of columns is. */
enum header_again { NO_HEADER, SAME_HEADER, OTHER_HEADER };

static enum header_again compare_header(const struct gs_sheet *sheet, const struct gs_sheet_row *row) {
    const char *id = sheet->names[sheet->lacks_ids ? 0 : sheet->id];
    bool has_id = false;
    for (uint32_t i = 0; i < row->count && !has_id; i++) {
        has_id = names_id(row->cells[i].text, id);
    }
    uint32_t same = 0;
    uint32_t known = 0;
    uint32_t filled = 0;
    for (uint32_t i = 0; has_id && i < row->count; i++) {
        struct gs_slice text = row->cells[i].text;
        bool is_known = false;
        for (uint32_t k = 0; text.length > 0 && !is_known && k < sheet->count; k++) {
            is_known = names_id(text, sheet->names[k]);
        }
        filled += text.length > 0;
        known += is_known;
        same += text.length > 0 && i < sheet->count && names_id(text, sheet->names[i]);
    }
    if (!has_id || known < 2 || known * 2 < filled) {
        return NO_HEADER;
    }
    return same == filled ? SAME_HEADER : OTHER_HEADER;
}

/* True for a row to skip: an empty row, a divider, or a header that repeats after a page break or concatenation. */
static bool is_passed(struct gs_sheet *sheet, struct gs_sheet_row *row) {
    enum header_again header = row->count > 0 ? compare_header(sheet, row) : NO_HEADER;
    if (header == OTHER_HEADER) {
        sheet->is_over = true;
        gs_problem_set(&row->problem, GS_EINVAL, "",
                       "is the header of another table, which is not imported; save that table as a separate file");
        return false;
    }
    bool has_stroke = false; /* "-,-,-" is more probably a row of placeholders than a divider */
    for (uint32_t i = 0; i < row->count && !has_stroke; i++) {
        has_stroke = row->cells[i].text.length >= 3;
    }
    note_loss(sheet, !has_stroke && is_ruled(row) ? row->line : 0);
    return row->count == 0 || header == SAME_HEADER || is_ruled(row);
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
        if (!has_exact_id && sheet->cells[sheet->id].kind == GS_SHEET_EMPTY && names_id(key, sheet->names[sheet->id])) {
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
            int error = add_name(sheet, key);
            if (error != 0) {
                return error;
            }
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
    for (uint32_t i = 0; i < sheet->count && sheet->json.failed == 0; i++) {
        if (sheet->cells[i].kind != GS_SHEET_EMPTY) {
            sheet->cells[i].text.bytes = sheet->json.bytes + (uintptr_t)sheet->cells[i].text.bytes;
        }
    }
    if (sheet->cells[sheet->id].kind == GS_SHEET_EMPTY && !sheet->lacks_ids) {
        check_shape(object, &row->problem);
    }
    row->cells = sheet->cells;
    row->count = sheet->count;
    return sheet->json.failed;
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
        sheet->empty_rows++;
    }
    if (got == 1 && ret_row->problem.code == 0) {
        check_width(sheet, ret_row);
    }
    return got;
}

#include "node/sheet/header.h"

#include "node/sheet/ids.h"
#include "node/sheet/layout.h"
#include "node/sheet/spelled.h"
#include "node/sheet/type_names.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

enum {
    BLOCK_ROWS_MAX = 5, /* of types and descriptions below the names */
    HEAD_BYTES = 4 << 20
};

struct gs_sheet_head_row {
    struct gs_sheet_row row;
    uint32_t first, filled, numbers, types; /* the first filled cell, and the counts of cells of each kind */
    bool is_comment, follows_gap;
};

static const struct gs_sheet_cell *cell_at(const struct gs_sheet_head_row *each, uint32_t column) {
    static const struct gs_sheet_cell empty = {.text.bytes = (const uint8_t *)""};
    return column < each->row.count ? &each->row.cells[column] : &empty;
}

/* The cells of the head end with a NUL. */
static const char *text_at(const struct gs_sheet_head_row *each, uint32_t column) {
    return (const char *)cell_at(each, column)->text.bytes;
}

static bool is_number(const struct gs_sheet_cell *cell) {
    struct gs_spelled_number number;
    return cell->kind == GS_SHEET_TYPED &&
           (gs_spelled_number_read(cell->text, '.', &number) || gs_spelled_number_read(cell->text, ',', &number));
}

static bool is_type(const struct gs_sheet_cell *cell) {
    return cell->kind == GS_SHEET_TYPED && gs_sheet_type_read(cell->text, &(struct gs_sheet_type){});
}

static bool is_numeric(struct gs_sheet_type type) {
    return type.kind == GS_SHEET_INTEGER || type.kind == GS_SHEET_NUMBER;
}

/* Some tools reserve the first column for marks that tell the kind of each row. */
static bool is_mark(const char *text) {
    return text[strspn(text, "#/")] == '\0' || strcmp(text, "##var") == 0;
}

static size_t keep(struct gs_sheet_head *head, const struct gs_sheet_row *row, bool follows_gap) {
    struct gs_sheet_head_row *each = &head->rows[head->count++];
    *each = (struct gs_sheet_head_row){.row = *row, .first = gs_sheet_first_filled(row), .follows_gap = follows_gap};
    each->row.count = row->count <= GS_SHEET_COLUMNS_MAX ? row->count : GS_SHEET_COLUMNS_MAX + 1;
    each->row.cells = gs_arena_alloc(&head->arena, (each->row.count + 1) * sizeof *row->cells);
    size_t bytes = each->row.count * sizeof *row->cells;
    for (uint32_t i = 0; i < each->row.count; i++) {
        const struct gs_slice text = row->cells[i].text;
        char *copy = gs_arena_alloc(&head->arena, text.length + 1);
        memcpy(copy, text.bytes, text.length);
        copy[text.length] = '\0';
        each->row.cells[i] =
            (struct gs_sheet_cell){.kind = row->cells[i].kind, .text = gs_slice_make(copy, text.length)};
        each->filled += row->cells[i].kind != GS_SHEET_EMPTY;
        each->numbers += is_number(&row->cells[i]);
        each->types += is_type(&row->cells[i]);
        bytes += text.length;
    }
    const struct gs_slice lead = cell_at(each, each->first)->text;
    each->is_comment = gs_sheet_begins_comment(lead) || (row->count == 1 && gs_sheet_may_be_comment(lead));
    head->widest = row->count > head->widest ? row->count : head->widest;
    return bytes;
}

/* Returns the first of the rows shortly below `each` that has a number, or NULL. */
static const struct gs_sheet_head_row *find_numbers(const struct gs_sheet_head *head,
                                                    const struct gs_sheet_head_row *each) {
    for (uint32_t seen = 0; ++each < head->rows + head->count && seen <= BLOCK_ROWS_MAX; seen += !each->is_comment) {
        if (each->numbers > 0 && !each->is_comment) {
            return each;
        }
    }
    return NULL;
}

/* True if a type of numbers is above a number. */
static bool has_evident_type(const struct gs_sheet_head *head, const struct gs_sheet_head_row *each) {
    const struct gs_sheet_head_row *data = each->types > 0 ? find_numbers(head, each) : NULL;
    bool has = false;
    for (uint32_t i = 0; data != NULL && !has && i < each->row.count; i++) {
        struct gs_sheet_type type = {};
        has = gs_sheet_type_read(each->row.cells[i].text, &type) && is_numeric(type) && is_number(cell_at(data, i));
    }
    return has;
}

/* "string,String" is an item and its name. */
static bool is_named_item(const struct gs_sheet_head_row *each, uint32_t key) {
    const char *next = text_at(each, key + 1);
    return strcasecmp(text_at(each, key), next) == 0 && islower(*text_at(each, key)) && isupper(*next);
}

/* Unknown names among the types are those of a game's own enums. */
static bool is_row_of_types(const struct gs_sheet_head *head, const struct gs_sheet_head_row *each, uint32_t key) {
    const uint32_t filled = each->filled - gs_sheet_may_be_comment(cell_at(each, each->first)->text);
    if (each->numbers > 0 || each->types == 0) {
        return false;
    }
    if (has_evident_type(head, each)) {
        return (each->types > 1 && each->types * 2 >= filled) || is_type(cell_at(each, key));
    }
    return each->types > 1 && each->types * 2 >= filled && (each->types > 2 || !is_named_item(each, key)) &&
           (is_type(cell_at(each, key)) || cell_at(each, key)->kind == GS_SHEET_EMPTY);
}

/* True if the row has another separator that a row above it has too, as "a,en|id|de" does when it is split at the bars.
 * Bars are so common in lists that the next row counts as well. */
static bool is_split_wrongly(const struct gs_sheet_head *head, const struct gs_sheet_head_row *each) {
    const struct gs_sheet_head_row *end =
        head->separator == '|' && each + 1 < head->rows + head->count ? each + 2 : each;
    bool has = false;
    for (const char *other = ",;\t|"; !has && *other != '\0'; other++) {
        bool is_near = false;
        for (const struct gs_sheet_head_row *near = head->rows; !is_near && near < end; near++) {
            is_near = near != each && !near->is_comment && strchr(text_at(near, 0), *other) != NULL;
        }
        for (uint32_t i = 0; is_near && *other != (char)head->separator && !has && i < each->row.count; i++) {
            has = strchr(text_at(each, i), *other) != NULL;
        }
    }
    return has;
}

/* `may_be_marked` also accepts "# id" and "#id". */
static bool names_id(struct gs_slice cell, const struct gs_sheet_options *options, bool may_be_marked) {
    const size_t mark = may_be_marked ? strspn((const char *)cell.bytes, "#/ ") : 0;
    cell = gs_slice_make(cell.bytes + mark, cell.length - mark);
    (void)(options->is_table && gs_sheet_type_strip(&cell, &(struct gs_sheet_type){}));
    return gs_sheet_is_name(cell, options->id);
}

static bool has_evident_name(const struct gs_sheet_head_row *each) {
    bool has = false;
    for (uint32_t i = 0; !has && i < each->row.count; i++) {
        struct gs_slice name = each->row.cells[i].text;
        has = gs_sheet_is_name(name, "name") || gs_sheet_type_strip(&name, &(struct gs_sheet_type){});
    }
    return has;
}

/* Checks a row that has the id's name by the rows directly above it, which may be the header and data of a table in
 * which "ID" is only a value. */
static bool accept_header(struct gs_sheet_head *head, const struct gs_sheet_head_row *each, uint32_t id,
                          const struct gs_sheet_options *options) {
    const struct gs_sheet_head_row *top = NULL;
    const struct gs_sheet_head_row *data = NULL;
    uint32_t count = 0;
    const bool is_usual = id == each->first || strcmp(text_at(each, id), "ID") != 0;
    bool is_evident = each->numbers == 0 && ((is_usual && find_numbers(head, each) != NULL) || has_evident_name(each));
    for (const struct gs_sheet_head_row *above = each; above > head->rows;) {
        if (above->follows_gap && (is_evident || !options->is_table || strcmp(text_at(each, id), "ID") != 0)) {
            break;
        }
        above--;
        if (is_row_of_types(head, above, id)) {
            is_evident |= count == 0;
        } else if (!above->is_comment &&
                   (above->filled * 2 > each->filled || (!is_usual && above->first > each->first))) {
            top = above;
            data = above->numbers > 0 ? above : data;
            count++;
        }
    }
    is_evident &= count <= BLOCK_ROWS_MAX;
    if (count == 0 || (data == NULL && (is_evident || !options->is_table))) {
        return true;
    }
    if (options->is_table && top->numbers == 0 &&
        ((count > 1 && !each->follows_gap) || each->numbers > 0 || has_evident_name(top))) {
        return false;
    }
    if (data != NULL) {
        gs_problem_set(&head->problem, GS_EINVAL, "",
                       "line %llu may be data, but the header is line %llu; move it below the header, or begin it with "
                       "\"# \"",
                       (unsigned long long)data->row.line, (unsigned long long)each->row.line);
    } else if (strcmp(text_at(each, id), "ID") == 0) {
        gs_problem_set(&head->problem, GS_EINVAL, "",
                       "line %llu or %llu may be the header; end one of its names with a type, such as :text",
                       (unsigned long long)top->row.line, (unsigned long long)each->row.line);
    }
    return true;
}

static void find_id_header(struct gs_sheet_head *head, const struct gs_sheet_options *options, bool may_be_marked) {
    for (uint32_t at = 0; head->names == 0 && at < head->count; at++) {
        const struct gs_sheet_head_row *each = &head->rows[at];
        const bool is_open = may_be_marked || !each->is_comment || is_mark(text_at(each, each->first));
        uint32_t id = 0;
        while (id < each->row.count && !names_id(each->row.cells[id].text, options, may_be_marked && id == 0)) {
            id++;
        }
        if (is_open && id < each->row.count && (id == 0 || !may_be_marked) && !is_split_wrongly(head, each) &&
            accept_header(head, each, id, options)) {
            head->header = at;
            head->id = id;
            head->names = each->filled;
        }
    }
}

static bool has_only_identifiers(const struct gs_sheet_head_row *each) {
    bool has = each->numbers == 0;
    for (uint32_t i = each->first; has && i < each->row.count; i++) {
        has = gs_sheet_id_is_valid(each->row.cells[i].text);
    }
    return has;
}

/* True for "Quests,Season 3", but not for "Tier 1,Tier 2". */
static bool resembles_title(const struct gs_sheet_head_row *each) {
    const char *second = text_at(each, each->first + 1);
    const char *last = second[0] == 'v' && isdigit(second[1]) ? second : strrchr(second, ' ');
    return each->filled == 2 && last != NULL && strpbrk(last, "0123456789") != NULL && strchr(last, ':') == NULL &&
           strpbrk(text_at(each, each->first), "0123456789:") == NULL;
}

/* Without the id's name, a row with one name is a title if a row with more follows. */
static void find_other_header(struct gs_sheet_head *head) {
    const struct gs_sheet_head_row *other = NULL;
    uint32_t titles = 0;
    for (uint32_t at = 0; head->names < 2 && at < head->count; at++) {
        const struct gs_sheet_head_row *each = &head->rows[at];
        if ((each->is_comment && strcmp(text_at(each, 0), "##var") != 0) || is_row_of_types(head, each, each->first)) {
            continue;
        }
        if (each->filled > 1 && is_split_wrongly(head, each)) {
            break;
        }
        other = head->names > 0 ? &head->rows[head->header] : NULL;
        titles += each->filled == 1;
        if (each->filled > head->names) {
            head->header = at;
            head->names = each->filled;
        }
    }
    const struct gs_sheet_head_row *header = &head->rows[head->header];
    if (head->names < 2) {
        return;
    }
    const bool is_evident = header->follows_gap || find_numbers(head, header) != NULL || has_evident_name(header);
    other = other != NULL && (other->first > header->first || (titles > 1 && !is_evident)) ? other : NULL;
    if (head->header + 1 < head->count && has_only_identifiers(header + 1) && header[1].filled >= header->filled &&
        !is_row_of_types(head, header + 1, header->first)) {
        if (head->header + 2 < head->count && is_row_of_types(head, header + 2, header->first) &&
            has_evident_type(head, header + 2) && !has_only_identifiers(header)) { /* descriptions, names, types */
            head->names = head->rows[++head->header].filled;
        } else if (resembles_title(header)) {
            other = header++;
        }
    }
    if (other != NULL) {
        gs_problem_set(&head->problem, GS_EINVAL, "",
                       "line %llu may be the header, or a title above line %llu; begin a title with \"# \", or give "
                       "each column a name, one of them with a type such as :text",
                       (unsigned long long)other->row.line, (unsigned long long)header->row.line);
    }
}

int gs_sheet_head_read(struct gs_sheet_head *head, struct gs_sheet_splitter *splitter,
                       const struct gs_sheet_options *options) {
    struct gs_sheet_row row;
    bool follows_gap = false;
    size_t bytes = 0;
    int got = 1;
    head->id = UINT32_MAX;
    head->separator = splitter->separator;
    head->rows = gs_arena_alloc(&head->arena, GS_SHEET_HEAD_ROWS_MAX * sizeof *head->rows);
    while (head->count < GS_SHEET_HEAD_ROWS_MAX && bytes < HEAD_BYTES && (got = gs_sheet_split(splitter, &row)) == 1) {
        const bool is_gap = row.problem.code == 0 && (row.count == 0 || gs_sheet_is_ruled(&row));
        const bool names_separator = row.line == 1 && row.count > 0 && row.cells[0].text.length >= 4 &&
                                     strncasecmp((const char *)row.cells[0].text.bytes, "sep=", 4) == 0;
        bytes += is_gap || names_separator ? 0 : keep(head, &row, follows_gap);
        follows_gap = is_gap && row.count == 0;
    }
    find_id_header(head, options, false);
    find_id_header(head, options, true);
    if (head->names == 0 && options->is_table) {
        find_other_header(head);
    }
    return got < 0 ? got : 0;
}

static void set_name(char **name, const char *group, const char *text) {
    struct gs_buffer longer = {};
    gs_buffer_printf(&longer, "%s%s%s%c", group, group[0] != '\0' ? "." : "", text, '\0');
    free(*name);
    *name = strdup((const char *)longer.bytes);
    gs_buffer_close(&longer);
}

/* True for the lower row of a header whose cells are merged: no id, and names under a cell that has none. */
static bool is_lower_header(const struct gs_sheet *sheet, const struct gs_sheet_head_row *each) {
    bool is_merged = false;
    if (each->row.count <= sheet->id || each->row.cells[sheet->id].kind != GS_SHEET_EMPTY || each->is_comment) {
        return false;
    }
    for (uint32_t i = 0; i < each->row.count; i++) {
        const bool is_there = each->row.cells[i].kind != GS_SHEET_EMPTY;
        if (is_there && (i >= sheet->count || gs_sheet_is_among((uint8_t)*text_at(each, i), "0123456789+-(.,"))) {
            return false;
        }
        is_merged |= is_there && i > 0 && sheet->names[i][0] == '\0' && each->row.cells[i - 1].kind != GS_SHEET_EMPTY;
    }
    return is_merged;
}

/* Names that are there twice get that of the merged cell above them: "attack.min", "defense.min". */
static void add_groups(struct gs_sheet *sheet, const struct gs_sheet_head_row *above) {
    bool repeated[GS_SHEET_COLUMNS_MAX] = {};
    const char *group = "";
    for (uint32_t i = 0; i < sheet->count; i++) {
        for (uint32_t k = 0; k < i && sheet->names[i][0] != '\0'; k++) {
            const bool is_same = strcasecmp(sheet->names[i], sheet->names[k]) == 0;
            repeated[i] |= is_same;
            repeated[k] |= is_same;
        }
    }
    for (uint32_t i = 0; i < sheet->count && i < above->row.count; i++) {
        group = *text_at(above, i) != '\0' ? text_at(above, i) : group;
        if (repeated[i] && i != sheet->id) {
            set_name(&sheet->names[i], group, sheet->names[i]);
        }
    }
}

static int copy_names(const struct gs_sheet_head *head, const struct gs_sheet_options *options, struct gs_sheet *sheet,
                      struct gs_problem *problem) {
    const struct gs_sheet_head_row *header = &head->rows[head->header];
    const struct gs_sheet_head_row *above = head->header > 0 && !header->follows_gap ? header - 1 : NULL;
    uint32_t ids = 0;
    if (header->row.count > GS_SHEET_COLUMNS_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, "", "the header has more than %d columns", GS_SHEET_COLUMNS_MAX);
    }
    sheet->count = header->row.count;
    sheet->id = head->id;
    sheet->lacks_ids = head->id == UINT32_MAX;
    sheet->names = (char **)calloc(sheet->count, sizeof *sheet->names);
    sheet->types = calloc(sheet->count, sizeof *sheet->types);
    for (uint32_t i = 0; i < sheet->count; i++) {
        sheet->names[i] = strdup(text_at(header, i));
        ids += i == head->id || names_id(header->row.cells[i].text, options, false);
    }
    if (ids > 1) {
        return gs_problem_set(problem, GS_EINVAL, "", "the header has the column \"%s\" %u times", options->id, ids);
    }
    if (head->header + 1 < head->count && is_lower_header(sheet, header + 1)) {
        above = header++;
        for (uint32_t i = 0; i < sheet->count; i++) {
            set_name(&sheet->names[i], "", *text_at(header, i) != '\0' ? text_at(header, i) : sheet->names[i]);
        }
    }
    if (above != NULL && !above->is_comment && above->row.count > 1) {
        add_groups(sheet, above);
    }
    for (uint32_t i = sheet->count; i-- > 0;) {
        sheet->first = is_mark(sheet->names[i]) && i != sheet->id ? sheet->first : i;
        sheet->named += !is_mark(sheet->names[i]);
    }
    sheet->header_line = sheet->last_header_line = header->row.line;
    return 0;
}

/* Counts the cells that contain the name of their column, as "Display name" does. */
static uint32_t count_echoes(const struct gs_sheet *sheet, const struct gs_sheet_head_row *each) {
    enum { DESCRIPTION_BYTES_MAX = 200 };
    uint32_t count = 0;
    for (uint32_t i = 0; i < sheet->count; i++) {
        const char *text = text_at(each, i);
        const size_t length = strlen(sheet->names[i]);
        bool has = false;
        for (size_t at = 0; length > 1 && !has && text[at] != '\0' && at < DESCRIPTION_BYTES_MAX; at++) {
            has = strncasecmp(text + at, sheet->names[i], length) == 0 &&
                  (at == 0 || text[at - 1] == ' ' || isupper(text[at]));
        }
        count += has && strpbrk(text, "0123456789") == NULL;
    }
    return count;
}

/* True if the row has words where the types or the next row with numbers have numbers, and a second sign that it is no
 * mistyped data: a text that cannot be an id, the names of two columns, or words under two declared types. */
static bool is_description(const struct gs_sheet_head *head, const struct gs_sheet *sheet,
                           const struct gs_sheet_head_row *each) {
    const struct gs_sheet_head_row *data = find_numbers(head, each);
    uint32_t declared = 0;
    uint32_t conflicts = 0;
    for (uint32_t i = 0; each->numbers == 0 && i < sheet->count; i++) {
        const struct gs_sheet_cell *cell = cell_at(each, i);
        const bool is_word = cell->kind == GS_SHEET_TYPED && !gs_sheet_is_word_for_nothing(cell->text) &&
                             !gs_spelled_is_null(cell->text) && !gs_spelled_is_failure(cell->text) &&
                             !isdigit(cell->text.bytes[0]);
        declared += is_word && is_numeric(sheet->types[i]) ? 1U + (i == sheet->id) : 0;
        conflicts += is_word && (is_numeric(sheet->types[i]) ||
                                 (sheet->types[i].kind == GS_SHEET_ANY && data != NULL && is_number(cell_at(data, i))));
    }
    const struct gs_slice id = sheet->lacks_ids ? (struct gs_slice){} : gs_sheet_id(cell_at(each, sheet->id));
    if (sheet->types_line > 0 && each->numbers == 0 && each->filled > 1 && id.length > 0 && id.bytes[0] >= 128) {
        return true;
    }
    return declared > 1 || (conflicts > 0 && count_echoes(sheet, each) > 1) ||
           (conflicts > 0 && !sheet->lacks_ids && (id.length == 0 || !gs_sheet_id_is_valid(id)));
}

static void declare(struct gs_sheet *sheet, const struct gs_sheet_head_row *types) {
    for (uint32_t i = 0; i < sheet->count; i++) {
        (void)gs_sheet_type_read(cell_at(types, i)->text, &sheet->types[i]);
    }
    sheet->types_line = types->row.line;
    sheet->last_header_line = types->row.line > sheet->last_header_line ? types->row.line : sheet->last_header_line;
}

/* The rows between the names and the types are descriptions, unless they could as well be data. */
static int read_types(const struct gs_sheet_head *head, struct gs_sheet *sheet, struct gs_problem *problem) {
    const uint32_t key = sheet->lacks_ids ? sheet->first : sheet->id;
    const struct gs_sheet_head_row *between = NULL;
    for (uint32_t at = 0, seen = 0; at < head->count && seen < BLOCK_ROWS_MAX; at++) {
        const struct gs_sheet_head_row *each = &head->rows[at];
        const bool is_below = each->row.line > sheet->header_line;
        const bool is_comment = each->filled > 0 && gs_sheet_is_comment(sheet, &each->row);
        if (each->row.line == sheet->header_line || (is_comment && each->first >= sheet->first)) {
            continue;
        }
        const bool are_types = is_row_of_types(head, each, key);
        const bool may_be_types =
            is_below && seen == 0 && each->numbers == 0 &&
            (is_named_item(each, key) ? are_types && !has_evident_type(head, each)
                                      : !are_types && gs_sheet_is_name(cell_at(each, key)->text, "string"));
        if (may_be_types || (are_types && between != NULL && !has_evident_type(head, each))) {
            return gs_problem_set(problem, GS_EINVAL, "",
                                  "line %llu may be a row of types, or data; begin the lines from %llu to it with "
                                  "\"# \", or put an apostrophe before its id",
                                  (unsigned long long)each->row.line,
                                  (unsigned long long)(may_be_types ? each : between)->row.line);
        }
        if (are_types) {
            declare(sheet, each);
        }
        if (are_types || (is_below && !is_comment && each->numbers > 0)) {
            break;
        }
        const bool is_data = is_below && !is_comment;
        between = between == NULL && is_data && gs_sheet_id_is_valid(cell_at(each, key)->text) ? each : between;
        seen += is_data;
    }
    return 0;
}

/* True for a description that mistakes would explain too: "sword,Sword,free,free", whose id has the style of the next
 * row's, or "Iron Sword,Sword,free". The names of columns in its cells weigh against that. */
static bool may_be_data(const struct gs_sheet_head *head, const struct gs_sheet *sheet,
                        const struct gs_sheet_head_row *each) {
    const struct gs_sheet_head_row *data = sheet->lacks_ids ? nullptr : find_numbers(head, each);
    if (data == nullptr) {
        return false;
    }
    const uint32_t echoes = count_echoes(sheet, each);
    const int own = (uint8_t)*text_at(each, sheet->id), next = (uint8_t)*text_at(data, sheet->id);
    if (!gs_sheet_id_is_valid(cell_at(each, sheet->id)->text)) {
        return isalpha(own) && isalpha(next) && echoes == 0 && data->numbers == 1 && each->filled > 1;
    }
    return ((islower(own) && islower(next)) || (isupper(own) && isupper(next))) &&
           (echoes < 2 || (data->numbers == 1 && echoes * 2 <= each->filled));
}

static int refuse_first_row(const struct gs_sheet_head_row *each, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EINVAL, "",
                          "line %llu may describe the columns, or be data; begin it with \"# \", or move it to the end",
                          (unsigned long long)each->row.line);
}

static int check_first_row(const struct gs_sheet_head *head, const struct gs_sheet *sheet,
                           const struct gs_sheet_head_row *each, struct gs_problem *problem) {
    const uint32_t echoes = each->numbers == 0 ? count_echoes(sheet, each) : 0;
    const bool is_alone = each + 1 < head->rows + head->count && count_echoes(sheet, each + 1) == 0;
    return echoes < 2 || echoes * 2 < each->filled || !is_alone ? 0 : refuse_first_row(each, problem);
}

int gs_sheet_head_apply(const struct gs_sheet_head *head, const struct gs_sheet_options *options,
                        struct gs_sheet *sheet, struct gs_problem *problem) {
    const struct gs_sheet_head_row *numbered = NULL; /* a comment such as "#001,Sword" */
    for (uint32_t at = 0; at < head->header; at++) {
        const struct gs_sheet_row *row = &head->rows[at].row;
        if (row->problem.code != 0 && options->is_table) {
            return gs_problem_set(problem, GS_EINVAL, "", "line %llu: %s", (unsigned long long)row->line,
                                  row->problem.detail);
        }
    }
    int error = head->problem.code != 0 ? gs_problem_set(problem, GS_EINVAL, "", "%s", head->problem.detail)
                                        : copy_names(head, options, sheet, problem);
    sheet->width = UINT32_MAX;
    error = error != 0 ? error : read_types(head, sheet, problem);
    for (const struct gs_sheet_head_row *each = head->rows; error == 0 && each < head->rows + head->count; each++) {
        if (each->row.line <= sheet->last_header_line) {
            continue;
        }
        if (each->filled > 0 && gs_sheet_is_comment(sheet, &each->row)) {
            numbered = numbered == NULL && isdigit(text_at(each, each->first)[1]) ? each : numbered;
        } else if (is_description(head, sheet, each)) {
            if (may_be_data(head, sheet, each)) {
                return refuse_first_row(each, problem);
            }
            sheet->skipped_line = sheet->skipped_line > 0 ? sheet->skipped_line : each->row.line;
            sheet->last_header_line = each->row.line;
        } else {
            return check_first_row(head, sheet, each, problem);
        }
    }
    return error != 0 || numbered == NULL
               ? error
               : gs_problem_set(
                     problem, GS_EINVAL, "",
                     "line %llu and all other rows begin with #, which marks a comment; remove it from the ids",
                     (unsigned long long)numbered->row.line);
}

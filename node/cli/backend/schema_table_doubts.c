#include "node/cli/backend/schema_table_doubts.h"

#include "node/base/items.h"
#include "node/sheet/spelled.h"

#include <globalstate/whole.h>

#include <ctype.h>
#include <regex.h>
#include <stdio.h>
#include <strings.h>

static bool is_word(struct gs_slice text, const char *word) {
    return text.length == strlen(word) && strncasecmp((const char *)text.bytes, word, text.length) == 0;
}

static size_t count_digits(struct gs_slice text, size_t start) {
    size_t end = start;
    while (end < text.length && isdigit(text.bytes[end])) {
        end++;
    }
    return end - start;
}

/* Files with a decimal comma rarely have commas between their cells too, or fractions such as 1001,1002. */
static bool may_be_list(struct gs_slice text, char separator) {
    enum { ID_DIGITS_MIN = 3 };
    const size_t before = count_digits(text, 0);
    if (before == 0 || before == text.length || text.bytes[before] != ',' || text.bytes[0] == '0') {
        return false;
    }
    const size_t after = count_digits(text, before + 1);
    return before + 1 + after == text.length && (separator == ',' || (before >= ID_DIGITS_MIN && after >= before));
}

static void see_text(struct gs_table_doubts *doubts, const struct gs_sheet_column *column,
                     const struct gs_sheet_cell *cell, uint64_t line) {
    const struct gs_slice text = cell->text;
    bool is_on = false;
    doubts->placeholders += gs_slice_is(text, column->odd.text) || gs_sheet_is_word_for_nothing(text) ||
                            is_word(text, "tbd") || is_word(text, "tba") || is_word(text, "todo");
    if (gs_spelled_switch_read(text, &is_on)) {
        doubts->booleans++;
        doubts->has_switch |= !is_on || is_word(text, "true"); /* "sand" is also the Danish TRUE */
        return;
    }
    gs_sheet_example_note(&doubts->not_switch, cell, line);
    if (!gs_spelled_answer_read(text, &is_on)) {
        gs_sheet_example_note(&doubts->not_boolean, cell, line);
        return;
    }
    doubts->booleans++;
    doubts->has_yes |= is_on && !isdigit(text.bytes[0]);
    doubts->has_word_for_no |= !is_on && text.length > 1;
    if (!is_on) {
        gs_sheet_example_note(&doubts->no, cell, line);
    }
}

void gs_table_doubts_see(struct gs_table_doubts *doubts, const struct gs_sheet_column *column,
                         const struct gs_sheet_cell *cell, char separator, uint64_t line) {
    if (!column->is_guessed || cell->kind != GS_SHEET_TYPED) {
        return;
    }
    if (column->kind == GS_SHEET_TEXT) {
        see_text(doubts, column, cell, line);
    } else if (column->kind == GS_SHEET_NUMBER && column->mark == ',' && !column->has_grouped[1] &&
               may_be_list(cell->text, separator)) {
        gs_sheet_example_note(&doubts->list, cell, line);
    }
}

int gs_table_doubts_report(const struct gs_table_doubts *doubts, const struct gs_sheet_column *column, const char *path,
                           const char *name, struct gs_schema_folder *folder) {
    const uint64_t open = column->filled - column->exact;
    const bool has_numbers = column->kind == GS_SHEET_TEXT && column->is_guessed && column->numbers > 0 &&
                             column->numbers < open && column->codes + column->phones + column->addresses == 0;
    const struct gs_sheet_example *cell = NULL;
    const char *doubt = NULL;
    const char *types = doubts->not_boolean.line > 0 || column->exact > 0 ? ":text" : ":boolean or :text";
    if (doubts->has_switch && doubts->not_switch.line > 0 && doubts->booleans * 2 >= open) {
        cell = doubts->not_boolean.line > 0 ? &doubts->not_boolean : &doubts->not_switch;
        doubt = "turns the column's booleans into text, and \"FALSE\" is true in Lua; correct the cell, or end the "
                "column's name with";
    } else if (doubts->no.line > 0 &&
               (doubts->has_yes ? doubts->booleans * 2 > open : doubts->has_word_for_no && doubts->booleans == open)) {
        cell = &doubts->no;
        doubt = "is text, which is true in Lua; end the column's name with";
    } else if (has_numbers && (column->numbers * 2 >= open || column->numbers + doubts->placeholders >= open)) {
        cell = &column->odd;
        doubt = "turns the column's numbers into text; correct the cell, or end the column's name with";
        types = ":text";
    } else if (doubts->list.line > 0) {
        cell = &doubts->list;
        doubt = "is read as one number with a decimal comma; write a list as [1,2], or end the column's name with";
        types = ":number or :text";
    }
    return cell == NULL ? 0
                        : gs_schema_folder_say(folder, &folder->traps, "%s:%llu: column \"%s\": \"%s\" %s %s", path,
                                               (unsigned long long)cell->line, name, cell->text, doubt, types);
}

/* Unreal Engine calls the column of the keys "---". */
#define KEY_NAMES "(^|[^A-Z])I[dD]$|[-_ ]id$|^([kK]ey|[sS][kK][uU]|---)$"
/* The numbers 10, 20, 30 may be a curve or keys, so only the column's name can tell. */
#define AMOUNT_NAMES                                                                                     \
    "xp([^aelo]|$)|experience|cost|price|gold|coin|gems|point|score|amount|total|need|requir|threshold|" \
    "^(min|max)([^ei]|im|$)|hp|health|damage|attack|power|energy|capacity|reward|second|time|duration|weight|value"

static bool matches(struct gs_slice name, const char *pattern, int flags) {
    char text[NAME_MAX];
    regex_t regex;
    (void)snprintf(text, sizeof text, "%.*s", (int)name.length, (const char *)name.bytes);
    if (regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB | flags) != 0) {
        return false;
    }
    const bool found = regexec(&regex, text, 0, NULL, 0) == 0;
    regfree(&regex);
    return found;
}

struct key {
    uint64_t line; /* of the first value that is not its row's position, or 0 */
    bool repeats;  /* as in a key of two columns */
    bool is_curve; /* it has fractions, or amounts that only rise or only fall */
    bool misleads; /* a value is the position of another row */
};

static struct key examine_key(const struct gs_schema_table *table, struct gs_slice name) {
    struct key key = {0};
    struct gs_slice first = {0}, last = {0};
    bool rises = true, falls = true;
    int64_t position = 1, value = 0, before = 0;
    for (struct gs_items row = gs_items_of(table->rows); gs_items_next(&row); position++, before = value) {
        const struct gs_slice cell = gs_items_find(row.value, name);
        const bool is_whole = cell.length > 0 && gs_whole_read(cell, &value);
        key.line = key.line == 0 && !(is_whole && value == position) ? table->lines[position - 1] : key.line;
        key.repeats |= gs_slice_compare(cell, first) == 0 || gs_slice_compare(cell, last) == 0;
        key.is_curve |= cell.length > 0 && !is_whole && gs_value_kind(cell) != GS_KIND_STR;
        key.misleads |= is_whole && value != position && value > 0 && value <= position + row.left;
        rises &= is_whole && (position == 1 || value > before);
        falls &= is_whole && (position == 1 || value < before);
        first = position == 1 ? cell : first;
        last = cell;
    }
    key.is_curve |= (rises || falls) && matches(name, AMOUNT_NAMES, REG_ICASE);
    return key;
}

void gs_table_doubts_find_key(struct gs_slice first, bool is_ordered, struct gs_schema_table *table) {
    const struct key lead = examine_key(table, first);
    struct gs_schema_key found = {first, lead.repeats || lead.is_curve ? 0 : lead.line, false};
    struct gs_items top = gs_items_of(table->rows);
    (void)gs_items_next(&top);
    for (struct gs_items column = gs_items_of(table->columns); !found.is_evident && gs_items_next(&column);) {
        const struct gs_slice name = gs_item_text(column.value);
        const bool names_key = matches(name, KEY_NAMES, 0);
        const bool leads = !is_ordered || gs_slice_compare(name, first) == 0;
        const bool may_count = leads && !gs_slice_is(name, "id") && gs_slice_is(gs_items_find(top.value, name), "\x01");
        const struct key key = may_count || names_key ? examine_key(table, name) : lead;
        if (names_key && (leads || (lead.line > 0 && !key.repeats && (!lead.is_curve || key.misleads)))) {
            found = (struct gs_schema_key){name, key.line, leads && !key.repeats};
        } else if (leads && key.line == 0) {
            return;
        }
    }
    table->key = found;
}

#include "node/cli/backend/schema_table_doubts.h"

#include "node/sheet/spelled.h"

#include <ctype.h>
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
    if (doubts->has_switch && doubts->not_switch.line > 0 && doubts->booleans * 2 >= open) {
        cell = doubts->not_boolean.line > 0 ? &doubts->not_boolean : &doubts->not_switch;
        doubt = "turns the column's booleans into text, and \"FALSE\" is true in Lua; correct the cell, or end the "
                "column's name with :boolean or :text";
    } else if (doubts->no.line > 0 &&
               (doubts->has_yes ? doubts->booleans * 2 > open : doubts->has_word_for_no && doubts->booleans == open)) {
        cell = &doubts->no;
        doubt = "is text, which is true in Lua; end the column's name with :boolean or :text";
    } else if (has_numbers && (column->numbers * 2 >= open || column->numbers + doubts->placeholders >= open)) {
        cell = &column->odd;
        doubt = "turns the column's numbers into text; correct the cell, or end the column's name with :text";
    } else if (doubts->list.line > 0) {
        cell = &doubts->list;
        doubt = "is read as one number with a decimal comma; write a list as [1,2], or end the column's name with "
                ":number or :text";
    }
    return cell == NULL ? 0
                        : gs_schema_folder_say(folder, &folder->traps, "%s:%llu: column \"%s\": \"%s\" %s", path,
                                               (unsigned long long)cell->line, name, cell->text, doubt);
}

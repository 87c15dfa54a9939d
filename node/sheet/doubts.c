#include "node/sheet/doubts.h"

#include "node/sheet/layout.h"
#include "node/sheet/spelled.h"

#include <ctype.h>

static size_t count_digits(struct gs_slice text, size_t start) {
    size_t end = start;
    while (end < text.length && isdigit(text.bytes[end])) {
        end++;
    }
    return end - start;
}

/* Files with a decimal comma rarely have commas between their cells too. */
bool gs_sheet_may_be_list(struct gs_slice text, char separator) {
    enum { ID_DIGITS_MIN = 3 };
    const size_t before = count_digits(text, 0);
    if (before == 0 || before == text.length || text.bytes[before] != ',') {
        return false;
    }
    const size_t after = count_digits(text, before + 1);
    return before + 1 + after == text.length && text.bytes[0] != '0' &&
           (separator == ',' || (before >= ID_DIGITS_MIN && after == before));
}

static void see_boolean(struct gs_sheet_doubts *doubts, const struct gs_sheet_cell *cell, uint64_t line) {
    const struct gs_slice text = cell->text;
    const bool may_be = text.length == 1 || !isdigit(text.bytes[0]);
    bool is_on = false;
    if (may_be && gs_spelled_switch_read(text, &is_on)) {
        doubts->booleans++;
        doubts->has_switch |= !is_on || gs_sheet_is_name(text, "true"); /* "sand" is also the Danish TRUE */
        return;
    }
    gs_sheet_example_note(&doubts->not_switch, cell, line);
    if (!may_be || !gs_spelled_answer_read(text, &is_on)) {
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

void gs_sheet_doubts_see(struct gs_sheet_doubts *doubts, const struct gs_sheet_column *column,
                         const struct gs_sheet_cell *cell, char separator, uint64_t line) {
    const struct gs_slice text = cell->text;
    doubts->zeros += cell->kind != GS_SHEET_STRING && text.length == 1 && text.bytes[0] == '0';
    doubts->ones += cell->kind != GS_SHEET_STRING && text.length == 1 && text.bytes[0] == '1';
    if (cell->kind != GS_SHEET_TYPED || gs_sheet_column_is_nothing(column, cell) || text.bytes[0] == '\'' ||
        gs_slice_is(text, "(null)")) {
        return;
    }
    doubts->leading += column->numbers == 0;
    if (gs_sheet_may_be_comment(text)) {
        doubts->comments++;
        gs_sheet_example_note(&doubts->comment, cell, line);
    }
    if (column->kind != GS_SHEET_ANY && !column->is_likely) {
        return;
    }
    see_boolean(doubts, cell, line);
    if (!isdigit(text.bytes[0])) {
        doubts->placeholders += gs_slice_is(text, column->odd.text) || gs_sheet_is_word_for_nothing(text) ||
                                gs_sheet_is_name(text, "tbd") || gs_sheet_is_name(text, "tba") ||
                                gs_sheet_is_name(text, "todo");
    } else if (gs_sheet_may_be_list(text, separator)) {
        gs_sheet_example_note(&doubts->list, cell, line);
    } else {
        doubts->has_fraction |= separator != ',' && memchr(text.bytes, ',', text.length) != NULL;
    }
}

struct gs_sheet_doubt gs_sheet_doubts_find(const struct gs_sheet_doubts *doubts, const struct gs_sheet_column *column,
                                           bool may_have_comments) {
    const uint64_t open = column->filled - column->exact;
    const bool is_text = column->is_guessed && column->kind == GS_SHEET_TEXT;
    const enum gs_sheet_kind boolean =
        doubts->not_boolean.line > 0 || column->exact > 0 ? GS_SHEET_ANY : GS_SHEET_SWITCH;
    if (may_have_comments && doubts->comments > 0 && doubts->comments * 2 <= open) {
        return (struct gs_sheet_doubt){&doubts->comment, "may begin a comment or a row; delete the line", GS_SHEET_ANY};
    }
    if (is_text && doubts->has_switch && doubts->not_switch.line > 0 && doubts->booleans * 2 >= open) {
        return (struct gs_sheet_doubt){
            doubts->not_boolean.line > 0 ? &doubts->not_boolean : &doubts->not_switch,
            "turns the column's booleans into text, and \"FALSE\" is true in Lua; correct the cell", boolean};
    }
    if (is_text && doubts->has_switch && column->numbers > 0 && (doubts->booleans + column->numbers) * 4 >= open) {
        return (struct gs_sheet_doubt){&doubts->not_boolean, /* as in a table of settings */
                                       "shares its column with other types, so all cells become text, and \"FALSE\" is "
                                       "true in Lua; give each type its own column",
                                       GS_SHEET_ANY};
    }
    if (is_text && doubts->no.line > 0 &&
        (doubts->has_yes ? doubts->booleans * 2 > open : doubts->has_word_for_no && doubts->booleans == open)) {
        return (struct gs_sheet_doubt){&doubts->no, "may be false, or text, which is true in Lua; write TRUE and FALSE",
                                       boolean};
    }
    if (is_text && column->numbers > 0 && column->numbers < open &&
        column->codes + column->phones + column->addresses == 0 &&
        (column->numbers * 2 >= open || column->numbers + doubts->placeholders >= open)) {
        return (struct gs_sheet_doubt){&column->odd, "turns the column's numbers into text; correct the cell",
                                       GS_SHEET_ANY};
    }
    if (column->is_guessed && column->kind == GS_SHEET_NUMBER && column->mark == ',' && !column->has_grouped[1] &&
        doubts->list.line > 0 && !doubts->has_fraction) {
        return (struct gs_sheet_doubt){
            &doubts->list, "may be a list, or one number with a decimal comma; write a list as [1,2]", GS_SHEET_NUMBER};
    }
    return (struct gs_sheet_doubt){};
}

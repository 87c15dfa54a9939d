#include "node/sheet/layout.h"

#include "node/sheet/ids.h"
#include "node/sheet/spelled.h"

#include <ctype.h>
#include <strings.h>

bool gs_sheet_is_name(struct gs_slice cell, const char *name) {
    return cell.length == strlen(name) && strncasecmp((const char *)cell.bytes, name, cell.length) == 0;
}

uint32_t gs_sheet_first_filled(const struct gs_sheet_row *row) {
    uint32_t first = 0;
    while (first < row->count && row->cells[first].kind == GS_SHEET_EMPTY) {
        first++;
    }
    return first;
}

uint32_t gs_sheet_count_filled(const struct gs_sheet_row *row) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < row->count; i++) {
        count += row->cells[i].kind != GS_SHEET_EMPTY;
    }
    return count;
}

static bool begins(struct gs_slice text, const char *prefix) {
    return text.length >= strlen(prefix) && memcmp(text.bytes, prefix, strlen(prefix)) == 0;
}

bool gs_sheet_may_be_comment(struct gs_slice text) {
    return begins(text, "//") || begins(text, "##") || (begins(text, "#") && !gs_spelled_is_failure(text));
}

bool gs_sheet_begins_comment(struct gs_slice text) {
    return begins(text, "# ") || begins(text, "##") || begins(text, "//");
}

bool gs_sheet_is_ruled(const struct gs_sheet_row *row) {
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

bool gs_sheet_is_comment(const struct gs_sheet *sheet, const struct gs_sheet_row *row) {
    const uint32_t first = gs_sheet_first_filled(row);
    if (first > sheet->first || !gs_sheet_may_be_comment(row->cells[first].text)) {
        return false;
    }
    const struct gs_slice text = row->cells[first].text;
    const bool is_lone = gs_sheet_count_filled(row) == 1;
    if (first == sheet->id) {
        return true;
    }
    if (first < sheet->first) { /* the column has only such marks, or the numbers of the rows */
        return text.length == 1 || !isdigit(text.bytes[1]);
    }
    if (row->count < sheet->count || row->count > sheet->width) {
        return is_lone || gs_sheet_begins_comment(text);
    }
    return sheet->lacks_ids ? is_lone && sheet->named > 1 && gs_sheet_begins_comment(text)
                            : sheet->id >= row->count || row->cells[sheet->id].kind == GS_SHEET_EMPTY;
}

bool gs_sheet_is_heading(const struct gs_sheet *sheet, const struct gs_sheet_row *row) {
    const uint32_t first = gs_sheet_first_filled(row);
    if (sheet->named < 2 || first > sheet->first || gs_sheet_count_filled(row) != 1) {
        return false;
    }
    const struct gs_slice text = gs_sheet_id(&row->cells[first]);
    if (begins(text, "==") || begins(text, "--") || begins(text, "**")) {
        return first != sheet->id || !gs_sheet_id_is_valid(text);
    }
    /* Without separators, the line may be the rest of a cell that has a line break and no quotes. */
    return first == sheet->id && (row->count > 1 || begins(text, "[")) && !gs_sheet_id_is_valid(text) &&
           !isdigit(text.bytes[0]) && !gs_spelled_is_failure(text);
}

void gs_sheet_strays_see(struct gs_sheet_strays *strays, const struct gs_sheet *sheet, const struct gs_sheet_row *row) {
    const uint32_t column = sheet->lacks_ids ? sheet->first : sheet->id;
    if (sheet->is_json || column >= row->count || gs_sheet_count_filled(row) == (row->cells[column].text.length > 0)) {
        return;
    }
    const struct gs_slice key = row->cells[column].text;
    bool is_hollow = true, has_number = false;
    for (uint32_t i = 0; i < row->count; i++) {
        const struct gs_slice text = row->cells[i].text;
        bool is_on = true;
        if (i != column && text.length > 0) { /* a spreadsheet writes FALSE, and an export false */
            is_hollow = is_hollow && !islower(text.bytes[0]) && gs_spelled_switch_read(text, &is_on) && !is_on;
            has_number |= gs_sheet_is_among(text.bytes[0], "-$0123456789");
        }
    }
    const int gaps = (int)sheet->named - (int)gs_sheet_count_filled(row);
    const bool is_capital = key.length > 0 && isupper(key.bytes[0]);
    if (key.length == 0 ? sheet->lacks_ids && is_hollow
                        : gs_sheet_id_is_total(key) && (has_number || !sheet->lacks_ids)) {
        strays->line = strays->line > 0 ? strays->line : row->line;
    } else if (is_capital && (is_hollow ? gaps > 0 : has_number && gs_sheet_is_name(key, "average"))) {
        strays->capital = strays->capital > 0 ? strays->capital : row->line;
        strays->sparse = strays->sparse == 0 && gaps > (is_hollow ? 1 : 0) ? row->line : strays->sparse;
    } else {
        strays->has_rows = true;
        strays->has_capitals |= is_capital;
        strays->has_gaps |= gaps > 0;
    }
    const uint64_t odd = !strays->has_capitals ? strays->capital : !strays->has_gaps ? strays->sparse : 0;
    strays->found = strays->line == 0 && strays->has_rows ? odd : strays->line;
}

#include "node/cli/backend/schema_table_key.h"

#include "node/base/items.h"

#include <globalstate/whole.h>

#include <regex.h>
#include <stdio.h>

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

void gs_schema_table_find_key(struct gs_slice first, bool is_ordered, struct gs_schema_table *table) {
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

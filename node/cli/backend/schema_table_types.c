#include "node/cli/backend/schema_table_types.h"

#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/base/table.h"
#include "node/cli/backend/schema_table.h"

#include <string.h>

enum type { TEXT, NUMBER, BOOLEAN, LIST, MAP, TYPE_COUNT };
enum side { BEFORE, AFTER };

static const char *const type_names[] = {"text", "numbers", "booleans", "lists", "maps"};

struct column {
    struct gs_table_entry entry; /* key: a name such as "stats.attack" or "drops[]" */
    struct column *next;
    unsigned types[2]; /* for each side, a bit for each type */
    enum type added;   /* the first type that only the new side has */
    uint32_t row;      /* of the first value with that type */
};

struct survey {
    struct gs_arena arena;
    struct gs_table by_name;
    struct column *first, **last;
    struct gs_buffer name;
    enum side side;
    uint32_t row;
    bool had_own_ids; /* the old side's ids are not the positions of its rows */
};

static enum type type_of(enum gs_kind kind) {
    return kind == GS_KIND_INT || kind == GS_KIND_DOUBLE ? NUMBER
           : kind == GS_KIND_BOOL                        ? BOOLEAN
           : kind == GS_KIND_ARRAY                       ? LIST
           : kind == GS_KIND_MAP                         ? MAP
                                                         : TEXT;
}

static unsigned added_types(const struct column *column) {
    return column->types[AFTER] & ~column->types[BEFORE];
}

/* Records that the column `survey->name` has a value of this type. */
static void record(struct survey *survey, enum type type) {
    const struct gs_slice name = gs_contents_of(&survey->name);
    struct column *column = (struct column *)gs_table_find(&survey->by_name, name);
    if (column == NULL) {
        const struct column fresh = {
            .entry.key = {gs_arena_copy(&survey->arena, name.bytes, name.length), name.length}};
        column = gs_arena_copy(&survey->arena, &fresh, sizeof fresh);
        gs_table_insert(&survey->by_name, &column->entry);
        *survey->last = column;
        survey->last = &column->next;
    }
    if (added_types(column) == 0) {
        column->added = type;
        column->row = survey->row;
    }
    column->types[survey->side] |= 1U << type;
}

/* Records the members of a map, or the elements of a list, whose own name is `survey->name`. */
static void see_items(struct survey *survey, struct gs_slice container) {
    const size_t length = survey->name.length;
    for (struct gs_items each = gs_items_of(container); gs_items_next(&each);) {
        const enum gs_kind kind = gs_value_kind(each.value);
        gs_buffer_text(&survey->name, !each.is_map ? "[]" : length > 0 ? "." : "");
        gs_buffer_append(&survey->name, each.name.bytes, each.name.length);
        if (kind != GS_KIND_NIL && survey->name.length != 0) {
            record(survey, type_of(kind));
        }
        see_items(survey, each.value);
        survey->name.length = length;
    }
}

static void see_row(void *context, uint32_t index, struct gs_slice row) {
    struct survey *survey = context;
    survey->had_own_ids |= survey->side == BEFORE && gs_item_integer(gs_map_get(row, "id")) != (int64_t)index + 1;
    survey->row = index;
    see_items(survey, row);
}

static void begin_message(const struct gs_schema_table *table, const struct column *column) {
    if (table->path != NULL) {
        gs_print("error: %s:%llu: ", table->path, (unsigned long long)table->lines[column->row]);
    } else {
        gs_print("warning: table %s: ", table->name);
    }
    gs_print("column \"%.*s\" ", (int)column->entry.key.length, (const char *)column->entry.key.bytes);
}

static void report_type(const struct gs_schema_table *table, const struct column *column) {
    const char *joint = "";
    begin_message(table, column);
    gs_print("has %s, but ", type_names[column->added]);
    for (unsigned type = 0; type < TYPE_COUNT; type++) {
        if ((column->types[BEFORE] & 1U << type) != 0) {
            gs_print("%s%s", joint, type_names[type]);
            joint = " and ";
        }
    }
    gs_print(" in the revision in force; if code and stored data allow for that, accept it with --changed-types\n");
}

int gs_schema_table_check_types(struct gs_slice before, const struct gs_schema_table *table, uint32_t *count) {
    struct survey survey = {.side = BEFORE};
    survey.last = &survey.first;
    int error = gs_schema_table_visit(before, see_row, &survey);
    survey.side = AFTER;
    error = error != 0 ? error : gs_schema_table_visit(table->image, see_row, &survey);
    if (error == 0 && table->is_numbered && survey.had_own_ids) {
        gs_print("error: %s:1: the column id of the revision in force is missing, so the rows get other ids; restore "
                 "it, or accept that with --changed-types\n",
                 table->path);
        *count += 1;
    }
    for (const struct column *column = survey.first; error == 0 && column != NULL; column = column->next) {
        if (column->types[BEFORE] != 0 && added_types(column) != 0) {
            report_type(table, column);
            *count += 1;
        }
    }
    gs_buffer_close(&survey.name);
    gs_table_close(&survey.by_name);
    gs_arena_close(&survey.arena);
    return error;
}

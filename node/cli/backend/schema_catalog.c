#include "node/cli/backend/schema_catalog.h"

#include "node/base/items.h"
#include "node/core/rules/rules.h"

#include <globalstate/map_keys.h>
#include <globalstate/traits.h>
#include <globalstate/whole.h>

#include <string.h>

enum { KNOWN_COLUMNS_MAX = 256, KNOWN_DEPTH_MAX = 4 }; /* Beyond these, a column's type is unknown. */

/* What a pass over a table's rows has found for a column. */
struct known_column {
    struct gs_slice table, names[KNOWN_DEPTH_MAX];
    uint32_t depth;
    enum gs_lint_type type;
    uint32_t sequence; /* n if the rows have the values 1 to n, in this order */
};

struct known_columns {
    uint32_t count;
    struct known_column items[KNOWN_COLUMNS_MAX];
};

struct catalog {
    const struct gs_schema_folder *folder;
    struct known_columns *known;
    uint32_t count;
    struct {
        const char *name;
        struct gs_rules rules; /* zeroed unless the schema is valid */
    } types[];
};

/* Compares the first `depth` names. A computed name matches a declared one only if it `may_be_any`. */
static bool matches(const struct gs_schema_field *rule, const struct gs_path *path, uint32_t depth, bool may_be_any) {
    bool is_same = true;
    for (uint32_t i = 0; is_same && i < depth; i++) {
        const struct gs_slice name = path->names[i];
        is_same = (may_be_any && name.length == 0) || gs_slice_is(rule->path.names[i], "*") ||
                  gs_slice_compare(rule->path.names[i], name) == 0 ||
                  (i == 0 && rule->rename != NULL && gs_rename_has(rule->rename, name));
    }
    return is_same;
}

static bool has_rules_below(const struct gs_schema *schema, const struct gs_path *path, uint32_t depth) {
    bool has = false;
    for (uint32_t i = 0; !has && i < schema->count; i++) {
        has = schema->fields[i].path.depth > depth && matches(&schema->fields[i], path, depth, false);
    }
    return has;
}

/* A path can name a declared field, an ancestor of one, or a part of one whose members have no rules. */
static bool allows(const struct gs_schema *schema, const struct gs_path *path) {
    bool is_allowed = !schema->closed;
    for (uint32_t i = 0; !is_allowed && i < schema->count; i++) {
        const struct gs_schema_field *rule = &schema->fields[i];
        const uint32_t depth = rule->path.depth;
        is_allowed = depth >= path->depth ? matches(rule, path, path->depth, true)
                                          : matches(rule, path, depth, true) &&
                                                (rule->type != GS_TYPE_MAP || !has_rules_below(schema, path, depth));
    }
    return is_allowed;
}

/* A type without a schema has the zeroed rules. */
static const struct gs_rules *find_rules(const struct catalog *catalog, struct gs_slice type) {
    static const struct gs_rules none = {0};
    for (uint32_t i = 0; i < catalog->count; i++) {
        if (gs_slice_is(type, catalog->types[i].name)) {
            return &catalog->types[i].rules;
        }
    }
    return &none;
}

static bool lacks_field(const void *context, struct gs_slice type, const struct gs_path *path) {
    return !allows(&find_rules(context, type)->schema, path);
}

static bool has_computed_name(const struct gs_path *path) {
    bool has = false;
    for (uint32_t i = 0; i < path->depth; i++) {
        has = has || path->names[i].length == 0;
    }
    return has;
}

static enum gs_lint_type type_of_field(const void *context, struct gs_slice type, const struct gs_path *path) {
    const struct gs_schema *schema = &find_rules(context, type)->schema;
    if (path->depth == 0) {
        return GS_LINT_UNKNOWN;
    }
    const unsigned keys = gs_schema_describe_keys(schema, path);
    const struct gs_schema_field *rule = gs_schema_find(schema, path);
    if ((keys & GS_KEYS_INTEGERS) != 0) {
        return GS_LINT_INTEGER_MAP;
    }
    if (rule == NULL && (keys & GS_KEYS_IMPLIED_MAP) == 0) {
        return (keys & GS_KEYS_MAY_BE_MAP) != 0 || has_computed_name(path) ? GS_LINT_UNKNOWN : GS_LINT_UNDECLARED;
    }
    if (rule == NULL || rule->type == GS_TYPE_MAP) {
        return GS_LINT_MAP;
    }
    if (gs_type_has((int)rule->type, GS_TRAIT_COLLECTION)) {
        return gs_type_has((int)rule->type, GS_TRAIT_ROSTER) ? GS_LINT_SET : GS_LINT_LIST;
    }
    return gs_schema_catalog_scalar(rule);
}

enum gs_lint_type gs_schema_catalog_scalar(const struct gs_schema_field *rule) {
    return rule->value == GS_SCHEMA_INTEGER  ? GS_LINT_NUMBER
           : rule->value == GS_SCHEMA_STRING ? GS_LINT_STRING
                                             : GS_LINT_UNKNOWN;
}

static uint32_t find_roster(const void *context, struct gs_slice type, const struct gs_path *path) {
    const struct gs_rules *rules = find_rules(context, type);
    for (uint32_t i = 0; !rules->at_home && i <= rules->access.write_count; i++) {
        const struct gs_access_list *list = i == 0 ? &rules->access.read : &rules->access.writes[i - 1].who;
        for (uint32_t j = 0; j < list->field_count; j++) {
            const struct gs_path *map = &list->fields[j];
            const struct gs_schema_field *rule = gs_schema_find(&rules->schema, map);
            const struct gs_schema_field roster = {.path = *map, .rename = rule != NULL ? rule->rename : NULL};
            if ((rule == NULL || rule->type == GS_TYPE_MAP) && map->depth <= path->depth &&
                matches(&roster, path, map->depth, false)) {
                return map->depth;
            }
        }
    }
    return 0;
}

/* A table without rows is still to be filled, and a JSON file then names no columns. */
static const struct gs_schema_table *find_table(const struct catalog *catalog, struct gs_slice name) {
    for (uint32_t i = 0; i < catalog->folder->table_count; i++) {
        const struct gs_schema_table *table = &catalog->folder->tables[i];
        if (gs_slice_is(name, table->name) && table->error == NULL && gs_items_of(table->rows).left > 0) {
            return table;
        }
    }
    return NULL;
}

/* True if the path can lead to the column, such as "stats.attack", or into its value. */
static bool reaches(struct gs_slice column, const struct gs_path *path) {
    for (uint32_t i = 0; i < path->depth && path->names[i].length > 0; i++) {
        const struct gs_slice name = path->names[i];
        if (column.length < name.length || memcmp(column.bytes, name.bytes, name.length) != 0) {
            return false;
        }
        if (column.length == name.length || column.bytes[name.length] != '.') {
            return column.length == name.length;
        }
        column = gs_slice_make(column.bytes + name.length + 1, column.length - name.length - 1);
    }
    return true;
}

static bool lacks_column(const void *context, struct gs_slice name, const struct gs_path *path) {
    const struct gs_schema_table *table = find_table(context, name);
    if (table == NULL) {
        return false;
    }
    for (struct gs_items column = gs_items_of(table->columns); gs_items_next(&column);) {
        if (reaches(gs_item_text(column.value), path)) {
            return false;
        }
    }
    return true;
}

/* Integer ids are not compared. */
static bool lacks_row(const void *context, struct gs_slice name, struct gs_slice id) {
    const struct gs_schema_table *table = find_table(context, name);
    if (table == NULL) {
        return false;
    }
    for (struct gs_items row = gs_items_of(table->rows); gs_items_next(&row);) {
        const struct gs_slice text = gs_map_text(row.value, "id");
        if (text.length == 0 || gs_slice_compare(text, id) == 0) {
            return false;
        }
    }
    return true;
}

static enum gs_lint_type type_of_cell(struct gs_slice cell) {
    const enum gs_kind kind = gs_value_kind(cell);
    return kind == GS_KIND_INT   ? GS_LINT_NUMBER
           : kind == GS_KIND_MAP ? GS_LINT_MAP
           : kind == GS_KIND_STR ? GS_LINT_STRING
                                 : GS_LINT_UNKNOWN;
}

/* All cells that are not empty must agree on the type. */
static void examine_column(const struct gs_schema_table *table, struct known_column *column) {
    uint32_t count = 0;
    bool is_sequence = true;
    for (struct gs_items row = gs_items_of(table->rows); gs_items_next(&row);) {
        struct gs_slice cell = row.value;
        for (uint32_t i = 0; i < column->depth; i++) {
            cell = gs_items_find(cell, column->names[i]);
        }
        const enum gs_lint_type own = cell.length > 0 ? type_of_cell(cell) : column->type;
        if (cell.length > 0 && (own == GS_LINT_UNKNOWN || (column->type != GS_LINT_UNKNOWN && own != column->type))) {
            column->type = GS_LINT_UNKNOWN;
            return;
        }
        int64_t number = 0;
        column->type = own;
        is_sequence = is_sequence && gs_whole_read(cell, &number) && number == ++count;
    }
    column->sequence = is_sequence ? count : 0;
}

static struct known_column find_column(const struct catalog *catalog, struct gs_slice name,
                                       const struct gs_path *path) {
    struct known_columns *known = catalog->known;
    for (const struct known_column *each = known->items; each < known->items + known->count; each++) {
        bool is_same = each->depth == path->depth && gs_slice_compare(each->table, name) == 0;
        for (uint32_t i = 0; is_same && i < path->depth; i++) {
            is_same = gs_slice_compare(each->names[i], path->names[i]) == 0;
        }
        if (is_same) {
            return *each;
        }
    }
    struct known_column column = {.table = name, .depth = path->depth};
    const struct gs_schema_table *table = has_computed_name(path) ? NULL : find_table(catalog, name);
    if (table != NULL && known->count < KNOWN_COLUMNS_MAX && path->depth <= KNOWN_DEPTH_MAX) {
        memcpy(column.names, path->names, path->depth * sizeof *column.names);
        examine_column(table, &column);
        known->items[known->count++] = column;
    }
    return column;
}

static enum gs_lint_type type_of_column(const void *context, struct gs_slice name, const struct gs_path *path) {
    return find_column(context, name, path).type;
}

static uint32_t count_sequence(const void *context, struct gs_slice name) {
    const struct gs_slice id = gs_characters_of("id");
    return find_column(context, name, &(struct gs_path){.depth = 1, .names = &id}).sequence;
}

void gs_schema_catalog_make(const struct gs_schema_folder *folder, const struct gs_schema_folder *kept,
                            struct gs_arena *arena, struct gs_lint_catalog *ret_catalog) {
    const uint32_t count = folder->count + (kept != NULL ? kept->count : 0);
    struct catalog *catalog = gs_arena_alloc(arena, sizeof *catalog + (count * sizeof *catalog->types));
    struct known_columns *known = gs_arena_alloc(arena, sizeof *known);
    known->count = 0;
    catalog->known = known;
    catalog->folder = folder;
    catalog->count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_schema_file *file = i < folder->count ? &folder->files[i] : &kept->files[i - folder->count];
        struct gs_problem problem = {0};
        struct gs_rules rules = {0};
        if (file->kind == GS_FILE_TYPE) {
            const bool is_valid = file->error == NULL && gs_rules_read(file->definition, arena, &rules, &problem) == 0;
            catalog->types[catalog->count].name = file->name;
            catalog->types[catalog->count++].rules = is_valid ? rules : (struct gs_rules){0};
        }
    }
    *ret_catalog = (struct gs_lint_catalog){lacks_field,    lacks_column,   lacks_row,   type_of_field,
                                            type_of_column, count_sequence, find_roster, catalog};
}

#include "node/cli/schema_catalog.h"

#include "node/base/items.h"

#include <globalstate/schema.h>

#include <string.h>

struct catalog {
    const struct gs_schema_folder *folder;
    struct gs_schema schemas[]; /* for each file; zeroed unless it is a valid type */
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

static bool lacks_field(const void *context, struct gs_slice type, const struct gs_path *path) {
    const struct catalog *catalog = context;
    for (uint32_t i = 0; i < catalog->folder->count && catalog->folder->files[i].kind == GS_FILE_TYPE; i++) {
        if (gs_slice_is(type, catalog->folder->files[i].name)) {
            return !allows(&catalog->schemas[i], path);
        }
    }
    return false;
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

int gs_schema_catalog_make(const struct gs_schema_folder *folder, struct gs_arena *arena,
                           struct gs_lint_catalog *ret_catalog) {
    struct catalog *catalog = gs_arena_alloc(arena, sizeof *catalog + (folder->count * sizeof *catalog->schemas));
    if (catalog == NULL) {
        return GS_ENOMEM;
    }
    catalog->folder = folder;
    for (uint32_t i = 0; i < folder->count; i++) {
        const struct gs_schema_file *file = &folder->files[i];
        struct gs_problem problem = {0};
        catalog->schemas[i] = (struct gs_schema){0};
        if (file->kind == GS_FILE_TYPE && file->error == NULL &&
            gs_schema_read(file->definition, arena, &catalog->schemas[i], &problem) == GS_ENOMEM) {
            return GS_ENOMEM;
        }
    }
    *ret_catalog = (struct gs_lint_catalog){lacks_field, lacks_column, lacks_row, catalog};
    return 0;
}

#include "node/runtime/gateway/renames.h"

#include "node/base/assertion.h"
#include "node/core/rules/rules.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct entry {
    struct gs_slice type;
    struct gs_schema schema;
};

struct version {
    struct gs_arena arena; /* holds the entries and all their names */
    struct entry *entries; /* sorted by type */
    uint32_t count, capacity;
};

struct gs_rename_table {
    pthread_mutex_t lock; /* for `current` */
    struct version current;
};

struct gs_rename_table *gs_rename_table_new(void) {
    struct gs_rename_table *table = calloc(1, sizeof *table);
    pthread_mutex_init(&table->lock, NULL);
    return table;
}

void gs_rename_table_free(struct gs_rename_table *table) {
    if (table != NULL) {
        pthread_mutex_destroy(&table->lock);
        gs_arena_close(&table->current.arena);
        free(table);
    }
}

static void copy_name(struct gs_arena *arena, struct gs_slice *name) {
    name->bytes = gs_arena_copy(arena, name->bytes, name->length);
}

static void copy_renames(const struct gs_schema *schema, struct gs_arena *arena, struct gs_schema *ret_copy) {
    struct gs_rename *renames = gs_arena_copy(arena, schema->renames, schema->rename_count * sizeof *renames);
    for (uint32_t i = 0; i < schema->rename_count; i++) {
        copy_name(arena, &renames[i].stored);
        for (uint32_t j = 0; j < renames[i].count; j++) {
            copy_name(arena, &renames[i].names[j]);
        }
    }
    *ret_copy = (struct gs_schema){.rename_count = schema->rename_count, .renames = renames};
}

static int compare_types(const void *a, const void *b) {
    return gs_slice_compare(((const struct entry *)a)->type, ((const struct entry *)b)->type);
}

void gs_rename_table_find(struct gs_rename_table *table, struct gs_slice type, struct gs_arena *arena,
                          struct gs_schema *ret_schema) {
    const struct entry wanted = {.type = type};
    const struct version *current = &table->current;
    pthread_mutex_lock(&table->lock);
    const struct entry *entry =
        current->count > 0 ? bsearch(&wanted, current->entries, current->count, sizeof wanted, compare_types) : NULL;
    if (entry != NULL) {
        copy_renames(&entry->schema, arena, ret_schema);
    } else {
        *ret_schema = (struct gs_schema){0};
    }
    pthread_mutex_unlock(&table->lock);
}

bool gs_spellings_next(struct gs_spellings *spellings) {
    const struct gs_path *of = spellings->of;
    const struct gs_rename *rename = of->depth > 0 ? gs_schema_rename(spellings->schema, of->names[0]) : NULL;
    uint32_t index = spellings->index++;
    spellings->path = *of;
    if (rename == NULL || index >= rename->count) {
        return index == 0;
    }
    GS_ASSERT(of->depth <= GS_PATH_DEPTH_MAX);
    memcpy(spellings->names, of->names, of->depth * sizeof *of->names);
    spellings->names[0] = rename->names[index];
    spellings->path.names = spellings->names;
    return true;
}

static void add_type(void *context, struct gs_slice type, const struct gs_rules *rules) {
    struct version *version = context;
    struct gs_arena *arena = &version->arena;
    struct entry entry = {.type = type};
    if (rules->schema.rename_count == 0) {
        return;
    }
    copy_name(arena, &entry.type);
    copy_renames(&rules->schema, arena, &entry.schema);
    gs_arena_grow(arena, &version->entries, version->count, &version->capacity, 4, sizeof entry);
    version->entries[version->count++] = entry;
}

void gs_rename_table_follow(struct gs_rename_table *table, const struct gs_core *core, enum gs_core_event_type event,
                            const struct gs_update *update) {
    if (event != GS_CORE_START && !update->forget_views) {
        return;
    }
    struct version version = {0};
    gs_rules_visit_readable(core, add_type, &version);
    if (version.count > 0) {
        qsort(version.entries, version.count, sizeof *version.entries, compare_types);
    }
    pthread_mutex_lock(&table->lock);
    struct version old = table->current;
    table->current = version;
    pthread_mutex_unlock(&table->lock);
    gs_arena_close(&old.arena);
}

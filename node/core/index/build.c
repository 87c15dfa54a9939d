/* Builds indexes, and rebuilds them when a schema changes the indexed fields. */
#include "node/base/time_slice.h"
#include "node/core/cold/cold.h"
#include "node/core/index/private.h"
#include "node/core/index/stored.h"
#include "node/core/index/version.h"
#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/volatile/volatile.h"

#include <stdlib.h>
#include <string.h>

enum {
    STEP_MS = 1,         /* the pause between build steps, which leaves time for other work */
    LOADS_MS = 20,       /* the pause while states are being loaded */
    FREED_AT_ONCE = 1024 /* the number of a retired version's aggregates freed in one step */
};

void gs_index_version_retire(struct gs_core *core, struct gs_index_version *version) {
    if (version != NULL) {
        gs_searches_restart(core, &version->index);
        version->next = core->indexes->old;
        core->indexes->old = version;
    }
}

static bool free_some(struct gs_index_version *version, uint32_t aggregates) {
    if (gs_index_clear(&version->index, aggregates)) {
        return false;
    }
    gs_order_close(&version->index.ids);
    gs_arena_close(&version->arena);
    free(version);
    return true;
}

static void add_field(struct gs_index_version *version, const struct gs_schema_field *field) {
    struct gs_rename *rename = &version->renames[version->fields.count];
    struct gs_path *path = &version->paths[version->fields.count++];
    struct gs_path names = {0};
    gs_path_copy(&field->path, &version->arena, path);
    if (field->rename != NULL) {
        gs_path_copy(&(struct gs_path){.depth = field->rename->count, .names = field->rename->names}, &version->arena,
                     &names);
        *rename = (struct gs_rename){.count = names.depth, .stored = path->names[0]};
        memcpy(rename->names, names.names, names.depth * sizeof *names.names);
    }
}

static void write_names(const struct gs_slice *names, uint32_t count, struct gs_buffer *out) {
    gs_write_array(out, count);
    for (uint32_t i = 0; i < count; i++) {
        gs_write_bin(out, names[i].bytes, names[i].length);
    }
}

/* The hash's label must change with the encoding of keys (key.h), so that stored values become outdated. */
static void hash_fields(struct gs_index_version *version) {
    struct gs_buffer names = {0};
    uint8_t hash[16];
    for (uint32_t i = 0; i < version->fields.count; i++) {
        write_names(version->paths[i].names, version->paths[i].depth, &names);
        write_names(version->renames[i].names, version->renames[i].count, &names);
    }
    gs_hash16("gs-indexed-v1", names.bytes, names.length, "", 0, hash);
    memcpy(version->fields_hash, hash, sizeof version->fields_hash);
    gs_buffer_close(&names);
}

/* Creates an empty index for the fields that the rules name. */
static struct gs_index_version *make_version(const struct gs_rules *rules) {
    struct gs_index_version *version = calloc(1, sizeof *version);
    for (uint32_t i = 0; i < rules->schema.count; i++) {
        if (rules->schema.fields[i].index) {
            add_field(version, &rules->schema.fields[i]);
        }
    }
    hash_fields(version);
    version->fields.paths = version->paths;
    version->fields.renames = version->renames;
    version->is_volatile = rules->volatile_ttl_ms > 0;
    return version;
}

static bool is_as(const struct gs_index_version *version, const struct gs_rules *rules) {
    uint32_t count = 0;
    bool same = version != NULL && version->is_volatile == (rules->volatile_ttl_ms > 0);
    for (uint32_t i = 0; same && i < rules->schema.count; i++) {
        const struct gs_schema_field *field = &rules->schema.fields[i];
        if (field->index) {
            same = count < version->fields.count && gs_index_is_field(&version->fields, count, field);
            count++;
        }
    }
    return same && count == version->fields.count;
}

static struct gs_type_index *add_type(struct gs_core *core, struct gs_slice type) {
    struct gs_type_index *all = calloc(1, sizeof *all + type.length);
    memcpy(all->name, type.bytes, type.length);
    all->entry.key = gs_slice_make(all->name, type.length);
    gs_table_insert(&core->indexes->types, &all->entry);
    return all;
}

static bool wants_index(const struct gs_rules *rules) {
    bool wants = false;
    for (uint32_t i = 0; i < rules->schema.count; i++) {
        wants = wants || rules->schema.fields[i].index;
    }
    return wants;
}

void gs_stored_fields_new(const struct gs_aggregate *schema, struct gs_index_version **ret_fields) {
    struct gs_arena arena = {0};
    struct gs_rules rules = {0};
    bool is_readable = false;
    gs_rules_load(schema, &arena, &rules, &is_readable);
    const bool has_fields = is_readable && wants_index(&rules);
    *ret_fields = has_fields ? make_version(&rules) : NULL;
    gs_arena_close(&arena);
}

void gs_stored_fields_free(struct gs_index_version *fields) {
    if (fields != NULL) {
        (void)free_some(fields, UINT32_MAX);
    }
}

static void settle(void *context, struct gs_slice type, const struct gs_rules *rules) {
    struct gs_core *core = context;
    struct gs_type_index *all = gs_type_index_find(core, type);
    if (!wants_index(rules) || (all != NULL && is_as(all->next != NULL ? all->next : all->ready, rules))) {
        return;
    }
    all = all != NULL ? all : add_type(core, type);
    gs_index_version_retire(core, all->next);
    all->next = is_as(all->ready, rules) ? NULL : make_version(rules);
    all->at_length = 0;
    all->is_lacking = all->has_no_room = false;
}

/* Drops the indexes of types whose schema was deleted or has no indexed field. */
static void drop_unwanted(struct gs_core *core) {
    struct gs_table *types = &core->indexes->types;
    for (struct gs_table_entry *it = gs_table_next(types, NULL); it != NULL;) {
        struct gs_type_index *all = (struct gs_type_index *)it;
        const struct gs_rules *rules = gs_rules_find(core, it->key);
        it = gs_table_next(types, it);
        if (rules == NULL || !wants_index(rules)) {
            gs_index_version_retire(core, all->ready);
            gs_index_version_retire(core, all->next);
            gs_table_remove(types, &all->entry);
            free(all);
        }
    }
}

/* The state to index, or NULL: it is being loaded, or cannot be read. */
static const struct gs_aggregate *state_of(struct gs_core *core, struct gs_type_index *all,
                                           struct gs_table_entry *entry) {
    struct gs_cell *cell = (struct gs_cell *)entry;
    if (all->next->is_volatile) {
        return ((const struct gs_volatile_cell *)entry)->aggregate;
    }
    if (cell->aggregate == NULL && !cell->unreadable) { /* a damaged state is skipped, as elsewhere */
        const bool is_ours = !cell->asked || cell->asked_by_index;
        all->is_lacking = true;
        gs_cold_ask_in_background(core, cell);
        cell->asked_by_index = is_ours;
    }
    return cell->aggregate;
}

static bool has_room_for_loads(const struct gs_core *core) {
    return gs_cold_pending_loads(core) < GS_INDEX_LOADS_MAX;
}

/* Indexes the next aggregates of a type. Sets `*ret_end` when the pass has visited all of them. */
static void build_some(struct gs_core *core, struct gs_type_index *all, bool *ret_end) {
    const struct gs_order *listed = all->next->is_volatile ? gs_volatile_listed(core) : &core->cells.listed;
    struct gs_order_place place;
    struct gs_slice type = all->entry.key;
    if (all->at_length == 0) {
        memcpy(all->at, type.bytes, type.length);
        all->at[type.length] = '/';
        all->at_length = type.length + 1;
    }
    struct gs_table_entry *entry = gs_order_after(listed, gs_slice_make(all->at, all->at_length), &place);
    struct gs_table_entry *last = NULL;
    struct gs_time_slice slice = {.clock_us = core->config.busy_us};
    for (int i = 0; i < GS_INDEX_BUILD && has_room_for_loads(core) && gs_time_slice_continues(&slice); i++) {
        *ret_end = entry == NULL || entry->key.length <= type.length || entry->key.bytes[type.length] != '/' ||
                   memcmp(entry->key.bytes, type.bytes, type.length) != 0;
        if (*ret_end) {
            break;
        }
        struct gs_slice id = gs_slice_make(entry->key.bytes + type.length + 1, entry->key.length - type.length - 1);
        bool changed = false;
        const struct gs_aggregate *state =
            gs_index_get(&all->next->index, id) == NULL ? state_of(core, all, entry) : NULL;
        if (state != NULL) {
            gs_index_version_put(core->indexes, all->next, id, state, &changed);
        }
        if (state != NULL && !all->next->is_volatile) {
            gs_keep_renew_marks(core, (struct gs_cell *)entry);
        }
        last = entry;
        entry = gs_order_next(listed, &place);
    }
    if (last != NULL) {
        memcpy(all->at, last->key.bytes, last->key.length);
        all->at_length = last->key.length;
    }
}

/* A pass that skipped nothing completes the index, because concurrent changes were indexed as they happened. */
static void build(struct gs_core *core) {
    for (struct gs_table_entry *it = gs_table_next(&core->indexes->types, NULL); it != NULL;
         it = gs_table_next(&core->indexes->types, it)) {
        struct gs_type_index *all = (struct gs_type_index *)it;
        bool end = false;
        if (all->next == NULL) {
            continue;
        }
        build_some(core, all, &end);
        if (end && !all->is_lacking) {
            gs_index_version_retire(core, all->ready);
            all->ready = all->next;
            all->next = NULL;
        }
        bool waits = end || !has_room_for_loads(core);
        if (end) {
            all->at_length = 0;
            all->is_lacking = false;
        }
        core->indexes->next_mono_ms = core->mono_ms + (waits && all->next != NULL ? LOADS_MS : STEP_MS);
        return;
    }
}

static size_t bytes_of(const struct gs_type_index *all) {
    return (all->ready != NULL ? all->ready->index.bytes : 0) + (all->next != NULL ? all->next->index.bytes : 0);
}

/* Enforces the memory limit. Unfinished indexes are abandoned before ready ones, the largest first. They are retried
 * when schemas change, and after a start. */
static void enforce_memory_limit(struct gs_core *core) {
    struct gs_type_index *most = NULL;
    if (core->config.index_bytes == 0 || gs_indexes_bytes(core) <= core->config.index_bytes) {
        return;
    }
    for (struct gs_table_entry *it = gs_table_next(&core->indexes->types, NULL); it != NULL;
         it = gs_table_next(&core->indexes->types, it)) {
        struct gs_type_index *all = (struct gs_type_index *)it;
        bool same = most != NULL && (all->next != NULL) == (most->next != NULL);
        if (most == NULL || (same ? bytes_of(all) > bytes_of(most) : all->next != NULL)) {
            most = all;
        }
    }
    if (most != NULL) {
        struct gs_index_version **version = most->next != NULL ? &most->next : &most->ready;
        gs_index_version_retire(core, *version);
        *version = NULL;
        most->has_no_room = true;
    }
}

void gs_indexes_step(struct gs_core *core, struct gs_update *update) {
    struct gs_indexes *indexes = core->indexes;
    if (indexes->look) {
        indexes->look = false;
        indexes->touched = NULL;
        indexes->next_mono_ms = 0; /* a small index is then ready within this step */
        drop_unwanted(core);
        gs_rules_visit_readable(core, settle, core);
    }
    enforce_memory_limit(core);
    gs_searches_resume(core, update);
    if (core->mono_ms < indexes->next_mono_ms) {
        return;
    }
    struct gs_index_version *old = indexes->old;
    struct gs_index_version *next = old != NULL ? old->next : NULL;
    if (old != NULL && free_some(old, FREED_AT_ONCE)) {
        indexes->old = next;
    }
    bool waits = indexes->old != NULL; /* the next build may need this memory */
    if (!waits) {
        gs_stored_values_use(core, &waits);
    }
    if (waits) {
        indexes->next_mono_ms = core->mono_ms + STEP_MS;
    } else {
        build(core);
    }
}

static bool is_busy(const struct gs_indexes *indexes) {
    bool busy = indexes->old != NULL || indexes->stored_first != NULL;
    for (struct gs_table_entry *it = gs_table_next(&indexes->types, NULL); it != NULL && !busy;
         it = gs_table_next(&indexes->types, it)) {
        busy = ((const struct gs_type_index *)it)->next != NULL;
    }
    return busy;
}

uint64_t gs_indexes_deadline(const struct gs_core *core) {
    uint64_t next = core->indexes->next_mono_ms > core->mono_ms ? core->indexes->next_mono_ms : core->mono_ms + STEP_MS;
    uint64_t built = is_busy(core->indexes) ? next : UINT64_MAX;
    return core->stats.waiting[GS_WAIT_QUERY] > 0 && core->indexes->search_mono_ms < built
               ? core->indexes->search_mono_ms
               : built;
}

void gs_indexes_close(struct gs_core *core) {
    struct gs_indexes *indexes = core->indexes;
    for (struct gs_table_entry *it = gs_table_next(&indexes->types, NULL); it != NULL;) {
        struct gs_type_index *all = (struct gs_type_index *)it;
        it = gs_table_next(&indexes->types, it);
        gs_index_version_retire(core, all->ready);
        gs_index_version_retire(core, all->next);
        free(all);
    }
    gs_table_close(&indexes->types);
    while (indexes->old != NULL) {
        struct gs_index_version *next = indexes->old->next;
        (void)free_some(indexes->old, UINT32_MAX);
        indexes->old = next;
    }
    gs_stored_values_close(core);
    gs_buffer_close(&indexes->value);
    gs_buffer_close(&indexes->keys);
    free(indexes->values);
}

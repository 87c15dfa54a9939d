/* Extracts the indexed values of aggregates, and updates the indexes when they change. */
#include "node/core/index/follow.h"

#include "node/core/exchange/update.h"
#include "node/core/index/edit.h"
#include "node/core/index/key.h"
#include "node/core/index/private.h"
#include "node/core/index/version.h"
#include "node/core/log/keeping.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/paths.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

struct gs_type_index *gs_type_index_find(const struct gs_core *core, struct gs_slice type) {
    return core->indexes->types.count > 0 ? (struct gs_type_index *)gs_table_find(&core->indexes->types, type) : NULL;
}

static bool is_single(struct gs_slice value) {
    enum gs_kind kind = gs_value_kind(value);
    return value.length > 0 && kind != GS_KIND_ARRAY && kind != GS_KIND_MAP;
}

/* Appends the value's key to `keys`. The pointer to it is set after all keys are written, because the buffer may
 * move. */
static void add_value(struct gs_indexes *indexes, uint64_t place, struct gs_slice value) {
    gs_array_reserve((void **)&indexes->values, &indexes->value_capacity, indexes->value_count,
                     sizeof *indexes->values);
    size_t before = indexes->keys.length;
    gs_index_key_write(value, (place & GS_INDEX_ELEMENTS) != 0, &indexes->keys);
    indexes->values[indexes->value_count++] =
        (struct gs_index_value){.place = place, .key = {.length = indexes->keys.length - before}};
}

static void add_elements(struct gs_indexes *indexes, uint32_t field) {
    struct gs_slice array = gs_slice_make(indexes->value.bytes, indexes->value.length);
    struct gs_reader reader;
    gs_reader_init(&reader, array.bytes, array.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t left = gs_value_kind(array) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0;
    for (uint32_t taken = 0; left > 0 && taken < GS_INDEX_ELEMENTS_MAX; left--) {
        struct gs_slice element = gs_skip_value(&reader);
        if (is_single(element)) {
            add_value(indexes, field | GS_INDEX_ELEMENTS, element);
            taken++;
        }
    }
}

static int sort_values(const void *a, const void *b) {
    const struct gs_index_value *x = a;
    const struct gs_index_value *y = b;
    return x->place != y->place ? (x->place < y->place ? -1 : 1) : gs_slice_compare(x->key, y->key);
}

void gs_index_values_sort(struct gs_index_value *values, uint32_t count) {
    if (count > 1) {
        qsort(values, count, sizeof *values, sort_values);
    }
}

/* Where the aggregate has an indexed field, which may have been renamed. `names` is room for the result. */
static struct gs_path stored_path(const struct gs_index_version *version, uint32_t field,
                                  const struct gs_aggregate *aggregate, struct gs_slice names[GS_PATH_DEPTH_MAX]) {
    const struct gs_rename *rename = &version->renames[field];
    struct gs_path path = version->paths[field];
    if (rename->count > 0) {
        memcpy(names, path.names, path.depth * sizeof *names);
        names[0] = gs_rename_resolve(rename, aggregate, rename->names[0]);
        path.names = names;
    }
    return path;
}

/* Appends what the document shows under the schema's name of an indexed field. */
static void read_field(const struct gs_index_version *version, uint32_t field, const struct gs_aggregate *aggregate,
                       struct gs_buffer *out) {
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path path = stored_path(version, field, aggregate, names);
    (void)gs_aggregate_field_recent(aggregate, &path, GS_INDEX_ELEMENTS_MAX, out);
}

void gs_index_version_collect(struct gs_indexes *indexes, const struct gs_index_version *version,
                              const struct gs_aggregate *aggregate) {
    indexes->value_count = 0;
    indexes->keys.length = 0;
    for (uint32_t i = 0; i < version->fields.count; i++) {
        indexes->value.length = 0;
        read_field(version, i, aggregate, &indexes->value);
        struct gs_slice value = gs_slice_make(indexes->value.bytes, indexes->value.length);
        add_value(indexes, i, is_single(value) ? value : (struct gs_slice){0});
        add_elements(indexes, i);
    }
    const uint8_t *at = indexes->keys.bytes;
    for (uint32_t i = 0; i < indexes->value_count; i++) {
        indexes->values[i].key.bytes = at;
        at += indexes->values[i].key.length;
    }
    gs_index_values_sort(indexes->values, indexes->value_count);
}

void gs_index_version_put(struct gs_indexes *indexes, struct gs_index_version *version, struct gs_slice id,
                          const struct gs_aggregate *aggregate, bool *ret_changed) {
    gs_index_version_collect(indexes, version, aggregate);
    gs_index_put(&version->index, id, indexes->values, indexes->value_count, ret_changed);
}

/* An aggregate that is in a version, and the delta that has just been applied to it. */
struct following {
    struct gs_indexes *indexes;
    struct gs_index_version *version;
    struct gs_indexed *indexed;
    const struct gs_aggregate *aggregate;
    const struct gs_delta *delta;
    bool *changed;
};

enum { NEEDS_ALL = 1 }; /* a result besides 0 and errors: the whole aggregate must be reindexed */

/* Any change under a name of a renamed field can decide which of the names holds the field. */
static bool is_related(const struct gs_change *change, const struct gs_path *path, const struct gs_rename *rename) {
    return gs_paths_overlap(&change->path, path) || (rename->count > 0 && gs_rename_has(rename, change->path.names[0]));
}

bool gs_index_version_is_affected(const struct gs_index_version *version, const struct gs_delta *delta) {
    bool is_affected = false;
    for (uint32_t field = 0; field < version->fields.count; field++) {
        for (uint32_t i = 0; i < delta->count && !is_affected; i++) {
            is_affected = is_related(&delta->changes[i], &version->paths[field], &version->renames[field]);
        }
    }
    return is_affected;
}

static bool edits_set(const struct gs_change *change, const struct gs_path *path) {
    return (change->kind == GS_OP_ADD || change->kind == GS_OP_REMOVE) && change->path.depth == path->depth &&
           gs_paths_overlap(&change->path, path);
}

/* The key of a value, valid until the next one is written. */
static void write_key(struct gs_indexes *indexes, uint64_t place, struct gs_slice value,
                      struct gs_index_value *ret_value) {
    indexes->keys.length = 0;
    gs_index_key_write(value, (place & GS_INDEX_ELEMENTS) != 0, &indexes->keys);
    *ret_value = (struct gs_index_value){place, gs_slice_make(indexes->keys.bytes, indexes->keys.length)};
}

static void follow_element(const struct following *following, uint32_t field, const struct gs_path *path,
                           struct gs_slice element) {
    struct gs_index_value value;
    bool is_member = gs_aggregate_set_begins_with(following->aggregate, path, GS_INDEX_ELEMENTS_MAX, element);
    write_key(following->indexes, field | GS_INDEX_ELEMENTS, element, &value);
    gs_index_set_element(&following->version->index, following->indexed, &value, is_member, following->changed);
}

/* Only the first elements are indexed, and each of the `edits` moves the others by one position at most. */
static void follow_set(const struct following *following, uint32_t field, const struct gs_path *path, uint32_t size,
                       uint32_t edits) {
    for (uint32_t i = 0; i < following->delta->count; i++) {
        const struct gs_change *change = &following->delta->changes[i];
        if (edits_set(change, path)) {
            follow_element(following, field, path, change->value);
        }
    }
    for (uint32_t i = edits < GS_INDEX_ELEMENTS_MAX ? GS_INDEX_ELEMENTS_MAX - edits : 0;
         i < size && i < GS_INDEX_ELEMENTS_MAX + edits; i++) {
        follow_element(following, field, path, gs_aggregate_set_element(following->aggregate, path, i));
    }
}

static int follow_value(const struct following *following, uint32_t field, const struct gs_path *path) {
    struct gs_indexes *indexes = following->indexes;
    struct gs_index_value value;
    if (gs_indexed_may_have_elements(following->indexed, field)) {
        return NEEDS_ALL;
    }
    indexes->value.length = 0;
    (void)gs_aggregate_field_recent(following->aggregate, path, GS_INDEX_ELEMENTS_MAX, &indexes->value);
    struct gs_slice shown = gs_slice_make(indexes->value.bytes, indexes->value.length);
    if (gs_value_kind(shown) == GS_KIND_ARRAY) {
        return NEEDS_ALL;
    }
    write_key(indexes, field, is_single(shown) ? shown : (struct gs_slice){0}, &value);
    gs_index_set_value(&following->version->index, following->indexed, &value, following->changed);
    return 0;
}

static int follow_field(const struct following *following, uint32_t field) {
    const struct gs_rename *rename = &following->version->renames[field];
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    const struct gs_path path = stored_path(following->version, field, following->aggregate, names);
    uint32_t related = 0;
    uint32_t edits = 0;
    for (uint32_t i = 0; i < following->delta->count; i++) {
        const struct gs_change *change = &following->delta->changes[i];
        related += is_related(change, &path, rename);
        edits += edits_set(change, &path);
    }
    if (related == 0) {
        return 0;
    }
    bool is_set = edits == related && gs_aggregate_field(following->aggregate, &path, NULL) == GS_TYPE_SET;
    uint32_t size = is_set ? gs_aggregate_count_entries(following->aggregate, &path) : 0;
    /* A set with more elements than edits was there before them, too. */
    if (size <= edits) {
        return follow_value(following, field, &path);
    }
    follow_set(following, field, &path, size, edits);
    return 0;
}

static void follow_version(const struct following *following, struct gs_slice id) {
    int result = following->indexed != NULL ? 0 : NEEDS_ALL;
    for (uint32_t i = 0; i < following->version->fields.count && result == 0; i++) {
        result = follow_field(following, i);
    }
    if (result == NEEDS_ALL) {
        bool changed = false;
        gs_index_version_put(following->indexes, following->version, id, following->aggregate, &changed);
        *following->changed = *following->changed || changed;
    }
}

static void follow(struct gs_core *core, struct gs_slice type, struct gs_slice id, const struct gs_aggregate *aggregate,
                   const struct gs_delta *delta, bool is_volatile) {
    struct gs_type_index *all = gs_type_index_find(core, type);
    for (int i = 0; all != NULL && i < 2; i++) {
        struct gs_index_version *version = i == 0 ? all->ready : all->next;
        bool changed = false;
        if (version == NULL || version->is_volatile != is_volatile) {
            continue;
        }
        if (aggregate != NULL) {
            const struct following following = {.indexes = core->indexes,
                                                .version = version,
                                                .indexed = delta != NULL ? gs_index_get(&version->index, id) : NULL,
                                                .aggregate = aggregate,
                                                .delta = delta,
                                                .changed = &changed};
            follow_version(&following, id);
        } else {
            changed = gs_index_remove(&version->index, id);
        }
        core->indexes->touched = changed && !is_volatile ? all : core->indexes->touched;
    }
}

void gs_indexes_follow(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                       const struct gs_aggregate *aggregate) {
    follow(core, type, id, aggregate, NULL, true);
}

void gs_indexes_follow_delta(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                             const struct gs_aggregate *aggregate, const struct gs_delta *delta) {
    follow(core, type, id, aggregate, delta, false);
}

void gs_indexes_touch(struct gs_core *core, uint64_t group) {
    if (core->indexes->touched != NULL) {
        struct gs_type_index *all = core->indexes->touched;
        all->group = group > all->group ? group : all->group;
        core->indexes->touched = NULL;
    }
}

/* Adds a loaded state to each version that lacks it. A ready one does if the state was unreadable during its build. */
static void build_in(struct gs_core *core, struct gs_cell *cell, const struct gs_aggregate *aggregate) {
    struct gs_type_index *all = gs_type_index_find(core, gs_cell_type(cell));
    for (int i = 0; all != NULL && i < 2 && !cell->expired && gs_aggregate_exists(aggregate); i++) {
        struct gs_index_version *version = i == 0 ? all->ready : all->next;
        bool changed = false;
        if (version != NULL && !version->is_volatile && gs_index_get(&version->index, gs_cell_id(cell)) == NULL) {
            gs_index_version_put(core->indexes, version, gs_cell_id(cell), aggregate, &changed);
            gs_keep_renew_marks(core, cell);
        }
    }
}

void gs_indexes_loaded(struct gs_core *core, struct gs_cell *cell) {
    build_in(core, cell, cell->aggregate);
}

void gs_indexes_pass(struct gs_core *core, struct gs_cell *cell, const struct gs_aggregate *state) {
    build_in(core, cell, state);
}

uint64_t gs_indexes_bytes(const struct gs_core *core) {
    uint64_t bytes = 0;
    for (struct gs_table_entry *it = gs_table_next(&core->indexes->types, NULL); it != NULL;
         it = gs_table_next(&core->indexes->types, it)) {
        const struct gs_type_index *all = (const struct gs_type_index *)it;
        bytes += (all->ready != NULL ? all->ready->index.bytes : 0) + (all->next != NULL ? all->next->index.bytes : 0);
    }
    return bytes;
}

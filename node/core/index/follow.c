/* What aggregates are found under, and how the indexes keep up with them. */
#include "node/core/exchange/update.h"
#include "node/core/index/key.h"
#include "node/core/index/version.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <globalstate/fields.h>
#include <globalstate/json.h>

#include <stdlib.h>
#include <string.h>

struct gs_type_index *gs_type_index_find(const struct gs_core *core, struct gs_slice type) {
    return core->indexes.types.count > 0 ? (struct gs_type_index *)gs_table_find(&core->indexes.types, type) : NULL;
}

static bool is_single(struct gs_slice value) {
    enum gs_kind kind = gs_value_kind(value);
    return value.length > 0 && kind != GS_KIND_ARRAY && kind != GS_KIND_MAP;
}

/* Its key is behind those before it in `keys`, and found there when all are written: the buffer may move. */
static int add_value(struct gs_indexes *indexes, uint64_t place, struct gs_slice value) {
    if (gs_array_reserve((void **)&indexes->values, &indexes->value_capacity, indexes->value_count,
                         sizeof *indexes->values) != 0) {
        return GS_ENOMEM;
    }
    size_t before = indexes->keys.length;
    gs_index_key_write(value, (place & GS_INDEX_ELEMENTS) != 0, &indexes->keys);
    indexes->values[indexes->value_count++] =
        (struct gs_index_value){.place = place, .key = {.length = indexes->keys.length - before}};
    return indexes->keys.failed;
}

static int add_elements(struct gs_indexes *indexes, uint32_t field) {
    struct gs_slice array = gs_slice_make(indexes->value.bytes, indexes->value.length);
    struct gs_reader reader;
    int error = 0;
    gs_reader_init(&reader, array.bytes, array.length);
    reader.nodes_left = UINT32_MAX;
    uint32_t left = gs_value_kind(array) == GS_KIND_ARRAY ? gs_read_array(&reader, UINT32_MAX) : 0;
    for (uint32_t taken = 0; left > 0 && taken < GS_INDEX_ELEMENTS_MAX && error == 0; left--) {
        struct gs_slice element = gs_skip_value(&reader);
        if (is_single(element)) {
            error = add_value(indexes, field | GS_INDEX_ELEMENTS, element);
            taken++;
        }
    }
    return error;
}

static int sort_values(const void *a, const void *b) {
    const struct gs_index_value *x = a;
    const struct gs_index_value *y = b;
    return x->place != y->place ? (x->place < y->place ? -1 : 1) : gs_slice_compare(x->key, y->key);
}

/* Appends what the document shows under the schema's name of an indexed field. */
static void read_field(const struct gs_index_version *version, uint32_t field, const struct gs_aggregate *aggregate,
                       struct gs_buffer *out) {
    const struct gs_rename *rename = &version->renames[field];
    struct gs_path path = version->paths[field];
    struct gs_slice names[GS_PATH_DEPTH_MAX];
    if (rename->count > 0) {
        memcpy(names, path.names, path.depth * sizeof *names);
        names[0] = gs_rename_resolve(rename, aggregate, rename->names[0]);
        path.names = names;
    }
    (void)gs_aggregate_field(aggregate, &path, out);
}

/* What the document shows at each field: one value, or elements. */
static int collect(struct gs_indexes *indexes, const struct gs_index_version *version,
                   const struct gs_aggregate *aggregate) {
    int error = 0;
    indexes->value_count = 0;
    indexes->keys.length = 0;
    for (uint32_t i = 0; i < version->fields.count && error == 0; i++) {
        indexes->value.length = 0;
        read_field(version, i, aggregate, &indexes->value);
        struct gs_slice value = gs_slice_make(indexes->value.bytes, indexes->value.length);
        error = add_value(indexes, i, is_single(value) ? value : (struct gs_slice){0});
        error = error != 0 ? error : add_elements(indexes, i);
        error = error != 0 ? error : indexes->value.failed;
    }
    const uint8_t *at = indexes->keys.bytes;
    for (uint32_t i = 0; i < indexes->value_count && error == 0; i++) {
        indexes->values[i].key.bytes = at;
        at += indexes->values[i].key.length;
    }
    if (error == 0 && indexes->value_count > 1) {
        qsort(indexes->values, indexes->value_count, sizeof *indexes->values, sort_values);
    }
    return error;
}

int gs_index_version_put(struct gs_indexes *indexes, struct gs_index_version *version, struct gs_slice id,
                         const struct gs_aggregate *aggregate, bool *ret_changed) {
    int error = collect(indexes, version, aggregate);
    return error != 0 ? error : gs_index_put(&version->index, id, indexes->values, indexes->value_count, ret_changed);
}

int gs_indexes_follow(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                      const struct gs_aggregate *aggregate, bool is_volatile) {
    struct gs_type_index *all = gs_type_index_find(core, type);
    int error = 0;
    for (int i = 0; all != NULL && i < 2 && error == 0; i++) {
        struct gs_index_version *version = i == 0 ? all->ready : all->next;
        bool changed = false;
        if (version == NULL || version->is_volatile != is_volatile) {
            continue;
        }
        if (aggregate != NULL) {
            error = gs_index_version_put(&core->indexes, version, id, aggregate, &changed);
        } else {
            changed = gs_index_remove(&version->index, id);
        }
        core->indexes.touched = changed && !is_volatile ? all : core->indexes.touched;
    }
    return error;
}

void gs_indexes_touch(struct gs_core *core, uint64_t group) {
    if (core->indexes.touched != NULL) {
        struct gs_type_index *all = core->indexes.touched;
        all->group = group > all->group ? group : all->group;
        core->indexes.touched = NULL;
    }
}

/* Adds a loaded state to each version that lacks it. A ready one does if the state was unreadable during its build. */
static int build_in(struct gs_core *core, const struct gs_cell *cell, const struct gs_aggregate *aggregate) {
    struct gs_type_index *all = gs_type_index_find(core, gs_cell_type(cell));
    int error = 0;
    for (int i = 0; all != NULL && i < 2 && error == 0 && !cell->expired && gs_aggregate_exists(aggregate); i++) {
        struct gs_index_version *version = i == 0 ? all->ready : all->next;
        bool changed = false;
        if (version != NULL && !version->is_volatile && gs_index_get(&version->index, gs_cell_id(cell)) == NULL) {
            error = gs_index_version_put(&core->indexes, version, gs_cell_id(cell), aggregate, &changed);
        }
    }
    return error;
}

int gs_indexes_loaded(struct gs_core *core, const struct gs_cell *cell) {
    return build_in(core, cell, cell->aggregate);
}

int gs_indexes_pass(struct gs_core *core, const struct gs_cell *cell, struct gs_slice state) {
    struct gs_aggregate *aggregate = NULL;
    int error = gs_aggregate_decode(state.bytes, state.length, NULL, &aggregate);
    if (error != 0) {
        return error == GS_ENOMEM ? error : GS_ECORRUPT;
    }
    error = build_in(core, cell, aggregate);
    gs_aggregate_free(aggregate);
    return error;
}

uint64_t gs_indexes_bytes(const struct gs_core *core) {
    uint64_t bytes = 0;
    for (struct gs_table_entry *it = gs_table_next(&core->indexes.types, NULL); it != NULL;
         it = gs_table_next(&core->indexes.types, it)) {
        const struct gs_type_index *all = (const struct gs_type_index *)it;
        bytes += (all->ready != NULL ? all->ready->index.bytes : 0) + (all->next != NULL ? all->next->index.bytes : 0);
    }
    return bytes;
}

/*   values := hash of the fields (a binary of 8 bytes), then each value's place (an integer) and key (a binary) */
#include "node/core/index/stored.h"

#include "node/core/cold/redo.h"
#include "node/core/index/private.h"
#include "node/core/index/version.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <stdlib.h>
#include <string.h>

enum { USED_AT_ONCE = 1024, VALUES_MAX = GS_KEEP_INDEXED_MAX / 3, IS_OUTDATED = 1 };

struct gs_stored_values {
    struct gs_stored_values *next;
    struct gs_cell *cell;
    uint64_t version; /* of the state that has these values */
    uint16_t length;
    uint8_t bytes[];
};

/* The version with the fields of the schema in force. */
static struct gs_index_version *newest_version(const struct gs_core *core, struct gs_slice type) {
    const struct gs_type_index *all = gs_type_index_find(core, type);
    struct gs_index_version *version = all == NULL ? NULL : all->next != NULL ? all->next : all->ready;
    return version != NULL && !version->is_volatile ? version : NULL;
}

void gs_stored_values_encode(struct gs_core *core, const struct gs_cell *cell, struct gs_arena *arena,
                             struct gs_slice *ret_values) {
    const struct gs_index_version *version = newest_version(core, gs_cell_type(cell));
    const struct gs_indexed *indexed = version != NULL ? gs_index_get(&version->index, gs_cell_id(cell)) : NULL;
    struct gs_buffer *out = &core->indexes->value;
    *ret_values = (struct gs_slice){0};
    if (indexed == NULL) {
        return;
    }
    out->length = 0;
    gs_write_bin(out, version->fields_hash, sizeof version->fields_hash);
    for (const struct gs_table_entry *it = indexed->entry.next; it != NULL && out->length <= GS_KEEP_INDEXED_MAX;
         it = it->next) {
        const struct gs_slice key = gs_index_item_value((const struct gs_index_item *)it);
        gs_write_uint(out, it->hash);
        gs_write_bin(out, key.bytes, key.length);
    }
    if (out->length <= GS_KEEP_INDEXED_MAX) {
        *ret_values = gs_slice_make(gs_arena_copy(arena, out->bytes, out->length), out->length);
    }
}

void gs_stored_values_extract(const struct gs_core *core, const struct gs_index_version *fields,
                              const struct gs_aggregate *aggregate, uint8_t **ret_bytes, size_t *ret_length) {
    struct gs_indexes *indexes = core->indexes;
    struct gs_buffer *out = &indexes->value;
    gs_index_version_collect(indexes, fields, aggregate);
    out->length = 0;
    gs_write_bin(out, fields->fields_hash, sizeof fields->fields_hash);
    for (uint32_t i = 0; i < indexes->value_count && out->length <= GS_KEEP_INDEXED_MAX; i++) {
        gs_write_uint(out, indexes->values[i].place);
        gs_write_bin(out, indexes->values[i].key.bytes, indexes->values[i].key.length);
    }
    if (out->length > GS_KEEP_INDEXED_MAX) {
        return;
    }
    uint8_t *bytes = malloc(out->length);
    *ret_bytes = memcpy(bytes, out->bytes, out->length);
    *ret_length = out->length;
}

void gs_stored_values_restore(struct gs_core *core, struct gs_cell *cell, struct gs_slice values) {
    struct gs_indexes *indexes = core->indexes;
    if (values.length == 0) {
        return;
    }
    struct gs_stored_values *stored = gs_arena_alloc(&indexes->stored_arena, sizeof *stored + values.length);
    *stored = (struct gs_stored_values){.cell = cell, .version = cell->version, .length = (uint16_t)values.length};
    memcpy(stored->bytes, values.bytes, values.length);
    *(indexes->stored_first != NULL ? &indexes->stored_last->next : &indexes->stored_first) = stored;
    indexes->stored_last = stored;
}

static int check_delta(void *context, const struct gs_delta *delta) {
    return gs_index_version_is_affected(context, delta) ? IS_OUTDATED : 0;
}

/* True if no later event can have changed the values. */
static bool is_current(const struct gs_core *core, struct gs_index_version *version,
                       const struct gs_stored_values *stored) {
    const struct gs_cell *cell = stored->cell;
    if (cell->has_redo_list) {
        return gs_redo_visit(core, cell, check_delta, version) == 0;
    }
    return cell->version == stored->version;
}

/* Returns the number of values, or 0 if they belong to other fields. */
static uint32_t decode(const struct gs_index_version *version, const struct gs_stored_values *stored,
                       struct gs_index_value ret_values[VALUES_MAX]) {
    struct gs_reader reader;
    uint32_t count = 0;
    uint32_t fields = 0;
    gs_reader_init(&reader, stored->bytes, stored->length);
    const struct gs_slice hash = gs_slice_make(version->fields_hash, sizeof version->fields_hash);
    bool fits = gs_slice_compare(gs_read_bin(&reader, hash.length), hash) == 0;
    for (; fits && reader.at < reader.end && count < VALUES_MAX; count++) {
        const uint64_t place = gs_read_uint(&reader);
        ret_values[count] = (struct gs_index_value){place, gs_read_bin(&reader, GS_KEEP_INDEXED_MAX)};
        fits = reader.error == 0 && (place & ~GS_INDEX_ELEMENTS) < version->fields.count;
        fields += place == fields ? 1 : 0;
    }
    return fits && gs_reader_finish(&reader) == 0 && fields == version->fields.count ? count : 0;
}

static void use(struct gs_core *core, const struct gs_stored_values *stored) {
    struct gs_index_value values[VALUES_MAX];
    const struct gs_cell *cell = stored->cell;
    struct gs_index_version *version = newest_version(core, gs_cell_type(cell));
    if (version == NULL || !cell->listed || gs_index_get(&version->index, gs_cell_id(cell)) != NULL ||
        !is_current(core, version, stored)) {
        return;
    }
    const uint32_t count = decode(version, stored, values);
    gs_index_values_sort(values, count);
    bool changed = false;
    if (count > 0) {
        gs_index_put(&version->index, gs_cell_id(cell), values, count, &changed);
    }
}

void gs_stored_values_use(struct gs_core *core, bool *ret_more) {
    struct gs_indexes *indexes = core->indexes;
    for (int i = 0; i < USED_AT_ONCE && indexes->stored_first != NULL; i++) {
        use(core, indexes->stored_first);
        indexes->stored_first = indexes->stored_first->next;
    }
    *ret_more = indexes->stored_first != NULL;
    if (!*ret_more) {
        gs_stored_values_close(core);
    }
}

void gs_stored_values_close(struct gs_core *core) {
    gs_arena_close(&core->indexes->stored_arena);
    core->indexes->stored_arena = (struct gs_arena){0};
    core->indexes->stored_first = NULL;
}

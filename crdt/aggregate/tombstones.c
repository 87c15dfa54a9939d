#include <globalstate/tombstones.h>

#include "crdt/aggregate/impl.h"
#include "crdt/list/list.h"
#include "crdt/types/bounded_counter.h"
#include "crdt/types/set_rw.h"

static size_t count_names(const struct gs_once *once) {
    return once != NULL ? sizeof *once + gs_once_bytes(once) : 0;
}

static size_t count_rights(const struct gs_bounded_counter *counter) {
    if (counter == NULL) {
        return 0;
    }
    const size_t cells = (size_t)counter->rights.capacity + counter->spent.capacity + counter->taken.capacity +
                         (counter->pool != NULL ? counter->pool->drawn.capacity + 1 : 0);
    return sizeof *counter + (cells * sizeof(struct gs_rights_cell));
}

/* The store of a field that no longer exists, without what add_field counts under another kind. */
static size_t count_remains(const struct gs_field *field) {
    switch (field->type) {
    case GS_TYPE_MAP:
    case GS_TYPE_LEADERBOARD:
        return sizeof(struct gs_dot_map) + (field->store.map->fields.one.capacity * sizeof(void *));
    case GS_TYPE_LIST:
        return gs_list_fixed_bytes(field->store.list);
    case GS_TYPE_COUNTER:
        return field->store.counter.capacity * sizeof(struct gs_tally);
    case GS_TYPE_BOUNDED_COUNTER:
        return count_rights(field->store.bounded);
    default:
        return 0;
    }
}

static void add_map(const struct gs_dot_map *map, size_t *bytes);

static void add_field(const struct gs_field *field, size_t *bytes) {
    const union gs_store *store = &field->store;
    if (field->type == GS_TYPE_MAP) {
        add_map(store->map, bytes);
    } else if (field->type == GS_TYPE_LIST) {
        bytes[GS_TOMBSTONE_POSITIONS] += gs_list_tombstone_bytes(store->list);
    } else if (field->type == GS_TYPE_SET_RW) {
        bytes[GS_TOMBSTONE_MEMBERS] += gs_set_rw_tombstone_bytes(store);
    } else if (field->type == GS_TYPE_COUNTER) {
        bytes[GS_TOMBSTONE_NAMES] += count_names(store->counter.once);
    } else if (field->type == GS_TYPE_BOUNDED_COUNTER && store->bounded != NULL && store->bounded->pool != NULL) {
        bytes[GS_TOMBSTONE_NAMES] += count_names(&store->bounded->pool->granted);
    }
    if (!gs_field_is_alive(field)) {
        bytes[GS_TOMBSTONE_FIELDS] += sizeof(void *) + sizeof *field + field->name_length + count_remains(field);
    }
}

static void add_map(const struct gs_dot_map *map, size_t *bytes) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    for (const struct gs_field *field = NULL; (field = gs_ordered_next(&cursor)) != NULL;) {
        add_field(field, bytes);
    }
}

struct gs_tombstones gs_aggregate_tombstones(const struct gs_aggregate *aggregate) {
    struct gs_tombstones tombstones = {{0}};
    add_map(&aggregate->root, tombstones.bytes);
    return tombstones;
}

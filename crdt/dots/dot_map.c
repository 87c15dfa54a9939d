#include "crdt/dots/dot_map.h"

#include "crdt/packed/pages.h"
#include "crdt/types/type.h"

#include <stddef.h>

struct field_key {
    struct gs_slice name;
    int type;
};

static int compare_field(const void *key, const void *item) {
    const struct field_key *wanted = key;
    const struct gs_field *field = item;
    int order = gs_slice_compare(wanted->name, gs_field_name(field));
    return order != 0 ? order : wanted->type - field->type;
}

static struct field_key key_of(const struct gs_field *field) {
    return (struct field_key){.name = gs_field_name(field), .type = field->type};
}

void gs_dot_map_close(struct gs_dot_map *map, struct gs_memory *memory) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    struct gs_field *field = NULL;
    while ((field = gs_ordered_next(&cursor))) {
        gs_field_free(field, memory);
    }
    gs_ordered_close(&map->fields, memory);
    gs_pages_close(map, memory);
    gs_dot_set_close(&map->presence, memory);
    map->shown_count = 0;
}

static void unpack_all(const struct gs_dot_map *map) {
    if (map->pages) {
        gs_pages_unpack(map, (struct gs_slice){0}, NULL);
    }
}

static inline struct gs_field *if_named(struct gs_field *field, struct gs_slice name) {
    const bool is_named =
        field && field->name_length == name.length &&
        (name.length == 0 || (field->name[0] == name.bytes[0] && memcmp(field->name, name.bytes, name.length) == 0));
    return is_named ? field : NULL;
}

/* Returns the first unpacked field of that name whose type is greater than `type`, or NULL. Most maps have so few
 * unpacked fields that testing each for equality costs less than a binary search. */
static struct gs_field *find_unpacked(const struct gs_dot_map *map, struct gs_slice name, int type) {
    enum { SCANNED_MAX = 12 };
    if (map->fields.chunks || map->fields.one.count > SCANNED_MAX) {
        return if_named(gs_ordered_after(&map->fields, compare_field, &(struct field_key){name, type}), name);
    }
    for (uint32_t i = 0; i < map->fields.one.count; i++) {
        struct gs_field *field = if_named(map->fields.one.items[i], name);
        if (field && field->type > type) {
            return field;
        }
    }
    return NULL;
}

struct gs_field *gs_dot_map_find(const struct gs_dot_map *map, struct gs_slice name, int type) {
    struct gs_field *field = find_unpacked(map, name, type - 1);
    if (!field && map->pages) {
        gs_pages_unpack(map, name, &name);
        field = find_unpacked(map, name, type - 1);
    }
    return field && field->type == type ? field : NULL;
}

uint32_t gs_dot_map_count(const struct gs_dot_map *map) {
    return gs_ordered_count(&map->fields) + (map->pages ? map->pages->fields : 0);
}

struct gs_ordered_cursor gs_dot_map_cursor(const struct gs_dot_map *map) {
    unpack_all(map);
    return (struct gs_ordered_cursor){.ordered = &map->fields};
}

struct gs_ordered_cursor gs_dot_map_seek(const struct gs_dot_map *map, struct gs_slice name, int type) {
    return gs_ordered_seek(&map->fields, compare_field, &(struct field_key){.name = name, .type = type});
}

struct gs_field *gs_dot_map_find_alive(const struct gs_dot_map *map, struct gs_slice name, int type) {
    struct gs_field *field = gs_dot_map_find(map, name, type);
    return field && gs_field_is_alive(field) ? field : NULL;
}

struct gs_field *gs_field_new(struct gs_memory *memory, struct gs_slice name, int type) {
    struct gs_field *field = gs_memory_alloc(memory, offsetof(struct gs_field, name) + name.length);
    if (!field) {
        return NULL;
    }
    memset(&field->store, 0, sizeof(field->store));
    field->presence = NULL;
    _Static_assert(GS_TYPE_COUNT <= 32 && GS_NAME_BYTES_MAX < 512, "the widths of the bit fields");
    field->type = (unsigned)type & 31;
    field->name_length = name.length & 511;
    field->text = 0;
    if (name.length > 0) {
        memcpy(field->name, name.bytes, name.length);
    }
    const struct gs_type_ops *ops = gs_field_ops(field);
    if (ops->open && ops->open(&field->store, memory) != 0) {
        gs_memory_free(memory, field, offsetof(struct gs_field, name) + field->name_length);
        return NULL;
    }
    return field;
}

int gs_dot_map_attach(struct gs_dot_map *map, struct gs_memory *memory, struct gs_field *field) {
    struct field_key key = key_of(field);
    return gs_ordered_insert(&map->fields, memory, compare_field, &key, field);
}

void gs_dot_map_detach(struct gs_dot_map *map, struct gs_memory *memory, const struct gs_field *field) {
    struct field_key key = key_of(field);
    gs_ordered_remove(&map->fields, memory, compare_field, &key);
}

struct gs_field *gs_dot_map_obtain(struct gs_dot_map *map, struct gs_memory *memory, struct gs_slice name, int type) {
    /* The changes of a document, and the fields of a copy, come in the order of their names. */
    struct gs_field *last = map->pages ? NULL : gs_ordered_greatest(&map->fields);
    const int order = last ? compare_field(&(struct field_key){.name = name, .type = type}, last) : -1;
    struct gs_field *field = order < 0 ? gs_dot_map_find(map, name, type) : order == 0 ? last : NULL;
    if (field) {
        return field;
    }
    field = gs_field_new(memory, name, type);
    if (!field) {
        return NULL;
    }
    if ((order > 0 ? gs_ordered_append(&map->fields, memory, field) : gs_dot_map_attach(map, memory, field)) != 0) {
        gs_field_free(field, memory);
        return NULL;
    }
    return field;
}

void gs_dot_map_prune(struct gs_dot_map *map, struct gs_memory *memory, struct gs_field *field) {
    if (gs_field_is_empty(field)) {
        gs_dot_map_detach(map, memory, field);
        gs_field_free(field, memory);
    }
}

struct gs_field *gs_dot_map_next_unpacked(const struct gs_dot_map *map, const struct gs_field *field) {
    if (!field) {
        return gs_ordered_next(&(struct gs_ordered_cursor){.ordered = &map->fields});
    }
    struct field_key key = key_of(field);
    /* Several threads may read an aggregate that is in no packer. */
    uint32_t hint = __atomic_load_n(&map->hint, __ATOMIC_RELAXED);
    struct gs_field *next = gs_ordered_after_item(&map->fields, compare_field, &key, field, &hint);
    if (next) {
        __atomic_store_n(&((struct gs_dot_map *)map)->hint, hint, __ATOMIC_RELAXED);
    }
    return next;
}

struct gs_field *gs_dot_map_next(const struct gs_dot_map *map, const struct gs_field *field) {
    unpack_all(map);
    return gs_dot_map_next_unpacked(map, field);
}

/* The least field from `field` on that is alive. */
static struct gs_field *first_alive(const struct gs_dot_map *map, struct gs_field *field) {
    while (field && !gs_field_is_alive(field)) {
        field = gs_dot_map_next_unpacked(map, field);
    }
    return field;
}

struct gs_field *gs_dot_map_next_alive(const struct gs_dot_map *map, const struct gs_field *field) {
    return first_alive(map, gs_dot_map_next(map, field));
}

struct gs_field *gs_dot_map_next_named(const struct gs_dot_map *map, struct gs_slice name,
                                       const struct gs_field *field) {
    struct gs_field *next = find_unpacked(map, name, field ? field->type : -1);
    if (next || field || !map->pages) {
        return next;
    }
    gs_pages_unpack(map, name, &name);
    return find_unpacked(map, name, -1);
}

/* Looks at fields of that name only: behind it may lie 100,000 that are cancelled and still remembered. */
static struct gs_field *next_type(const struct gs_dot_map *map, struct gs_slice name, const struct gs_field *before) {
    struct gs_field *field =
        before ? if_named(gs_dot_map_next_unpacked(map, before), name) : gs_dot_map_next_named(map, name, NULL);
    while (field && !gs_field_is_alive(field)) {
        field = gs_dot_map_next_named(map, name, field);
    }
    return field;
}

struct gs_field *gs_dot_map_shown(const struct gs_dot_map *map, struct gs_slice name) {
    return next_type(map, name, NULL);
}

const struct gs_field *gs_dot_map_shown_at(const struct gs_dot_map *map, const struct gs_path *path) {
    const struct gs_field *field = NULL;
    for (uint32_t i = 0; i < path->depth; i++) {
        field = map ? gs_dot_map_shown(map, path->names[i]) : NULL;
        map = field && field->type == GS_TYPE_MAP ? field->store.map : NULL;
    }
    return field;
}

const struct gs_dot_map *gs_dot_map_parent(const struct gs_dot_map *root, const struct gs_path *path) {
    for (uint32_t i = 0; root != NULL && i + 1 < path->depth; i++) {
        const struct gs_field *below = gs_dot_map_find(root, path->names[i], GS_TYPE_MAP);
        root = below != NULL ? below->store.map : NULL;
    }
    return root;
}

const struct gs_field *gs_dot_map_field_at(const struct gs_dot_map *root, const struct gs_path *path, int type) {
    const struct gs_dot_map *parent = gs_dot_map_parent(root, path);
    return parent != NULL ? gs_dot_map_find(parent, path->names[path->depth - 1], type) : NULL;
}

int gs_dot_map_copy_named(struct gs_dot_map *map, struct gs_memory *memory, const struct gs_dot_map *from,
                          struct gs_slice name) {
    static const struct gs_context nothing;
    const struct gs_joining joining = {.memory = memory, .mine = &nothing, .theirs = &nothing};
    for (const struct gs_field *f = NULL; (f = gs_dot_map_next_named(from, name, f));) {
        struct gs_field *copy = gs_dot_map_obtain(map, memory, name, f->type);
        if (!copy || gs_field_join_with(copy, f, &joining) != 0) {
            return GS_ENOMEM;
        }
    }
    return 0;
}

struct gs_field *gs_dot_map_next_type(const struct gs_dot_map *map, const struct gs_field *field) {
    return next_type(map, gs_field_name(field), field);
}

struct gs_field *gs_dot_map_next_unpacked_shown(const struct gs_dot_map *map, const struct gs_field *field) {
    struct gs_field *next = gs_dot_map_next_unpacked(map, field);
    while (field && if_named(next, gs_field_name(field))) {
        next = gs_dot_map_next_unpacked(map, next);
    }
    return first_alive(map, next);
}

struct gs_field *gs_dot_map_next_shown(const struct gs_dot_map *map, const struct gs_field *field) {
    unpack_all(map);
    return gs_dot_map_next_unpacked_shown(map, field);
}

uint32_t gs_dot_map_count_shown(struct gs_dot_map *map) {
    if (map->shown_count == 0) {
        for (uint32_t c = 0; c < map->fields.chunk_count; c++) {
            map->fields.chunks[c].tally = 0; /* packed/places.h */
        }
        map->shown_count = gs_type_map.entries->count(&(union gs_store){.map = map});
    }
    return map->shown_count;
}

bool gs_dot_map_is_empty(const struct gs_dot_map *map) {
    return map->presence.count == 0 && map->season == 0 && !map->pages && gs_ordered_is_empty(&map->fields);
}

bool gs_dot_map_is_alive(const struct gs_dot_map *map) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    const struct gs_field *field = NULL;
    bool alive = map->presence.count > 0 || map->pages;
    while (!alive && (field = gs_ordered_next(&cursor))) {
        alive = gs_field_is_alive(field);
    }
    return alive;
}

int gs_dot_map_join(struct gs_dot_map *map, const struct gs_dot_map *other, const struct gs_joining *joining) {
    map->shown_count = 0;
    if (gs_dot_set_join(&map->presence, &other->presence, joining) != 0) {
        return GS_ENOMEM;
    }
    unpack_all(other);
    /* Fields of ours that the other lacks are joined with the empty store: what the other has seen goes. */
    struct gs_field *next = gs_dot_map_next(map, NULL);
    while (next) {
        struct gs_field *field = next;
        struct field_key key = key_of(field);
        next = gs_dot_map_next(map, field);
        if (!gs_ordered_find(&other->fields, compare_field, &key)) {
            int error = gs_field_join_with(field, NULL, joining);
            gs_dot_map_prune(map, joining->memory, field);
            if (error != 0) {
                return error;
            }
        }
    }
    struct gs_ordered_cursor cursor = {.ordered = &other->fields};
    struct gs_field *theirs = NULL;
    while ((theirs = gs_ordered_next(&cursor))) {
        struct gs_field *mine = gs_dot_map_obtain(map, joining->memory, gs_field_name(theirs), theirs->type);
        if (!mine) {
            return GS_ENOMEM;
        }
        int error = gs_field_join_with(mine, theirs, joining);
        gs_dot_map_prune(map, joining->memory, mine);
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

void gs_dot_map_retain(struct gs_dot_map *map, struct gs_memory *memory, const struct gs_context *seen) {
    map->shown_count = 0;
    gs_dot_set_retain(&map->presence, memory, seen);
    struct gs_field *next = gs_dot_map_next(map, NULL);
    while (next) {
        struct gs_field *field = next;
        next = gs_dot_map_next(map, field);
        gs_field_retain(field, memory, seen);
        gs_dot_map_prune(map, memory, field);
    }
}

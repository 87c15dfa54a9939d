/* Which parts a change makes stale. */
#include "crdt/parts/parts.h"

#include <string.h>

/* A key holds a path, a member and an end marker. A longer element is truncated, and matches all with that prefix. */
enum { KEY_MAX = (GS_PATH_DEPTH_MAX + 1) * (GS_NAME_BYTES_MAX + 3) + 1 };

struct touch {
    const struct gs_dot_map *root;
    struct gs_parts *parts;
    size_t length;
    uint8_t key[KEY_MAX];
};

int gs_range_compare(const void *key, const void *part) {
    return gs_slice_compare(*(const struct gs_slice *)key, gs_range_key(part));
}

void gs_range_outdate(struct gs_parts *parts, struct gs_range *part) {
    if (!part->is_stale) {
        part->is_stale = true;
        part->next_stale = parts->stale;
        parts->stale = part;
        parts->is_hashed = false;
    }
}

static void touch_one(struct gs_parts *parts, struct gs_slice key) {
    gs_range_outdate(parts, gs_ordered_last(&parts->all, gs_range_compare, &key, true));
}

void gs_parts_touch_way(struct gs_parts *parts, struct gs_slice key) {
    for (struct gs_slice rest = key; rest.length > 0; gs_key_take(&rest, &(int){0})) {
        touch_one(parts, gs_slice_make(key.bytes, key.length - rest.length));
    }
    touch_one(parts, key);
}

static void push(struct touch *touch, const void *bytes, size_t length) {
    length = length < KEY_MAX - touch->length ? length : KEY_MAX - touch->length;
    if (length > 0) {
        memcpy(touch->key + touch->length, bytes, length);
        touch->length += length;
    }
}

static void push_byte(struct touch *touch, int byte) {
    push(touch, &(uint8_t){(uint8_t)byte}, 1);
}

static void push_name(struct touch *touch, struct gs_slice name) {
    push_byte(touch, GS_KEY_BELOW);
    push(touch, name.bytes, name.length);
    push_byte(touch, 0);
}

static void touch_here(struct touch *touch) {
    touch_one(touch->parts, gs_slice_make(touch->key, touch->length));
}

/* All items whose keys begin with the one so far. */
static void touch_below(struct touch *touch) {
    struct gs_slice key = gs_slice_make(touch->key, touch->length);
    struct gs_ordered_cursor cursor = gs_ordered_seek(&touch->parts->all, gs_range_compare, &key);
    struct gs_range *part = NULL;
    touch_here(touch);
    while ((part = gs_ordered_next(&cursor)) && part->key_length >= key.length &&
           memcmp(part->key, key.bytes, key.length) == 0) {
        gs_range_outdate(touch->parts, part);
    }
}

static void enter(struct touch *touch, struct gs_slice name, int type) {
    push_name(touch, name);
    push_byte(touch, type);
    touch_here(touch);
}

static void touch_end(struct touch *touch) {
    push_byte(touch, GS_KEY_END);
    touch_here(touch);
}

/* A later season removes all members of the leaderboard. */
static void touch_season(struct touch *touch, uint32_t season) {
    const struct gs_dot_map *map = season > 0 ? touch->root : NULL;
    for (struct gs_slice key = gs_slice_make(touch->key, touch->length); map && key.length > 0;) {
        int type = 0;
        struct gs_slice name = gs_key_take(&key, &type);
        const struct gs_field *field = gs_dot_map_find(map, name, type);
        map = field ? field->store.map : NULL;
    }
    if (map && map->season < season) {
        touch_below(touch);
    }
}

static void touch_cleared(struct touch *touch, struct gs_slice name, const struct gs_cleared *cleared) {
    size_t length = touch->length;
    enter(touch, name, (int)cleared->type);
    touch_season(touch, cleared->season);
    for (uint32_t i = 0; i < cleared->child_count; i++) {
        touch_cleared(touch, cleared->children[i].name, &cleared->children[i]);
    }
    if (cleared->type == GS_TYPE_SET) { /* it names dots, not elements */
        touch_below(touch);
    } else if (cleared->presence_count > 0) {
        touch_end(touch);
    }
    touch->length = length;
}

static void touch_unset(struct touch *touch, const struct gs_change *change) {
    for (uint32_t i = 0; i < change->cleared_count; i++) {
        const struct gs_cleared *cleared = &change->cleared[i];
        if (change->path.depth > 0) {
            touch_cleared(touch, change->path.names[change->path.depth - 1], cleared);
            continue;
        }
        for (uint32_t j = 0; j < cleared->child_count; j++) {
            touch_cleared(touch, cleared->children[j].name, &cleared->children[j]);
        }
    }
}

static void touch_field(struct touch *touch, const struct gs_change *change) {
    int type = change->kind == GS_OP_CREATE ? (int)change->type : gs_type_of_kind((int)change->kind);
    enter(touch, change->path.names[change->path.depth - 1], type);
    touch_season(touch, gs_season_of(change));
    if (change->kind == GS_OP_CREATE || change->kind == GS_OP_RESET) {
        touch_end(touch);
    } else if (type == GS_TYPE_LEADERBOARD) {
        push_name(touch, change->member);
        touch_below(touch);
    } else if (type == GS_TYPE_SET) {
        push_byte(touch, GS_KEY_BELOW);
        push(touch, change->value.bytes, change->value.length);
        touch_below(touch);
    }
}

void gs_parts_touch(struct gs_aggregate *aggregate, const struct gs_change *change) {
    struct touch touch;
    touch.root = &aggregate->root;
    touch.parts = aggregate->parts;
    touch.length = 0;
    gs_range_outdate(touch.parts, gs_ordered_next(&(struct gs_ordered_cursor){.ordered = &touch.parts->all}));
    for (uint32_t level = 0; change && level + 1 < change->path.depth; level++) {
        enter(&touch, change->path.names[level], GS_TYPE_MAP);
    }
    if (change && change->kind == GS_OP_UNSET) {
        touch_unset(&touch, change);
    } else if (change && change->path.depth > 0) {
        touch_field(&touch, change);
    }
}

void gs_aggregate_doubt(struct gs_aggregate *aggregate, uint32_t count) {
    struct gs_parts *parts = aggregate->parts;
    uint32_t all = parts ? gs_ordered_count(&parts->all) : 0;
    if (all == 0) {
        return;
    }
    parts->doubted = count < all && parts->doubted < all ? parts->doubted : 0;
    struct gs_ordered_cursor cursor = gs_ordered_cursor_at(&parts->all, parts->doubted);
    for (; count > 0 && parts->doubted < all; count--, parts->doubted++) {
        gs_range_outdate(parts, gs_ordered_next(&cursor));
    }
}

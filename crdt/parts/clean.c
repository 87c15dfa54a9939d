/* Compacts an aggregate one part at a time. */
#include "crdt/parts/parts.h"

/* Collects the keys of fields that may need compaction, because the aggregate must not change during the walk. */
static int note_key(void *context, const struct gs_item *item) {
    struct gs_buffer *keys = context;
    if (item->kind == GS_ITEM_FIELD && gs_field_ops(item->field)->compact) {
        gs_write_bin(keys, item->key.bytes, item->key.length);
    }
    return keys->failed;
}

static void clean_field(struct gs_dot_map *map, struct gs_slice key, const struct gs_compacting *compacting) {
    int type = 0;
    struct gs_slice name = gs_key_take(&key, &type);
    struct gs_field *field = gs_dot_map_find(map, name, type);
    if (key.length > 0) {
        clean_field(field->store.map, key, compacting);
    } else {
        gs_field_ops(field)->compact(&field->store, compacting);
    }
    gs_dot_map_prune(map, compacting->memory, field);
}

static int clean_part(struct gs_aggregate *aggregate, struct gs_range *part, const struct gs_range *next,
                      const struct gs_compacting *compacting) {
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    struct gs_buffer keys = {.memory = &memory};
    struct gs_reader reader;
    int error = gs_items_walk(aggregate, gs_range_key(part), gs_range_until(next), note_key, &keys);
    gs_reader_init(&reader, keys.bytes, keys.length);
    while (error == 0 && reader.at != reader.end) {
        struct gs_slice key = gs_read_bin(&reader, SIZE_MAX);
        size_t before = aggregate->memory.used;
        clean_field(&aggregate->root, key, compacting);
        if (aggregate->memory.used != before) { /* Otherwise the cached bytes have at most an extra canceled mark. */
            gs_parts_touch_way(aggregate->parts, key);
        }
    }
    part->is_unclean = error != 0;
    gs_buffer_close(&keys);
    return error;
}

static int compact_parts(struct gs_aggregate *aggregate, bool keep_places, size_t most, size_t *spent) {
    const struct gs_compacting compacting = {
        .memory = &aggregate->memory, .stable = &aggregate->context, .all = true, .keep_places = keep_places};
    int error = gs_aggregate_refresh(aggregate, most, spent);
    if (error != 0) {
        return error;
    }
    if (!aggregate->parts) {
        *spent += gs_aggregate_bytes(aggregate);
        return gs_aggregate_compact(aggregate,
                                    &(struct gs_stability){.stable = &aggregate->context, .keep_places = keep_places});
    }
    struct gs_ordered_cursor cursor = {.ordered = &aggregate->parts->all};
    for (struct gs_range *part = gs_ordered_next(&cursor), *next = NULL; error == 0 && part; part = next) {
        next = gs_ordered_next(&cursor);
        if (part->is_unclean) {
            error = *spent < most ? clean_part(aggregate, part, next, &compacting) : GS_EBUSY;
            *spent += part->length;
        }
    }
    return error == 0 && aggregate->parts->stale ? GS_EBUSY : error;
}

int gs_aggregate_compact_parts(struct gs_aggregate *aggregate, bool keep_places, size_t most, size_t *spent) {
    if (keep_places && !aggregate->may_have_garbage) {
        return 0;
    }
    int error = compact_parts(aggregate, keep_places, most, spent);
    aggregate->may_have_garbage = error != 0;
    return error;
}

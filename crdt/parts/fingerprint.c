/* The fingerprint (crdt/FORMAT.md) is a three-level hash tree. The entries' keys determine the node boundaries, so the
 * shape depends only on the state, and a change affects no unrelated nodes (Auvolat & Taïani, "Merkle Search Trees",
 * SRDS 2019). It is computed from the parts, or without them in one walk. */
#include "crdt/aggregate/state_format.h"
#include "crdt/packed/pages.h"
#include "crdt/parts/parts.h"

#include <sodium.h>

enum { RUN_ENTRIES = 16, GROUP_ENTRIES = 1024 }; /* on average */

enum gs_begins gs_item_begins(const struct gs_item *item) {
    static const uint8_t key[crypto_shorthash_siphash24_KEYBYTES];
    uint8_t hash[crypto_shorthash_siphash24_BYTES];
    if (item->key.length == 0 || !gs_item_is_entry(item)) {
        return item->key.length == 0 ? GS_BEGINS_GROUP : GS_BEGINS_NOTHING;
    }
    crypto_shorthash_siphash24(hash, item->key.bytes, item->key.length, key);
    unsigned number = hash[0] | (unsigned)hash[1] << 8;
    return number % GROUP_ENTRIES == 0 ? GS_BEGINS_GROUP
           : number % RUN_ENTRIES == 0 ? GS_BEGINS_RUN
                                       : GS_BEGINS_NOTHING;
}

/* Hashes what the buffer holds, and empties it. */
static void sum(struct gs_buffer *bytes, uint8_t ret_hash[GS_PART_HASH_SIZE]) {
    crypto_generichash_blake2b(ret_hash, GS_PART_HASH_SIZE, bytes->bytes, bytes->length, NULL, 0);
    bytes->length = 0;
}

static void sum_into(struct gs_buffer *bytes, struct gs_buffer *above) {
    uint8_t hash[GS_PART_HASH_SIZE];
    sum(bytes, hash);
    gs_buffer_append(above, hash, sizeof hash);
}

/* What is still to be hashed, level by level. */
struct levels {
    struct gs_memory memory;
    struct gs_buffer run, group, top;
};

static void levels_open(struct levels *levels, const struct gs_aggregate *aggregate) {
    levels->memory = gs_memory_like(&aggregate->memory);
    levels->run = levels->group = levels->top = (struct gs_buffer){.memory = &levels->memory};
}

static int levels_close(struct levels *levels, int error) {
    bool failed = levels->run.failed != 0 || levels->group.failed != 0 || levels->top.failed != 0;
    gs_buffer_close(&levels->run);
    gs_buffer_close(&levels->group);
    gs_buffer_close(&levels->top);
    return failed ? GS_ENOMEM : error;
}

static int add_entry(void *context, const struct gs_item *item) {
    struct levels *levels = context;
    if (gs_item_is_entry(item)) {
        gs_item_write_entry(item, &levels->run);
    }
    return 0;
}

static void end_before(struct levels *levels, enum gs_begins begins) {
    if (begins != GS_BEGINS_NOTHING) {
        sum_into(&levels->run, &levels->group);
    }
    if (begins == GS_BEGINS_GROUP) {
        sum_into(&levels->group, &levels->top);
    }
}

static int add_item(void *context, const struct gs_item *item) {
    end_before(context, item->key.length > 0 ? gs_item_begins(item) : GS_BEGINS_NOTHING);
    return add_entry(context, item);
}

/* Hashes the run that starts with `first`; `cursor` is just after that part. Parts without entries are skipped, because
 * an ended season leaves many canceled scores. */
static int hash_run(const struct gs_aggregate *aggregate, struct gs_range *first, struct gs_ordered_cursor cursor,
                    struct levels *levels, size_t *spent) {
    struct gs_range *part = first;
    int error = 0;
    do {
        struct gs_range *next = gs_ordered_next(&cursor);
        if (part->entries > 0) {
            error = gs_items_walk(aggregate, gs_range_key(part), gs_range_until(next), add_entry, levels);
        }
        part->is_changed = false;
        part = next;
    } while (error == 0 && part && part->begins == GS_BEGINS_NOTHING);
    *spent += levels->run.length;
    sum(&levels->run, first->run_hash);
    return error;
}

static int hash_group(const struct gs_aggregate *aggregate, struct gs_range *group, struct levels *levels,
                      size_t *spent) {
    struct gs_slice key = gs_range_key(group);
    struct gs_ordered_cursor cursor = gs_ordered_seek(&aggregate->parts->all, gs_range_compare, &key);
    struct gs_range *part = gs_ordered_next(&cursor);
    int error = 0;
    do {
        struct gs_range *first = part;
        const struct gs_ordered_cursor behind = cursor;
        bool is_changed = first->is_changed;
        while ((part = gs_ordered_next(&cursor)) && part->begins == GS_BEGINS_NOTHING) {
            is_changed = is_changed || part->is_changed;
        }
        error = is_changed ? hash_run(aggregate, first, behind, levels, spent) : 0;
        gs_buffer_append(&levels->group, first->run_hash, sizeof first->run_hash);
    } while (error == 0 && part && part->begins != GS_BEGINS_GROUP);
    *spent += levels->group.length;
    sum(&levels->group, group->group_hash);
    group->has_changed = false;
    return error;
}

int gs_parts_hash(struct gs_aggregate *aggregate, size_t most, size_t *spent) {
    struct gs_ordered_cursor cursor = {.ordered = &aggregate->parts->groups};
    struct gs_range *group = NULL;
    struct levels levels;
    int error = 0;
    levels_open(&levels, aggregate);
    while (error == 0 && (group = gs_ordered_next(&cursor))) {
        if (group->has_changed) {
            error = *spent < most ? hash_group(aggregate, group, &levels, spent) : GS_EBUSY;
        }
    }
    return levels_close(&levels, error);
}

/* Counts entries as gs_items_walk would, but builds no keys and so cannot fail. It stops once the threshold is
 * passed. */
static uint64_t count_entries(const struct gs_dot_map *map, uint64_t count) {
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    const struct gs_field *field = NULL;
    count += map->presence.count > 0 || map->season > 0;
    count += map->pages ? map->pages->entries : 0;
    while (count <= GS_PARTS_ENTRIES && (field = gs_ordered_next(&cursor))) {
        count = gs_field_add_entries(field, count);
    }
    return count;
}

uint64_t gs_field_add_entries(const struct gs_field *field, uint64_t count) {
    if (!gs_type_is_walked(field->type)) {
        return count + gs_field_is_alive(field);
    }
    count += field->presence != NULL;
    return field->type == GS_TYPE_SET ? count + gs_ordered_count(&field->store.elements)
                                      : count_entries(field->store.map, count);
}

bool gs_aggregate_has_fingerprint(const struct gs_aggregate *aggregate) {
    const struct gs_parts *parts = aggregate->parts;
    if (!aggregate->packing && gs_aggregate_bytes(aggregate) < GS_PARTS_BYTES_MIN) {
        return false;
    }
    return (parts && !parts->stale ? parts->entries : count_entries(&aggregate->root, 0)) > GS_PARTS_ENTRIES;
}

int gs_aggregate_fingerprint(const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    uint8_t hash[GS_PART_HASH_SIZE];
    struct levels levels;
    int error = 0;
    if (!gs_aggregate_has_fingerprint(aggregate)) {
        return gs_aggregate_encode(aggregate, GS_ENCODE_CANONICAL, out);
    }
    levels_open(&levels, aggregate);
    if (aggregate->parts && aggregate->parts->is_hashed) {
        struct gs_ordered_cursor cursor = {.ordered = &aggregate->parts->groups};
        for (const struct gs_range *group = NULL; (group = gs_ordered_next(&cursor));) {
            gs_buffer_append(&levels.top, group->group_hash, sizeof group->group_hash);
        }
    } else {
        error = gs_items_walk(aggregate, (struct gs_slice){0}, (struct gs_slice){0}, add_item, &levels);
        end_before(&levels, GS_BEGINS_GROUP);
    }
    sum(&levels.top, hash);
    gs_write_array(out, 3);
    gs_write_uint(out, GS_STATE_VERSION_FINGERPRINT);
    gs_context_encode(&aggregate->context, &(struct gs_encoding){.out = out});
    gs_write_bin(out, hash, sizeof hash);
    return levels_close(&levels, error != 0 ? error : out->failed);
}

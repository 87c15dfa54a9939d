/* Rebuilds stale parts from the entries in their ranges. A part is split where a run starts or when it grows too long,
 * and merged when it no longer starts a run. */
#include "crdt/aggregate/state_format.h"
#include "crdt/parts/parts.h"

#include <stddef.h>
#include <string.h>

enum {
    PART_BYTES = 2048, /* A part may exceed this size by one item. */
    PARTS_FEW = 128    /* An aggregate that shrinks to this many parts discards them. */
};

static void part_free(struct gs_range *part, struct gs_memory *memory) {
    gs_memory_free(memory, part->bytes, part->length);
    gs_memory_free(memory, part, sizeof(*part) + part->key_length);
}

void gs_parts_drop(struct gs_aggregate *aggregate) {
    struct gs_parts *parts = aggregate->parts;
    if (!parts) {
        return;
    }
    struct gs_ordered_cursor cursor = {.ordered = &parts->all};
    for (struct gs_range *part = NULL; (part = gs_ordered_next(&cursor));) {
        part_free(part, &aggregate->memory);
    }
    gs_ordered_close(&parts->all, &aggregate->memory);
    gs_ordered_close(&parts->groups, &aggregate->memory);
    gs_origins_close(&parts->origins, &aggregate->memory);
    gs_memory_free(&aggregate->memory, parts, sizeof(*parts));
    aggregate->parts = NULL;
}

bool gs_aggregate_has_parts(const struct gs_aggregate *aggregate) {
    return aggregate->parts != NULL;
}

/* Adds an empty part that starts no run. Returns NULL when out of memory. */
static struct gs_range *add_part(struct gs_aggregate *aggregate, struct gs_slice key) {
    struct gs_range *part = gs_memory_zalloc(&aggregate->memory, sizeof(*part) + key.length);
    if (!part) {
        return NULL;
    }
    part->key_length = (uint32_t)key.length;
    if (key.length > 0) {
        memcpy(part->key, key.bytes, key.length);
    }
    if (gs_ordered_insert(&aggregate->parts->all, &aggregate->memory, gs_range_compare, &key, part) != 0) {
        part_free(part, &aggregate->memory);
        return NULL;
    }
    return part;
}

/* Replaces the part's bytes from offset `at` on. */
static int put_bytes(struct gs_range *part, struct gs_memory *memory, size_t at, const uint8_t *bytes, size_t length) {
    size_t size = at + length;
    if (size == 0) {
        gs_memory_free(memory, part->bytes, part->length);
        part->bytes = NULL;
    } else if (size != part->length) {
        uint8_t *resized = size <= UINT32_MAX ? gs_memory_resize(memory, part->bytes, part->length, size) : NULL;
        if (!resized) {
            return GS_ENOMEM;
        }
        part->bytes = resized;
    }
    part->length = (uint32_t)size;
    if (size > at) {
        memcpy(part->bytes + at, bytes, length);
    }
    return 0;
}

static struct gs_range *part_before(const struct gs_parts *parts, const struct gs_range *part) {
    struct gs_slice key = gs_range_key(part);
    return gs_ordered_last(&parts->all, gs_range_compare, &key, false);
}

static void note_changed(const struct gs_parts *parts, struct gs_range *part) {
    struct gs_slice key = gs_range_key(part);
    struct gs_range *group = gs_ordered_last(&parts->groups, gs_range_compare, &key, true);
    part->is_changed = true;
    group->has_changed = true;
}

/* Changing what a part starts also moves the end of the preceding run. */
static int set_begins(struct gs_aggregate *aggregate, struct gs_range *part, enum gs_begins begins) {
    struct gs_parts *parts = aggregate->parts;
    struct gs_slice key = gs_range_key(part);
    if (part->begins == GS_BEGINS_GROUP) {
        gs_ordered_remove(&parts->groups, &aggregate->memory, gs_range_compare, &key);
    }
    if (key.length > 0) {
        note_changed(parts, part_before(parts, part));
    }
    part->begins = (uint8_t)begins;
    return begins == GS_BEGINS_GROUP
               ? gs_ordered_insert(&parts->groups, &aggregate->memory, gs_range_compare, &key, part)
               : 0;
}

/* A part in the making. */
struct making {
    struct gs_aggregate *aggregate;
    struct gs_range *part; /* The current part, or NULL if the rest is deferred. */
    struct gs_buffer bytes;
    enum gs_begins begins;
    uint32_t entries;
    bool is_unclean;
    size_t most, spent;
};

static int finish(struct making *making) {
    struct gs_aggregate *aggregate = making->aggregate;
    struct gs_range *part = making->part;
    int error = making->bytes.failed;
    error = error != 0 ? error : put_bytes(part, &aggregate->memory, 0, making->bytes.bytes, making->bytes.length);
    error = error != 0 || part->begins == making->begins ? error : set_begins(aggregate, part, making->begins);
    if (error != 0) {
        return error;
    }
    note_changed(aggregate->parts, part);
    aggregate->parts->entries = aggregate->parts->entries - part->entries + making->entries;
    part->entries = making->entries;
    part->is_unclean = making->is_unclean;
    making->spent += sizeof(*part) + making->bytes.length;
    making->bytes.length = making->entries = 0;
    making->begins = GS_BEGINS_NOTHING;
    making->is_unclean = false;
    return 0;
}

static int meet_origin(void *context, const gs_origin *origin) {
    struct gs_aggregate *aggregate = context;
    return gs_origins_add(&aggregate->parts->origins, &aggregate->memory, origin);
}

static int split(struct making *making, struct gs_slice key) {
    making->part = finish(making) == 0 ? add_part(making->aggregate, key) : NULL;
    if (!making->part) {
        return GS_ENOMEM;
    }
    if (making->spent < making->most) {
        return 0;
    }
    gs_range_outdate(making->aggregate->parts, making->part);
    making->part = NULL;
    return 1;
}

static int add_item(void *context, const struct gs_item *item) {
    struct making *making = context;
    enum gs_begins begins = gs_item_begins(item);
    bool is_first = making->bytes.length == 0 && gs_slice_compare(item->key, gs_range_key(making->part)) == 0;
    bool splits = !is_first && (begins != GS_BEGINS_NOTHING || making->bytes.length >= PART_BYTES);
    int result = splits ? split(making, item->key) : 0;
    if (result != 0) {
        return result;
    }
    making->begins = is_first || splits ? begins : making->begins;
    making->entries += gs_item_is_entry(item);
    if (item->kind == GS_ITEM_FIELD) {
        const struct gs_type_ops *ops = gs_field_ops(item->field);
        making->is_unclean = making->is_unclean || ops->compact;
        result = ops->visit_origins
                     ? ops->visit_origins(&item->field->store, GS_ENCODE_FULL, meet_origin, making->aggregate)
                     : 0;
    }
    gs_item_encode(item, &(struct gs_encoding){.origins = &making->aggregate->parts->origins,
                                               .form = GS_ENCODE_FULL,
                                               .out = &making->bytes});
    return result;
}

static int merge_back(struct gs_aggregate *aggregate, struct gs_range *part) {
    struct gs_range *before = part_before(aggregate->parts, part);
    struct gs_slice key = gs_range_key(part);
    if (part->length > 0 && (size_t)before->length + part->length > PART_BYTES) {
        return 0;
    }
    if (put_bytes(before, &aggregate->memory, before->length, part->bytes, part->length) != 0) {
        return GS_ENOMEM;
    }
    before->entries += part->entries;
    before->is_unclean = before->is_unclean || part->is_unclean;
    note_changed(aggregate->parts, before);
    gs_ordered_remove(&aggregate->parts->all, &aggregate->memory, gs_range_compare, &key);
    part_free(part, &aggregate->memory);
    return 0;
}

static int make_first_stale(struct making *making) {
    struct gs_parts *parts = making->aggregate->parts;
    struct gs_range *part = making->part = parts->stale;
    struct gs_slice key = gs_range_key(part);
    struct gs_slice until = gs_range_until(gs_ordered_after(&parts->all, gs_range_compare, &key));
    parts->stale = part->next_stale;
    part->is_stale = false;
    int error = gs_items_walk(making->aggregate, key, until, add_item, making);
    error = error == 0 && making->part ? finish(making) : error;
    return error == 0 && part->begins == GS_BEGINS_NOTHING ? merge_back(making->aggregate, part) : error;
}

static int make_stale(struct gs_aggregate *aggregate, size_t most, size_t *spent) {
    struct gs_memory memory = gs_memory_like(&aggregate->memory);
    struct making making = {.aggregate = aggregate, .bytes = {.memory = &memory}, .most = most, .spent = *spent};
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < aggregate->context.count; i++) {
        error = meet_origin(aggregate, &aggregate->context.entries[i].origin);
    }
    while (error == 0 && aggregate->parts->stale) {
        error = making.spent < most ? make_first_stale(&making) : GS_EBUSY;
    }
    *spent = making.spent;
    gs_buffer_close(&making.bytes);
    return error;
}

/* Starts with one stale part that covers the whole aggregate. */
static int begin(struct gs_aggregate *aggregate) {
    aggregate->parts = gs_memory_zalloc(&aggregate->memory, sizeof(*aggregate->parts));
    struct gs_range *all = aggregate->parts ? add_part(aggregate, (struct gs_slice){0}) : NULL;
    if (!all) {
        return GS_ENOMEM;
    }
    aggregate->parts->origins.is_unsorted = true;
    gs_range_outdate(aggregate->parts, all);
    return 0;
}

int gs_aggregate_refresh(struct gs_aggregate *aggregate, size_t most, size_t *spent) {
    if (aggregate->parts ? aggregate->parts->is_hashed : !gs_aggregate_has_fingerprint(aggregate)) {
        return 0;
    }
    int error = aggregate->parts ? 0 : begin(aggregate);
    error = error != 0 ? error : make_stale(aggregate, most, spent);
    error = error != 0 ? error : gs_parts_hash(aggregate, most, spent);
    if (error == GS_EBUSY) {
        return error;
    }
    if (error == 0 &&
        (gs_aggregate_has_fingerprint(aggregate) || gs_ordered_count(&aggregate->parts->all) > PARTS_FEW)) {
        aggregate->parts->is_hashed = true;
    } else {
        gs_parts_drop(aggregate);
    }
    return error;
}

int gs_aggregate_encode_parts(const struct gs_aggregate *aggregate, struct gs_buffer *out) {
    const struct gs_parts *parts = aggregate->parts;
    if (!parts || parts->stale || parts->origins.count > GS_STATE_UNSORTED_MAX) {
        return gs_aggregate_encode(aggregate, GS_ENCODE_FULL, out);
    }
    struct gs_ordered_cursor cursor = {.ordered = &parts->all};
    gs_state_encode_head(aggregate, GS_STATE_VERSION_PARTS, &parts->origins, out);
    for (const struct gs_range *part = NULL; (part = gs_ordered_next(&cursor));) {
        gs_buffer_append(out, part->bytes, part->length);
    }
    return out->failed;
}

#include "node/base/order.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

struct gs_order_block {
    uint32_t count;
    struct gs_table_entry *entries[GS_ORDER_BLOCK];
};

void gs_order_close(struct gs_order *order) {
    for (uint32_t i = 0; i < order->block_count; i++) {
        free(order->blocks[i]);
    }
    free(order->blocks);
    *order = (struct gs_order){0};
}

static bool is_after(const struct gs_table_entry *entry, struct gs_slice key) {
    return gs_slice_compare(entry->key, key) > 0;
}

/* The place of the first key that is greater than `key`: after everything else, it is one past the last block's end. */
static struct gs_order_place place_after(const struct gs_order *order, struct gs_slice key) {
    const struct gs_order_block *last = order->block_count > 0 ? order->blocks[order->block_count - 1] : NULL;
    if (last != NULL && !is_after(last->entries[last->count - 1], key)) { /* names that come in order */
        return (struct gs_order_place){.block = order->block_count - 1, .index = last->count};
    }
    uint32_t low = 0;
    uint32_t high = order->block_count; /* the first block that begins after `key` */
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (is_after(order->blocks[middle]->entries[0], key)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    struct gs_order_place place = {.block = high > 0 ? high - 1 : 0, .index = 0};
    if (high == 0) {
        return place;
    }
    const struct gs_order_block *block = order->blocks[place.block];
    high = block->count;
    while (place.index < high) {
        uint32_t middle = place.index + (high - place.index) / 2;
        if (is_after(block->entries[middle], key)) {
            high = middle;
        } else {
            place.index = middle + 1;
        }
    }
    return place;
}

/* Makes room for a new, empty block at `at`. */
static struct gs_order_block *new_block(struct gs_order *order, uint32_t at) {
    gs_array_grow(NULL, &order->blocks, order->block_count, &order->block_capacity, 16,
                  sizeof(struct gs_order_block *));
    struct gs_order_block *block = malloc(sizeof *block);
    block->count = 0;
    memmove(&order->blocks[at + 1], &order->blocks[at], (order->block_count - at) * sizeof(struct gs_order_block *));
    order->blocks[at] = block;
    order->block_count++;
    return block;
}

/* Moves half of a full block into a new one, and updates `place`. An append to the last block moves nothing, so
 * ascending keys leave full blocks. */
static void split(struct gs_order *order, struct gs_order_place *place) {
    struct gs_order_block *full = order->blocks[place->block];
    bool appends = place->block + 1 == order->block_count && place->index == full->count;
    uint32_t stays = appends ? full->count : full->count / 2;
    struct gs_order_block *block = new_block(order, place->block + 1);
    block->count = full->count - stays;
    memcpy(block->entries, &full->entries[stays], block->count * sizeof block->entries[0]);
    full->count = stays;
    if (place->index > stays || appends) {
        place->block++;
        place->index -= stays;
    }
}

void gs_order_insert(struct gs_order *order, struct gs_table_entry *entry) {
    struct gs_order_place place = place_after(order, entry->key);
    if (order->block_count == 0) {
        new_block(order, 0);
    }
    struct gs_order_block *block = order->blocks[place.block];
    if (place.index > 0 && gs_slice_compare(block->entries[place.index - 1]->key, entry->key) == 0) {
        return;
    }
    if (block->count == GS_ORDER_BLOCK) {
        split(order, &place);
        block = order->blocks[place.block];
    }
    memmove(&block->entries[place.index + 1], &block->entries[place.index],
            (block->count - place.index) * sizeof block->entries[0]);
    block->entries[place.index] = entry;
    block->count++;
    order->count++;
}

static void drop_block(struct gs_order *order, uint32_t at) {
    free(order->blocks[at]);
    order->block_count--;
    memmove(&order->blocks[at], &order->blocks[at + 1], (order->block_count - at) * sizeof(struct gs_order_block *));
}

/* Two neighbours that fill half a block together become one. */
static void merge(struct gs_order *order, uint32_t at) {
    if (at + 1 >= order->block_count || order->blocks[at]->count + order->blocks[at + 1]->count > GS_ORDER_BLOCK / 2) {
        return;
    }
    struct gs_order_block *left = order->blocks[at];
    const struct gs_order_block *right = order->blocks[at + 1];
    memcpy(&left->entries[left->count], right->entries, right->count * sizeof right->entries[0]);
    left->count += right->count;
    drop_block(order, at + 1);
}

void gs_order_remove(struct gs_order *order, struct gs_slice key) {
    struct gs_order_place place = place_after(order, key);
    if (place.index == 0 || gs_slice_compare(order->blocks[place.block]->entries[place.index - 1]->key, key) != 0) {
        return;
    }
    struct gs_order_block *block = order->blocks[place.block];
    memmove(&block->entries[place.index - 1], &block->entries[place.index],
            (block->count - place.index) * sizeof block->entries[0]);
    block->count--;
    order->count--;
    if (block->count == 0) {
        drop_block(order, place.block);
    } else {
        merge(order, place.block);
        merge(order, place.block > 0 ? place.block - 1 : 0);
    }
}

static struct gs_table_entry *entry_at(const struct gs_order *order, struct gs_order_place *place) {
    if (place->block < order->block_count && place->index == order->blocks[place->block]->count) {
        place->block++;
        place->index = 0;
    }
    return place->block < order->block_count ? order->blocks[place->block]->entries[place->index] : NULL;
}

struct gs_table_entry *gs_order_after(const struct gs_order *order, struct gs_slice key,
                                      struct gs_order_place *ret_place) {
    *ret_place = place_after(order, key);
    return entry_at(order, ret_place);
}

struct gs_table_entry *gs_order_next(const struct gs_order *order, struct gs_order_place *place) {
    place->index++;
    return entry_at(order, place);
}

struct gs_table_entry *gs_order_from(const struct gs_order *order, struct gs_slice key,
                                     struct gs_order_place *ret_place) {
    *ret_place = place_after(order, key);
    if (ret_place->index > 0 &&
        gs_slice_compare(order->blocks[ret_place->block]->entries[ret_place->index - 1]->key, key) == 0) {
        ret_place->index--;
    }
    return entry_at(order, ret_place);
}

struct gs_table_entry *gs_order_previous(const struct gs_order *order, struct gs_order_place *place) {
    if (place->index == 0) {
        if (place->block == 0) {
            return NULL;
        }
        place->block--;
        place->index = order->blocks[place->block]->count;
    }
    place->index--;
    return order->blocks[place->block]->entries[place->index];
}

struct gs_table_entry *gs_order_until(const struct gs_order *order, struct gs_slice key,
                                      struct gs_order_place *ret_place) {
    *ret_place = place_after(order, key);
    return gs_order_previous(order, ret_place);
}

size_t gs_order_estimate(const struct gs_order *order, struct gs_slice after, struct gs_slice last) {
    struct gs_order_place from = place_after(order, after);
    struct gs_order_place to = place_after(order, last);
    if (to.block <= from.block + 1) {
        return gs_order_count(order, after, last);
    }
    return (size_t)((double)(to.block - from.block) * (double)order->count / order->block_count);
}

size_t gs_order_count(const struct gs_order *order, struct gs_slice after, struct gs_slice last) {
    struct gs_order_place from = place_after(order, after);
    struct gs_order_place to = place_after(order, last);
    size_t count = to.index;
    for (uint32_t i = from.block; i < to.block; i++) {
        count += order->blocks[i]->count;
    }
    return to.block >= from.block && count > from.index ? count - from.index : 0;
}

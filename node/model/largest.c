#include "node/model/largest.h"

#include "node/base/assertion.h"

#include <string.h>

static struct gs_large *find_smallest(struct gs_largest *largest) {
    struct gs_large *smallest = largest->items;
    for (struct gs_large *item = largest->items; item < largest->items + GS_LARGEST_MAX; item++) {
        smallest = item->bytes < smallest->bytes ? item : smallest;
    }
    return smallest;
}

bool gs_largest_note(struct gs_largest *largest, uint64_t hash, struct gs_slice name, uint64_t bytes) {
    GS_ASSERT(name.length < GS_AGGREGATE_NAME_SIZE);
    struct gs_large *item = largest->items;
    while (item < largest->items + GS_LARGEST_MAX && item->hash != hash) {
        item++;
    }
    if (item == largest->items + GS_LARGEST_MAX) {
        if (bytes <= largest->least_bytes) {
            return false;
        }
        item = find_smallest(largest);
        item->hash = hash;
        memcpy(item->name, name.bytes, name.length);
        item->name[name.length] = '\0';
    }
    const bool changes_least = item->bytes == largest->least_bytes || bytes < largest->least_bytes;
    item->bytes = bytes;
    largest->least_bytes = changes_least ? find_smallest(largest)->bytes : largest->least_bytes;
    return true;
}

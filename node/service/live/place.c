#include "node/service/live/live_query.h"

#include <stdlib.h>
#include <string.h>

enum { SHOWN_FIRST = 16 };

struct gs_live_position *gs_live_position_new(uint64_t tick, uint64_t position, struct gs_slice cursor) {
    struct gs_live_position *place = malloc(sizeof *place + cursor.length + 1);
    *place = (struct gs_live_position){.references = 1, .tick = tick, .position = position, .length = cursor.length};
    memcpy(place->cursor, cursor.bytes, cursor.length);
    place->cursor[cursor.length] = '\0';
    return place;
}

struct gs_live_position *gs_live_position_retain(struct gs_live_position *place) {
    place->references++;
    return place;
}

void gs_live_position_release(struct gs_live_position *place) {
    if (place != NULL && --place->references == 0) {
        free(place);
    }
}

/* Where the hash is, or would be. */
static struct gs_shown_item *slot(const struct gs_shown *shown, uint64_t hash) {
    uint32_t at = (uint32_t)hash & (shown->capacity - 1);
    while (shown->items[at].hash != 0 && shown->items[at].hash != hash) {
        at = (at + 1) & (shown->capacity - 1);
    }
    return &shown->items[at];
}

static void widen(struct gs_shown *shown) {
    struct gs_shown wider = {.capacity = shown->capacity == 0 ? SHOWN_FIRST : shown->capacity * 2,
                             .count = shown->count};
    wider.items = calloc(wider.capacity, sizeof *wider.items);
    for (uint32_t i = 0; i < shown->capacity; i++) {
        if (shown->items[i].hash != 0) {
            *slot(&wider, shown->items[i].hash) = shown->items[i];
        }
    }
    free(shown->items);
    *shown = wider;
}

void gs_shown_put(struct gs_shown *shown, const struct gs_shown_item *item) {
    if (shown->count * 4 >= shown->capacity * 3) {
        widen(shown);
    }
    struct gs_shown_item *own = slot(shown, item->hash);
    shown->count += own->hash == 0 ? 1 : 0;
    *own = *item;
}

const struct gs_shown_item *gs_shown_find(const struct gs_shown *shown, uint64_t hash) {
    const struct gs_shown_item *item = shown->count == 0 ? NULL : slot(shown, hash);
    return item != NULL && item->hash != 0 ? item : NULL;
}

void gs_shown_close(struct gs_shown *shown) {
    free(shown->items);
    *shown = (struct gs_shown){0};
}

#include "crdt/packed/places.h"

#include "crdt/dots/root.h"

static const struct gs_slice expiry_name = {.bytes = (const uint8_t *)GS_EXPIRY_NAME,
                                            .length = sizeof GS_EXPIRY_NAME - 1};

/* Of the fields with one name, which may lie in two chunks, only the first live one is shown. */
static bool is_shown(const struct gs_dot_map *map, const struct gs_ordered_chunk *chunk, uint32_t index) {
    const struct gs_field *field = chunk->items[index];
    const bool is_first =
        index > 0 && gs_slice_compare(gs_field_name(chunk->items[index - 1]), gs_field_name(field)) != 0;
    return is_first ? gs_field_is_alive(field) : gs_dot_map_shown(map, gs_field_name(field)) == field;
}

/* Counts the shown fields among the chunk's first `end`. */
static uint32_t count_chunk(const struct gs_dot_map *map, struct gs_ordered_chunk *chunk, uint32_t end) {
    uint32_t count = 0;
    if (chunk->tally > 0 && (end == chunk->count || chunk->tally == chunk->count + 1)) {
        return end - (chunk->count + 1 - chunk->tally);
    }
    for (uint32_t i = 0; i < end; i++) {
        count += is_shown(map, chunk, i);
    }
    chunk->tally = end == chunk->count && map->fields.chunks ? (uint16_t)(count + 1) : chunk->tally;
    return count;
}

static uint32_t count_unpacked_before(struct gs_dot_map *map, struct gs_slice name) {
    const struct gs_ordered_cursor at = gs_dot_map_seek(map, name, 0);
    struct gs_ordered_chunk *chunks = map->fields.chunks ? map->fields.chunks : &map->fields.one;
    uint32_t count = count_chunk(map, &chunks[at.chunk], at.index);
    for (uint32_t c = 0; c < at.chunk; c++) {
        count += count_chunk(map, &chunks[c], chunks[c].count);
    }
    return count;
}

/* Returns the shown field at `place` among the unpacked ones, or NULL at the end. */
static const struct gs_field *find_unpacked(struct gs_dot_map *map, uint32_t place) {
    struct gs_ordered_chunk *chunks = map->fields.chunks ? map->fields.chunks : &map->fields.one;
    for (uint32_t c = 0; c == 0 || c < map->fields.chunk_count; c++) {
        const uint32_t count = count_chunk(map, &chunks[c], chunks[c].count);
        for (uint32_t i = 0, passed = 0; place < count; i++) {
            if (is_shown(map, &chunks[c], i) && passed++ == place) {
                return chunks[c].items[i];
            }
        }
        place -= count;
    }
    return NULL;
}

/* Counts the packed fields from the beginning of the page `first` up to `end`. */
static uint32_t count_packed(const struct gs_pages *pages, uint32_t first, struct gs_slot end) {
    uint32_t count = 0;
    for (uint32_t p = first; p < end.page; p++) {
        const struct gs_page *page = pages->list[p];
        count += page->count - (page->vacant ? (uint32_t)__builtin_popcount(page->vacant) : 0);
    }
    for (uint32_t i = 0; i < end.index; i++) {
        count += !gs_page_is_vacant(pages->list[end.page], i);
    }
    return count;
}

static bool has_expiry(const struct gs_dot_map *map, bool is_root) {
    return is_root && gs_dot_map_shown(map, expiry_name);
}

uint32_t gs_map_places_count(struct gs_dot_map *map, bool is_root) {
    return gs_dot_map_count_shown(map) - has_expiry(map, is_root);
}

uint32_t gs_map_places_before(struct gs_dot_map *map, bool is_root, struct gs_slice name) {
    if (gs_dot_map_count_shown(map) == 0) {
        return 0;
    }
    const uint32_t packed = map->pages ? count_packed(map->pages, 0, gs_pages_seek(map->pages, name)) : 0;
    const bool follows_expiry = has_expiry(map, is_root) && gs_slice_compare(expiry_name, name) < 0;
    return packed + count_unpacked_before(map, name) - follows_expiry;
}

struct gs_map_members gs_map_places_seek(struct gs_dot_map *map, bool is_root, uint32_t place) {
    struct gs_map_members members = {.map = map, .is_root = is_root};
    if (gs_dot_map_count_shown(map) == 0) {
        return members;
    }
    place += has_expiry(map, is_root) && gs_map_places_before(map, false, expiry_name) <= place;
    /* A binary search finds the first slot that has at least `place` members before it. It numbers the slots as if all
     * pages were full, and the additional numbers stand for a page's last slot. */
    uint32_t low = 0;
    uint32_t passed = 0; /* the packed fields before the page of `low` */
    for (uint32_t high = map->pages ? (uint32_t)map->pages->count * GS_PAGE_SLOTS_MAX : 0; low < high;) {
        const uint32_t middle = low + ((high - low) / 2);
        const struct gs_page *page = map->pages->list[middle / GS_PAGE_SLOTS_MAX];
        const uint32_t index = middle % GS_PAGE_SLOTS_MAX;
        const struct gs_slot slot = {middle / GS_PAGE_SLOTS_MAX, index < page->count ? index : page->count - 1U};
        const uint32_t packed = passed + count_packed(map->pages, low / GS_PAGE_SLOTS_MAX, slot);
        if (packed + count_unpacked_before(map, gs_page_name(page, slot.index)) < place) {
            const struct gs_slot next_page = {.page = (middle + 1) / GS_PAGE_SLOTS_MAX};
            passed += count_packed(map->pages, low / GS_PAGE_SLOTS_MAX, next_page);
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    members.next_slot = (struct gs_slot){.page = low / GS_PAGE_SLOTS_MAX, .index = low % GS_PAGE_SLOTS_MAX};
    passed += count_packed(map->pages, members.next_slot.page, members.next_slot);
    members.next_field = find_unpacked(map, place - passed);
    if (is_root && members.next_field && gs_expiry_is_name(gs_field_name(members.next_field))) {
        members.next_field = gs_dot_map_next_unpacked_shown(map, members.next_field);
    }
    return members;
}

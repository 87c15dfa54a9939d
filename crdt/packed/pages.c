#include "crdt/packed/pages.h"

#include <string.h>

enum { MSGPACK_STR8 = 0xD9, MSGPACK_STR16 = 0xDA, MSGPACK_FIXSTR_LENGTH = 0x1F };

struct gs_slice gs_page_bytes(const struct gs_page *page, enum gs_page_format format, uint32_t first, uint32_t end) {
    const uint8_t *bytes = (const uint8_t *)(page->ends + page->count);
    size_t begin = first > 0 ? page->ends[first - 1][format] : 0;
    if (format == GS_PAGE_JSON) {
        bytes += page->ends[page->count - 1][GS_PAGE_STATE];
    }
    return gs_slice_make(bytes + begin, page->ends[end - 1][format] - begin);
}

/* The name follows the one-byte head of the field's array. A gs_reader would validate it in every comparison. */
struct gs_slice gs_page_name(const struct gs_page *page, uint32_t index) {
    const uint8_t *head = gs_page_bytes(page, GS_PAGE_STATE, index, index + 1).bytes + 1;
    switch (head[0]) {
    case MSGPACK_STR8:
        return gs_slice_make(head + 2, head[1]);
    case MSGPACK_STR16:
        return gs_slice_make(head + 3, (size_t)head[1] << 8 | head[2]);
    default:
        return gs_slice_make(head + 1, head[0] & MSGPACK_FIXSTR_LENGTH);
    }
}

void gs_page_free(struct gs_page *page, struct gs_memory *memory) {
    struct gs_slice json = gs_page_bytes(page, GS_PAGE_JSON, 0, page->count);
    gs_memory_free(memory, page, (size_t)(json.bytes - (const uint8_t *)page) + json.length);
}

size_t gs_pages_size(size_t count) {
    return sizeof(struct gs_pages) + count * sizeof(struct gs_page *);
}

void gs_pages_close(struct gs_dot_map *map, struct gs_memory *memory) {
    struct gs_pages *pages = map->pages;
    if (!pages) {
        return;
    }
    for (size_t i = 0; i < pages->count; i++) {
        gs_page_free(pages->list[i], memory);
    }
    pages->packing->entries -= pages->entries;
    gs_memory_free(memory, pages, gs_pages_size(pages->count));
    map->pages = NULL;
}

struct gs_slot gs_pages_seek(const struct gs_pages *pages, struct gs_slice name) {
    struct gs_slot slot = {0};
    for (uint32_t high = (uint32_t)pages->count; high - slot.page > 1;) {
        uint32_t middle = slot.page + (high - slot.page) / 2;
        if (gs_slice_compare(gs_page_name(pages->list[middle], 0), name) <= 0) {
            slot.page = middle;
        } else {
            high = middle;
        }
    }
    const struct gs_page *page = pages->list[slot.page];
    for (uint32_t high = page->count; slot.index < high;) {
        uint32_t middle = slot.index + (high - slot.index) / 2;
        if (gs_slice_compare(gs_page_name(page, middle), name) < 0) {
            slot.index = middle + 1;
        } else {
            high = middle;
        }
    }
    return slot.index < page->count ? slot : (struct gs_slot){.page = slot.page + 1};
}

static void copy_slots(const struct gs_page *page, enum gs_page_format format, uint32_t first, uint32_t end,
                       struct gs_buffer *out) {
    while (first < end) {
        uint32_t vacant = page->vacant >> first;
        uint32_t gap = vacant != 0 ? first + (uint32_t)__builtin_ctz(vacant) : end;
        if (gap > first) {
            struct gs_slice run = gs_page_bytes(page, format, first, gap < end ? gap : end);
            gs_buffer_append(out, run.bytes, run.length);
        }
        first = gap + 1;
    }
}

void gs_pages_copy(const struct gs_pages *pages, enum gs_page_format format, struct gs_slot *at,
                   const struct gs_slice *name, struct gs_buffer *out) {
    struct gs_slot end = name ? gs_pages_seek(pages, *name) : (struct gs_slot){.page = (uint32_t)pages->count};
    for (; at->page < end.page; *at = (struct gs_slot){.page = at->page + 1}) {
        copy_slots(pages->list[at->page], format, at->index, pages->list[at->page]->count, out);
    }
    if (end.index > 0) {
        copy_slots(pages->list[end.page], format, at->index, end.index, out);
    }
    *at = end;
}

bool gs_packing_has_origins(const struct gs_packing *packing, const struct gs_origins *origins) {
    const struct gs_origins *own = &packing->origins;
    return origins && origins->count == own->count &&
           (own->count == 0 || memcmp(origins->list, own->list, own->count * sizeof(*own->list)) == 0);
}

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
static struct gs_slice name_in(struct gs_slice state) {
    const uint8_t *head = state.bytes + 1;
    switch (head[0]) {
    case MSGPACK_STR8:
        return gs_slice_make(head + 2, head[1]);
    case MSGPACK_STR16:
        return gs_slice_make(head + 3, (size_t)head[1] << 8 | head[2]);
    default:
        return gs_slice_make(head + 1, head[0] & MSGPACK_FIXSTR_LENGTH);
    }
}

struct gs_slice gs_page_name(const struct gs_page *page, uint32_t index) {
    return name_in(gs_page_bytes(page, GS_PAGE_STATE, index, index + 1));
}

struct gs_slice gs_page_after_name(struct gs_slice state) {
    struct gs_slice name = name_in(state);
    return gs_slice_make(name.bytes + name.length, state.length - (size_t)(name.bytes - state.bytes) - name.length);
}

size_t gs_pages_expand(const struct gs_pages *pages, struct gs_slot slot, uint8_t out[GS_SLOT_ROOM]) {
    struct gs_slice state = gs_page_bytes(pages->list[slot.page], GS_PAGE_STATE, slot.index, slot.index + 1);
    struct gs_slice tokens = gs_page_after_name(state);
    size_t head = state.length - tokens.length;
    memcpy(out, state.bytes, head);
    return head + gs_template_expand(&pages->base, tokens, out + head);
}

void gs_page_free(struct gs_page *page, struct gs_memory *memory) {
    struct gs_slice json = gs_page_bytes(page, GS_PAGE_JSON, 0, page->count);
    gs_memory_free(memory, page, (size_t)(json.bytes - (const uint8_t *)page) + json.length + GS_TEMPLATE_PADDING);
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

/* These two functions append the fields of one page, from `at` up to the index `end`. */
static void copy_states(const struct gs_pages *pages, struct gs_slot at, uint32_t end, struct gs_buffer *out) {
    uint8_t bytes[4 * GS_SLOT_ROOM];
    while (at.index < end) {
        size_t length = 0;
        for (; at.index < end && length + GS_SLOT_ROOM <= sizeof bytes; at.index++) {
            length +=
                gs_page_is_vacant(pages->list[at.page], at.index) ? 0 : gs_pages_expand(pages, at, bytes + length);
        }
        gs_buffer_append(out, bytes, length);
    }
}

static void copy_json(const struct gs_pages *pages, struct gs_slot at, uint32_t end, struct gs_buffer *out) {
    const struct gs_page *page = pages->list[at.page];
    for (uint32_t first = at.index; first < end;) {
        uint32_t vacant = page->vacant >> first;
        uint32_t gap = vacant != 0 ? first + (uint32_t)__builtin_ctz(vacant) : end;
        if (gap > first) {
            struct gs_slice run = gs_page_bytes(page, GS_PAGE_JSON, first, gap < end ? gap : end);
            gs_buffer_append(out, run.bytes, run.length);
        }
        first = gap + 1;
    }
}

void gs_pages_copy(const struct gs_pages *pages, enum gs_page_format format, struct gs_slot *at,
                   const struct gs_slice *name, struct gs_buffer *out) {
    struct gs_slot end = name ? gs_pages_seek(pages, *name) : (struct gs_slot){.page = (uint32_t)pages->count};
    for (; at->page < end.page; *at = (struct gs_slot){.page = at->page + 1}) {
        (format == GS_PAGE_JSON ? copy_json : copy_states)(pages, *at, pages->list[at->page]->count, out);
    }
    if (end.index > 0) {
        (format == GS_PAGE_JSON ? copy_json : copy_states)(pages, *at, end.index, out);
    }
    *at = end;
}

bool gs_packing_has_origins(const struct gs_packing *packing, const struct gs_origins *origins) {
    const struct gs_origins *own = &packing->origins;
    return origins && origins->count == own->count &&
           (own->count == 0 || memcmp(origins->list, own->list, own->count * sizeof(*own->list)) == 0);
}

#include "crdt/packed/pages.h"

#include "crdt/packed/variant.h"

#include <string.h>

enum { PREFETCHED_MAX = 16, LINE_BYTES = 64 };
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

size_t gs_pages_expand(const struct gs_pages *pages, struct gs_slot slot, enum gs_encode_form form,
                       uint8_t out[GS_SLOT_ROOM]) {
    struct gs_slice state = gs_page_bytes(pages->list[slot.page], GS_PAGE_STATE, slot.index, slot.index + 1);
    struct gs_slice tokens = gs_page_after_name(state);
    size_t head = state.length - tokens.length;
    memcpy(out, state.bytes, GS_TEMPLATE_PADDING); /* a constant size needs no call, and covers most names */
    if (head > GS_TEMPLATE_PADDING) {
        memcpy(out, state.bytes, head);
    }
    const size_t length = head + gs_template_expand(&pages->base, tokens, out + head);
    return pages->sequences > 0 ? gs_variant_select(out, length, form) : length;
}

uint32_t gs_field_count_sequences(const struct gs_field *field) {
    if (field->type != GS_TYPE_MAP) {
        return field->type == GS_TYPE_LIST || field->type == GS_TYPE_LOG;
    }
    struct gs_ordered_cursor cursor = {.ordered = &field->store.map->fields};
    uint32_t count = 0;
    while ((field = gs_ordered_next(&cursor))) {
        count += gs_field_count_sequences(field);
    }
    return count;
}

/* A field grows by a few bytes when it first differs from the template in its sequence number and time. The page has
 * room for that, because a page that moves leaves a hole in the heap, into which no other growing page fits. */
struct gs_page *gs_page_new(uint32_t count, size_t length, struct gs_memory *memory) {
    enum { SLOT_GROWTH_BYTES = 6 };
    const size_t units = (length + (size_t)count * SLOT_GROWTH_BYTES + GS_PAGE_UNIT - 1) / GS_PAGE_UNIT;
    struct gs_page *page = gs_memory_alloc(memory, units * GS_PAGE_UNIT);
    if (page) {
        *page = (struct gs_page){.count = (uint16_t)count, .units = (uint16_t)units};
    }
    return page;
}

static size_t page_length(const struct gs_page *page) {
    struct gs_slice json = gs_page_bytes(page, GS_PAGE_JSON, 0, page->count);
    return (size_t)(json.bytes - (const uint8_t *)page) + json.length + GS_TEMPLATE_PADDING;
}

void gs_page_free(struct gs_page *page, struct gs_memory *memory) {
    gs_memory_free(memory, page, (size_t)page->units * GS_PAGE_UNIT);
}

/* Replaces the bytes of one slot in one format. */
static bool splice(struct gs_page **page, uint32_t index, enum gs_page_format format, struct gs_slice bytes,
                   struct gs_memory *memory) {
    const struct gs_slice old = gs_page_bytes(*page, format, index, index + 1);
    const size_t offset = (size_t)(old.bytes - (const uint8_t *)*page);
    const size_t length = page_length(*page);
    if (bytes.length != old.length) {
        const size_t needed = length - old.length + bytes.length;
        const size_t size = (size_t)(*page)->units * GS_PAGE_UNIT;
        const bool stays = needed <= size && needed > size / 2;
        struct gs_page *target = stays ? *page : gs_page_new((*page)->count, needed, memory);
        if (!target) {
            return false;
        }
        memmove((uint8_t *)target + offset + bytes.length, old.bytes + old.length, length - offset - old.length);
        if (target != *page) {
            target->vacant = (*page)->vacant;
            memcpy(target->ends, (*page)->ends, offset - sizeof *target);
            gs_page_free(*page, memory);
            *page = target;
        }
        for (uint32_t i = index; i < target->count; i++) {
            target->ends[i][format] = (uint16_t)(target->ends[i][format] - old.length + bytes.length);
        }
    }
    memcpy((uint8_t *)*page + offset, bytes.bytes, bytes.length);
    return true;
}

bool gs_page_fill(struct gs_page **page, uint32_t index, const struct gs_slice bytes[GS_PAGE_FORMATS],
                  struct gs_memory *memory) {
    if (!splice(page, index, GS_PAGE_STATE, bytes[GS_PAGE_STATE], memory) ||
        !splice(page, index, GS_PAGE_JSON, bytes[GS_PAGE_JSON], memory)) {
        return false;
    }
    (*page)->vacant &= ~(UINT32_C(1) << index);
    return true;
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
    pages->packing->sequences -= pages->sequences;
    pages->packing->vacancy_count = 0; /* one may be in these pages */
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

static void copy_states(const struct gs_pages *pages, struct gs_slot at, uint32_t end, enum gs_encode_form form,
                        struct gs_buffer *out) {
    uint8_t bytes[4 * GS_SLOT_ROOM];
    while (at.index < end) {
        size_t length = 0;
        for (; at.index < end && length + GS_SLOT_ROOM <= sizeof bytes; at.index++) {
            length += gs_page_is_vacant(pages->list[at.page], at.index)
                          ? 0
                          : gs_pages_expand(pages, at, form, bytes + length);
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

/* Appends the fields of one page, from `at` up to the index `end`. */
static void copy_slots(const struct gs_pages *pages, enum gs_page_format format, struct gs_slot at, uint32_t end,
                       struct gs_buffer *out) {
    if (format == GS_PAGE_JSON) {
        copy_json(pages, at, end, out);
    } else {
        copy_states(pages, at, end, format == GS_PAGE_STATE ? GS_ENCODE_FULL : GS_ENCODE_CANONICAL, out);
    }
}

/* As gs_pages_seek, for a name that is not before `from`. An unpacked field usually has the next vacant slot, which is
 * found without touching the names in between. */
static struct gs_slot seek_from(const struct gs_pages *pages, struct gs_slot from, struct gs_slice name) {
    enum { PAGES_AHEAD = 8 };
    for (struct gs_slot at = from; at.page < pages->count && at.page < from.page + PAGES_AHEAD; at.page++) {
        const struct gs_page *page = pages->list[at.page];
        for (uint32_t vacant = page->vacant >> at.index << at.index; vacant != 0; vacant &= vacant - 1) {
            at.index = (uint32_t)__builtin_ctz(vacant);
            const int order = gs_slice_compare(gs_page_name(page, at.index), name);
            if (order == 0) {
                return at;
            }
            if (order > 0 || at.page != from.page || at.index != from.index) {
                return gs_pages_seek(pages, name);
            }
        }
        at.index = 0;
    }
    return gs_pages_seek(pages, name);
}

static void prefetch_bytes(const void *start, size_t size) {
    for (size_t at = 0; at < size; at += LINE_BYTES) {
        __builtin_prefetch((const uint8_t *)start + at);
    }
}

static void prefetch_json(const struct gs_pages *pages) {
    for (size_t i = 0; i < pages->count && i < PREFETCHED_MAX; i++) {
        const struct gs_slice json = gs_page_bytes(pages->list[i], GS_PAGE_JSON, 0, pages->list[i]->count);
        prefetch_bytes(json.bytes, json.length);
    }
}

void gs_pages_copy(const struct gs_pages *pages, enum gs_page_format format, struct gs_slot *at,
                   const struct gs_slice *name, struct gs_buffer *out) {
    if (format == GS_PAGE_JSON && at->page == 0 && at->index == 0) {
        prefetch_json(pages);
    }
    struct gs_slot end = name ? seek_from(pages, *at, *name) : (struct gs_slot){.page = (uint32_t)pages->count};
    for (; at->page < end.page; *at = (struct gs_slot){.page = at->page + 1}) {
        copy_slots(pages, format, *at, pages->list[at->page]->count, out);
    }
    if (end.index > 0) {
        copy_slots(pages, format, *at, end.index, out);
    }
    *at = end;
}

/* The line after a page's `ends` has its first name. */
static void prefetch_headers(const struct gs_pages *pages) {
    for (size_t i = 0; pages && i < pages->count && i < PREFETCHED_MAX; i++) {
        prefetch_bytes(pages->list[i], sizeof(uint16_t[GS_PAGE_SLOTS_MAX][GS_PAGE_FORMATS]) + 2 * LINE_BYTES);
    }
}

void gs_pages_prefetch(const struct gs_dot_map *root) {
    const struct gs_field *fields[PREFETCHED_MAX];
    const struct gs_pages *pages[PREFETCHED_MAX + 1] = {root->pages};
    struct gs_ordered_cursor cursor = {.ordered = &root->fields};
    uint32_t count = 0;
    uint32_t maps = 1;
    __builtin_prefetch(root->pages);
    for (; count < PREFETCHED_MAX && (fields[count] = gs_ordered_next(&cursor)); count++) {
        __builtin_prefetch(fields[count]);
        __builtin_prefetch(fields[count]->name);
    }
    for (uint32_t i = 0; i < count; i++) {
        __builtin_prefetch(fields[i]->store.own);
        __builtin_prefetch(fields[i]->presence);
        if (fields[i]->type == GS_TYPE_MAP) {
            __builtin_prefetch(&fields[i]->store.map->pages);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (fields[i]->type == GS_TYPE_MAP && fields[i]->store.map->pages) {
            pages[maps] = fields[i]->store.map->pages;
            prefetch_bytes(pages[maps++], sizeof(struct gs_pages) + LINE_BYTES);
        }
    }
    for (uint32_t i = 0; i < maps; i++) {
        prefetch_headers(pages[i]);
    }
}

bool gs_packing_has_origins(const struct gs_packing *packing, const struct gs_origins *origins) {
    const struct gs_origins *own = &packing->origins;
    return origins && origins->count == own->count &&
           (own->count == 0 || memcmp(origins->list, own->list, own->count * sizeof(*own->list)) == 0);
}

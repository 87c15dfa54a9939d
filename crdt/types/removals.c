/* A page is a sequence of entries: the value, the number of the origin, the seq and the index, in MessagePack. */
#include "crdt/types/removals.h"

#include <globalstate/error.h>

#include <string.h>

enum {
    PAGE_BYTES = 256, /* a search reads one page */
    DOT_BYTES_MAX = 32
};

struct gs_removals_page {
    uint8_t *bytes;
    uint32_t length, capacity;
};

static struct gs_reader open_page(const struct gs_removals_page *page, uint32_t offset) {
    struct gs_reader reader;
    gs_reader_init(&reader, page->bytes + offset, page->length - offset);
    return reader;
}

/* Returns the offset of the next entry. */
static uint32_t read_entry(const struct gs_removals *removals, const struct gs_removals_page *page, uint32_t offset,
                           struct gs_removal *ret_removal) {
    struct gs_reader reader = open_page(page, offset);
    ret_removal->value = gs_skip_value(&reader);
    ret_removal->dot.origin = removals->origins.list[gs_read_uint(&reader)];
    ret_removal->dot.at.seq = gs_read_uint(&reader);
    ret_removal->dot.at.index = (uint32_t)gs_read_uint(&reader);
    return (uint32_t)(reader.at - page->bytes);
}

/* The position of the first entry in a page that is not less than a value. `end` equals `offset` unless they are
 * equal. */
struct place {
    uint32_t page, offset, end;
    gs_dot dot;
};

/* There must be a page. */
static struct place seek(const struct gs_removals *removals, struct gs_slice value) {
    struct place place = {0};
    for (uint32_t high = removals->page_count; place.page + 1 < high;) {
        const uint32_t middle = place.page + ((high - place.page) / 2);
        struct gs_reader reader = open_page(&removals->pages[middle], 0);
        *(gs_slice_compare(gs_skip_value(&reader), value) <= 0 ? &place.page : &high) = middle;
    }
    const struct gs_removals_page *page = &removals->pages[place.page];
    for (int order = -1; order < 0 && place.offset < page->length;) {
        struct gs_removal entry;
        const uint32_t next = read_entry(removals, page, place.offset, &entry);
        order = gs_slice_compare(entry.value, value);
        place.end = order <= 0 ? next : place.offset;
        place.offset = order < 0 ? next : place.offset;
        place.dot = entry.dot;
    }
    return place;
}

/* 0 or GS_ENOMEM (then unchanged). */
static int resize_page(struct gs_removals *removals, struct gs_memory *memory, struct gs_removals_page *page,
                       uint32_t capacity) {
    uint8_t *bytes = gs_memory_resize(memory, page->bytes, page->capacity, capacity);
    if (bytes == NULL) {
        return GS_ENOMEM;
    }
    removals->page_bytes = removals->page_bytes - page->capacity + capacity;
    page->bytes = bytes;
    page->capacity = capacity;
    return 0;
}

/* Inserts a page without entries. 0 or GS_ENOMEM. */
static int insert_page(struct gs_removals *removals, struct gs_memory *memory, uint32_t index, uint32_t capacity) {
    struct gs_removals_page page = {0};
    if (gs_array_grow(memory, &removals->pages, removals->page_count, &removals->page_capacity, 1, sizeof page) != 0 ||
        resize_page(removals, memory, &page, capacity) != 0) {
        return GS_ENOMEM;
    }
    memmove(&removals->pages[index + 1], &removals->pages[index], (removals->page_count++ - index) * sizeof page);
    removals->pages[index] = page;
    return 0;
}

/* Inserts a page with a copy of these entries. 0 or GS_ENOMEM. */
static int insert_entries(struct gs_removals *removals, struct gs_memory *memory, uint32_t index, const uint8_t *bytes,
                          uint32_t length) {
    if (insert_page(removals, memory, index, length) != 0) {
        return GS_ENOMEM;
    }
    memcpy(removals->pages[index].bytes, bytes, length);
    removals->pages[index].length = length;
    return 0;
}

/* Frees the unused bytes of a page, as far as memory allows. */
static void trim_page(struct gs_removals *removals, struct gs_memory *memory, struct gs_removals_page *page) {
    if (page->length == 0) {
        removals->page_bytes -= page->capacity;
        gs_memory_free(memory, page->bytes, page->capacity);
    } else if (page->length < page->capacity) {
        (void)resize_page(removals, memory, page, page->length);
    }
}

/* Moves the later half of the entries to a new page. If memory runs out, the page stays large. */
static void split_page(struct gs_removals *removals, struct gs_memory *memory, uint32_t index) {
    const struct gs_removals_page page = removals->pages[index];
    struct gs_removal entry;
    uint32_t at = 0;
    for (uint32_t next = 0; at < page.length / 2 && (next = read_entry(removals, &page, at, &entry)) < page.length;) {
        at = next;
    }
    if (at > 0 && insert_entries(removals, memory, index + 1, page.bytes + at, page.length - at) == 0) {
        removals->pages[index].length = at;
        trim_page(removals, memory, &removals->pages[index]);
    }
}

void gs_removals_close(struct gs_removals *removals, struct gs_memory *memory) {
    for (uint32_t i = 0; i < removals->page_count; i++) {
        gs_memory_free(memory, removals->pages[i].bytes, removals->pages[i].capacity);
    }
    gs_memory_free(memory, removals->pages, removals->page_capacity * sizeof *removals->pages);
    gs_origins_close(&removals->origins, memory);
    *removals = (struct gs_removals){0};
}

size_t gs_removals_bytes(const struct gs_removals *removals) {
    return removals->page_bytes + (removals->page_capacity * sizeof *removals->pages) +
           (removals->origins.capacity * sizeof(gs_origin));
}

static int add_origin(struct gs_removals *removals, struct gs_memory *memory, const gs_origin *origin) {
    removals->origins.is_unsorted = true;
    return gs_origins_add(&removals->origins, memory, origin);
}

int gs_removals_copy(struct gs_removals *to, struct gs_memory *memory, const struct gs_removals *from) {
    int error = 0;
    gs_removals_close(to, memory);
    for (uint32_t i = 0; i < from->origins.count && error == 0; i++) {
        error = add_origin(to, memory, &from->origins.list[i]);
    }
    for (uint32_t i = 0; i < from->page_count && error == 0; i++) {
        error = insert_entries(to, memory, i, from->pages[i].bytes, from->pages[i].length);
    }
    to->count = from->count;
    if (error != 0) {
        gs_removals_close(to, memory);
    }
    return error;
}

bool gs_removals_find(const struct gs_removals *removals, struct gs_slice value, gs_dot *ret_dot) {
    const struct place place = removals->count > 0 ? seek(removals, value) : (struct place){0};
    if (place.end > place.offset) {
        *ret_dot = place.dot;
    }
    return place.end > place.offset;
}

int gs_removals_add(struct gs_removals *removals, struct gs_memory *memory, const struct gs_removal *removal,
                    bool is_last) {
    uint8_t bytes[DOT_BYTES_MAX];
    struct gs_buffer dot = {.bytes = bytes, .capacity = sizeof bytes}; /* has room, so it never allocates */
    if (add_origin(removals, memory, &removal->dot.origin) != 0) {
        return GS_ENOMEM;
    }
    gs_write_uint(&dot, gs_origins_number(&removals->origins, &removal->dot.origin));
    gs_write_uint(&dot, removal->dot.at.seq);
    gs_write_uint(&dot, removal->dot.at.index);
    const uint32_t size = (uint32_t)(removal->value.length + dot.length);
    const uint32_t count = removals->page_count;
    struct place place = {.page = count};
    if (count > 0 && !is_last) {
        place = seek(removals, removal->value);
    } else if (count > 0 && removals->pages[count - 1].length + size <= PAGE_BYTES) {
        place = (struct place){.page = count - 1, .offset = removals->pages[count - 1].length};
    }
    if ((place.page == count ? insert_page(removals, memory, count, size)
                             : resize_page(removals, memory, &removals->pages[place.page],
                                           removals->pages[place.page].length + size)) != 0) {
        return GS_ENOMEM;
    }
    struct gs_removals_page *page = &removals->pages[place.page];
    uint8_t *at = page->bytes + place.offset;
    memmove(at + size, at, page->length - place.offset);
    memcpy(at, removal->value.bytes, removal->value.length);
    memcpy(at + removal->value.length, bytes, dot.length);
    page->length += size;
    removals->count++;
    if (page->length > PAGE_BYTES) {
        split_page(removals, memory, place.page);
    }
    return 0;
}

void gs_removals_delete(struct gs_removals *removals, struct gs_memory *memory, struct gs_slice value) {
    const struct place place = seek(removals, value);
    struct gs_removals_page *page = &removals->pages[place.page];
    memmove(page->bytes + place.offset, page->bytes + place.end, page->length - place.end);
    page->length -= place.end - place.offset;
    trim_page(removals, memory, page);
    if (page->length == 0) {
        memmove(page, page + 1, (--removals->page_count - place.page) * sizeof *page);
    }
    if (--removals->count == 0) {
        gs_removals_close(removals, memory);
    }
}

void gs_removals_filter(struct gs_removals *removals, struct gs_memory *memory,
                        bool (*keeps)(const void *context, const gs_dot *dot), const void *context) {
    uint32_t pages = 0;
    for (uint32_t i = 0; i < removals->page_count; i++) {
        struct gs_removals_page page = removals->pages[i];
        uint32_t length = 0;
        for (uint32_t at = 0, next = 0; at < page.length; at = next) {
            struct gs_removal entry;
            next = read_entry(removals, &page, at, &entry);
            if (keeps(context, &entry.dot)) {
                memmove(page.bytes + length, page.bytes + at, next - at);
                length += next - at;
            } else {
                removals->count--;
            }
        }
        page.length = length;
        trim_page(removals, memory, &page);
        if (length > 0) {
            removals->pages[pages++] = page;
        }
    }
    removals->page_count = pages;
    if (pages == 0) {
        gs_removals_close(removals, memory);
    }
}

bool gs_removals_next(struct gs_removals_cursor *cursor, struct gs_removal *ret_removal) {
    if (cursor->page == cursor->removals->page_count) {
        return false;
    }
    const struct gs_removals_page *page = &cursor->removals->pages[cursor->page];
    cursor->offset = read_entry(cursor->removals, page, cursor->offset, ret_removal);
    if (cursor->offset == page->length) {
        cursor->page++;
        cursor->offset = 0;
    }
    return true;
}

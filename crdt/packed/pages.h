/* The packed fields of one map. All of this is allocated in the aggregate's memory. README.md has the invariants. */
#ifndef GS_CRDT_PACKED_PAGES_H
#define GS_CRDT_PACKED_PAGES_H

#include "crdt/packed/template.h"
#include "crdt/types/type.h"

enum {
    GS_PAGE_SLOTS_MAX = 32,
    GS_SLOT_BYTES_MAX = 1024, /* The size limit of a slot in each format, before compression. */
    GS_SLOT_ROOM = GS_SLOT_BYTES_MAX + GS_TEMPLATE_PADDING
};

enum gs_page_format {
    GS_PAGE_STATE, /* a field of crdt/FORMAT.md; in a page, the part after its name is compressed (template.h) */
    GS_PAGE_JSON,  /* ,"name":value */
    GS_PAGE_FORMATS
};

/* Fields in the order of their names. The state bytes of all slots follow `ends`, and their JSON follows those.
 * GS_TEMPLATE_PADDING bytes end the page. */
struct gs_page {
    uint32_t vacant; /* one bit for each slot whose field has been unpacked */
    uint32_t count;  /* The number of slots, at least 1. */
    uint16_t ends[][GS_PAGE_FORMATS];
};

/* The packing state of an aggregate that was added to a packer. The aggregate owns it. */
struct gs_packing {
    struct gs_aggregate *aggregate;
    struct gs_packer *packer;
    void *owner;
    struct gs_packing *older, *newer; /* The neighbors in the packer's queue. */
    struct gs_origins origins;        /* the numbering that all pages use */
    size_t least_bytes;               /* The aggregate's smallest size since it was last packed; 0 if it never was. */
    uint32_t entries;                 /* The number of entries (globalstate/parts.h) in all pages. */
    bool is_queued;
};

/* The pages of one map, which owns them. */
struct gs_pages {
    struct gs_packing *packing;
    uint32_t fields;         /* slots that are not vacant; at least 1 */
    uint32_t entries;        /* The number of entries in the packed fields. */
    struct gs_template base; /* never changes, so slots move between pages as they are */
    size_t count;
    struct gs_page *list[]; /* owned, in the order of their names */
};

/* A position among the slots. Zero is the first one, and {count, 0} is the end. */
struct gs_slot {
    uint32_t page;
    uint32_t index;
};

static inline bool gs_page_is_vacant(const struct gs_page *page, uint32_t index) {
    return page->vacant >> index & 1;
}

/* The bytes of the slots from `first` up to, but excluding, `end`, which is greater. Borrowed from the page. */
struct gs_slice gs_page_bytes(const struct gs_page *page, enum gs_page_format format, uint32_t first, uint32_t end);
struct gs_slice gs_page_name(const struct gs_page *page, uint32_t index);
/* The part of a field's state that follows its name. */
struct gs_slice gs_page_after_name(struct gs_slice state);
/* Writes the slot's state, decompressed, and returns its length. */
size_t gs_pages_expand(const struct gs_pages *pages, struct gs_slot slot, uint8_t out[GS_SLOT_ROOM]);
void gs_page_free(struct gs_page *page, struct gs_memory *memory);
/* The size of a struct gs_pages with `count` pages. */
size_t gs_pages_size(size_t count);
/* Frees the map's pages, if it has any, with the fields in them. */
void gs_pages_close(struct gs_dot_map *map, struct gs_memory *memory);

/* The first slot, vacant or not, whose name is not less than `name`. */
struct gs_slot gs_pages_seek(const struct gs_pages *pages, struct gs_slice name);
/* Appends the packed fields from `*at` that precede `name` (NULL: all that remain), and advances `*at` past them. */
void gs_pages_copy(const struct gs_pages *pages, enum gs_page_format format, struct gs_slot *at,
                   const struct gs_slice *name, struct gs_buffer *out);
/* True if the pages' state bytes are valid in an encoding with these origins, which may be NULL. */
bool gs_packing_has_origins(const struct gs_packing *packing, const struct gs_origins *origins);

/* Unpacks the names from `first` to `last` inclusive (NULL: to the end) of a map that has pages. A failure sets
 * gs_packer.error. */
void gs_pages_unpack(const struct gs_dot_map *map, struct gs_slice first, const struct gs_slice *last);
/* Packs the settled fields in and below the map. Without memory, it packs fewer. */
void gs_pages_pack(struct gs_dot_map *map, struct gs_packing *packing);

/* True if any of its fields is packed. */
bool gs_aggregate_is_packed(const struct gs_aggregate *aggregate);
/* Queues the aggregate if it has grown enough. */
void gs_packing_review(struct gs_packing *packing);
/* Removes the aggregate, whose maps have no pages, from its packer, if it has one. */
void gs_packing_close(struct gs_aggregate *aggregate);

#endif

/* Stores the packed fields of one map, which are held as encoded bytes to save memory. A *page* is a block of packed
 * fields, with one field in each *slot*. Pages are allocated in the aggregate's memory. README.md has the
 * invariants. */
#ifndef GS_CRDT_PACKED_PAGES_H
#define GS_CRDT_PACKED_PAGES_H

#include "crdt/packed/template.h"
#include "crdt/packed/texts.h"
#include "crdt/types/type.h"

enum {
    GS_PAGE_SLOTS_MAX = 32,
    GS_PAGE_UNIT = 16,
    GS_VACANCIES_MAX = 4,
    GS_SLOT_BYTES_MAX = 1024, /* The size limit for a packed field's uncompressed state, and also for its JSON. */
    GS_SLOT_ROOM = GS_SLOT_BYTES_MAX + GS_TEMPLATE_PADDING
};

enum gs_page_format {
    /* The field's binary encoding (crdt/FORMAT.md). In a page, the bytes after the field's name are compressed
     * (template.h). */
    GS_PAGE_STATE,
    GS_PAGE_JSON, /* The field as a JSON member with a leading comma: ,"name":value */
    GS_PAGE_FORMATS,
    GS_PAGE_CANONICAL = GS_PAGE_FORMATS /* The canonical encoding, which GS_PAGE_STATE includes (variant.h). */
};

/* A block of packed (encoded) fields, sorted by name, with one field in each slot. In memory, the array `ends` is
 * followed by the binary state of all fields, then by their JSON, and then by GS_TEMPLATE_PADDING bytes of padding. */
struct gs_page {
    uint32_t vacant; /* one bit for each slot whose field has been unpacked */
    uint16_t count;  /* The number of slots, at least 1. */
    uint16_t units;  /* The size of the allocation, in units of GS_PAGE_UNIT bytes. */
    uint16_t ends[][GS_PAGE_FORMATS];
};

/* The position of a packed field in a map's pages. {0, 0} is the first field, and {number of pages, 0} is the end. */
struct gs_slot {
    uint32_t page;
    uint32_t index;
};

/* The bookkeeping for an aggregate that was added to a gs_packer, which stores idle fields as bytes to save memory. The
 * aggregate owns this structure. */
struct gs_packing {
    struct gs_aggregate *aggregate;
    struct gs_packer *packer; /* NULL between gs_aggregate_pack and gs_packer_add */
    void *owner;
    struct gs_packing *older, *newer; /* The neighbors in the packer's queue. */
    /* The table of origins. The aggregate's packed fields refer to an origin by its index here. */
    struct gs_origins origins;
    struct gs_texts texts;
    size_t least_bytes; /* The aggregate's smallest size since it was last packed; 0 if it never was. */
    uint32_t entries;   /* The number of entries (globalstate/parts.h) in all pages. */
    uint32_t sequences; /* The number of lists and logs in all pages. */
    uint32_t past_kib;  /* The size of its tombstones when it was last packed, which packing does not visit. */
    bool is_queued, is_prompt;
    /* The first slots that were vacated since the aggregate was last packed, for gs_pages_refill. */
    uint8_t vacancy_count;
    struct gs_vacancy {
        struct gs_dot_map *map;
        struct gs_slot slot;
    } vacancies[GS_VACANCIES_MAX];
};

/* All packed (encoded) fields of one map, in blocks called pages. The map owns this structure. */
struct gs_pages {
    struct gs_packing *packing;
    uint32_t fields;    /* The number of fields that are still packed, at least 1. */
    uint32_t entries;   /* The number of entries in the packed fields. */
    uint32_t sequences; /* The number of lists and logs in them. */
    /* The template against which the fields are compressed. It never changes, so a field can move between pages without
     * recompression. */
    struct gs_template base;
    size_t count;
    struct gs_page *list[]; /* The owned pages, sorted by the names of their fields. */
};

static inline bool gs_page_is_vacant(const struct gs_page *page, uint32_t index) {
    return page->vacant >> index & 1;
}

/* Returns the bytes, in `format`, of the page's fields with indexes in [first, end). The range must not be empty. The
 * result is borrowed from the page. */
struct gs_slice gs_page_bytes(const struct gs_page *page, enum gs_page_format format, uint32_t first, uint32_t end);
struct gs_slice gs_page_name(const struct gs_page *page, uint32_t index);
/* Returns the bytes that follow the field's name in `state`, the binary encoding of one field. */
struct gs_slice gs_page_after_name(struct gs_slice state);
/* Decompresses an encoding of the packed field at `slot` into `out`, and returns its length. */
size_t gs_pages_expand(const struct gs_pages *pages, struct gs_slot slot, enum gs_encode_form form,
                       uint8_t out[GS_SLOT_ROOM]);
/* The number of lists and logs in a field that can be packed, including the field itself. */
uint32_t gs_field_count_sequences(const struct gs_field *field);
/* Allocates a page with `count` slots, none vacant, for `length` bytes in all. Returns NULL when out of memory. */
struct gs_page *gs_page_new(uint32_t count, size_t length, struct gs_memory *memory);
void gs_page_free(struct gs_page *page, struct gs_memory *memory);
/* Stores a field of the same name in a vacant slot, which may move the page. Returns false when out of memory, and the
 * slot then stays vacant. */
bool gs_page_fill(struct gs_page **page, uint32_t index, const struct gs_slice bytes[GS_PAGE_FORMATS],
                  struct gs_memory *memory);
/* The size of a struct gs_pages with `count` pages. */
size_t gs_pages_size(size_t count);
/* Frees the map's pages, if it has any, with the fields in them. */
void gs_pages_close(struct gs_dot_map *map, struct gs_memory *memory);

/* Returns the position of the first field in the pages whose name is not less than `name`, even if that field has since
 * been unpacked. */
struct gs_slot gs_pages_seek(const struct gs_pages *pages, struct gs_slice name);
/* Appends packed fields to `out` in `format`, starting at `*at` and stopping before `name`, or at the end if `name` is
 * NULL. Advances `*at` past the appended fields. */
void gs_pages_copy(const struct gs_pages *pages, enum gs_page_format format, struct gs_slot *at,
                   const struct gs_slice *name, struct gs_buffer *out);
/* Loads the top-level fields and their pages' headers into the processor's cache. It proceeds level by level, so that
 * the cache misses overlap. */
void gs_pages_prefetch(const struct gs_dot_map *root);
/* Returns true if the packed fields number their origins exactly as `origins` does, so that their bytes can be copied
 * into an encoding that uses `origins`. Returns false for NULL. */
bool gs_packing_has_origins(const struct gs_packing *packing, const struct gs_origins *origins);

/* Decodes the map's packed fields whose names are from `first` through `last`, or from `first` on if `last` is NULL.
 * The map must have packed fields. A failure sets gs_packer.error. */
void gs_pages_unpack(const struct gs_dot_map *map, struct gs_slice first, const struct gs_slice *last);
/* Packs fields of the map and its nested maps: stores them as bytes to save memory. It skips fields with conflicts,
 * rights or metadata that compaction could remove. If memory runs out, it packs fewer fields. */
void gs_pages_pack(struct gs_dot_map *map, struct gs_packing *packing);
/* Adds copies of the fields of `source` to `map`, and packs them as gs_pages_pack would. `map` must have no pages and
 * none of these names. Returns 0, or GS_ENOMEM after adding only some. */
int gs_pages_pack_copy(struct gs_dot_map *map, const struct gs_dot_map *source, struct gs_packing *packing);
/* Returns an unpacked field to its vacant slot, if it still exists and can be packed. No page is rebuilt. */
void gs_pages_refill(struct gs_dot_map *map, struct gs_slot slot);

/* Returns true if any field of the aggregate is packed, that is, stored as bytes to save memory. */
bool gs_aggregate_is_packed(const struct gs_aggregate *aggregate);
/* Adds the aggregate to the packer without queuing it. Returns 0 or GS_ENOMEM. */
int gs_packing_open(struct gs_packer *packer, struct gs_aggregate *aggregate, void *owner);
/* Makes the pages' numbering of origins that of the aggregate's encoding. Returns 0 or an error. */
int gs_packing_update_origins(struct gs_packing *packing);
/* Queues the aggregate for packing if its memory use has grown enough since it was last packed. */
void gs_packing_review(struct gs_packing *packing);
/* Removes the aggregate from its gs_packer, if it has one, and frees its gs_packing. The aggregate must have no packed
 * fields left. */
void gs_packing_close(struct gs_aggregate *aggregate);

#endif

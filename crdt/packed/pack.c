/* Moves settled fields into pages. A map's new pages are complete before anything is freed, so a failed allocation
 * leaves the map as it was. */
#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/packed/pages.h"

#include <globalstate/packer.h>

#include <string.h>

enum {
    MAP_FIELDS_MIN = 8,     /* a smaller map gets no pages */
    NESTED_FIELDS_MAX = 16, /* a larger map gets pages of its own, because a slot is unpacked as a whole */
    SLOT_ENTRIES_MAX = 24,
    PAGE_SLOTS_MIN = 8 /* fewer are merged with the next page */
};

/* The contents of a future slot. */
struct record {
    struct gs_slice bytes[GS_PAGE_FORMATS];
    struct gs_field *field; /* NULL if the bytes are from an old page */
};

struct records {
    struct record *list;
    uint32_t count, capacity;
};

struct page_list {
    struct gs_page **list;
    uint32_t count, capacity;
};

/* The work on one map. The lists are in `arena`. */
struct rebuild {
    struct gs_packing *packing;
    struct gs_memory *memory; /* the aggregate's */
    struct gs_arena arena;
    struct gs_buffer scratch;
    struct gs_template base;
    struct records fresh;   /* the fields to pack */
    struct records pending; /* the slots of the next pages */
    struct page_list pages; /* the result */
    struct page_list created, replaced;
    uint32_t merged; /* how many of `fresh` have become pending */
    int error;
};

static void push_record(struct rebuild *rebuild, struct records *records, struct record record) {
    if (gs_arena_grow(&rebuild->arena, &records->list, records->count, &records->capacity, GS_PAGE_SLOTS_MAX,
                      sizeof(record)) != 0) {
        rebuild->error = GS_ENOMEM;
        return;
    }
    records->list[records->count++] = record;
}

static bool push_page(struct rebuild *rebuild, struct page_list *pages, struct gs_page *page) {
    if (gs_arena_grow(&rebuild->arena, &pages->list, pages->count, &pages->capacity, 8, sizeof(struct gs_page *)) !=
        0) {
        rebuild->error = GS_ENOMEM;
        return false;
    }
    pages->list[pages->count++] = page;
    return true;
}

static bool share_name(const struct gs_field *a, const struct gs_field *b) {
    return a && b && gs_slice_compare(gs_field_name(a), gs_field_name(b)) == 0;
}

static int is_outside_context(void *context, const gs_origin *origin) {
    return gs_context_seq(context, origin) == 0;
}

/* An encoding lists the origins of the context anyway, so it need not search a packed field for others. */
static bool is_settled(const struct gs_field *field, struct gs_context *context) {
    const struct gs_type_ops *ops = gs_field_ops(field);
    if (field->type != GS_TYPE_MAP) {
        return ops->is_settled && ops->is_settled(&field->store) &&
               (!ops->visit_origins ||
                ops->visit_origins(&field->store, GS_ENCODE_FULL, is_outside_context, context) == 0);
    }
    const struct gs_dot_map *map = field->store.map;
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    bool settled = !map->pages && gs_dot_map_count(map) <= NESTED_FIELDS_MAX;
    for (const struct gs_field *f = NULL, *before = NULL; settled && (f = gs_ordered_next(&cursor)); before = f) {
        settled = !share_name(before, f) && is_settled(f, context);
    }
    return settled;
}

/* Adds the field to `fresh`, if it can be packed. The expiry time cannot, because the JSON omits it. */
static bool select_field(struct rebuild *rebuild, struct gs_field *field) {
    struct gs_buffer *out = &rebuild->scratch;
    if (gs_expiry_is_name(gs_field_name(field)) || !is_settled(field, &rebuild->packing->aggregate->context) ||
        gs_field_add_entries(field, 0) > SLOT_ENTRIES_MAX) {
        return false;
    }
    out->length = 0;
    gs_field_encode(field,
                    &(struct gs_encoding){.origins = &rebuild->packing->origins, .form = GS_ENCODE_FULL, .out = out});
    size_t state_length = out->length;
    if (state_length > GS_SLOT_BYTES_MAX) {
        return false;
    }
    gs_map_write_member(gs_field_name(field), field, out);
    size_t json_length = out->length - state_length;
    bool fits = out->failed == 0 && json_length <= GS_SLOT_BYTES_MAX;
    const uint8_t *copy = fits ? gs_arena_copy(&rebuild->arena, out->bytes, out->length) : NULL;
    if (copy) {
        push_record(
            rebuild, &rebuild->fresh,
            (struct record){.bytes = {{copy, state_length}, {copy + state_length, json_length}}, .field = field});
    }
    return copy != NULL;
}

/* A map without pages takes its middle field as the template; the first ones tend to have unusually short numbers. */
static void compress_fresh(struct rebuild *rebuild, const struct gs_dot_map *map) {
    struct record *fresh = rebuild->fresh.list;
    struct gs_buffer *out = &rebuild->scratch;
    if (!fresh) {
        return;
    }
    rebuild->base = map->pages
                        ? map->pages->base
                        : gs_template_make(gs_page_after_name(fresh[rebuild->fresh.count / 2].bytes[GS_PAGE_STATE]));
    for (uint32_t i = 0; i < rebuild->fresh.count; i++) {
        struct gs_slice *state = &fresh[i].bytes[GS_PAGE_STATE];
        struct gs_slice rest = gs_page_after_name(*state);
        out->length = 0;
        gs_buffer_append(out, state->bytes, state->length - rest.length);
        gs_template_compress(&rebuild->base, rest, out);
        const uint8_t *copy = out->failed == 0 ? gs_arena_copy(&rebuild->arena, out->bytes, out->length) : NULL;
        if (!copy) {
            rebuild->error = GS_ENOMEM;
            return;
        }
        *state = gs_slice_make(copy, out->length);
    }
}

static void create_page(struct rebuild *rebuild, const struct record *records, uint32_t count) {
    size_t size = sizeof(struct gs_page) + count * sizeof(uint16_t[GS_PAGE_FORMATS]) + GS_TEMPLATE_PADDING;
    for (uint32_t i = 0; i < count; i++) {
        size += records[i].bytes[GS_PAGE_STATE].length + records[i].bytes[GS_PAGE_JSON].length;
    }
    struct gs_page *page = gs_memory_alloc(rebuild->memory, size);
    if (!page || !push_page(rebuild, &rebuild->created, page)) {
        gs_memory_free(rebuild->memory, page, size);
        rebuild->error = GS_ENOMEM;
        return;
    }
    *page = (struct gs_page){.count = count};
    uint8_t *to = (uint8_t *)(page->ends + count);
    for (int format = 0; format < GS_PAGE_FORMATS; format++) {
        const uint8_t *begin = to;
        for (uint32_t i = 0; i < count; i++) {
            memcpy(to, records[i].bytes[format].bytes, records[i].bytes[format].length);
            to += records[i].bytes[format].length;
            page->ends[i][format] = (uint16_t)(to - begin);
        }
    }
    push_page(rebuild, &rebuild->pages, page);
}

/* Divides the pending records evenly, so that one insertion into a full page does not leave a page with one slot. */
static void flush_pending(struct rebuild *rebuild) {
    const struct record *next = rebuild->pending.list;
    uint32_t left = rebuild->pending.count;
    for (uint32_t pages = (left + GS_PAGE_SLOTS_MAX - 1) / GS_PAGE_SLOTS_MAX; pages > 0; pages--) {
        uint32_t count = left / pages;
        create_page(rebuild, next, count);
        next += count;
        left -= count;
    }
    rebuild->pending.count = 0;
}

/* True if the next fresh field precedes the slot. A NULL page stands for the end of the map. */
static bool has_fresh_before(const struct rebuild *rebuild, const struct gs_page *page, uint32_t index) {
    return rebuild->merged < rebuild->fresh.count &&
           (!page ||
            gs_slice_compare(gs_field_name(rebuild->fresh.list[rebuild->merged].field), gs_page_name(page, index)) < 0);
}

static void merge_fresh_before(struct rebuild *rebuild, const struct gs_page *page, uint32_t index) {
    while (rebuild->fresh.list && has_fresh_before(rebuild, page, index)) {
        push_record(rebuild, &rebuild->pending, rebuild->fresh.list[rebuild->merged++]);
    }
}

static void merge_page(struct rebuild *rebuild, struct gs_page *page, const struct gs_page *next) {
    if (page->vacant == 0 && rebuild->pending.count == 0 && !has_fresh_before(rebuild, next, 0)) {
        push_page(rebuild, &rebuild->pages, page);
        return;
    }
    for (uint32_t i = 0; i < page->count; i++) {
        if (!gs_page_is_vacant(page, i)) {
            merge_fresh_before(rebuild, page, i);
            push_record(rebuild, &rebuild->pending,
                        (struct record){.bytes = {gs_page_bytes(page, GS_PAGE_STATE, i, i + 1),
                                                  gs_page_bytes(page, GS_PAGE_JSON, i, i + 1)}});
        }
    }
    merge_fresh_before(rebuild, next, 0);
    push_page(rebuild, &rebuild->replaced, page);
    if (rebuild->pending.count >= PAGE_SLOTS_MIN) {
        flush_pending(rebuild);
    }
}

/* Gives the map its new pages and frees the fields that are now in them. False if nothing has changed. */
static bool install(struct rebuild *rebuild, struct gs_dot_map *map) {
    if (rebuild->error != 0 || rebuild->pages.count == 0 || rebuild->created.count + rebuild->replaced.count == 0) {
        return false;
    }
    struct gs_pages *pages =
        gs_memory_resize(rebuild->memory, map->pages, map->pages ? gs_pages_size(map->pages->count) : 0,
                         gs_pages_size(rebuild->pages.count));
    if (!pages) {
        return false;
    }
    if (!map->pages) {
        *pages = (struct gs_pages){.packing = rebuild->packing, .base = rebuild->base};
    }
    map->pages = pages;
    pages->count = rebuild->pages.count;
    memcpy(pages->list, rebuild->pages.list, pages->count * sizeof(struct gs_page *));
    for (uint32_t i = rebuild->fresh.count; i-- > 0;) {
        struct gs_field *field = rebuild->fresh.list[i].field;
        uint32_t entries = (uint32_t)gs_field_add_entries(field, 0);
        pages->fields++;
        pages->entries += entries;
        rebuild->packing->entries += entries;
        gs_dot_map_detach(map, rebuild->memory, field);
        gs_field_free(field, rebuild->memory);
    }
    return true;
}

void gs_pages_pack(struct gs_dot_map *map, struct gs_packing *packing) {
    struct gs_memory temporary = gs_memory_like(&packing->aggregate->memory);
    struct rebuild rebuild = {.packing = packing,
                              .memory = &packing->aggregate->memory,
                              .arena = {.memory = &temporary},
                              .scratch = {.memory = &temporary}};
    bool gets_pages = packing->packer->is_eager || gs_dot_map_count(map) >= MAP_FIELDS_MIN;
    struct gs_ordered_cursor cursor = {.ordered = &map->fields};
    const struct gs_field *before = NULL;
    for (struct gs_field *field = gs_ordered_next(&cursor), *next = NULL; field; before = field, field = next) {
        next = gs_ordered_next(&cursor);
        bool is_alone = !share_name(before, field) && !share_name(field, next);
        if (!(gets_pages && is_alone && select_field(&rebuild, field)) && field->type == GS_TYPE_MAP) {
            gs_pages_pack(field->store.map, packing);
        }
    }
    compress_fresh(&rebuild, map);
    for (size_t i = 0; map->pages && i < map->pages->count; i++) {
        merge_page(&rebuild, map->pages->list[i], i + 1 < map->pages->count ? map->pages->list[i + 1] : NULL);
    }
    merge_fresh_before(&rebuild, NULL, 0);
    flush_pending(&rebuild);
    const struct page_list *unused = install(&rebuild, map) ? &rebuild.replaced : &rebuild.created;
    for (uint32_t i = 0; i < unused->count; i++) {
        gs_page_free(unused->list[i], rebuild.memory);
    }
    gs_buffer_close(&rebuild.scratch);
    gs_arena_close(&rebuild.arena);
}

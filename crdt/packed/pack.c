/* Moves settled fields into pages. A map's new pages are complete before anything is freed, so a failed allocation
 * leaves the map as it was. */
#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/packed/pages.h"
#include "crdt/packed/variant.h"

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
    struct gs_field *field;      /* NULL if the bytes are from an old page */
    uint32_t entries, sequences; /* of `field` */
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

/* If the field can be packed, describes it in `*ret_record`, whose bytes are in `out` and not yet compressed. The
 * expiry time cannot be packed, because the JSON omits it. */
static bool encode_record(struct gs_packing *packing, struct gs_field *field, struct gs_buffer *out,
                          struct record *ret_record) {
    if (gs_expiry_is_name(gs_field_name(field)) || !is_settled(field, &packing->aggregate->context)) {
        return false;
    }
    const uint64_t entries = gs_field_add_entries(field, 0);
    if (entries > SLOT_ENTRIES_MAX) {
        return false;
    }
    out->length = 0;
    gs_field_encode(field, &(struct gs_encoding){.origins = &packing->origins, .form = GS_ENCODE_FULL, .out = out});
    const size_t full_length = out->length;
    const uint32_t sequences = gs_field_count_sequences(field);
    if (sequences > 0 && full_length <= GS_SLOT_BYTES_MAX) {
        gs_field_encode(field,
                        &(struct gs_encoding){.origins = &packing->origins, .form = GS_ENCODE_CANONICAL, .out = out});
        gs_variant_merge(out, full_length);
    }
    const size_t state_length = out->length;
    if (state_length > GS_SLOT_BYTES_MAX) {
        return false;
    }
    const struct gs_text *text = gs_texts_find(&packing->texts, field);
    if (text) {
        gs_buffer_append(out, text->bytes, text->length);
    } else {
        gs_map_write_member(gs_field_name(field), field, out);
    }
    const size_t json_length = out->length - state_length;
    if (out->failed != 0 || json_length > GS_SLOT_BYTES_MAX) {
        return false;
    }
    *ret_record = (struct record){.bytes = {{out->bytes, state_length}, {out->bytes + state_length, json_length}},
                                  .field = field,
                                  .entries = (uint32_t)entries,
                                  .sequences = sequences};
    return true;
}

/* Adds the field to `fresh`, if it can be packed. */
static bool select_field(struct rebuild *rebuild, struct gs_field *field) {
    struct gs_buffer *out = &rebuild->scratch;
    struct record record;
    const uint8_t *copy = encode_record(rebuild->packing, field, out, &record)
                              ? gs_arena_copy(&rebuild->arena, out->bytes, out->length)
                              : NULL;
    if (copy) {
        record.bytes[GS_PAGE_STATE].bytes = copy;
        record.bytes[GS_PAGE_JSON].bytes = copy + record.bytes[GS_PAGE_STATE].length;
        push_record(rebuild, &rebuild->fresh, record);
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
    struct gs_page *page = gs_page_new(count, size, rebuild->memory);
    if (!page) {
        rebuild->error = GS_ENOMEM;
        return;
    }
    if (!push_page(rebuild, &rebuild->created, page)) {
        gs_page_free(page, rebuild->memory);
        return;
    }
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

static void count_packed(struct gs_pages *pages, const struct record *record) {
    pages->fields++;
    pages->entries += record->entries;
    pages->packing->entries += record->entries;
    pages->sequences += record->sequences;
    pages->packing->sequences += record->sequences;
}

/* Gives the map its new pages. False if nothing has changed. */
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
    for (uint32_t i = 0; i < rebuild->fresh.count; i++) {
        count_packed(pages, &rebuild->fresh.list[i]);
    }
    return true;
}

static void free_fresh(const struct rebuild *rebuild, struct gs_dot_map *map) {
    const bool takes_all = rebuild->fresh.count == gs_ordered_count(&map->fields);
    if (takes_all) {
        gs_ordered_close(&map->fields, rebuild->memory);
    }
    for (uint32_t i = rebuild->fresh.count; i-- > 0;) {
        if (!takes_all) {
            gs_dot_map_detach(map, rebuild->memory, rebuild->fresh.list[i].field);
        }
        gs_field_free(rebuild->fresh.list[i].field, rebuild->memory);
    }
}

static void *refuse_resize(void *context, void *pointer, size_t size) {
    (void)context;
    (void)pointer;
    (void)size;
    return NULL;
}

static bool has_context_origins(const struct gs_packing *packing) {
    const struct gs_context *context = &packing->aggregate->context;
    bool has = context->count == packing->origins.count;
    for (uint32_t i = 0; has && i < context->count; i++) {
        has = gs_origin_equal(&context->entries[i].origin, &packing->origins.list[i]);
    }
    return has;
}

void gs_pages_refill(struct gs_dot_map *map, struct gs_slot slot) {
    struct gs_pages *pages = map->pages;
    struct gs_memory *memory = &pages->packing->aggregate->memory;
    struct gs_ordered_cursor cursor = gs_dot_map_seek(map, gs_page_name(pages->list[slot.page], slot.index), 0);
    struct gs_field *field = gs_ordered_next(&cursor);
    uint8_t encoded[2 * GS_SLOT_BYTES_MAX];
    uint8_t compressed[2 * GS_SLOT_BYTES_MAX];
    struct gs_memory fixed = {.resize = refuse_resize};
    struct gs_buffer out = {.memory = &fixed, .bytes = encoded, .capacity = sizeof encoded};
    struct record record;
    if (!field || gs_slice_compare(gs_field_name(field), gs_page_name(pages->list[slot.page], slot.index)) != 0 ||
        share_name(field, gs_ordered_next(&cursor)) || !has_context_origins(pages->packing) ||
        !encode_record(pages->packing, field, &out, &record)) {
        return;
    }
    const struct gs_slice rest = gs_page_after_name(record.bytes[GS_PAGE_STATE]);
    out = (struct gs_buffer){.memory = &fixed, .bytes = compressed, .capacity = sizeof compressed};
    gs_buffer_append(&out, encoded, (size_t)(rest.bytes - encoded));
    gs_template_compress(&pages->base, rest, &out);
    record.bytes[GS_PAGE_STATE] = gs_slice_make(compressed, out.length);
    if (gs_page_fill(&pages->list[slot.page], slot.index, record.bytes, memory)) {
        count_packed(pages, &record);
        gs_dot_map_detach(map, memory, field);
        gs_field_free(field, memory);
    }
}

static int rebuild_map(struct gs_dot_map *map, const struct gs_dot_map *source, struct gs_packing *packing);

/* Copies a field of `source` that stays unpacked, unless `source` is the map itself, and packs the fields below it. */
static int keep_field(struct gs_dot_map *map, const struct gs_dot_map *source, struct gs_field *field,
                      struct gs_packing *packing) {
    static const struct gs_context nothing;
    const struct gs_joining joining = {.memory = &packing->aggregate->memory, .mine = &nothing, .theirs = &nothing};
    if (source == map) {
        return field->type == GS_TYPE_MAP ? rebuild_map(field->store.map, field->store.map, packing) : 0;
    }
    struct gs_field *copy = gs_dot_map_obtain(map, joining.memory, gs_field_name(field), field->type);
    if (!copy || field->type != GS_TYPE_MAP) {
        return copy ? gs_field_join_with(copy, field, &joining) : GS_ENOMEM;
    }
    int error = gs_dot_set_join(&copy->store.map->presence, &field->store.map->presence, &joining);
    return error != 0 ? error : rebuild_map(copy->store.map, field->store.map, packing);
}

/* Returns GS_ENOMEM only if a field of another `source` is missing from the map. */
static int rebuild_map(struct gs_dot_map *map, const struct gs_dot_map *source, struct gs_packing *packing) {
    struct gs_ordered_cursor cursor = {.ordered = &source->fields};
    const bool gets_pages = packing->packer->is_eager || gs_dot_map_count(source) >= MAP_FIELDS_MIN;
    int error = 0;
    if (!gets_pages && !map->pages) {
        for (struct gs_field *field = NULL; error == 0 && (field = gs_ordered_next(&cursor));) {
            error = keep_field(map, source, field, packing);
        }
        return error;
    }
    struct gs_memory temporary = gs_memory_like(&packing->aggregate->memory);
    struct rebuild rebuild = {.packing = packing,
                              .memory = &packing->aggregate->memory,
                              .arena = {.memory = &temporary},
                              .scratch = {.memory = &temporary}};
    const struct gs_field *before = NULL;
    for (struct gs_field *field = gs_ordered_next(&cursor), *next = NULL; field && error == 0;
         before = field, field = next) {
        next = gs_ordered_next(&cursor);
        bool is_alone = !share_name(before, field) && !share_name(field, next);
        error = gets_pages && is_alone && select_field(&rebuild, field) ? 0 : keep_field(map, source, field, packing);
    }
    compress_fresh(&rebuild, map);
    for (size_t i = 0; map->pages && i < map->pages->count; i++) {
        merge_page(&rebuild, map->pages->list[i], i + 1 < map->pages->count ? map->pages->list[i + 1] : NULL);
    }
    merge_fresh_before(&rebuild, NULL, 0);
    flush_pending(&rebuild);
    const bool is_installed = install(&rebuild, map);
    const struct page_list *unused = is_installed ? &rebuild.replaced : &rebuild.created;
    for (uint32_t i = 0; i < unused->count; i++) {
        gs_page_free(unused->list[i], rebuild.memory);
    }
    if (source == map && is_installed) {
        free_fresh(&rebuild, map);
    } else if (source != map && !is_installed && (rebuild.fresh.count > 0 || rebuild.error != 0)) {
        error = GS_ENOMEM;
    }
    gs_buffer_close(&rebuild.scratch);
    gs_arena_close(&rebuild.arena);
    return error;
}

void gs_pages_pack(struct gs_dot_map *map, struct gs_packing *packing) {
    (void)rebuild_map(map, map, packing);
}

int gs_pages_pack_copy(struct gs_dot_map *map, const struct gs_dot_map *source, struct gs_packing *packing) {
    return rebuild_map(map, source, packing);
}

/* Decodes packed fields into their map. Their slots stay, as vacant ones, until the page is rebuilt. */
#include "crdt/aggregate/impl.h"
#include "crdt/dots/root.h"
#include "crdt/packed/pages.h"

#include <globalstate/packer.h>

static int unpack_slot(struct gs_dot_map *map, struct gs_slot slot) {
    struct gs_packing *packing = map->pages->packing;
    uint8_t bytes[GS_SLOT_ROOM];
    struct gs_reader reader;
    struct gs_decoding decoding = {.reader = &reader,
                                   .memory = &packing->aggregate->memory,
                                   .origins = packing->origins.list,
                                   .origin_count = packing->origins.count,
                                   .context = &packing->aggregate->context};
    gs_reader_init(&reader, bytes, gs_pages_expand(map->pages, slot, GS_ENCODE_FULL, bytes));
    struct gs_field *field = gs_field_decode(&decoding, NULL);
    if (!field) {
        return reader.error;
    }
    if (gs_dot_map_attach(map, decoding.memory, field) != 0) {
        gs_field_free(field, decoding.memory);
        return GS_ENOMEM;
    }
    uint32_t entries = (uint32_t)gs_field_add_entries(field, 0);
    uint32_t sequences = map->pages->sequences > 0 ? gs_field_count_sequences(field) : 0;
    map->pages->list[slot.page]->vacant |= UINT32_C(1) << slot.index;
    map->pages->fields--;
    map->pages->entries -= entries;
    packing->entries -= entries;
    map->pages->sequences -= sequences;
    packing->sequences -= sequences;
    /* The next write probably needs the same top-level fields, but other members of a collection. */
    if (map != &packing->aggregate->root && packing->vacancy_count < GS_VACANCIES_MAX) {
        packing->vacancies[packing->vacancy_count++] = (struct gs_vacancy){.map = map, .slot = slot};
    }
    return 0;
}

void gs_pages_unpack(const struct gs_dot_map *map, struct gs_slice first, const struct gs_slice *last) {
    struct gs_dot_map *own = (struct gs_dot_map *)map; /* its value does not change */
    struct gs_pages *pages = own->pages;
    struct gs_packing *packing = pages->packing;
    int *error = &packing->packer->error;
    if (last && gs_expiry_is_name(first) && gs_expiry_is_name(*last)) {
        return; /* Every write looks for this name, which is never packed. */
    }
    for (struct gs_slot at = gs_pages_seek(pages, first); at.page < pages->count && *error == 0;) {
        const struct gs_page *page = pages->list[at.page];
        if (last && gs_slice_compare(gs_page_name(page, at.index), *last) > 0) {
            break;
        }
        if (!gs_page_is_vacant(page, at.index)) {
            *error = unpack_slot(own, at);
        }
        if (++at.index == page->count) {
            at = (struct gs_slot){.page = at.page + 1};
        }
    }
    if (pages->fields == 0) {
        gs_pages_close(own, &packing->aggregate->memory);
    }
    gs_packing_review(packing);
}

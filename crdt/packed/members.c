#include "crdt/packed/members.h"

#include "crdt/dots/root.h"

#include <string.h>

static void advance_field(struct gs_map_members *members) {
    do {
        members->next_field = gs_dot_map_next_unpacked_shown(members->map, members->next_field);
    } while (members->is_root && members->next_field && gs_expiry_is_name(gs_field_name(members->next_field)));
}

struct gs_map_members gs_map_members_begin(const struct gs_dot_map *map, bool is_root) {
    struct gs_map_members members = {.map = map, .is_root = is_root};
    advance_field(&members);
    return members;
}

void gs_map_members_seek(struct gs_map_members *members, struct gs_slice name) {
    struct gs_ordered_cursor cursor = gs_dot_map_seek(members->map, name, 0);
    const struct gs_field *field = gs_ordered_next(&cursor);
    while (field && (!gs_field_is_alive(field) || (members->is_root && gs_expiry_is_name(gs_field_name(field))))) {
        field = gs_ordered_next(&cursor);
    }
    members->next_field = field;
    members->next_slot = members->map->pages ? gs_pages_seek(members->map->pages, name) : (struct gs_slot){0};
}

/* Moves `*slot` to the next slot that has a field, and returns its page; NULL at the end. */
static const struct gs_page *skip_vacant(const struct gs_pages *pages, struct gs_slot *slot) {
    for (; pages && slot->page < pages->count; *slot = (struct gs_slot){.page = slot->page + 1}) {
        for (const struct gs_page *page = pages->list[slot->page]; slot->index < page->count; slot->index++) {
            if (!gs_page_is_vacant(page, slot->index)) {
                return page;
            }
        }
    }
    return NULL;
}

/* The value in ,"name":value. */
static struct gs_slice value_of(struct gs_slice member) {
    size_t at = 2;
    while (member.bytes[at] != '"') {
        at += member.bytes[at] == '\\' ? 2 : 1;
    }
    return gs_slice_make(member.bytes + at + 2, member.length - at - 2);
}

bool gs_map_members_next(struct gs_map_members *members) {
    const struct gs_page *page = skip_vacant(members->map->pages, &members->next_slot);
    const struct gs_field *field = members->next_field;
    if (page) {
        uint32_t index = members->next_slot.index;
        members->name = gs_page_name(page, index);
        if (!field || gs_slice_compare(members->name, gs_field_name(field)) < 0) {
            members->field = NULL;
            members->json = value_of(gs_page_bytes(page, GS_PAGE_JSON, index, index + 1));
            members->next_slot.index++;
            return true;
        }
    }
    if (field) {
        members->name = gs_field_name(field);
        members->field = field;
        advance_field(members);
    }
    return field != NULL;
}

const struct gs_field *gs_map_members_unpack(const struct gs_map_members *members) {
    uint8_t name[GS_SLOT_BYTES_MAX]; /* the pages are freed with their last field */
    if (members->field) {
        return members->field;
    }
    memcpy(name, members->name.bytes, members->name.length);
    return gs_dot_map_shown(members->map, gs_slice_make(name, members->name.length));
}

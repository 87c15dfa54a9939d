/* Iterates over the visible members of a map in name order, without decoding those that are packed (stored as
 * bytes). */
#ifndef GS_CRDT_PACKED_MEMBERS_H
#define GS_CRDT_PACKED_MEMBERS_H

#include "crdt/packed/pages.h"

/* An iterator over a map's visible members. While it is in use, the map must not change, and members that it has not
 * reached must not be unpacked (decoded from their stored bytes). */
struct gs_map_members {
    struct gs_slice name;
    const struct gs_field *field; /* NULL if the member is packed */
    struct gs_slice json;         /* the value of a packed member */

    const struct gs_dot_map *map;
    const struct gs_field *next_field;
    struct gs_slot next_slot;
    bool is_root; /* True for an aggregate's root map, whose hidden expiry field the iterator skips. */
};

/* Returns an iterator that is positioned before the first member. */
struct gs_map_members gs_map_members_begin(const struct gs_dot_map *map, bool is_root);
/* Advances a new iterator past the members before `name`, by binary search. It then has no current member. */
void gs_map_members_seek(struct gs_map_members *members, struct gs_slice name);
/* Advances to the map's next member. Returns false at the end. */
bool gs_map_members_next(struct gs_map_members *members);
/* Returns the current member's field, and first decodes it if it is packed (stored as bytes). If decoding fails,
 * returns NULL and sets gs_packer.error. Invalidates members->name and members->json. */
const struct gs_field *gs_map_members_unpack(const struct gs_map_members *members);

#endif

/* Iterates over the names that a map shows, in order, without unpacking them. */
#ifndef GS_CRDT_PACKED_MEMBERS_H
#define GS_CRDT_PACKED_MEMBERS_H

#include "crdt/packed/pages.h"

/* During the iteration, the map must not change, and no later member may be unpacked. */
struct gs_map_members {
    struct gs_slice name;
    const struct gs_field *field; /* NULL if the member is packed */
    struct gs_slice json;         /* the value of a packed member */

    const struct gs_dot_map *map;
    const struct gs_field *next_field;
    struct gs_slot next_slot;
    bool is_root; /* the expiry time is skipped */
};

/* Returns an iterator that is positioned before the first member. */
struct gs_map_members gs_map_members_begin(const struct gs_dot_map *map, bool is_root);
/* False at the end. */
bool gs_map_members_next(struct gs_map_members *members);
/* The field of the current member; NULL if it cannot be unpacked (gs_packer.error). Invalidates `name` and `json`. */
const struct gs_field *gs_map_members_unpack(const struct gs_map_members *members);

#endif

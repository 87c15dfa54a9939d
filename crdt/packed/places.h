/* Converts between the names of a map's visible members and their 0-based positions in name order.
 *
 * A search adds up one count for each page and for each chunk of unpacked fields, and unpacks nothing. A chunk's count
 * is cached in its `tally`, which is valid while the map has a `shown_count`. These functions write both, so no other
 * thread may use the map. With `is_root`, they skip the hidden expiry field. */
#ifndef GS_CRDT_PACKED_PLACES_H
#define GS_CRDT_PACKED_PLACES_H

#include "crdt/packed/members.h"

uint32_t gs_map_places_count(struct gs_dot_map *map, bool is_root);
/* Returns the number of members before `name`, which need not exist. */
uint32_t gs_map_places_before(struct gs_dot_map *map, bool is_root, struct gs_slice name);
/* Returns an iterator whose next member is the one at `place`, which must not exceed the number of members. */
struct gs_map_members gs_map_places_seek(struct gs_dot_map *map, bool is_root, uint32_t place);

#endif

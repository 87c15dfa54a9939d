/* The root map of an aggregate. It has one reserved, hidden name, which holds the expiry time and the timers. */
#ifndef GS_CRDT_ROOT_H
#define GS_CRDT_ROOT_H

#include "crdt/dots/dot_map.h"

#include <globalstate/expiry.h>

/* True for GS_EXPIRY_NAME, which is reserved in the root. */
bool gs_expiry_is_name(struct gs_slice name);
/* True if `path` leads to the expiry time or to a timer. */
bool gs_expiry_is_at(const struct gs_path *path);
/* The error message for a client that uses the reserved name. */
extern const char gs_expiry_reserved[];
/* The path of the expiry time. */
extern const struct gs_path gs_expiry_path;
/* Returns the map of timers (globalstate/timers.h), or NULL if it is empty. */
const struct gs_dot_map *gs_root_timers(const struct gs_dot_map *root);

/* gs_root_next_shown returns the visible top-level field after `field` (the first if `field` is NULL), or NULL.
 * gs_root_is_alive returns true if the aggregate exists. Both ignore the hidden field that stores the expiry time. */
struct gs_field *gs_root_next_shown(const struct gs_dot_map *root, const struct gs_field *field);
bool gs_root_is_alive(const struct gs_dot_map *root);
/* Returns the next visible field of a map that is `depth` levels below the root. */
static inline struct gs_field *gs_level_next_shown(const struct gs_dot_map *map, const struct gs_field *field,
                                                   uint32_t depth) {
    return depth == 0 ? gs_root_next_shown(map, field) : gs_dot_map_next_shown(map, field);
}

#endif

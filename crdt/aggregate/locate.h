/* What a path names in a state, for conditions: a field, a score on a leaderboard, or a part of what a list or a
 * register shows. The cost is that of the path and of one register or list element, never that of a collection. */
#ifndef GS_CRDT_LOCATE_H
#define GS_CRDT_LOCATE_H

#include "crdt/types/type.h"

struct gs_located {
    enum {
        GS_LOCATED_ABSENT,       /* nothing is there, and something could be */
        GS_LOCATED_FIELD,        /* `field` */
        GS_LOCATED_VALUE,        /* `value` */
        GS_LOCATED_BELOW_SCALAR, /* the path leads through a single value: `reason` */
        GS_LOCATED_UNKNOWN       /* the path has no defined meaning: `reason` */
    } kind;
    const struct gs_field *field; /* borrowed from the state */
    struct gs_slice value;        /* canonical; borrowed from the state or from the buffer */
    const char *reason;           /* static; continues "the path" */
};

/* Follows a path of one name or more. `buffer` is the caller's and empty; if it fails, the result means nothing. */
struct gs_located gs_locate(const struct gs_dot_map *root, const struct gs_path *path, struct gs_buffer *buffer);

#endif

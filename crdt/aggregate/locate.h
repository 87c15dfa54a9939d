/* Resolves the path of a condition to a field, a leaderboard score, or a value inside a list or register. It reads the
 * path and at most one register or list element, never a whole collection. */
#ifndef GS_CRDT_LOCATE_H
#define GS_CRDT_LOCATE_H

#include "crdt/types/type.h"

struct gs_located {
    enum {
        GS_LOCATED_ABSENT,       /* The path is valid, but nothing exists there. */
        GS_LOCATED_FIELD,        /* The result is in `field`. */
        GS_LOCATED_VALUE,        /* The result is in `value`. */
        GS_LOCATED_BELOW_SCALAR, /* the path leads through a single value: `reason` */
        GS_LOCATED_UNKNOWN       /* the path has no defined meaning: `reason` */
    } kind;
    const struct gs_field *field; /* borrowed from the state */
    struct gs_slice value;        /* canonical; borrowed from the state or from the buffer */
    const char *reason;           /* Static text that completes a sentence starting with "the path". */
};

/* Resolves a nonempty path. The caller supplies an empty `buffer`; if the buffer fails, the result is invalid. */
struct gs_located gs_locate(const struct gs_dot_map *root, const struct gs_path *path, struct gs_buffer *buffer);

#endif

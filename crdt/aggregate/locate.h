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
        GS_LOCATED_BELOW_SCALAR, /* The path continues below a scalar value. `reason` has the error text. */
        GS_LOCATED_UNKNOWN       /* The path has no defined meaning. `reason` says why. */
    } kind;
    const struct gs_field *field; /* borrowed from the state */
    /* The value in canonical encoding, borrowed from the aggregate or from the buffer passed to gs_locate. */
    struct gs_slice value;
    size_t searched_bytes; /* the size of the value in which the path has continued */
    const char *reason;    /* Static text that completes a sentence starting with "the path". */
};

/* Finds the field or value at a nonempty `path` below `root`. The result may point into `buffer`, which must be empty
 * at the call. If buffer->failed is set afterward, the result is invalid. */
struct gs_located gs_locate(const struct gs_dot_map *root, const struct gs_path *path, struct gs_buffer *buffer);

#endif

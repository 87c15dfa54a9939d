/* Parses the request target into path segments and query parameters, with strict percent-decoding (RFC 3986). In the
 * query, "+" is a space, as in HTML forms and most client libraries.
 *
 * The parser rejects "%" without two hex digits, "%00", non-ASCII bytes, and the segments "." and "..". It does not
 * normalize them, because the node must act on the same target that a proxy has seen. */
#ifndef GS_NODE_SERVICE_TARGET_H
#define GS_NODE_SERVICE_TARGET_H

#include "node/service/request/fault.h"

#include <globalstate/memory.h>

enum { GS_SEGMENTS_MAX = 8, GS_PARAMETERS_MAX = 16 };

struct gs_parameter {
    struct gs_slice name;
    struct gs_slice value;
};

struct gs_target {
    uint32_t segment_count;
    struct gs_slice segments[GS_SEGMENTS_MAX]; /* "/state/player/p1": "state", "player", "p1" */
    uint32_t parameter_count;
    struct gs_parameter parameters[GS_PARAMETERS_MAX];
};

/* Splits and percent-decodes a request's path and query into `arena`. `path` begins with "/"; `query` may be NULL.
 * Returns 0, GS_EREQUEST if they are malformed, or GS_EROUTE if the path has more segments than any route. */
int gs_target_parse(const char *path, const char *query, struct gs_arena *arena, struct gs_target *ret_target,
                    struct gs_fault *fault);

/* The value of a parameter, or {NULL, 0}. */
struct gs_slice gs_target_parameter(const struct gs_target *target, const char *name);

#endif

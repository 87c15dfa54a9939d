/* The names "." and "..". They are valid in the log, but HTTP clients and proxies remove them from a URL's path (RFC
 * 3986 section 5.2.4), so nothing new may be given such a name. Aggregates that earlier versions created remain
 * writable. */
#ifndef GS_NODE_CORE_WRITE_DOT_NAMES_H
#define GS_NODE_CORE_WRITE_DOT_NAMES_H

#include <globalstate/memory.h>

#define GS_DOT_NAME_REASON "\".\" and \"..\" cannot be used as names, because a URL cannot contain them"

static inline bool gs_is_dot_name(struct gs_slice name) {
    return gs_slice_is(name, ".") || gs_slice_is(name, "..");
}

#endif

/* Views: immutable, reference-counted pictures of one aggregate, as request threads answer with them.
 *
 * A view is rendered by the core's thread, is published only when everything it shows is stored, and never changes. Any
 * thread may hold references. */
#ifndef GS_NODE_MODEL_VIEW_H
#define GS_NODE_MODEL_VIEW_H

#include "node/model/readers.h"

#include <globalstate/delta.h>

#include <stdatomic.h>
#include <stdbool.h>

enum { GS_ETAG_SIZE = 35 }; /* '"' + 32 hex digits + '"' + NUL */

/* The offsets of a document's members that only servers may see. Both are 0 if they were not recorded. */
struct gs_servers_part {
    size_t begin, end;
};

struct gs_view {
    uint64_t version;
    uint64_t expires_ms;  /* since 1970: from then on the core has to be asked again; 0: it does not expire */
    uint64_t aliases;     /* gs_document_aliases: 0 if the document shows no field under a second name */
    struct gs_slice tag;  /* the ETag as clients get it (gs_document_tag); a NUL follows it */
    struct gs_slice key;  /* "type/id" */
    struct gs_slice json; /* the `state` document of the API; empty if nobody wanted it */
    /* Owned. NULL: only the core can authorize a player. That is so if the type has no `read` rules, if the readers are
     * many and the type is not volatile, and in a part, an earlier state or a view without its document. */
    struct gs_readers *readers;
    struct gs_servers_part servers_part; /* in `json` */
    atomic_uint references;
    bool exists;             /* false: nothing visible (never written, deleted, or expired) */
    bool is_expired;         /* expired, and not deleted yet: the core has to be asked each time */
    bool is_volatile;        /* of a type that lives in memory alone: there is no past of it */
    bool is_part;            /* it must not be cached: it has only some fields, or is a violation record */
    char etag[GS_ETAG_SIZE]; /* names the exact causal context: equal everywhere at equal clocks; quotes included */
};

/* Fields that a reader wants, as they are named to clients; `count` 0: all, except for if_small.h. Of a large
 * aggregate a view has these alone, of a small one all. Borrowed. */
struct gs_view_fields {
    const struct gs_path *paths;
    uint32_t count;
};

enum { GS_VIEW_LARGE = 64 * 1024 /* bytes of a document that is better written in part */ };

/* A view with one reference and copies of the slices. */
struct gs_view *gs_view_new(struct gs_slice key, struct gs_slice json, struct gs_slice tag);
struct gs_view *gs_view_retain(struct gs_view *view);
/* NULL is allowed. */
void gs_view_release(struct gs_view *view);
/* The bytes that the view holds beside its tag, for memory budgets. */
size_t gs_view_size(const struct gs_view *view);
/* The id in the view's key. */
struct gs_slice gs_view_id(const struct gs_view *view);

#endif

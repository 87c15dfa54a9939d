/* The `state` document of the API, and the ETag that names it: of a live aggregate and of a rebuilt one alike.
 *
 * Pure: names of origins come from whoever knows them. */
#ifndef GS_NODE_MODEL_RENDER_DOCUMENT_H
#define GS_NODE_MODEL_RENDER_DOCUMENT_H

#include "node/model/view.h"

#include <globalstate/aggregate.h>

enum { GS_TAG_ORIGINS_MAX = 128 };

/* Appends the name of an origin as the API prints it. */
struct gs_namer {
    void (*write)(const void *context, const gs_origin *origin, struct gs_buffer *out);
    const void *context; /* borrowed */
};

/* All of it borrowed. */
struct gs_document {
    struct gs_slice type;
    struct gs_slice id;
    uint64_t version;
    gs_hlc updated;
    const char *region; /* that shows it */
    const char *home;   /* the region that decides about it; NULL: none does */
    const struct gs_aggregate *aggregate;
    const struct gs_aggregate *shown; /* whose fields the document has: gs_aggregate_pick; NULL: the aggregate's */
    const struct gs_schema *schema;   /* whose aliases are shown; NULL: none */
    bool is_expired;                  /* it is shown as deleted, without its expiry time */
    bool is_volatile;                 /* in no log: its vector is empty, and rights are not anybody's */
    struct gs_servers_part *ret_servers_part; /* receives offsets in the output, unless it is NULL */
};

/* Appends the whole object. */
void gs_document_write(const struct gs_document *document, struct gs_namer namer, struct gs_buffer *out);
/* The same without the closing brace: the caller adds members and closes it. */
void gs_document_write_open(const struct gs_document *document, struct gs_namer namer, struct gs_buffer *out);
/* Appends {"eu-west":12,…} of a causal context. */
void gs_document_write_vector(const struct gs_context *context, struct gs_namer namer, struct gs_buffer *out);
/* The causal context names the state exactly: equal contexts, equal states (G2). `key` is "type/id". */
void gs_document_etag(struct gs_slice key, const struct gs_context *context, char ret_etag[GS_ETAG_SIZE]);
/* A hash of the additional names under which the document shows renamed fields; 0 if there are none. `schema` may be
 * NULL. */
uint64_t gs_document_aliases(const struct gs_schema *schema, const struct gs_aggregate *aggregate);
/* Appends the ETag that clients get: the name `etag`, a dot, and the context as a causal token has it
 * (node/runtime/gateway/causal_gate.h), quotes included. So every region can tell what its reader had seen. A NULL
 * context, and one of more than GS_TAG_ORIGINS_MAX origins, is left out.
 *
 * A rename changes the document but not the state, so it must fail If-None-Match and pass If-Match and Base-Version.
 * Therefore `aliases`, unless 0, go into the token, as a last origin without events. */
void gs_document_tag(const char *etag, const struct gs_context *context, uint64_t aliases, struct gs_buffer *out);

#endif

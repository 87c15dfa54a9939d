/* `?fields=/name,/bag/iron` limits the states in a response to the listed fields.
 *
 * For each route that declares the parameter, the router parses it before the handler runs, so that an invalid value
 * rejects a write before it is applied. The router filters the response afterward. A state document retains its other
 * members, except the conflicts and rights of unlisted fields. Its ETag is that of the whole aggregate. Handlers pass
 * `request->fields` to the core, which then renders only those fields of a large aggregate. */
#ifndef GS_NODE_SERVICE_FIELDS_H
#define GS_NODE_SERVICE_FIELDS_H

#include "node/service/context.h"

#include <globalstate/delta.h>

enum { GS_FIELDS_MAX = 100 };

/* A field's pointer and path segments, encoded as the JSON strings that appear in documents. */
struct gs_shown_field {
    struct gs_slice pointer;
    uint32_t depth;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

/* Parses a JSON Pointer into the arena. "" means the whole state. Returns the errors of gs_path_parse. */
int gs_field_parse(struct gs_slice text, struct gs_arena *arena, struct gs_shown_field *ret_field);

/* The fields that a client has selected. Zero-initialize this struct. All of its data is in the request's arena. */
struct gs_fields {
    uint32_t count; /* 0 selects all fields */
    struct gs_shown_field *items;
    struct gs_path *paths; /* the fields of `items`, as parsed paths */
};

/* Parses the query parameter `fields`. Returns 0, or GS_EINVAL or GS_ETOOBIG with the parameter's name in `fault`. */
int gs_fields_read(struct gs_request *request, struct gs_fields *ret_fields, struct gs_fault *fault);

/* Appends the selected fields of the object that begins `state`. The slice may extend past the object. */
void gs_fields_write_state(const struct gs_fields *fields, struct gs_slice state, struct gs_buffer *out);

/* Appends a state document with only the selected fields. The document may be null. */
void gs_fields_write_document(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_slice document,
                              struct gs_buffer *out);

/* Removes the unselected fields from a successful response, which is a state document or has state documents as its
 * `items`. The handler of a cacheable response must do the filtering itself, because the ETag depends on the resulting
 * bytes. */
void gs_fields_cut(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_response *response);

#endif

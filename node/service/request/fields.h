/* `?fields=/name,/bag/iron`: of the states in an answer, these fields only.
 *
 * The router reads the parameter before a handler runs, so that a bad one refuses a write before it is carried out, and
 * cuts the answer afterwards: a route takes part by naming the parameter in its document. Whatever else a `state`
 * document has stays, but for conflicts and rights of other fields. Its ETag is that of the whole aggregate. Handlers
 * hand `request->fields` on to the core, which then writes no more than that of a large aggregate. */
#ifndef GS_NODE_SERVICE_FIELDS_H
#define GS_NODE_SERVICE_FIELDS_H

#include "node/service/context.h"

#include <globalstate/delta.h>

enum { GS_FIELDS_MAX = 100 };

/* A field as documents have it: its names, and the pointer to it, as JSON strings. */
struct gs_shown_field {
    struct gs_slice pointer;
    uint32_t depth;
    struct gs_slice names[GS_PATH_DEPTH_MAX];
};

/* From a JSON Pointer; in the arena. "" is the state itself. What gs_path_parse says. */
int gs_field_parse(struct gs_slice text, struct gs_arena *arena, struct gs_shown_field *ret_field);

/* Zero-initialise; everything is in the request's arena. */
struct gs_fields {
    uint32_t count; /* 0: all */
    struct gs_shown_field *items;
    struct gs_path *paths; /* the same */
};

/* GS_EINVAL or GS_ETOOBIG, and the parameter's name in the fault; GS_ENOMEM. */
int gs_fields_read(struct gs_request *request, struct gs_fields *ret_fields, struct gs_fault *fault);

/* Appends the object `state`, which may be open, with what was asked for. */
void gs_fields_write_state(const struct gs_fields *fields, struct gs_slice state, struct gs_buffer *out);

/* Appends a state document, or null, with what was asked for. */
void gs_fields_write_document(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_slice document,
                              struct gs_buffer *out);

/* Cuts a successful answer: a state document, or a list whose `items` are some. Answers for caches are their handler's
 * to cut, as their ETag names the bytes. GS_ENOMEM. */
int gs_fields_cut(const struct gs_fields *fields, struct gs_gateway *gateway, struct gs_response *response);

#endif

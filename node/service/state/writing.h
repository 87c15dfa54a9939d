/* What all writes have in common: headers that guard them, and what becomes of the core's answer. */
#ifndef GS_NODE_SERVICE_WRITING_H
#define GS_NODE_SERVICE_WRITING_H

#include "node/service/context.h"

enum { GS_IDEMPOTENCY_KEY_MAX = 255 };

/* From the Idempotency-Key header, if there is one: the key, bound to the subject, for the item number `item` of the
 * request, whose canonical value is `value`. GS_EINVAL: not 1 to 255 visible ASCII characters. */
int gs_request_idempotency(const struct gs_request *request, uint32_t item, struct gs_slice value,
                           struct gs_idempotency *ret_idempotency, struct gs_fault *fault);

/* From If-Match ("*" or one entity tag) and If-None-Match ("*"). GS_EINVAL. */
int gs_request_precondition(struct gs_request *request, struct gs_precondition *ret_precondition,
                            struct gs_fault *fault);

/* Does a read's If-Match, if there is one, name this ETag? Weak tags never do. */
bool gs_request_if_match(const struct gs_request *request, const char *etag);
/* Does an If-None-Match header of a GET name this entity tag (or "*")? Weak comparison (RFC 9110 section 13.1.2). */
bool gs_request_if_none_match(const struct gs_request *request, const char *etag);

/* The name in an entity tag of a state, as the core compares it; of any other tag, one that no state has. */
void gs_etag_name(struct gs_slice tag, char ret_etag[GS_ETAG_SIZE]);

/* The member "eventType": a name that does not begin with "gs.", which is the log's own. GS_EINVAL. */
int gs_event_type_read(struct gs_slice value, const char *prefix, struct gs_slice *ret_type,
                       struct gs_problem *problem);

/* The detached map of an event: data and metadata, each a canonical map (GS_EINVAL if not) or missing. `ret_detached`
 * (in `arena`) is empty if both are. GS_EDEPTH, GS_ETOOBIG (with `prefix` in the field), GS_ENOMEM. */
int gs_detached_build(struct gs_slice data, struct gs_slice metadata, const char *prefix, struct gs_arena *arena,
                      struct gs_slice *ret_detached, struct gs_problem *problem);

/* Hands the core a command that writes, with what `Wait` and `Stored-In` say of other regions. 0 if it was carried out
 * as a whole; else its error as a fault. GS_EINVAL: a header is malformed, and nothing was written. */
int gs_request_write(struct gs_request *request, struct gs_command *command, struct gs_fault *fault);
/* Hands a command to the core, answers 200 with the JSON that comes back, and frees it. NULL: GS_ENOMEM. */
int gs_request_forward(struct gs_request *request, struct gs_command *command, struct gs_response *response,
                       struct gs_fault *fault);
/* 0 if the write was accepted; else its error as a fault. */
int gs_write_result_fault(struct gs_request *request, const struct gs_write_result *result, struct gs_fault *fault);

#endif

/* What all writes have in common: headers that guard them, and what becomes of the core's answer. */
#ifndef GS_NODE_SERVICE_WRITING_H
#define GS_NODE_SERVICE_WRITING_H

#include "node/service/context.h"

enum { GS_IDEMPOTENCY_KEY_MAX = 255 };

/* From the Idempotency-Key header, if there is one: the key, bound to the subject, for the item number `item` of the
 * request, whose canonical value is `value`. GS_EINVAL: not 1 to 255 visible ASCII characters. */
int gs_request_idempotency(const struct gs_request *request, uint32_t item, struct gs_slice value,
                           struct gs_idempotency *ret_idempotency, struct gs_fault *fault);

/* Reads If-Match and If-None-Match ("*") for a write to an aggregate, and continues with `next`. It waits only if
 * If-Match has several tags. `ret_precondition` must outlive the wait. GS_EINVAL. */
int gs_await_precondition(struct gs_request *request, struct gs_slice type, struct gs_slice id,
                          struct gs_precondition *ret_precondition, gs_step_fn next);

/* Does a read's If-Match, if there is one, name this ETag? Weak tags never do. */
bool gs_request_if_match(const struct gs_request *request, const char *etag);
/* Does an If-None-Match header of a GET name this entity tag (or "*")? Weak comparison (RFC 9110 section 13.1.2). */
bool gs_request_if_none_match(const struct gs_request *request, const char *etag);

/* The name in an entity tag of a state, as the core compares it; of any other tag, one that no state has. */
void gs_etag_name(struct gs_slice tag, char ret_etag[GS_ETAG_SIZE]);

/* A preview and its write compute a digest from the same facts, as a sum of these hashes, and omit what an unrelated
 * write changes (docs/guides/api.md, "Confirm a preview"). Closes the buffer. */
uint64_t gs_preview_hash(struct gs_buffer *fact);
/* Adds the response header Preview-Tag. */
void gs_preview_tag(struct gs_request *request, uint64_t digest);
bool gs_preview_is_confirmed(const struct gs_request *request);
/* Returns 0, or GS_EPRECONDITION with a problem if the request has If-Match, and that names only other previews. */
int gs_preview_check(const struct gs_request *request, uint64_t digest, struct gs_fault *fault);

/* The member "eventType": a name that does not begin with "gs.", which is the log's own. GS_EINVAL. */
int gs_event_type_read(struct gs_slice value, const char *prefix, struct gs_slice *ret_type,
                       struct gs_problem *problem);

/* The member "once", which names a change; `ret_name` borrows from `value`, and is empty if that is missing.
 * GS_EINVAL. */
int gs_change_name_read(struct gs_slice value, const char *prefix, struct gs_slice *ret_name,
                        struct gs_problem *problem);

/* The detached map of an event: data and metadata, each a canonical map (GS_EINVAL if not) or missing. `ret_detached`
 * (in `arena`) is empty if both are. GS_EDEPTH, GS_ETOOBIG (with `prefix` in the field). */
int gs_detached_build(struct gs_slice data, struct gs_slice metadata, const char *prefix, struct gs_arena *arena,
                      struct gs_slice *ret_detached, struct gs_problem *problem);

/* gs_await_success for a command that writes: it applies the headers Wait, Stored-In and Home, and notes the homes for
 * the response. GS_EINVAL: a header is malformed, and nothing was written. */
int gs_await_write(struct gs_request *request, struct gs_command *command, gs_step_fn next);
/* gs_await_success, and then a 200 response with the command's JSON. */
int gs_await_json(struct gs_request *request, struct gs_command *command);
/* Computes gs_idempotency.key from a token's subject and an Idempotency-Key. */
void gs_hash_idempotency_key(struct gs_slice subject, struct gs_slice key, uint8_t ret_hash[16]);
/* 0 if the write was accepted; else its error as a fault. */
int gs_write_result_fault(struct gs_request *request, const struct gs_write_result *result, struct gs_fault *fault);

#endif

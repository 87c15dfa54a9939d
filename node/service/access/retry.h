/* A retry of an applied write gets its earlier result, even from a node that rejects new writes.
 *
 * Only the core can look up an idempotency key. The service therefore leaves its checks of the state to the core if a
 * request may be a retry. Authentication, authorization and load shedding still precede the lookup. */
#ifndef GS_NODE_SERVICE_ACCESS_RETRY_H
#define GS_NODE_SERVICE_ACCESS_RETRY_H

#include "node/model/command.h"
#include "node/service/request/request.h"

/* Returns true for a write that has an Idempotency-Key and is not a dry run. The request's route must be known. */
bool gs_retry_is_possible(const struct gs_request *request);
/* Returns true if such a write has `Prefer: retry`, which says that an earlier attempt has an unknown outcome. */
bool gs_retry_is_marked(const struct gs_request *request);

/* Returns true if the request must not write, because the node is catching up, the request has `replayOnly=true`, or
 * its causal token covers lost events. */
bool gs_retry_is_required(const struct gs_request *request);
/* Passes both conditions and the Idempotency-Region to the core. The write borrows from the request. */
void gs_retry_restrict(const struct gs_request *request, struct gs_write_request *write);
/* Returns the header Idempotency-Region. Its `bytes` are NULL if there is none. */
struct gs_slice gs_retry_region(const struct gs_request *request);

/* Rejects a request that may only return an earlier result (gs_retry_restrict), but whose idempotency key is
 * unknown. Returns GS_EBUSY, GS_EWRONGREGION or GS_ETOKENLOST. */
int gs_retry_reject_unknown(const struct gs_request *request, const struct gs_command *command, struct gs_fault *fault);
/* Describes a causal token that covers lost events, and returns GS_ETOKENLOST. */
int gs_retry_reject_lost_token(const struct gs_request *request, struct gs_fault *fault);

/* If the request failed with a 503 after its write was applied, changes the error to GS_EUNCERTAIN, so that the client
 * does not assume that nothing was written. GS_ESHUTDOWN stays unchanged. */
void gs_retry_correct_fault(struct gs_request *request);

#endif

/* The loop's side of the gateway (gateway.h is the request threads' side). */
#ifndef GS_NODE_SERVE_GATEWAY_LOOP_H
#define GS_NODE_SERVE_GATEWAY_LOOP_H

#include "node/base/system/priority.h"
#include "node/runtime/gateway/gateway.h"
#include "node/runtime/gateway/view_cache.h"
#include "node/runtime/idempotency/old_requests.h"

/* `wake` is called from request threads when commands wait: it must only nudge the loop. */
struct gs_gateway *gs_gateway_new(size_t cache_bytes_max, const uint8_t secret[16], void (*wake)(void *context),
                                  void *context);
/* No thread may be inside a call any more. */
void gs_gateway_free(struct gs_gateway *gateway);

/* How long the oldest call may have waited, beside what the store needs, before new ones are refused (admission.h). */
void gs_gateway_set_target(struct gs_gateway *gateway, uint32_t target_ms);

/* From now on what request threads wait for a processor counts, too (pulse.h); once. `priority`: theirs. Returns
 * GS_ENOMEM if the thread cannot start. */
int gs_gateway_start_pulse(struct gs_gateway *gateway, const struct gs_priority *priority);

/* A commit of `bytes` took the store `took_ms` (admission.h). */
void gs_gateway_committed(struct gs_gateway *gateway, size_t bytes, uint64_t took_ms);

/* What request threads ask about the keys of writes: taken; before the first call. */
void gs_gateway_set_old_requests(struct gs_gateway *gateway, struct gs_old_requests *requests);
struct gs_old_requests *gs_gateway_old_requests(struct gs_gateway *gateway);

/* What is told of changes: taken; before the first call. */
void gs_gateway_set_insight(struct gs_gateway *gateway, struct gs_insight_feed *insight);

/* Removes up to `max` commands from the queue, oldest first, and returns their number. After a result of `max`, the
 * loop must call again without being woken. */
uint32_t gs_gateway_take(struct gs_gateway *gateway, struct gs_command **ret_commands, uint32_t max);
/* Lets writes collect in the queue if enough commands are unanswered now (gather.h), or ends that. After a result of
 * true, the loop must empty the queue or end the gathering every GS_GATHER_MS. */
bool gs_gateway_gather(struct gs_gateway *gateway, bool enabled);
/* The command waits for other regions: how long it takes says nothing about this node's load. */
void gs_gateway_leave(struct gs_gateway *gateway, struct gs_command *command);
/* Hands an answered command back to its submitter. */
void gs_gateway_answer(struct gs_gateway *gateway, struct gs_command *command);
/* From now on calls fail at once with GS_ESHUTDOWN; what waits in the queue is answered so. */
void gs_gateway_shut(struct gs_gateway *gateway);

struct gs_view_cache *gs_gateway_cache(struct gs_gateway *gateway);
void gs_gateway_set_status(struct gs_gateway *gateway, const struct gs_node_status *status);
/* Sets what gs_gateway_catching_up_since reports: the current time, or 0. */
void gs_gateway_set_catching_up(struct gs_gateway *gateway, bool is_catching_up);
void gs_gateway_set_recovering(struct gs_gateway *gateway, bool is_recovering);
void gs_gateway_set_successor(struct gs_gateway *gateway);

#endif

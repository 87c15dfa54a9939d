/* The recent failures and warnings of actions, for GET /actions/{action}/errors, and the log lines of calls.
 *
 * They are in this process's memory: the last 20 failures and 100 different warnings of each action, and at most 4 MiB
 * of all actions together. An erasure removes those that mention the erased id. Any thread may call the functions. */
#ifndef GS_NODE_SERVICE_ACTIONS_FAILURES_H
#define GS_NODE_SERVICE_ACTIONS_FAILURES_H

#include "node/model/call_observer.h"

struct gs_failures;
struct gs_service;

/* gs_failures_free accepts NULL. */
struct gs_failures *gs_failures_new(void);
void gs_failures_free(struct gs_failures *failures);

/* Returns the time at which an erasure last removed failures, or 0. */
uint64_t gs_failures_erased_ms(struct gs_failures *failures);

/* Returns the observer that records failures in the service. It is valid until the service is freed. */
struct gs_call_observer gs_service_observer(struct gs_service *service);

#endif

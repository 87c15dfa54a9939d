/* The rules for shards (clients/SPECIFICATION.md, section 10), for the blocking and the asynchronous client. This
 * module does no I/O. */
#ifndef GS_CLIENTS_C_ROUTING_H
#define GS_CLIENTS_C_ROUTING_H

#include "http.h"

/* The shard to which a client sends its requests. Zeroed, it means a deployment without shards. */
struct gs_routing {
    uint32_t index, count;
    bool routes;       /* the client only passes calls to its shard clients, and `index` is unused */
    char name[24];     /* "I", or "I/N" if the client follows splits; "" without shards */
    uint32_t rotation; /* a round-robin counter that selects the shard when the node chooses an id */
};

/* The reasons why the client rejects a call without sending it. */
enum gs_routing_problem { GS_ROUTING_NO_SHARD = -1, GS_ROUTING_SEVERAL_SHARDS = -2, GS_ROUTING_OWN_HEADER = -3 };

/* These return the shard, out of `count`, for an aggregate id or for an idempotency key. They return 0 if `count` is
 * 0. */
uint32_t gs_route_id(const char *id, uint32_t count);
uint32_t gs_route_key(const char *key, uint32_t count);

/* Return true for POST /actions/NAME, and for such a request with dryRun=true. */
bool gs_request_is_action(const struct gs_request *request);
bool gs_request_is_dry_run(const struct gs_request *request);

/* Returns the shard that gets the request, or a gs_routing_problem. */
int gs_route_request(struct gs_routing *routing, const struct gs_request *request);
/* Returns the shard of the aggregates that a live query selects by `id` or, without one, by the id prefix `prefix`.
 * Both may be NULL. Returns GS_ROUTING_NO_SHARD if they do not determine a single shard. */
int gs_route_selector(const char *id, const char *prefix, uint32_t count);

/* Fills `response` with a locally generated error response that describes `problem`. Returns 0 or GS_ENOMEM. */
int gs_routing_reject(enum gs_routing_problem problem, struct gs_client_response *response);
/* Replaces a successful response to a read with 421 `wrong_shard` if it comes from another shard, or from a deployment
 * with another number of shards. Error: GS_ENOMEM. */
int gs_routing_check_read(const struct gs_routing *routing, struct gs_client_response *response);

#endif

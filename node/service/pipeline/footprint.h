/* Determines whether a request's route is available over WebSocket, and which aggregates the request names. */
#ifndef GS_NODE_SERVICE_PIPELINE_FOOTPRINT_H
#define GS_NODE_SERVICE_PIPELINE_FOOTPRINT_H

#include "node/service/request/request.h"

struct gs_footprint {
    struct gs_read_key *names; /* the aggregates that the request names, possibly repeated; in the request's arena */
    uint32_t count, capacity;
    bool is_write;    /* the request changes state with a single write command */
    bool reads_first; /* the write reads state first, so earlier requests for its aggregate must have finished */
    bool is_take;     /* the request is a `take`, which leases events of a subscription */
};

/* Finds the aggregates that a request names in its path or in `body`. gs_request_init must have prepared the request.
 * Names are decoded as the handlers decode them, and invalid ones are omitted. Returns 0, or an error in
 * request->fault: GS_EROUTE for a route that is not available over WebSocket, or GS_EREQUEST for a malformed path. */
int gs_footprint_find(struct gs_request *request, struct gs_slice body, struct gs_footprint *ret_footprint);

#endif

/* The routes that a pipeline serves, and the aggregates that a request to one of them names. */
#ifndef GS_NODE_SERVICE_PIPELINE_FOOTPRINT_H
#define GS_NODE_SERVICE_PIPELINE_FOOTPRINT_H

#include "node/service/request/request.h"

struct gs_footprint {
    struct gs_read_key *names; /* valid names, which may repeat; in the request's arena */
    uint32_t count, capacity;
    bool is_write;    /* as in gs_ordering_member */
    bool reads_first; /* as in gs_ordering_member */
    bool is_take;     /* it leases events to its client */
};

/* Inspects a request that gs_request_init has prepared, and that will get `body`. Names are decoded as the handlers
 * decode them. Whatever a handler will reject names nothing. Returns 0, or an error in request->fault: GS_EROUTE for a
 * route that is not served, GS_EREQUEST for a malformed path, or GS_ENOMEM. */
int gs_footprint_find(struct gs_request *request, struct gs_slice body, struct gs_footprint *ret_footprint);

#endif

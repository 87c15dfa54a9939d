/* Lets a route that combines other routes run their handlers as steps of its own request. */
#ifndef GS_NODE_SERVICE_SUBREQUEST_H
#define GS_NODE_SERVICE_SUBREQUEST_H

#include "node/service/request/request.h"

/* All members are borrowed until the handler has ended. */
struct gs_subrequest {
    gs_step_fn handle;
    struct gs_slice names[2]; /* the second and third segments of the path */
    struct gs_slice cursor;   /* the query parameter, or empty */
    const char *limit;        /* the query parameter, or NULL */
};

/* Runs the handler with the request's headers and body, replaces `ret_json` with the body of its response, and
 * continues with `next`. An error of the handler fails the request. Only the query is validated, so the caller's route
 * must require an unrestricted token with the handler's scope. */
int gs_await_subrequest(struct gs_request *request, const struct gs_subrequest *subrequest, struct gs_buffer *ret_json,
                        gs_step_fn next);

#endif

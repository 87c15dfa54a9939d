/* Checks the header fields that describe a body, when the service asks for the body of an admitted request. */
#ifndef GS_NODE_FRONT_HTTP_BODY_FIELDS_H
#define GS_NODE_FRONT_HTTP_BODY_FIELDS_H

#include "node/service/request/request.h"

/* Checks that the request declares a body if it needs one, and that the body is not compressed. `is_declared` is true
 * if the request has a Content-Length or is chunked. Returns 0, GS_ELENGTH, GS_EMEDIA or GS_EREQUEST. */
int gs_http_body_fields_check(const struct gs_request *request, bool is_declared, struct gs_fault *fault);

#endif

/* Reads the body of an HTTP request. */
#ifndef GS_NODE_HTTP_BODY_H
#define GS_NODE_HTTP_BODY_H

#include "node/front/http/exchange.h"

/* Reads the body into the request's arena. GS_ELENGTH, GS_EMEDIA, GS_EBODY, GS_EREQUEST, GS_ETIMEOUT, GS_ENOMEM. */
int gs_http_body_read(struct gs_http_exchange *exchange, struct gs_fault *fault);

#endif

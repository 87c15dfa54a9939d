/* The warnings in the answer to PUT /schema/{type}: regions that will not enforce the schema. */
#ifndef GS_NODE_SERVICE_ROUTES_SCHEMA_WARNINGS_H
#define GS_NODE_SERVICE_ROUTES_SCHEMA_WARNINGS_H

#include "node/service/handlers.h"

/* Appends a JSON object for each such region to `out`, separated by commas. 0, or the error that `fault` describes. */
int gs_schema_warnings_write(struct gs_request *request, struct gs_buffer *out, struct gs_fault *fault);

#endif

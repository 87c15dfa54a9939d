/* Adds warnings to the response of PUT /schema/{type} about regions that will not enforce the schema. */
#ifndef GS_NODE_SERVICE_ROUTES_SCHEMA_WARNINGS_H
#define GS_NODE_SERVICE_ROUTES_SCHEMA_WARNINGS_H

#include "node/service/handlers.h"

/* Appends a warning to `out` for each region that will not enforce the schema, and continues with `next`. The warnings
 * are JSON objects, separated by commas. */
int gs_await_schema_warnings(struct gs_request *request, struct gs_buffer *out, gs_step_fn next);

#endif

/* Reads query parameters. They are validated against the OpenAPI document before a handler runs, so reading cannot
 * fail.
 *
 * Each `name` is a literal that the route declares in that document. An undeclared parameter is treated as absent. */
#ifndef GS_NODE_SERVICE_QUERY_H
#define GS_NODE_SERVICE_QUERY_H

#include "node/service/request/text.h"
#include "node/service/route.h"

/* Validates the request's query parameters. Returns GS_EINVAL or GS_EREQUEST, and fills in `fault`, if one is unknown,
 * malformed, missing or repeated. */
int gs_query_check(const struct gs_request *request, struct gs_fault *fault);

/* The value of the first parameter of this name; {NULL, 0} where there is none. */
struct gs_slice gs_query_text(const struct gs_request *request, const char *name);
bool gs_query_is(const struct gs_request *request, const char *name, const char *word);
/* Returns an integer parameter. If it is absent, returns its default in the OpenAPI document, or 0. */
uint64_t gs_query_uint(const struct gs_request *request, const char *name);
/* Returns a query parameter that holds a leaderboard score, or 0 if the request has none. */
int64_t gs_query_score(const struct gs_request *request, const char *name);
/* Returns a time parameter in Unix milliseconds, or `absent` if the request has none. */
uint64_t gs_query_time(const struct gs_request *request, const char *name, uint64_t absent);

/* Removes a fraction of zeros, so that "10.0" reads as "10". Any other text is returned unchanged. */
struct gs_slice gs_digits_trim_fraction(struct gs_slice text);

#endif

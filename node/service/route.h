/* The route table, which node/service/openapi/routes.py generates from the OpenAPI document at build time. */
#ifndef GS_NODE_SERVICE_ROUTE_H
#define GS_NODE_SERVICE_ROUTE_H

#include "node/service/request/request.h"

enum gs_query_form {
    GS_QUERY_TEXT,
    GS_QUERY_INTEGER,         /* an integer from the parameter's `min` to its `max`, with at most 18 digits */
    GS_QUERY_SCORE,           /* any integer of 64 bits */
    GS_QUERY_WORD,            /* one of the space-separated words in `wanted` */
    GS_QUERY_PATTERN,         /* a text that matches gs_route_patterns[pattern] */
    GS_QUERY_TIME,            /* a time that gs_time_parse accepts */
    GS_QUERY_VERSION_OR_TIME, /* an integer, or a time */
};

/* A query parameter. */
struct gs_query_parameter {
    const char *name;
    enum gs_query_form form;
    bool repeatable;
    bool required;
    bool for_players; /* player tokens may use the parameter (`x-players` in the OpenAPI document) */
    uint64_t min, max;
    uint64_t absent; /* the default value of an integer parameter */
    size_t pattern;
    const char *wanted; /* describes the valid values, also in error messages */
};

/* How a route treats a token that is restricted to certain aggregates by name patterns. The value comes from
 * `x-aggregates` in the OpenAPI document, and access/patterns.h enforces it. */
enum gs_pattern_policy {
    /* the route affects or reveals all aggregates, so it rejects a token that is restricted to some */
    GS_PATTERNS_UNRESTRICTED,
    GS_PATTERNS_AGGREGATE, /* the token must cover the aggregate in the path */
    GS_PATTERNS_TYPE,      /* the token must cover the type in the path, or the ids that begin with `prefix` */
    GS_PATTERNS_NAMED,     /* the handler checks the aggregates that the body, a job or a subscription names */
    GS_PATTERNS_FILTERED,  /* the handler or `filters` removes data that the token does not cover */
    GS_PATTERNS_NONE,      /* the route touches no data of any aggregate */
    GS_PATTERNS_PUBLIC     /* the route needs no token */
};

/* A route with this value as its `scopes` accepts every valid token. It differs from all bits of enum gs_scope. */
enum { GS_SCOPE_ANY = 1 << 30 };

struct gs_route {
    uint32_t methods; /* a bit set of enum gs_method */
    const char *path; /* "{}" stands for any one segment */
    uint32_t scopes;  /* the token needs one of these scopes; 0 if the route needs no token */
    bool for_players; /* player tokens may use the route without a scope (`x-players`, access/player.h) */
    bool takes_body;  /* a body is read before the handler is called */
    bool may_lack_it; /* the body is optional; without one, the handler gets an empty object */
    enum gs_pattern_policy patterns;
    bool needs_current_state; /* the route is not served while the node catches up (access/readiness.h) */
    bool takes_key;           /* the route accepts the header Idempotency-Key */
    /* The parts of the response that are filtered by the token's aggregate patterns (`x-filter`), as JSON Pointers with
     * "*" for any element. The list ends with NULL, or is NULL. */
    const char *const *filters;
    const struct gs_query_parameter *parameters;
    size_t parameter_count;
    gs_step_fn handle; /* the route's handler, which runs after the query parameters were validated */
};

static inline bool gs_route_is_below(const struct gs_route *route, const char *prefix) {
    return strncmp(route->path, prefix, strlen(prefix)) == 0;
}

/* True for the routes of state, events and actions, as opposed to those of monitoring and administration. */
static inline bool gs_route_serves_game(const struct gs_route *route) {
    return route->needs_current_state && !gs_route_is_below(route, "/analytics");
}

/* All routes. The first one that matches the path and the method handles a request. */
extern const struct gs_route gs_routes[];
extern const size_t gs_route_count;
/* Every status that a response may have, in ascending order. */
extern const uint16_t gs_status_codes[];
extern const size_t gs_status_code_count;
/* The POSIX extended regular expressions that validate query parameters. The list ends with NULL. */
extern const char *const gs_route_patterns[];

#endif

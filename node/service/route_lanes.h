/* The lane of each route: the kind of thread that serves it. openapi/routes.py generates the table from `x-lane` in the
 * OpenAPI document.
 *
 * The table lets the HTTP server select a thread before the service has parsed the request. */
#ifndef GS_NODE_SERVICE_ROUTE_LANES_H
#define GS_NODE_SERVICE_ROUTE_LANES_H

enum gs_route_lane {
    GS_ROUTE_LANE_LOOP,
    GS_ROUTE_LANE_MONITORING,
    GS_ROUTE_LANE_WORKER,
    GS_ROUTE_LANE_WORKER_WITHOUT_QUERY
};

struct gs_lane_route {
    const char *method; /* GET includes HEAD; NULL ends a list */
    const char *rest;   /* the path after the first segment; "{}" stands for any one segment */
    enum gs_route_lane lane;
};

/* The routes that have the same first segment, in the order in which the router tries them. */
struct gs_lane_group {
    const char *segment; /* NULL ends the table */
    const struct gs_lane_route *routes;
};

/* The table that assigns routes to kinds of threads, grouped by the path's first segment. A group is omitted if all of
 * its routes have the default, GS_ROUTE_LANE_LOOP. */
extern const struct gs_lane_group gs_lane_groups[];

#endif

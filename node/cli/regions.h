/* The regions that a command talks to, and the question whether they agree. */
#ifndef GS_NODE_CLI_REGIONS_H
#define GS_NODE_CLI_REGIONS_H

#include "node/cli/http_client.h"

#include <globalstate/json.h>

enum { GS_REGIONS_MAX = 64 };

struct gs_region_view {
    const char *url; /* borrowed */
    struct gs_http_client *client;
    int error;       /* 0 if `cluster` is fresh */
    bool is_skipped; /* `error` and `problem` are final, and no request is sent */
    bool is_standby; /* the error is that the process is a standby */
    bool is_refused; /* the error is that the node has refused the token */
    struct gs_problem problem;
    struct gs_buffer cluster; /* the answer of GET /cluster, a canonical map */
    struct gs_buffer digest;  /* that of GET /cluster/digest, if it was asked for */
    struct gs_buffer health;  /* that of GET /health; empty: nothing is known of it */
};

/* `token` may be NULL. */
void gs_region_open(struct gs_region_view *region, const char *url, const char *token);
void gs_region_close(struct gs_region_view *region);

/* Asks GET /cluster. 0, or an error with `region->problem` set. */
int gs_region_refresh(struct gs_region_view *region);
/* Asks GET /cluster/digest. The same; what is known of the cluster stays. */
int gs_region_digest(struct gs_region_view *region);
/* Asks GET /health, which answers whatever is wrong: nothing else depends on it, and it sets no error. */
void gs_region_health(struct gs_region_view *region);
/* A member of the answer, or of an object in it ("vector" / "eu-west"); the empty slice if it is not there. */
struct gs_slice gs_region_member(const struct gs_region_view *region, const char *name);

/* Sends any GET with gs_http_client_json. Returns the HTTP status, or 0 if there is no response. */
long gs_region_fetch(const struct gs_region_view *region, const char *path, struct gs_buffer *value,
                     struct gs_problem *problem);

#endif

/* The HTTP server: event loops that hold the clients' connections, and CivetWeb behind them.
 *
 * The number of threads does not depend on the number of connections. Everything that a client can make large or slow
 * is bounded; README.md lists the limits. */
#ifndef GS_NODE_HTTP_SERVER_H
#define GS_NODE_HTTP_SERVER_H

#include "node/front/upgrade.h"
#include "node/service/service.h"

struct gs_http_server;

enum {
    GS_HTTP_THREADS_DEFAULT = 256,
    GS_HTTP_THREADS_MAX = 16384,
    GS_HTTP_CONNECTIONS_DEFAULT = 16384,
    GS_HTTP_LOOPS_MAX = 8,
    GS_HTTP_UNSENT_BYTES_DEFAULT = 256 * 1024 * 1024,
    GS_HTTP_REQUEST_TIMEOUT_MS = 10000, /* for the first head, and for a body, to arrive as a whole */
    GS_HTTP_IDLE_TIMEOUT_MS = 60000     /* from a response to the end of the next head */
};

/* A number that is 0 has its default. */
struct gs_http_config {
    const char *listen;    /* as listen.h has it: "127.0.0.1:8087", "[::1]:8087", "localhost:8087", ":8087" */
    uint32_t threads;      /* requests in progress */
    uint32_t connections;  /* above this number, a new connection replaces the longest idle one */
    uint32_t descriptors;  /* so does a connection that gets this file descriptor or a higher one; default: no limit */
    uint32_t loops;        /* default: one for every two processors */
    uint32_t unsent_bytes; /* of responses that wait for slow clients */
    uint32_t request_timeout_ms;
    uint32_t idle_timeout_ms;
    struct gs_service *service;           /* borrowed until gs_http_server_stop returns */
    struct gs_upgrade_handler websockets; /* takes the connections that ask for /stream */
    bool port_may_vary;                   /* any free port replaces one that is in use */
};

/* For gs_service_config.waits_max: each kind of long wait may take a quarter of the requests in progress. */
static inline uint32_t gs_http_waits_max(const struct gs_http_config *config) {
    return (config->threads != 0 ? config->threads : GS_HTTP_THREADS_DEFAULT) / 4;
}

/* Starts to serve. On failure, `problem->detail` has one line: GS_EBUSY if the port is taken, GS_EINVAL for the
 * configuration, GS_EIO, or GS_ENOMEM if a thread cannot start. */
int gs_http_server_start(const struct gs_http_config *config, struct gs_http_server **ret_server,
                         struct gs_problem *problem);
uint16_t gs_http_server_port(const struct gs_http_server *server);
/* Stops listening, closes the idle connections, sends the responses of the requests that have arrived, and joins the
 * threads. Slow clients get two seconds. Call gs_service_stop first, which ends the requests that wait; a command that
 * the core has is awaited. NULL is allowed. */
void gs_http_server_stop(struct gs_http_server *server);

#endif

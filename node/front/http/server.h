/* The HTTP server: CivetWeb, one thread a connection, in front of the service.
 *
 * As many keep-alive connections are served as there are threads; others wait. Everything that a client can make large
 * or slow is bounded (framing.h, and the times below). */
#ifndef GS_NODE_HTTP_SERVER_H
#define GS_NODE_HTTP_SERVER_H

#include "node/service/service.h"

struct gs_http_server;

enum {
    GS_HTTP_THREADS_DEFAULT = 1024,
    GS_HTTP_THREADS_MAX = 16384,
    GS_HTTP_REQUEST_TIMEOUT_MS = 10000, /* for a head, and for a body, to arrive as a whole */
    GS_HTTP_IDLE_TIMEOUT_MS = 60000     /* between two requests of a connection */
};

struct gs_http_config {
    const char *listen;          /* as listen.h has it: "127.0.0.1:8087", "[::1]:8087", "localhost:8087", ":8087" */
    uint32_t threads;            /* 0: GS_HTTP_THREADS_DEFAULT */
    uint32_t request_timeout_ms; /* 0: GS_HTTP_REQUEST_TIMEOUT_MS */
    uint32_t idle_timeout_ms;    /* 0: GS_HTTP_IDLE_TIMEOUT_MS */
    struct gs_service *service;  /* borrowed until gs_http_server_stop returns */
};

/* For gs_service_config.waits_max. A suspended request occupies its connection's thread, so each kind of long wait may
 * take a quarter of the threads. */
static inline uint32_t gs_http_waits_max(const struct gs_http_config *config) {
    return (config->threads != 0 ? config->threads : GS_HTTP_THREADS_DEFAULT) / 4;
}

/* Starts to serve. On failure, `problem->detail` has one line: GS_EBUSY if the port is taken, GS_EINVAL for the
 * configuration, GS_EIO, GS_ENOMEM. */
int gs_http_server_start(const struct gs_http_config *config, struct gs_http_server **ret_server,
                         struct gs_problem *problem);
uint16_t gs_http_server_port(const struct gs_http_server *server);
/* Closes all connections and joins the threads. Call gs_service_stop first, which ends the requests that wait; a
 * command that the core has is awaited. NULL is allowed. */
void gs_http_server_stop(struct gs_http_server *server);

#endif

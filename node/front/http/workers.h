/* CivetWeb and its worker threads, which serve the requests that the event loops forward.
 *
 * Each worker has one loopback connection to an event loop for its whole life, called a link. CivetWeb parses the
 * request, and the worker submits it to the service, blocks until it is done, and writes the response. When all links
 * are connected, CivetWeb's listening socket is closed, so no other program can reach a worker. The client's address is
 * passed in memory, so no header field can forge it. */
#ifndef GS_NODE_FRONT_HTTP_WORKERS_H
#define GS_NODE_FRONT_HTTP_WORKERS_H

#include "node/front/http/response.h"
#include "node/front/http/ring.h"
#include "node/service/service.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <uv.h>

enum { GS_HTTP_WORKERS_MAX = 32 };

struct gs_http_link {
    int socket;             /* the event loop's end of the connection to the worker; owned by gs_http_workers */
    atomic_uint local_port; /* the port of `socket`, by which a worker identifies the link */

    /* The client of the forwarded request. The atomic `response_length` orders access between the threads: the event
     * loop fills in `client` and then stores 0 there. The worker may change client.closes, and then stores the
     * response's length before it writes the response. */
    struct {
        char peer[INET6_ADDRSTRLEN];
        uint16_t port;
        uint64_t begun_us; /* when the request arrived */
        bool closes;       /* the client's connection is closed after the response */
    } client;
    atomic_size_t response_length;
    sem_t has_input; /* posted once for each request, and when the socket is closed */

    /* The worker thread uses the next three members. */
    bool is_confirmed;
    struct gs_caller caller;
    struct gs_http_date date;

    /* The event loop's thread uses the remaining members (link.h). */
    struct gs_http_loop *loop; /* NULL: the link is not in use */
    uv_poll_t poll;
    int polled_events;
    struct gs_ring free;
    struct gs_http_connection *connection; /* the connection whose request the link carries, or NULL */
    struct gs_buffer request, response;
    size_t request_sent, response_received;
};

/* The embedded CivetWeb server, and the connections to its worker threads. Zero-initialize it. */
struct gs_http_workers {
    struct gs_service *service;
    struct mg_context *civetweb;
    int listener;            /* CivetWeb's socket, which has been shut down; -1: none */
    int listener_substitute; /* an eventfd that CivetWeb polls instead of its listening socket; -1: none */
    uint32_t link_count;
    struct gs_http_link links[GS_HTTP_WORKERS_MAX];
};

/* Starts `count` worker threads, and opens a loopback connection to each. On failure, returns GS_EIO with a one-line
 * message in `problem`. */
int gs_http_workers_start(struct gs_http_workers *workers, struct gs_service *service, uint32_t count,
                          struct gs_problem *problem);
/* Closes the connections to the workers, and joins their threads. Call it even if gs_http_workers_start failed. It does
 * nothing if that function was never called. */
void gs_http_workers_stop(struct gs_http_workers *workers);

#endif

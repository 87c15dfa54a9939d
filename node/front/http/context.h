/* The state of the HTTP front. The server is shared by all threads; each event loop belongs to one thread. */
#ifndef GS_NODE_HTTP_CONTEXT_H
#define GS_NODE_HTTP_CONTEXT_H

#include "node/base/system/queue_delay.h"
#include "node/front/http/acceptor.h"
#include "node/front/http/head.h"
#include "node/front/http/response.h"
#include "node/front/http/ring.h"
#include "node/front/http/slots.h"
#include "node/front/http/workers.h"
#include "node/front/upgrade.h"
#include "node/service/service.h"

#include <stdatomic.h>

/* What a connection can wait for from its client. Each kind has one time limit. */
enum gs_http_wait {
    GS_HTTP_WAIT_FIRST_HEAD,
    GS_HTTP_WAIT_NEXT_HEAD,
    GS_HTTP_WAIT_BODY,
    GS_HTTP_WAIT_OUTPUT, /* for the client to read */
    GS_HTTP_WAIT_CLOSE,
    GS_HTTP_WAIT_KINDS
};

struct gs_http_loop {
    struct gs_http_server *server;
    uv_loop_t uv;
    pthread_t thread;
    bool has_thread;
    struct gs_mailbox mailbox;
    uv_timer_t tick; /* enforces the time limits */
    struct gs_queue_probe probe;
    uv_prepare_t before_poll;
    struct gs_message stop;
    bool stopping;
    uint64_t stopping_since_ms;

    struct gs_ring waiting[GS_HTTP_WAIT_KINDS]; /* connections, in the order in which their waits began */
    atomic_uint connection_count;               /* including those that are still in the mailbox */
    _Atomic uint64_t idle_since_ms;             /* of the longest idle connection; UINT64_MAX: there is none */
    size_t unsent_bytes;                        /* of all connections */

    struct gs_ring spare_exchanges;
    uint32_t spare_count;

    struct gs_http_link *links; /* a part of the server's links */
    uint32_t link_count;
    uint32_t open_link_count;
    struct gs_ring free_links;
    struct gs_ring link_queue; /* connections whose requests wait for a link */

    struct gs_http_date date;
    struct gs_buffer rendered;             /* the response that is being sent */
    uint8_t received[GS_HTTP_HEAD_BUFFER]; /* the bytes that were read last, from any connection */
};

struct gs_http_server {
    struct gs_service *service; /* borrowed */
    struct gs_upgrade_handler websockets;
    uint16_t port;
    uint32_t limits_ms[GS_HTTP_WAIT_KINDS];
    uint32_t connections_max;
    int descriptors_max;
    size_t unsent_bytes_max; /* of each loop */

    atomic_uint connection_count;
    atomic_ullong evicted_count;
    atomic_ullong forwarded_count;
    struct gs_slots slots;
    struct gs_http_workers workers;
    struct gs_http_acceptor acceptor; /* runs on the first loop */
    uint32_t loop_count;              /* that have been opened */
    struct gs_http_loop *loops;
};

#endif

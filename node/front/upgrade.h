/* The transfer of a connection from the HTTP front, which has parsed its upgrade request, to the WebSocket front. */
#ifndef GS_NODE_FRONT_UPGRADE_H
#define GS_NODE_FRONT_UPGRADE_H

#include "node/service/request/request.h"

/* A connection that has requested an upgrade to WebSocket. All pointers are borrowed for the duration of the call that
 * receives this struct. */
struct gs_upgrade {
    int socket;       /* non-blocking; all earlier responses have been sent */
    const char *peer; /* the client's IP address */
    uint16_t port;    /* the local port */
    struct gs_request_head head;
    struct gs_slice unread; /* the bytes that were received after the head */
};

struct gs_upgrade_handler {
    /* Passes a connection to the WebSocket server. Takes ownership of the socket and returns 0, or sets `problem` and
     * returns its code. Any thread may call it, and it does not block. It is NULL if the node serves no WebSockets. */
    int (*accept)(void *context, const struct gs_upgrade *upgrade, struct gs_problem *problem);
    void *context;
};

#endif

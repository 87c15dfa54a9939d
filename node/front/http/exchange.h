/* An exchange: one HTTP request and its response. The connection's thread runs the request's steps, and blocks while
 * the request is suspended. */
#ifndef GS_NODE_HTTP_EXCHANGE_H
#define GS_NODE_HTTP_EXCHANGE_H

#include "node/front/http/context.h"
#include "node/front/http/departure.h"
#include "node/front/http/framing.h"

#include <semaphore.h>

/* It lives on the stack of the connection's thread. */
struct gs_http_exchange {
    struct gs_http_server *server;
    struct mg_connection *connection;
    const struct mg_request_info *info; /* NULL: CivetWeb could not parse the head */
    struct gs_http_framing framing;
    bool close;                     /* the connection ends after this exchange */
    bool body_read;                 /* also true if there is no body */
    bool head_sent;                 /* of a stream */
    struct gs_departure *departure; /* of the connection */
    uint64_t
        check_ms; /* monotonic: when a waiting request next checks whether its client has left; 0: it has not waited */
    sem_t woken;
    atomic_bool wake_order; /* see `wake` in exchange.c */
    struct gs_request *request;
};

/* Serves the connection's current request, up to the last byte of the response. Returns the status. */
int gs_http_exchange_serve(struct gs_http_server *server, struct mg_connection *connection);
/* Responds with a fault to a head that CivetWeb could not parse. */
void gs_http_exchange_reject(struct gs_http_server *server, struct mg_connection *connection, int code);

#endif

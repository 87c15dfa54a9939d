/* An exchange: one request of a connection, from its parsed head to its response.
 *
 * Each function below performs one phase of the connection and selects the next one. It returns false if the phase has
 * to wait for the client. Exchanges are reused together with their memory, so a small request allocates nothing. */
#ifndef GS_NODE_HTTP_EXCHANGE_H
#define GS_NODE_HTTP_EXCHANGE_H

#include "node/base/recycler.h"
#include "node/front/http/body.h"
#include "node/front/http/connection.h"
#include "node/front/http/lane.h"

enum {
    /* The bytes of a body that can arrive before the request counts toward the limit of concurrent requests
     * (slots.h). */
    GS_HTTP_SMALL_BODY_MAX = 32768,
    GS_HTTP_DISCARD_MAX = 65536 /* bytes of an unneeded body that are read in order to keep the connection */
};

struct gs_http_exchange {
    struct gs_http_connection *connection;
    struct gs_ring spare; /* the link in the event loop's list of reusable exchanges */
    struct gs_recycler recycler;
    uv_timer_t timer; /* fires when a waiting request's deadline or client must be checked */
    uint64_t next_probe_ms;

    struct gs_buffer text; /* the text of the request's head */
    struct gs_http_head head;
    struct gs_http_framing framing;
    struct gs_http_body body;
    enum gs_http_lane lane;
    struct gs_slot_wait slot_wait;
    /* The request holds or waits for a slot in the limit of concurrent requests (slots.h). While the core has its
     * command, only the core's thread may access this member. */
    bool has_slot;
    bool is_submitted;
    struct gs_request request;
};

/* Begins to process a request, whose request line and headers are the connection's first `length` unread bytes. If
 * `fault_code` is not 0, the request is rejected with that error instead. */
void gs_http_exchange_begin(struct gs_http_connection *connection, size_t length, int fault_code);
bool gs_http_exchange_submit(struct gs_http_exchange *exchange);
bool gs_http_exchange_read_body(struct gs_http_exchange *exchange);
bool gs_http_exchange_resume(struct gs_http_exchange *exchange);
/* Ends the processing of a request, after its response has been passed to the connection for sending. */
void gs_http_exchange_end(struct gs_http_exchange *exchange);

/* Checks a request that waits in the service and can be cancelled. Ends the wait if its deadline has passed or its
 * client has disconnected, and otherwise schedules the next check. The connection must be suspended. */
void gs_http_exchange_supervise(struct gs_http_exchange *exchange);

void gs_http_exchanges_free(struct gs_http_loop *loop);

#endif

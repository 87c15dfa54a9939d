#include "node/front/http/switch.h"

#include "node/service/request/text.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

bool gs_http_expects_switch(const struct gs_http_exchange *exchange) {
    return strcmp(exchange->head.path, "/stream") == 0;
}

static bool lists_token(const struct gs_http_head *head, const char *name, const char *token) {
    bool found = false;
    for (uint32_t i = 0; i < head->header_count && !found; i++) {
        struct gs_slice rest = gs_text_slice(head->headers[i].value);
        struct gs_slice item;
        while (!found && gs_text_is_name(head->headers[i].name, name) && gs_slice_next(&rest, ',', &item)) {
            found = gs_slice_is_nocase(item, token);
        }
    }
    return found;
}

static int check_request(const struct gs_http_exchange *exchange, struct gs_problem *problem) {
    const struct gs_http_head *head = &exchange->head;
    const struct gs_http_server *server = exchange->connection->loop->server;
    if (server->websockets.accept == NULL) {
        return gs_problem_set(problem, GS_EROUTE, NULL, "this node serves no WebSockets, because STREAM_ADDR is off");
    }
    if (strcmp(head->method, "GET") != 0 || !lists_token(head, "Upgrade", "websocket") ||
        !lists_token(head, "Connection", "upgrade")) {
        return gs_problem_set(problem, GS_EROUTE, "Upgrade", /* the field shows clients that streams are on */
                              "/stream serves only WebSocket connections: send GET with the headers Upgrade and "
                              "Connection, which a proxy must forward");
    }
    if (exchange->framing.length > 0 || exchange->framing.chunked) {
        return gs_problem_set(problem, GS_EREQUEST, NULL, "a WebSocket handshake must not have a body");
    }
    return 0;
}

/* The handler gets its own descriptor, because its thread may close that while this loop still unregisters the socket.
 */
int gs_http_switch_protocols(struct gs_http_exchange *exchange, struct gs_problem *problem) {
    struct gs_http_connection *connection = exchange->connection;
    const struct gs_http_server *server = connection->loop->server;
    int error = check_request(exchange, problem);
    if (error != 0) {
        return error;
    }
    const struct gs_upgrade upgrade = {.socket = fcntl(connection->socket, F_DUPFD_CLOEXEC, 0),
                                       .peer = connection->peer,
                                       .port = connection->caller.port,
                                       .head = gs_http_head_for_service(&exchange->head),
                                       .unread = connection->unread};
    if (upgrade.socket < 0 || upgrade.socket >= server->descriptors_max) { /* the store and the peers need the rest */
        error = gs_problem_set(problem, GS_EOVERLOADED, NULL, "the node is near its limit of open files");
    } else {
        error = server->websockets.accept(server->websockets.context, &upgrade, problem);
    }
    if (error == 0) {
        gs_http_exchange_end(exchange);
        gs_http_connection_close(connection);
    } else if (upgrade.socket >= 0) {
        (void)close(upgrade.socket);
    }
    return error;
}

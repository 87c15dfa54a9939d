/* The process's own sockets, found by what they are connected to: CivetWeb keeps them to itself. */
#ifndef GS_NODE_HTTP_SOCKETS_H
#define GS_NODE_HTTP_SOCKETS_H

#include <civetweb.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

/* The other end of a connection. */
struct gs_peer {
    struct in6_addr address; /* IPv4 as ::ffff:192.0.2.7 */
    in_port_t port;          /* network order */
};

/* False: the request's address is none. */
bool gs_peer_from_request(const struct mg_request_info *info, struct gs_peer *ret_peer);
int gs_peer_compare(const struct gs_peer *a, const struct gs_peer *b);

typedef void (*gs_socket_fn)(void *context, int descriptor, const struct gs_peer *peer);

/* Calls `visit` for each connected socket whose own port is `port` (host order). A descriptor may be closed and given
 * to another connection between being seen and being used: at worst a connection ends that did not have to. */
void gs_sockets_visit(uint16_t port, gs_socket_fn visit, void *context);

/* The first connected socket with this peer whose own port is `port` (host order), or -1. */
int gs_sockets_find(const struct gs_peer *peer, uint16_t port);

/* The socket that is connected from `port` of 127.0.0.1 (network order) to `own_port` of it, or -1. The search begins
 * at `near`, a descriptor that was opened shortly before. */
int gs_sockets_find_local(in_port_t port, in_port_t own_port, int near);

#endif

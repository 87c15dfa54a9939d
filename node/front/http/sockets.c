#include "node/front/http/sockets.h"

#include "node/service/access/address.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* So many unused descriptors in a row, and there are no more used ones: they are given out lowest first. */
enum { GAP_MAX = 16384 };

union address {
    struct sockaddr any;
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;
};

static bool to_peer(const union address *address, struct gs_peer *ret_peer) {
    if (address->any.sa_family == AF_INET) {
        *ret_peer = (struct gs_peer){gs_client_address_from_ipv4(address->ipv4.sin_addr), address->ipv4.sin_port};
        return true;
    }
    if (address->any.sa_family == AF_INET6) {
        *ret_peer = (struct gs_peer){address->ipv6.sin6_addr, address->ipv6.sin6_port};
        return true;
    }
    return false;
}

bool gs_peer_from_request(const struct mg_request_info *info, struct gs_peer *ret_peer) {
    struct in6_addr address;
    if (!gs_client_address_parse(info->remote_addr, strlen(info->remote_addr), &address)) {
        return false;
    }
    *ret_peer = (struct gs_peer){address, htons((uint16_t)info->remote_port)};
    return true;
}

int gs_peer_compare(const struct gs_peer *a, const struct gs_peer *b) {
    int order = memcmp(&a->address, &b->address, sizeof a->address);
    return order != 0 ? order : (a->port > b->port) - (a->port < b->port);
}

/* False with errno EBADF where there is no such descriptor. */
static bool look(int descriptor, struct gs_peer *ret_peer, struct gs_peer *ret_own) {
    union address peer = {0};
    union address own = {0};
    socklen_t size = sizeof peer;
    socklen_t own_size = sizeof own;
    return getpeername(descriptor, &peer.any, &size) == 0 && getsockname(descriptor, &own.any, &own_size) == 0 &&
           to_peer(&peer, ret_peer) && to_peer(&own, ret_own);
}

void gs_sockets_visit(uint16_t port, gs_socket_fn visit, void *context) {
    int unused = 0;
    for (int descriptor = 0; unused < GAP_MAX; descriptor++) {
        struct gs_peer peer;
        struct gs_peer own;
        errno = 0;
        if (look(descriptor, &peer, &own)) {
            unused = 0;
            if (own.port == htons(port)) {
                visit(context, descriptor, &peer);
            }
        } else {
            unused = errno == EBADF ? unused + 1 : 0;
        }
    }
}

int gs_sockets_find(const struct gs_peer *peer, uint16_t port) {
    int unused = 0;
    for (int descriptor = 0; unused < GAP_MAX; descriptor++) {
        struct gs_peer other;
        struct gs_peer own;
        errno = 0;
        if (look(descriptor, &other, &own) && own.port == htons(port) && gs_peer_compare(&other, peer) == 0) {
            return descriptor;
        }
        unused = errno == EBADF ? unused + 1 : 0;
    }
    return -1;
}

int gs_sockets_find_local(in_port_t port, in_port_t own_port, int near) {
    const struct in6_addr local = gs_client_address_from_ipv4((struct in_addr){.s_addr = htonl(INADDR_LOOPBACK)});
    const struct gs_peer wanted = {local, port};
    const struct gs_peer wanted_own = {local, own_port};
    const int most = (int)sysconf(_SC_OPEN_MAX);
    for (int distance = 1; near + distance < most || near - distance >= 0; distance++) {
        for (int side = 1; side >= -1; side -= 2) {
            struct gs_peer peer;
            struct gs_peer own;
            if (look(near + side * distance, &peer, &own) && gs_peer_compare(&peer, &wanted) == 0 &&
                gs_peer_compare(&own, &wanted_own) == 0) {
                return near + side * distance;
            }
        }
    }
    return -1;
}

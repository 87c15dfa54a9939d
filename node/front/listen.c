#include "node/front/listen.h"
#include "node/service/request/text.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    BACKLOG = 4096,
    TRIES = 16 /* attempts to find a port that is free in both families */
};

static bool parse_port(const char *text, in_port_t *ret_port) {
    uint64_t port = 0;
    if (strlen(text) <= 5 && gs_digits_parse(gs_text_slice(text), &port) && port <= UINT16_MAX) {
        *ret_port = htons((uint16_t)port);
        return true;
    }
    return false;
}

static struct gs_listen both(in_addr_t ipv4, const struct in6_addr *ipv6, in_port_t port) {
    return (struct gs_listen){
        .ipv4 = {.sin_family = AF_INET, .sin_port = port, .sin_addr.s_addr = htonl(ipv4)},
        .ipv6 = {.sin6_family = AF_INET6, .sin6_port = port, .sin6_addr = *ipv6},
        .ipv6_optional = true,
    };
}

static bool parse_host(const char *text, size_t length, in_port_t port, struct gs_listen *ret_listen) {
    char host[INET6_ADDRSTRLEN + 2];
    if (length >= sizeof host) {
        return false;
    }
    memcpy(host, text, length);
    host[length] = '\0';
    if (length == 0) {
        *ret_listen = both(INADDR_ANY, &in6addr_any, port);
        return true;
    }
    if (strcmp(host, "localhost") == 0) {
        *ret_listen = both(INADDR_LOOPBACK, &in6addr_loopback, port);
        return true;
    }
    struct gs_listen listen = {.ipv4 = {.sin_family = AF_INET, .sin_port = port}};
    if (host[0] == '[' && host[length - 1] == ']') {
        host[length - 1] = '\0';
        listen = both(INADDR_LOOPBACK, &in6addr_any, port);
        listen.ipv4.sin_port = 0;
        listen.ipv4_hidden = true;
        listen.ipv6_optional = false;
        if (inet_pton(AF_INET6, host + 1, &listen.ipv6.sin6_addr) != 1 ||
            IN6_IS_ADDR_V4MAPPED(&listen.ipv6.sin6_addr)) {
            return false;
        }
    } else if (inet_pton(AF_INET, host, &listen.ipv4.sin_addr) != 1) {
        return false;
    }
    *ret_listen = listen;
    return true;
}

int gs_listen_parse(const char *text, struct gs_listen *ret_listen, struct gs_problem *problem) {
    if (strncmp(text, "https:", 6) == 0 || strncmp(text, "tls:", 4) == 0 ||
        (text[0] != '\0' && text[strlen(text) - 1] == 's')) { /* CivetWeb's mark of a port with TLS */
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "%s: this node does not terminate TLS: put a TLS proxy in front of it, as deploy/up.sh "
                              "--tls does with HAProxy",
                              text);
    }
    const char *colon = strrchr(text, ':');
    in_port_t port = 0;
    if (colon == NULL || !parse_port(colon + 1, &port) || !parse_host(text, (size_t)(colon - text), port, ret_listen)) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "\"%s\" is not an IP address and port, like 127.0.0.1:8087 or [::1]:8087", text);
    }
    return 0;
}

bool gs_listen_is_loopback(const struct gs_listen *where) {
    return ntohl(where->ipv4.sin_addr.s_addr) >> 24 == 127 &&
           (where->ipv6.sin6_family == 0 || IN6_IS_ADDR_LOOPBACK(&where->ipv6.sin6_addr));
}

uint16_t gs_listen_port(const struct gs_listen *where) {
    return ntohs(where->ipv4_hidden ? where->ipv6.sin6_port : where->ipv4.sin_port);
}

/* Returns a socket bound to `address`, or -1 with errno. Port 0 is replaced by the assigned port. Another socket may
 * bind to the same address until this one listens. */
static int bind_socket(struct sockaddr *address, socklen_t size, bool any_port) {
    const int one = 1;
    int descriptor = socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0) {
        return -1;
    }
    /* A port that the kernel assigns is exclusive only if address reuse is off during the bind. */
    if ((address->sa_family == AF_INET6 && setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &one, sizeof one) != 0) ||
        (!any_port && setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) != 0) ||
        bind(descriptor, address, size) != 0 || getsockname(descriptor, address, &size) != 0 ||
        (any_port && setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one) != 0)) {
        int reason = errno;
        close(descriptor);
        errno = reason;
        return -1;
    }
    return descriptor;
}

/* 0, or errno. */
static int open_sockets(struct gs_listen *where, struct gs_listen_sockets *sockets) {
    sockets->ipv4 = bind_socket((struct sockaddr *)&where->ipv4, sizeof where->ipv4, where->ipv4.sin_port == 0);
    if (sockets->ipv4 < 0) {
        return errno;
    }
    if (where->ipv6.sin6_family == 0) {
        return 0;
    }
    if (!where->ipv4_hidden) {
        where->ipv6.sin6_port = where->ipv4.sin_port;
    }
    sockets->ipv6 = bind_socket((struct sockaddr *)&where->ipv6, sizeof where->ipv6, where->ipv6.sin6_port == 0);
    if (sockets->ipv6 < 0 && where->ipv6_optional && (errno == EAFNOSUPPORT || errno == EADDRNOTAVAIL)) {
        where->ipv6 = (struct sockaddr_in6){0};
        return 0;
    }
    return sockets->ipv6 >= 0 && listen(sockets->ipv6, BACKLOG) == 0 ? 0 : errno;
}

int gs_listen_open(struct gs_listen *where, const char *text, struct gs_listen_sockets *ret_sockets,
                   struct gs_problem *problem) {
    int reason = EADDRINUSE;
    struct gs_listen found = *where;
    for (int i = 0; i < (gs_listen_port(where) == 0 ? TRIES : 1) && reason == EADDRINUSE; i++) {
        struct gs_listen_sockets sockets = {-1, -1};
        found = *where;
        reason = open_sockets(&found, &sockets);
        if (reason == 0) {
            *where = found;
            *ret_sockets = sockets;
            return 0;
        }
        gs_listen_close(&sockets);
    }
    if (reason == EADDRINUSE) {
        return gs_problem_set(problem, GS_EBUSY, NULL, "port %u is in use: another program is listening on %s",
                              (unsigned)gs_listen_port(&found), text);
    }
    return gs_problem_set(problem, GS_EIO, NULL, "cannot listen on %s: %s", text, strerror(reason));
}

void gs_listen_close(struct gs_listen_sockets *sockets) {
    if (sockets->ipv4 >= 0) {
        close(sockets->ipv4);
    }
    if (sockets->ipv6 >= 0) {
        close(sockets->ipv6);
    }
    *sockets = (struct gs_listen_sockets){-1, -1};
}

/* Where the server listens: IPv4, IPv6, or both at one port. */
#ifndef GS_NODE_FRONT_LISTEN_H
#define GS_NODE_FRONT_LISTEN_H

#include <globalstate/error.h>

#include <netinet/in.h>
#include <stdbool.h>

struct gs_listen {
    struct sockaddr_in ipv4;  /* unused if `ipv4_hidden` */
    struct sockaddr_in6 ipv6; /* unused if sin6_family is 0 */
    bool ipv4_hidden;         /* only IPv6 was asked for */
    bool ipv6_optional;       /* the server can start even if the machine has no IPv6 */
};

struct gs_listen_sockets {
    int ipv4; /* bound, but not listening */
    int ipv6; /* a listening socket, or -1 */
};

/* Parses a listen address. "127.0.0.1:8087" and "[::1]:8087" select one address family. "localhost:8087" and ":8087"
 * select IPv4 and, if available, IPv6. Port 0 selects one free port for both. Returns 0 or GS_EINVAL. */
int gs_listen_parse(const char *text, struct gs_listen *ret_listen, struct gs_problem *problem);

bool gs_listen_is_loopback(const struct gs_listen *where);

/* Binds the sockets for `where`, which was parsed from `text`. Replaces a port of 0 in `where` with the actual port,
 * and clears its IPv6 address if the machine has no IPv6. Returns 0, GS_EBUSY or GS_EIO. */
int gs_listen_open(struct gs_listen *where, const char *text, struct gs_listen_sockets *ret_sockets,
                   struct gs_problem *problem);

void gs_listen_close(struct gs_listen_sockets *sockets);

/* Returns the port to which clients connect, in host byte order. */
uint16_t gs_listen_port(const struct gs_listen *where);

#endif

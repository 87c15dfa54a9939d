/* Where the server listens: IPv4, IPv6, or both at one port. */
#ifndef GS_NODE_FRONT_LISTEN_H
#define GS_NODE_FRONT_LISTEN_H

#include <globalstate/error.h>

#include <netinet/in.h>
#include <stdbool.h>

struct gs_listen {
    struct sockaddr_in ipv4;  /* unused if `ipv4_hidden` */
    struct sockaddr_in6 ipv6; /* sin6_family 0: nowhere */
    bool ipv4_hidden;         /* only IPv6 was asked for */
    bool ipv6_optional;       /* a machine that has none does without */
};

struct gs_listen_sockets {
    int ipv4; /* bound, but not listening */
    int ipv6; /* listens; -1: none */
};

/* "127.0.0.1:8087" and "[::1]:8087" are what they say, "localhost:8087" and ":8087" both IPv4 and, where the machine
 * has it, IPv6. Port 0 is any, the same for both. GS_EINVAL. */
int gs_listen_parse(const char *text, struct gs_listen *ret_listen, struct gs_problem *problem);

bool gs_listen_is_loopback(const struct gs_listen *where);

/* Takes the ports, and puts them into `where` in place of 0; its IPv6 address goes where the machine has none.
 * GS_EBUSY, GS_EIO; `text` is what was parsed. */
int gs_listen_open(struct gs_listen *where, const char *text, struct gs_listen_sockets *ret_sockets,
                   struct gs_problem *problem);

void gs_listen_close(struct gs_listen_sockets *sockets);

/* As clients know it, in host order. */
uint16_t gs_listen_port(const struct gs_listen *where);

#endif

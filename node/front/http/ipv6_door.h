/* Lets IPv6 clients in to CivetWeb, which Debian builds without IPv6.
 *
 * CivetWeb accepts IPv4 connections only, but afterwards it asks nothing of a connection that depends on the family. So
 * for each IPv6 client that this door accepts, it connects to CivetWeb over loopback and sends a request that only it
 * can know. The thread that gets it puts the client's socket in the place of its own (dup3), and CivetWeb goes on to
 * read the client's first request. From then on nothing stands between the two: no copy, no thread, no other time
 * limits than over IPv4, and the kernel says of the socket whose it is.
 *
 * Until then the client's bytes wait in the kernel, as those of IPv4 clients do that no thread is free for. */
#ifndef GS_NODE_HTTP_IPV6_DOOR_H
#define GS_NODE_HTTP_IPV6_DOOR_H

#include <civetweb.h>
#include <netinet/in.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

enum {
    GS_IPV6_DOOR_WAITING_MAX = 128, /* clients between door and thread; others wait in the kernel */
    GS_IPV6_DOOR_PATH_SIZE = 34     /* a slash, 16 bytes in hexadecimal digits, NUL */
};

struct gs_ipv6_client {
    int socket;
    int inner; /* our end of the connection to CivetWeb; -1: nobody */
    in_port_t inner_port;
    bool told; /* the request has been sent */
    struct sockaddr_in6 address;
};

struct gs_ipv6_door {
    pthread_t thread;
    pthread_mutex_t lock; /* for `waiting`: the door's thread puts clients there, those of CivetWeb take them */
    bool running;
    int listener; /* owned */
    int stop;     /* eventfd, owned */
    in_port_t port;
    in_port_t inner_port;              /* CivetWeb's, on 127.0.0.1 */
    char path[GS_IPV6_DOOR_PATH_SIZE]; /* of the request that only the door can send */
    struct gs_ipv6_client waiting[GS_IPV6_DOOR_WAITING_MAX];
};

/* For clients that `listener` (taken) lets in at `port`, while CivetWeb is at `inner_port`; both in network order. */
void gs_ipv6_door_open(struct gs_ipv6_door *door, int listener, in_port_t port, in_port_t inner_port);
/* Begins to let them in: CivetWeb listens now. 0 or GS_ENOMEM. */
int gs_ipv6_door_start(struct gs_ipv6_door *door);
/* CivetWeb has ended. Does nothing to one that is all zero. */
void gs_ipv6_door_close(struct gs_ipv6_door *door);

/* On the thread of a request, before anything else looks at it. True: it was the door's and wants no answer; `info`
 * shows the client's address and port, and those of the door, from now on. */
bool gs_ipv6_door_hand_over(struct gs_ipv6_door *door, const struct mg_request_info *info);

#endif

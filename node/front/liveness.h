/* Detects within a minute that a client's machine has stopped acknowledging packets.
 *
 * TCP keepalive ends a dead connection only while no data is in flight, so a front that sends pings or heartbeats must
 * also call gs_liveness_is_dead. A client that acknowledges packets is alive even if it reads nothing, as a sleeping
 * browser tab does. TCP_USER_TIMEOUT is unsuitable, because it also ends such a connection. */
#ifndef GS_NODE_FRONT_LIVENESS_H
#define GS_NODE_FRONT_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

/* Enables TCP keepalive on a listening socket, from which accepted sockets inherit it. On failure, returns false and
 * sets errno. */
bool gs_liveness_enable(int listener);

/* True if the kernel reports that the client has stopped acknowledging packets. Before `*next_check_ms`, returns false
 * without a check. Initialize `*next_check_ms` to 0; each check advances it. */
bool gs_liveness_is_dead(int socket, uint64_t now_ms, uint64_t *next_check_ms);

#endif

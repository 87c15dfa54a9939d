/* Detects within a minute that a client's machine has stopped acknowledging packets.
 *
 * TCP keepalive ends a dead connection only while no data is in flight, so a front that sends pings or heartbeats must
 * also call gs_liveness_is_dead. A client that acknowledges packets is alive even if it reads nothing, as a sleeping
 * browser tab does. TCP_USER_TIMEOUT is unsuitable, because it also ends such a connection. */
#ifndef GS_NODE_FRONT_LIVENESS_H
#define GS_NODE_FRONT_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

/* Enables keepalive on a listening socket, from which accepted sockets inherit it. False sets errno. */
bool gs_liveness_enable(int listener);

/* Queries the kernel if `now_ms` has reached `*next_check_ms`, which begins as 0, and sets the time of the next query.
 */
bool gs_liveness_is_dead(int socket, uint64_t now_ms, uint64_t *next_check_ms);

#endif

/* The open WebSockets of each player, in the order in which they last received input, and the amount of that input.
 *
 * The order decides which socket a player's new one replaces. Only the front's thread uses this module. */
#ifndef GS_NODE_SERVICE_LIVE_PLAYER_SOCKETS_H
#define GS_NODE_SERVICE_LIVE_PLAYER_SOCKETS_H

#include "node/base/table.h"

#include <sys/queue.h>

/* A part of a session. It stays zero-initialized for a server, and the functions then do nothing. */
struct gs_player_socket {
    struct gs_socket_group *group;
    TAILQ_ENTRY(gs_player_socket) link;
    void *owner;
};

/* If the player has `limit` sockets, returns the owner of the one that has been silent longest; otherwise NULL. */
void *gs_player_sockets_find_surplus(const struct gs_table *players, struct gs_slice subject, uint32_t limit);
/* Returns 0 or GS_ENOMEM. */
int gs_player_sockets_add(struct gs_table *players, struct gs_slice subject, struct gs_player_socket *socket,
                          void *owner);
void gs_player_sockets_remove(struct gs_table *players, struct gs_player_socket *socket);
/* Records a read of `bytes`, or a decoded frame if that is 0. Each counts as 1 KiB more than its size. */
void gs_player_socket_note_input(struct gs_player_socket *socket, size_t bytes);
/* True if the player's sockets have received more in this second than `rate` requests of the largest size need twice
 * over. Pings and rejected messages are charged to no budget, so this bounds their cost. A rate of 0 is unlimited. */
bool gs_player_socket_is_flooded(const struct gs_player_socket *socket, uint32_t rate);

#endif

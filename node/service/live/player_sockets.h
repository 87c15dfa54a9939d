/* Tracks each player's open WebSockets, and how much input they receive.
 *
 * When a player opens too many sockets, the new one replaces the one that has been silent longest, and all are pinged.
 * A socket that responds is not replaced, because its client would reconnect and replace the next one. Only the
 * WebSocket server's thread uses this module. */
#ifndef GS_NODE_SERVICE_LIVE_PLAYER_SOCKETS_H
#define GS_NODE_SERVICE_LIVE_PLAYER_SOCKETS_H

#include "node/base/table.h"

#include <sys/queue.h>

/* One entry in a player's list of WebSockets, embedded in the socket's session. For a game server's session, it stays
 * zeroed, and the functions that update it do nothing. */
struct gs_player_socket {
    struct gs_socket_group *group;
    TAILQ_ENTRY(gs_player_socket) link;
    void *owner;
    uint64_t probed_ms;    /* monotonic; when the outstanding probe began, or 0 */
    uint64_t responded_ms; /* monotonic; when input last ended a probe, or 0 */
    bool needs_ping;
};

/* If the player has `limit` sockets, returns the owner of the one that has been silent longest among those that have
 * not responded to probes. Returns NULL if there is none. */
void *gs_player_sockets_find_surplus(const struct gs_table *players, struct gs_slice subject, uint32_t limit);
/* Adds `socket` to the sockets of the player `subject`. */
void gs_player_sockets_add(struct gs_table *players, struct gs_slice subject, struct gs_player_socket *socket,
                           void *owner);
/* Sets `needs_ping` in each socket of the same player that has no recent probe, and calls `wake` with its owner. */
void gs_player_sockets_probe(const struct gs_player_socket *socket, void (*wake)(void *owner));
void gs_player_sockets_remove(struct gs_table *players, struct gs_player_socket *socket);
/* Counts `bytes` plus 1 KiB of overhead toward the player's input limit, and marks the socket as the most recently
 * used. Call it for each read from the socket, and with 0 for each decoded frame. */
void gs_player_socket_note_input(struct gs_player_socket *socket, size_t bytes);
/* Returns true if the player's sockets have exceeded their input limit for this second. The limit is `rate` times twice
 * the size of the largest request, and at least 1 MiB; a rate of 0 is unlimited. It bounds the cost of pings and
 * rejected messages, which count toward no budget. */
bool gs_player_socket_is_flooded(const struct gs_player_socket *socket, uint32_t rate);

#endif

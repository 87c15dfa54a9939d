/* What each player, and all players together, may hold of this node at one time: WebSockets and requests in progress.
 *
 * A player is counted by its subject, whichever token and connection it uses. Only players who hold something take
 * memory, so the limits on connections bound the table. Any thread may call these functions. */
#ifndef GS_NODE_SERVICE_ACCESS_PLAYER_QUOTA_H
#define GS_NODE_SERVICE_ACCESS_PLAYER_QUOTA_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

enum { GS_PLAYER_SOCKETS_MAX = 8, GS_PLAYER_REQUESTS_MAX = 16 };

enum gs_player_resource { GS_PLAYER_SOCKET, GS_PLAYER_HTTP_REQUEST, GS_PLAYER_PIPELINED_REQUEST, GS_PLAYER_RESOURCES };

/* The part of a shared limit that all players together may use. The rest is reserved for servers. */
static inline uint32_t gs_players_share(uint32_t limit) {
    return (uint32_t)((uint64_t)limit * 3 / 4);
}

struct gs_player_quotas;

/* Returns NULL when out of memory. NULL may be freed; every claim must have been released. */
struct gs_player_quotas *gs_player_quotas_new(void);
void gs_player_quotas_free(struct gs_player_quotas *quotas);

/* One unit of a resource that a player holds. */
struct gs_player_claim;

/* Takes one unit of a resource of which the node has `limit` in all. GS_ERATE above the player's own limit,
 * GS_EOVERLOADED above the share of all players, GS_ENOMEM. */
int gs_player_claim(struct gs_player_quotas *quotas, struct gs_slice subject, enum gs_player_resource resource,
                    uint32_t limit, struct gs_player_claim **ret_claim, struct gs_problem *problem);
/* Sets `*claim` to NULL, which it may be already. */
void gs_player_release(struct gs_player_claim **claim);

#endif

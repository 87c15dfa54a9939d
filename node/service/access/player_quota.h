/* Limits the open WebSockets and the requests in progress on this node, for each player and for all players together.
 *
 * A player is counted by its subject, whichever token and connection it uses. Only players with a WebSocket or a
 * request take memory, so the limits on connections bound the table. Any thread may call these functions. */
#ifndef GS_NODE_SERVICE_ACCESS_PLAYER_QUOTA_H
#define GS_NODE_SERVICE_ACCESS_PLAYER_QUOTA_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

enum { GS_PLAYER_SOCKETS_MAX = 8, GS_PLAYER_REQUESTS_MAX = 16 };

enum gs_player_resource {
    GS_PLAYER_SOCKET,
    GS_PLAYER_HTTP_REQUEST,
    GS_PLAYER_PIPELINED_REQUEST,
    GS_PLAYER_UNSHARED_REQUEST, /* see gs_player_leave_share */
    GS_PLAYER_RESOURCES
};

/* The part of a shared limit that all players together may use. The rest is reserved for servers. */
static inline uint32_t gs_players_share(uint32_t limit) {
    return (uint32_t)((uint64_t)limit * 3 / 4);
}

struct gs_player_quotas;

/* gs_player_quotas_free accepts NULL, and requires that every gs_player_claim was released. */
struct gs_player_quotas *gs_player_quotas_new(void);
void gs_player_quotas_free(struct gs_player_quotas *quotas);

/* One WebSocket or request in progress that counts against a player's quota. */
struct gs_player_claim;

/* Counts one WebSocket or request against the quota of the player `subject`. `limit` is the node's total limit for that
 * resource. Returns 0, GS_ERATE above the player's own limit, or GS_EOVERLOADED above the share of all players. */
int gs_player_claim(struct gs_player_quotas *quotas, struct gs_slice subject, enum gs_player_resource resource,
                    uint32_t limit, struct gs_player_claim **ret_claim, struct gs_problem *problem);
/* From now on the request counts only toward its player's own limit, and not toward the share of all players. Replaces
 * `*claim`, unless it is NULL. */
void gs_player_leave_share(struct gs_player_claim **claim);
/* Returns the claimed unit to the player's quota, and sets `*claim` to NULL. Does nothing if it is already NULL. */
void gs_player_release(struct gs_player_claim **claim);

#endif

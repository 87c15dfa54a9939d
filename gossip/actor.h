/* Distinguishes the events of players from those of servers. */
#ifndef GS_GOSSIP_ACTOR_H
#define GS_GOSSIP_ACTOR_H

#include <globalstate/memory.h>

#include <stdbool.h>
#include <string.h>

/* A player's actor name is this prefix, followed by the `sub` claim of the player's token. */
#define GS_PLAYER_PREFIX "player:"

static inline bool gs_actor_is_player(struct gs_slice actor) {
    return actor.length >= sizeof GS_PLAYER_PREFIX &&
           memcmp(actor.bytes, GS_PLAYER_PREFIX, sizeof GS_PLAYER_PREFIX - 1) == 0;
}

#endif

/* Player ids, and the names under which access rules and bans match a player.
 *
 * A player id is "pl_" and the first 32 lowercase hexadecimal digits of the SHA-256 of a token's `sub`. Game servers
 * and the client libraries compute it too, so the formula is part of the interface.
 *
 * A *name* is a text in a state, an aggregate id or a ban. A name in the form of a player id denotes the player with
 * that id, and any other name the player with that `sub`. Nobody can therefore impersonate a player by registering that
 * player's id as a `sub`. */
#ifndef GS_NODE_BASE_PLAYER_ID_H
#define GS_NODE_BASE_PLAYER_ID_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum { GS_PLAYER_ID_LENGTH = 35 };

/* The two names of one player: the token's `sub` claim, and the player id derived from it. The struct may be copied. */
struct gs_player_names {
    struct gs_slice sub; /* the token's subject; borrowed; empty if it is unknown or looks like a player id */
    char id[GS_PLAYER_ID_LENGTH + 1];
};

bool gs_is_player_id(struct gs_slice text);

/* Returns the names of the player whose token has this `sub`. It computes a hash, so keep the result if it is needed
 * often. */
struct gs_player_names gs_player_from_sub(struct gs_slice sub);
/* Returns the player that `name` identifies. `name` is read as a player id if it has that format, and otherwise as a
 * token's `sub`. */
struct gs_player_names gs_player_from_name(struct gs_slice name);

/* Returns the player id as a slice that points into `player`. */
static inline struct gs_slice gs_player_id(const struct gs_player_names *player) {
    return gs_slice_make(player->id, GS_PLAYER_ID_LENGTH);
}

bool gs_player_has_name(const struct gs_player_names *player, struct gs_slice name);

#endif

/* `globalstate erase --player`. */
#ifndef GS_NODE_CLI_ERASE_PLAYER_H
#define GS_NODE_CLI_ERASE_PLAYER_H

#include "node/cli/shards.h"

/* Erases the player in all shards, or only prints the lists if `reason` is NULL. Returns the exit status. */
int gs_cli_erase_player(struct gs_shards *shards, const char *player, const char *reason, bool json);

#endif

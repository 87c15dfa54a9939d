/* Recognizes a write with which a player only joins collections that have one entry for each player.
 *
 * An own entry is a member of a leaderboard, an element of a set, or a small value in a map, under the player's id or
 * `sub`. Such entries grow an aggregate with the number of players, and one player cannot multiply them. */
#ifndef GS_NODE_CORE_RULES_OWN_ENTRIES_H
#define GS_NODE_CORE_RULES_OWN_ENTRIES_H

#include "node/core/rules/rules.h"

/* True if all that `delta` adds to `aggregate` are own entries of `actor`. */
bool gs_own_entries_cover(const struct gs_rules *rules, struct gs_slice actor, const struct gs_aggregate *aggregate,
                          const struct gs_delta *delta);

#endif

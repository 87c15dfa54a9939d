/* The treatment of a token whose `sub` has the form of a player id (GS_PLAYER_ID_SUBJECTS).
 *
 * By default, such a `sub` is hashed like any other and never matches literally, because a person who can choose a
 * `sub` could otherwise impersonate another player. An operator whose issuer assigns these subjects can trust them.
 * Each is then its own player id. */
#ifndef GS_NODE_BASE_ID_SUBJECTS_H
#define GS_NODE_BASE_ID_SUBJECTS_H

#include "node/base/player_id.h"

#include <globalstate/error.h>

/* Applies to the whole process. Call it before any thread starts. */
void gs_id_subjects_trust(bool is_trusted);
bool gs_id_subjects_are_trusted(void);
/* Returns what gs_player_from_sub returns while such subjects are not trusted. */
struct gs_player_names gs_id_subjects_hash(struct gs_slice sub);

/* Adds the cause and the setting to a denial of access if the player's `sub` cannot match. Returns the problem's code.
 */
int gs_id_subjects_explain(const struct gs_player_names *player, struct gs_problem *problem);

#endif

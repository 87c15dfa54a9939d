/* Identifies the actors of events, and defines how an actor's erasure is recorded.
 *
 * An erasure is an event on the aggregate gs.erased_subject/ID. The latest timestamp of that aggregate's events is the
 * subject's *cutoff*: responses hide the actor's name in everything up to that time. All regions therefore hide it in
 * the same events, and a person who returns later is visible again. ID is a hash, so the record contains no name. */
#ifndef GS_NODE_MODEL_ACTOR_H
#define GS_NODE_MODEL_ACTOR_H

#include "node/base/player_id.h"

#define GS_ERASED_SUBJECT_TYPE "gs.erased_subject"
#define GS_ERASED_ACTOR "(erased)" /* responses show this instead of an erased actor's name */

/* An id that is derived from a hash of an actor's name. For a player, it is the player id, which begins with "pl_". For
 * any other actor, it begins with "su_". */
struct gs_actor_id {
    char text[GS_PLAYER_ID_LENGTH];
};

/* Returns the hashed id of `actor`, which is a token's subject in the form that events and audit entries record. */
struct gs_actor_id gs_actor_id(struct gs_slice actor);
/* Returns the hashed id for an actor name that an operator entered: a token's subject, or player:PLAYER_ID. */
struct gs_actor_id gs_actor_id_from_name(struct gs_slice name);
/* Returns true if `name`, which an operator entered, equals `actor` or identifies that player as player:PLAYER_ID. */
bool gs_actor_has_name(struct gs_slice actor, struct gs_slice name);

/* Sets `*ret_id` and returns true if an event's detached data has a player id as `metadata.player`. */
bool gs_actor_find_player(struct gs_slice detached, struct gs_actor_id *ret_id);
/* Returns true if an event belongs to the subject `name`, as its actor or as the player for whom it was written. */
bool gs_actor_owns_event(struct gs_slice actor, struct gs_slice detached, struct gs_slice name);

enum { GS_ACTOR_NAME_BY_ID_LENGTH = 42 };

/* True if `name` has the form player:PLAYER_ID. */
bool gs_actor_names_player_id(struct gs_slice name);
/* Writes "player:" and `player_id`, which must be valid, to `ret_name` without a NUL. Returns a slice of `ret_name`. */
struct gs_slice gs_actor_name_by_id(struct gs_slice player_id, char ret_name[GS_ACTOR_NAME_BY_ID_LENGTH]);

/* Returns the id's text, which borrows from `id`. */
static inline struct gs_slice gs_actor_id_text(const struct gs_actor_id *id) {
    return gs_slice_make(id->text, sizeof id->text);
}

#endif

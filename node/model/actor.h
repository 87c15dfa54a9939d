/* The actors of events, and the record of an actor's erasure.
 *
 * An erasure is an event on the aggregate gs.erased_subject/ID. The greatest clock of that aggregate's events is the
 * subject's *cutoff*: responses hide the actor of everything that is stamped up to it. All regions therefore hide the
 * same events, and a person who returns later is visible again. ID is a hash, so the record names nobody. */
#ifndef GS_NODE_MODEL_ACTOR_H
#define GS_NODE_MODEL_ACTOR_H

#include "node/base/player_id.h"

#define GS_ERASED_SUBJECT_TYPE "gs.erased_subject"
#define GS_ERASED_ACTOR "(erased)" /* replaces a hidden actor */

/* A player's player id. For another subject, "su_" replaces the prefix "pl_". */
struct gs_actor_id {
    char text[GS_PLAYER_ID_LENGTH];
};

/* The id of a token's subject, as events and audit entries record it. */
struct gs_actor_id gs_actor_id(struct gs_slice actor);
/* The id of a subject that an operator names, who may also write player:PLAYER_ID. */
struct gs_actor_id gs_actor_id_from_name(struct gs_slice name);
/* True if an operator's `name` denotes the actor. */
bool gs_actor_has_name(struct gs_slice actor, struct gs_slice name);

enum { GS_ACTOR_NAME_BY_ID_LENGTH = 42 };

/* True if `name` has the form player:PLAYER_ID. */
bool gs_actor_names_player_id(struct gs_slice name);
/* That name for a valid player id, in `ret_name`, which is not terminated. */
struct gs_slice gs_actor_name_by_id(struct gs_slice player_id, char ret_name[GS_ACTOR_NAME_BY_ID_LENGTH]);

/* Borrows from `id`. */
static inline struct gs_slice gs_actor_id_text(const struct gs_actor_id *id) {
    return gs_slice_make(id->text, sizeof id->text);
}

#endif

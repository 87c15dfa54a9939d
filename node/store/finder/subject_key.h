/* The keys under which derived data refers to a subject (node/model/actor.h).
 *
 * A key is a 64-bit hash of the subject's id, so neither the id nor the name can be read from it. Subjects can share a
 * key. Keys are stored, so the formula must not change. */
#ifndef GS_NODE_STORE_FINDER_SUBJECT_KEY_H
#define GS_NODE_STORE_FINDER_SUBJECT_KEY_H

#include "node/model/actor.h"

struct gs_subject_key {
    uint8_t bytes[8];
};

struct gs_subject_key gs_subject_key(const struct gs_actor_id *id);

/* Writes the key of each id that `actor` has with any value of GS_PLAYER_ID_SUBJECTS, and returns their number. An
 * index of these keys stays complete when that setting changes. */
int gs_subject_keys_of_actor(struct gs_slice actor, struct gs_subject_key ret_keys[2]);

#endif

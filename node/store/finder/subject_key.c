#include "node/store/finder/subject_key.h"

#include "gossip/actor.h"
#include "node/base/id_subjects.h"

#include <sodium.h>

enum { ID_PREFIX_LENGTH = 3 /* "pl_" or "su_" */ };

static struct gs_subject_key hash_digits(const void *id) {
    static const uint8_t domain[crypto_shorthash_KEYBYTES] = "gs-subject-key1";
    struct gs_subject_key key;
    _Static_assert(sizeof key.bytes == crypto_shorthash_BYTES, "a key is one short hash");
    crypto_shorthash(key.bytes, (const uint8_t *)id + ID_PREFIX_LENGTH, GS_PLAYER_ID_LENGTH - ID_PREFIX_LENGTH, domain);
    return key;
}

struct gs_subject_key gs_subject_key(const struct gs_actor_id *id) {
    return hash_digits(id->text);
}

int gs_subject_keys_of_actor(struct gs_slice actor, struct gs_subject_key ret_keys[2]) {
    const size_t prefix = gs_actor_is_player(actor) ? sizeof GS_PLAYER_PREFIX - 1 : 0;
    const struct gs_slice sub = prefix > 0 ? gs_slice_make(actor.bytes + prefix, actor.length - prefix) : actor;
    const struct gs_player_names hashed = gs_id_subjects_hash(sub);
    ret_keys[0] = hash_digits(hashed.id);
    if (!gs_is_player_id(sub)) {
        return 1;
    }
    ret_keys[1] = hash_digits(sub.bytes);
    return 2;
}

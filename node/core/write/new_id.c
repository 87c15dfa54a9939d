#include "node/core/write/new_id.h"

#include "node/core/replica.h"
#include "node/core/write/personal.h"

#include <sodium.h>
#include <string.h>

enum {
    SEED_SIZE = 13,
    HASH_SIZE = 16,
    /* After this many tries, any ID of the node's shard is used; it is valid, but may need another region. */
    KEEPER_TRIES_MAX = 61440,
    TRIES_MAX = 65536 /* with 64 shards, all of the remaining tries miss the shard with a probability of 2^-93 */
};

_Static_assert(GS_NEW_ID_DIGITS == 2 * HASH_SIZE, "an ID is a hash in hexadecimal");

static void use_seed(struct gs_new_id *new_id, const uint8_t seed[SEED_SIZE]) {
    uint8_t hash[HASH_SIZE];
    char digits[GS_NEW_ID_DIGITS + 1];
    gs_hash16("gs-new-id-v1", seed, SEED_SIZE, "", 0, hash);
    sodium_bin2hex(digits, sizeof digits, hash, sizeof hash);
    memcpy(new_id->digits, digits, GS_NEW_ID_DIGITS);
    memcpy(new_id->idempotency->request, seed, SEED_SIZE);
}

/* All conditions on a chosen ID. If the prefix determines the tag, the service has checked the shard already. */
static bool is_acceptable(const struct gs_core *core, const struct gs_write_change *change, struct gs_shard shard,
                          bool any_keeper) {
    if (gs_shard_of(change->aggregate_id, shard.count) != shard.index) {
        return false;
    }
    return any_keeper || gs_keeper_is_own_key(core, change->aggregate_type, change->aggregate_id);
}

/* Tries the sequence of seeds that `entropy` determines. */
static void generate(const struct gs_core *core, const struct gs_write_change *change, struct gs_new_id *new_id,
                     const uint8_t entropy[HASH_SIZE], bool any_keeper) {
    for (uint32_t i = 0; i < TRIES_MAX; i++) {
        const uint8_t number[2] = {(uint8_t)(i >> 8), (uint8_t)i};
        uint8_t seed[HASH_SIZE];
        gs_hash16("gs-new-seed-v1", entropy, HASH_SIZE, number, sizeof number, seed);
        use_seed(new_id, seed);
        if (is_acceptable(core, change, new_id->shard, any_keeper || i >= KEEPER_TRIES_MAX)) {
            return;
        }
    }
}

void gs_new_id_choose(const struct gs_core *core, struct gs_command *command) {
    struct gs_new_id *new_id = command->request.write.new_id;
    if (new_id == NULL) {
        return;
    }
    const struct gs_write_change *change = &command->request.write.writes[0].changes[0];
    const struct gs_idempotency_entry *known = gs_idempotency_known(core, command, 0);
    if (new_id->idempotency->has_salt) { /* for every type, because a later salting would destroy the seed */
        *new_id->idempotency = gs_personal_add_salt(new_id->idempotency);
    }
    if (known != NULL) {
        use_seed(new_id, known->request);
    } else if (!new_id->is_chosen) {
        bool is_volatile = gs_volatile_ttl_ms(core, change->aggregate_type) > 0;
        bool by_key = is_volatile && new_id->idempotency->present;
        generate(core, change, new_id, by_key ? new_id->idempotency->key : new_id->random, is_volatile);
    }
    new_id->is_chosen = true;
}

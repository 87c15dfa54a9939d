#include "node/core/write/new_id.h"

#include "node/core/peers/keepers.h"
#include "node/core/replica.h"
#include "node/core/state/idempotency.h"
#include "node/core/write/personal.h"

#include <sodium.h>
#include <string.h>

enum {
    SEED_SIZE = 13,
    HASH_SIZE = 16,
    SUFFIX_DIGITS = 4,
    STEM_DIGITS = GS_NEW_ID_DIGITS - SUFFIX_DIGITS,
    VERSION_BITS = 48,
    /* After this many tries, any ID of the node's shard is used; it is valid, but may need another region. */
    KEEPER_TRIES_MAX = 61440,
    TRIES_MAX = 65536 /* with 64 shards, all of the remaining tries miss the shard with a probability of 2^-93 */
};

_Static_assert(GS_NEW_ID_DIGITS == 2 * HASH_SIZE, "an ID is a hash in hexadecimal");

static char *find_digits(struct gs_slice id) {
    return (char *)id.bytes + id.length - GS_NEW_ID_DIGITS;
}

static void write_hex(const uint8_t *bytes, size_t digit_count, char *ret_digits) {
    char digits[GS_NEW_ID_DIGITS + 1];
    sodium_bin2hex(digits, sizeof digits, bytes, digit_count / 2);
    memcpy(ret_digits, digits, digit_count);
}

/* Records the seed in the write, and sets the write's first new ID. */
static void use_seed(struct gs_write *write, const struct gs_write_change *change, const uint8_t seed[SEED_SIZE]) {
    uint8_t hash[HASH_SIZE];
    gs_hash16("gs-new-id-v1", seed, SEED_SIZE, "", 0, hash);
    write_hex(hash, GS_NEW_ID_DIGITS, find_digits(change->aggregate_id));
    memcpy(write->idempotency.request, seed, SEED_SIZE);
}

/* Derives the digits before the suffix of a further ID. Returns the first suffix to try. */
static uint16_t derive_stem(const uint8_t seed[SEED_SIZE], uint32_t index, char ret_digits[STEM_DIGITS]) {
    const uint8_t number[2] = {(uint8_t)(index >> 8), (uint8_t)index};
    uint8_t key[crypto_shorthash_siphashx24_KEYBYTES] = {0};
    uint8_t hash[HASH_SIZE];
    memcpy(key, seed, SEED_SIZE);
    crypto_shorthash_siphashx24(hash, number, sizeof number, key);
    write_hex(hash, STEM_DIGITS, ret_digits);
    return (uint16_t)(hash[HASH_SIZE - 2] << 8 | hash[HASH_SIZE - 1]);
}

static void use_suffix(const struct gs_write_change *change, uint16_t suffix) {
    const uint8_t bytes[2] = {(uint8_t)(suffix >> 8), (uint8_t)suffix};
    write_hex(bytes, SUFFIX_DIGITS, find_digits(change->aggregate_id) + STEM_DIGITS);
}

/* A recorded rejection names no ID that could show a seed. */
bool gs_new_id_same_request(const struct gs_event *event, const uint8_t recorded[16]) {
    uint8_t hash[HASH_SIZE];
    char digits[GS_NEW_ID_DIGITS];
    size_t skipped = 0;
    gs_hash16("gs-new-id-v1", event->idempotency.request, SEED_SIZE, "", 0, hash);
    write_hex(hash, sizeof digits, digits);
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        if (gs_slice_is(on->aggregate_type, GS_REQUEST_TYPE) ||
            (on->aggregate_id.length >= sizeof digits &&
             memcmp(find_digits(on->aggregate_id), digits, sizeof digits) == 0)) {
            skipped = SEED_SIZE;
        }
    }
    return memcmp(event->idempotency.request + skipped, recorded + skipped, HASH_SIZE - skipped) == 0;
}

uint64_t gs_new_id_pack_version(const struct gs_event *event, uint32_t index, uint64_t version) {
    const struct gs_slice id = event->changes[index].aggregate_id;
    char stem[STEM_DIGITS];
    uint8_t suffix[2];
    if (index == 0 || id.length < GS_NEW_ID_DIGITS) {
        return version;
    }
    (void)derive_stem(event->idempotency.request, index, stem);
    if (memcmp(stem, find_digits(id), STEM_DIGITS) != 0 ||
        sodium_hex2bin(suffix, sizeof suffix, find_digits(id) + STEM_DIGITS, SUFFIX_DIGITS, NULL, NULL, NULL) != 0) {
        return version;
    }
    return (uint64_t)(suffix[0] << 8 | suffix[1]) << VERSION_BITS | version;
}

uint64_t gs_new_id_unpack_version(uint64_t packed) {
    return packed & ((UINT64_C(1) << VERSION_BITS) - 1);
}

/* All conditions on a chosen ID. If the prefix determines the tag, the service has checked the shard already. */
static bool is_acceptable(const struct gs_core *core, const struct gs_write_change *change, struct gs_shard shard,
                          bool any_keeper) {
    if (gs_shard_of(change->aggregate_id, shard.count) != shard.index) {
        return false;
    }
    return any_keeper || gs_keeper_is_own_key(core, change->aggregate_type, change->aggregate_id);
}

/* Tries the sequence of seeds that the command's entropy and the write's position determine. */
static void search_seed(const struct gs_core *core, const struct gs_new_id *new_id, struct gs_write *write,
                        uint32_t position, const struct gs_write_change *change) {
    const bool any_keeper = gs_volatile_ttl_ms(core, change->aggregate_type) > 0;
    const bool by_key = any_keeper && write->idempotency.present;
    const uint32_t item = by_key ? write->idempotency.item : position;
    uint8_t entropy[HASH_SIZE];
    memcpy(entropy, by_key ? write->idempotency.key : new_id->random, sizeof entropy);
    entropy[0] ^= (uint8_t)item;
    entropy[1] ^= (uint8_t)(item >> 8);
    for (uint32_t i = 0; i < TRIES_MAX; i++) {
        const uint8_t number[2] = {(uint8_t)(i >> 8), (uint8_t)i};
        uint8_t seed[HASH_SIZE];
        gs_hash16("gs-new-seed-v1", entropy, HASH_SIZE, number, sizeof number, seed);
        use_seed(write, change, seed);
        if (is_acceptable(core, change, new_id->shard, any_keeper || i >= KEEPER_TRIES_MAX)) {
            return;
        }
    }
}

static void search_suffix(const struct gs_core *core, struct gs_shard shard, const struct gs_write_change *change,
                          uint16_t start) {
    const bool any_keeper = gs_volatile_ttl_ms(core, change->aggregate_type) > 0;
    for (uint32_t i = 0; i < TRIES_MAX; i++) {
        use_suffix(change, (uint16_t)(start + i));
        if (is_acceptable(core, change, shard, any_keeper || i >= KEEPER_TRIES_MAX)) {
            return;
        }
    }
}

uint32_t gs_new_id_derive(const struct gs_core *core, const uint8_t seed[32], uint32_t index, struct gs_slice type,
                          struct gs_slice id) {
    enum { TRY_STEPS = 4, OWNER_STEPS = 40, OWNER_TRIES_MAX = 512 };
    const struct gs_write_change change = {.aggregate_type = type, .aggregate_id = id};
    const uint8_t number[2] = {(uint8_t)(index >> 8), (uint8_t)index};
    const bool has_tag = gs_shard_tag(id).length < id.length;
    uint8_t hash[HASH_SIZE];
    uint32_t tries = 0;
    uint32_t owner_tries = 0;
    gs_hash16("gs-call-id-v1", seed, 32, number, sizeof number, hash);
    write_hex(hash, STEM_DIGITS, find_digits(id));
    for (bool found = false; !found && tries < TRIES_MAX; tries++) {
        use_suffix(&change, (uint16_t)((uint32_t)(hash[HASH_SIZE - 2] << 8 | hash[HASH_SIZE - 1]) + tries));
        found = (has_tag || is_acceptable(core, &change, core->config.shard, true)) &&
                (++owner_tries == OWNER_TRIES_MAX || gs_keeper_is_own_key(core, type, id));
    }
    return tries * TRY_STEPS + owner_tries * OWNER_STEPS;
}

static void choose_for_write(const struct gs_core *core, struct gs_command *command, uint32_t position) {
    const struct gs_new_id *new_id = command->request.write.new_id;
    struct gs_write *write = (struct gs_write *)&command->request.write.writes[position];
    const struct gs_idempotency_entry *known = gs_idempotency_known(core, command, position);
    uint32_t first = 0;
    while (first < write->change_count && !write->changes[first].has_new_id) {
        first++;
    }
    if (first == write->change_count || (known == NULL && (new_id->is_chosen || command->request.write.replays_part))) {
        return;
    }
    write->idempotency = gs_personal_add_salt(&write->idempotency); /* A later salting would destroy the seed. */
    if (known != NULL) {
        use_seed(write, &write->changes[first], known->request);
    } else {
        search_seed(core, new_id, write, position, &write->changes[first]);
    }
    for (uint32_t i = first + 1; i < write->change_count; i++) {
        const struct gs_write_change *change = &write->changes[i];
        if (!change->has_new_id) {
            continue;
        }
        const uint16_t start = derive_stem(write->idempotency.request, i, find_digits(change->aggregate_id));
        if (known != NULL && i < known->version_count) {
            use_suffix(change, (uint16_t)(known->versions[i] >> VERSION_BITS));
        } else {
            search_suffix(core, new_id->shard, change, start);
        }
    }
}

void gs_new_id_choose(const struct gs_core *core, struct gs_command *command) {
    if (command->request.write.new_id == NULL) {
        return;
    }
    for (uint32_t i = command->progress.write.next; i < command->request.write.count; i++) {
        choose_for_write(core, command, i);
    }
    command->request.write.new_id->is_chosen = true;
}

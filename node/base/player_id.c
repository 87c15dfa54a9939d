#include "node/base/player_id.h"

#include "node/base/id_subjects.h"

#include <sodium.h>
#include <string.h>

#define PREFIX "pl_"

enum { PREFIX_LENGTH = sizeof PREFIX - 1, DIGITS = GS_PLAYER_ID_LENGTH - PREFIX_LENGTH };

bool gs_is_player_id(struct gs_slice text) {
    bool is_id = text.length == GS_PLAYER_ID_LENGTH && memcmp(text.bytes, PREFIX, PREFIX_LENGTH) == 0;
    for (size_t i = PREFIX_LENGTH; i < text.length && is_id; i++) {
        const uint8_t digit = text.bytes[i];
        is_id = (digit >= '0' && digit <= '9') || (digit >= 'a' && digit <= 'f');
    }
    return is_id;
}

struct gs_player_names gs_id_subjects_hash(struct gs_slice sub) {
    struct gs_player_names player = {.sub = gs_is_player_id(sub) ? (struct gs_slice){0} : sub, .id = PREFIX};
    uint8_t hash[crypto_hash_sha256_BYTES];
    crypto_hash_sha256(hash, sub.bytes, sub.length);
    sodium_bin2hex(player.id + PREFIX_LENGTH, DIGITS + 1, hash, DIGITS / 2);
    return player;
}

struct gs_player_names gs_player_from_sub(struct gs_slice sub) {
    if (!gs_id_subjects_are_trusted() || !gs_is_player_id(sub)) {
        return gs_id_subjects_hash(sub);
    }
    struct gs_player_names player = {0};
    memcpy(player.id, sub.bytes, GS_PLAYER_ID_LENGTH);
    return player;
}

struct gs_player_names gs_player_from_name(struct gs_slice name) {
    if (!gs_is_player_id(name)) {
        return gs_player_from_sub(name);
    }
    struct gs_player_names player = {0};
    memcpy(player.id, name.bytes, GS_PLAYER_ID_LENGTH);
    return player;
}

bool gs_player_has_name(const struct gs_player_names *player, struct gs_slice name) {
    return gs_slice_compare(name, gs_player_id(player)) == 0 ||
           (name.length > 0 && gs_slice_compare(name, player->sub) == 0);
}

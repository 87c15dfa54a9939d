/* manifest := sum of the states ‖ (oldest entry ‖ last entry) of each journal; big-endian, 8 bytes each
 * scope    := index ‖ count; one byte each */
#include "node/model/manifest.h"

#include "gossip/bytes.h"
#include "node/model/ownership.h"

#include <globalstate/codec.h>

#include <sodium.h>

enum { MANIFEST_SIZE = 8 + 16 * GS_KEEP_JOURNALS };

/* Each SipHash is keyed with a number and with the result so far. */
static uint64_t absorb(uint64_t hash, uint64_t number, struct gs_slice text) {
    uint8_t key[crypto_shorthash_siphash24_KEYBYTES];
    uint8_t result[crypto_shorthash_siphash24_BYTES];
    gs_put_be(key, hash, 8);
    gs_put_be(key + 8, number, 8);
    (void)crypto_shorthash_siphash24(result, text.bytes, text.length, key); /* never fails */
    return gs_get_be(result, 8);
}

uint64_t gs_manifest_term(struct gs_slice type, struct gs_slice id, uint64_t version, uint64_t position) {
    return absorb(absorb(0, version, type), position, id);
}

uint64_t gs_census_term(struct gs_slice type, struct gs_slice id, uint64_t events) {
    return (gs_manifest_term(type, id, 0, 0) | 1) * events;
}

void gs_manifest_prepend(struct gs_keep *keep, uint64_t state_sum) {
    uint8_t manifest[MANIFEST_SIZE];
    struct gs_buffer both = {0};
    gs_put_be(manifest, state_sum, 8);
    for (size_t i = 0; i < GS_KEEP_JOURNALS; i++) {
        gs_put_be(manifest + 8 + 16 * i, keep->journals[i].oldest, 8);
        gs_put_be(manifest + 16 + 16 * i, keep->journals[i].last, 8);
    }
    gs_write_bin(&both, manifest, sizeof manifest);
    gs_buffer_append(&both, keep->core.bytes, keep->core.length);
    gs_buffer_close(&keep->core);
    keep->core = both;
}

void gs_manifest_write_scope(struct gs_shard scope, struct gs_buffer *out) {
    const uint8_t bytes[] = {(uint8_t)scope.index, (uint8_t)scope.count};
    if (scope.count > 0) {
        gs_write_bin(out, bytes, sizeof bytes);
    }
}

/* If `rest` begins with a binary of this size, copies it to `ret_bytes` and advances `rest`. */
static bool take_binary(struct gs_slice *rest, uint8_t *ret_bytes, size_t size) {
    struct gs_reader reader;
    gs_reader_init(&reader, rest->bytes, rest->length);
    gs_read_bin_exact(&reader, ret_bytes, size);
    if (reader.error == 0) {
        *rest = gs_slice_make(reader.at, (size_t)(reader.end - reader.at));
    }
    return reader.error == 0;
}

struct gs_slice gs_manifest_check_begin(struct gs_manifest_check *check, struct gs_slice checkpoint) {
    uint8_t manifest[MANIFEST_SIZE];
    uint8_t scope[2];
    *check = (struct gs_manifest_check){.has_manifest = take_binary(&checkpoint, manifest, sizeof manifest)};
    if (take_binary(&checkpoint, scope, sizeof scope)) {
        check->scope = (struct gs_shard){.index = scope[0], .count = scope[1]};
    }
    if (!check->has_manifest) {
        return checkpoint;
    }
    check->expected_sum = gs_get_be(manifest, 8);
    for (size_t i = 0; i < GS_KEEP_JOURNALS; i++) {
        check->journals[i].next = gs_get_be(manifest + 8 + 16 * i, 8);
        check->journals[i].last = gs_get_be(manifest + 16 + 16 * i, 8);
    }
    return checkpoint;
}

void gs_manifest_check_entries(struct gs_manifest_check *check, enum gs_keep_journal journal, uint64_t first,
                               uint64_t last) {
    if (first <= check->journals[journal].next && check->journals[journal].next <= last) {
        check->journals[journal].next = last + 1;
    }
}

void gs_manifest_check_state(struct gs_manifest_check *check, const struct gs_keep_state *state) {
    if (!gs_is_foreign(check->scope, state->type, state->id)) {
        check->found_sum += gs_manifest_term(state->type, state->id, state->version, state->position);
    }
}

bool gs_manifest_lacks_entries(const struct gs_manifest_check *check, enum gs_keep_journal journal) {
    return check->has_manifest && check->journals[journal].next <= check->journals[journal].last;
}

const char *gs_manifest_check_end(const struct gs_manifest_check *check) {
    if (!check->has_manifest) {
        return NULL;
    }
    for (size_t i = 0; i < GS_KEEP_JOURNALS; i++) {
        if (gs_manifest_lacks_entries(check, (enum gs_keep_journal)i)) {
            return "checkpoint entries are missing";
        }
    }
    return check->found_sum != check->expected_sum ? "a checkpointed state is missing, outdated or altered" : NULL;
}

#include "gossip/joint.h"

#include <sodium.h>

static_assert(GS_JOINT_SALT_SIZE == crypto_shorthash_siphashx24_KEYBYTES &&
              GS_JOINT_SALT_SIZE == crypto_shorthash_siphashx24_BYTES);

bool gs_joint_parse(struct gs_slice part, struct gs_joint *ret_joint) {
    struct gs_joint joint = {};
    struct gs_reader reader;
    uint64_t data_length = 0;
    gs_reader_init(&reader, part.bytes, part.length);
    joint.salt = gs_read_bin(&reader, GS_JOINT_SALT_SIZE);
    joint.request = gs_read_bin(&reader, GS_JOINT_REQUEST_SIZE);
    const bool is_data_erased = gs_peek_kind(&reader) == GS_KIND_BIN;
    if (is_data_erased) {
        joint.data_hash = gs_read_bin(&reader, GS_HASH_SIZE);
    } else {
        data_length = gs_read_uint(&reader);
    }
    const size_t rest = (size_t)(reader.end - reader.at);
    if (reader.error != 0 || joint.salt.length != GS_JOINT_SALT_SIZE || data_length > rest ||
        joint.request.length % GS_JOINT_REQUEST_SIZE != 0 ||
        (is_data_erased && joint.data_hash.length != GS_HASH_SIZE)) {
        return false;
    }
    joint.data = gs_slice_make(reader.at, data_length);
    joint.delta = gs_slice_make(reader.at + data_length, rest - data_length);
    *ret_joint = joint;
    return true;
}

void gs_joint_write(const struct gs_joint *joint, struct gs_buffer *out) {
    gs_write_bin(out, joint->salt.bytes, joint->salt.length);
    gs_write_bin(out, joint->request.bytes, joint->request.length);
    if (joint->data_hash.length > 0) {
        gs_write_bin(out, joint->data_hash.bytes, joint->data_hash.length);
    } else {
        gs_write_uint(out, joint->data.length);
        gs_buffer_append(out, joint->data.bytes, joint->data.length);
    }
    gs_buffer_append(out, joint->delta.bytes, joint->delta.length);
}

static void hash_slices(const char personal[static crypto_generichash_blake2b_PERSONALBYTES],
                        const struct gs_slice *slices, size_t count, gs_hash *ret_hash) {
    crypto_generichash_blake2b_state state;
    crypto_generichash_blake2b_init_salt_personal(&state, NULL, 0, GS_HASH_SIZE, NULL, (const uint8_t *)personal);
    for (size_t i = 0; i < count; i++) {
        if (slices[i].length > 0) {
            crypto_generichash_blake2b_update(&state, slices[i].bytes, slices[i].length);
        }
    }
    crypto_generichash_blake2b_final(&state, ret_hash->bytes, GS_HASH_SIZE);
}

/* The bytes that take the place of a part's salt and data. */
struct replacement {
    uint8_t salt[GS_JOINT_SALT_SIZE];
    gs_hash data_hash;
};

/* The new salt does not reveal the old one, so a guess of the erased data cannot be tested against its hash. */
static struct gs_joint without_data(const struct gs_joint *joint, struct replacement *replacement) {
    static const char personal[crypto_generichash_blake2b_PERSONALBYTES] = "gs-joined-v1";
    struct gs_joint result = *joint;
    if (joint->data.length > 0) {
        hash_slices(personal, (struct gs_slice[]){joint->salt, joint->data}, 2, &replacement->data_hash);
        crypto_shorthash_siphashx24(replacement->salt, (const uint8_t *)"", 0, joint->salt.bytes);
        result.salt = gs_slice_make(replacement->salt, sizeof replacement->salt);
        result.data = (struct gs_slice){};
        result.data_hash = gs_slice_make(replacement->data_hash.bytes, GS_HASH_SIZE);
    }
    return result;
}

void gs_joint_write_without_data(const struct gs_joint *joint, struct gs_buffer *out) {
    struct replacement replacement;
    const struct gs_joint rest = without_data(joint, &replacement);
    gs_joint_write(&rest, out);
}

void gs_joint_hash(const struct gs_joint *joint, gs_hash *ret_hash) {
    static const char personal[crypto_generichash_blake2b_PERSONALBYTES] = "gs-joint-v1";
    struct replacement replacement;
    const struct gs_joint rest = without_data(joint, &replacement);
    const uint8_t lengths[] = {(uint8_t)rest.request.length, (uint8_t)rest.data_hash.length};
    const struct gs_slice slices[] = {gs_slice_make(lengths, sizeof lengths), rest.salt, rest.request, rest.data_hash,
                                      rest.delta};
    hash_slices(personal, slices, sizeof slices / sizeof slices[0], ret_hash);
}

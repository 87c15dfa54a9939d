#include "node/auth/jwks.h"

#include "node/auth/verifier.h"

#include <globalstate/json.h>
#include <globalstate/text.h>

#include <assert.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { DEPTH_MAX = 8, NUMBER_BYTES_MAX = GS_SIGNATURE_BYTES_MAX + 1 /* some providers add a leading zero */ };

static_assert(GS_RSA_BITS_MIN == 2048 && GS_RSA_BITS_MAX == 8192 && GS_JWT_HEADER_KID_MAX == 512,
              "the texts name these limits");

struct number {
    uint8_t bytes[NUMBER_BYTES_MAX];
};

/* A base64url member, with or without padding. The result points into `number`, and is empty if the member is bad. */
static struct gs_slice decode(struct gs_slice jwk, const char *name, struct number *number) {
    struct gs_slice text = gs_map_text(jwk, name);
    size_t length = 0;
    while (text.length > 0 && text.bytes[text.length - 1] == '=') {
        text.length--;
    }
    bool valid =
        text.length > 0 && sodium_base642bin(number->bytes, sizeof number->bytes, (const char *)text.bytes, text.length,
                                             NULL, &length, NULL, sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0;
    return gs_slice_make(number->bytes, valid ? length : 0);
}

static bool has(struct gs_slice jwk, const char *name) {
    return gs_value_kind(gs_map_get(jwk, name)) != GS_KIND_NIL;
}

static bool member_is(struct gs_slice jwk, const char *name, const char *text) {
    return gs_slice_is(gs_map_text(jwk, name), text);
}

/* 0 for an unsupported type of key. */
static enum gs_jwt_algorithm algorithm_of(struct gs_slice jwk) {
    if (member_is(jwk, "kty", "RSA")) {
        return GS_JWT_RS256;
    }
    if (member_is(jwk, "kty", "EC") && member_is(jwk, "crv", "P-256")) {
        return GS_JWT_ES256;
    }
    return member_is(jwk, "kty", "OKP") && member_is(jwk, "crv", "Ed25519") ? GS_JWT_EDDSA : 0;
}

/* NULL if the key may verify tokens; otherwise the reason. */
static const char *check_purpose(struct gs_slice jwk, enum gs_jwt_algorithm algorithm) {
    const size_t kid_length = gs_map_text(jwk, "kid").length;
    if ((has(jwk, "use") && !member_is(jwk, "use", "sig")) ||
        (has(jwk, "key_ops") && !gs_jwt_value_lists(gs_map_get(jwk, "key_ops"), "verify"))) {
        return "it is not a signature key";
    }
    if (algorithm == 0 || (has(jwk, "alg") && gs_jwt_algorithm_parse(gs_map_text(jwk, "alg")) != algorithm)) {
        return "its algorithm is not RS256, ES256 or EdDSA with Ed25519";
    }
    if (has(jwk, "d")) {
        return "it contains the private key";
    }
    if (has(jwk, "kid") &&
        (gs_value_kind(gs_map_get(jwk, "kid")) != GS_KIND_STR || kid_length > GS_JWT_HEADER_KID_MAX)) {
        return "its \"kid\" is not a string of at most 512 bytes";
    }
    return NULL;
}

static void hash_part(crypto_generichash_state *state, struct gs_slice part) {
    const uint64_t length = part.length;
    crypto_generichash_update(state, (const uint8_t *)&length, sizeof length);
    if (part.length > 0) {
        crypto_generichash_update(state, part.bytes, part.length);
    }
}

static void set_fingerprint(struct gs_jwk *key, struct gs_slice first, struct gs_slice second) {
    const uint8_t algorithm = (uint8_t)key->algorithm;
    crypto_generichash_state state;
    crypto_generichash_init(&state, NULL, 0, sizeof key->fingerprint);
    hash_part(&state, gs_slice_make(&algorithm, 1));
    hash_part(&state, key->kid);
    hash_part(&state, first);
    hash_part(&state, second);
    crypto_generichash_final(&state, key->fingerprint, sizeof key->fingerprint);
}

/* Returns NULL, or the reason for skipping the key. */
static const char *read_key(struct gs_slice jwk, struct gs_jwk *ret_key) {
    struct gs_jwk key = {.algorithm = algorithm_of(jwk), .kid = gs_map_text(jwk, "kid")};
    const char *reason = check_purpose(jwk, key.algorithm);
    if (reason != NULL) {
        return reason;
    }
    const bool is_rsa = key.algorithm == GS_JWT_RS256;
    struct number numbers[2];
    const struct gs_slice first = decode(jwk, is_rsa ? "n" : "x", &numbers[0]);
    const struct gs_slice second = decode(jwk, is_rsa ? "e" : "y", &numbers[1]);
    if (is_rsa) {
        key.verifier = gs_verifier_new_rs256(first, second);
    } else if (key.algorithm == GS_JWT_ES256) {
        key.verifier = gs_verifier_new_es256(first, second);
    } else {
        key.verifier = gs_verifier_new_ed25519(first);
    }
    if (key.verifier == NULL) {
        return is_rsa ? "it is not a valid RSA key of 2048 to 8192 bits" : "it is not a valid point of its curve";
    }
    set_fingerprint(&key, first, second);
    *ret_key = key;
    return NULL;
}

static int read_keys(struct gs_jwks *set, struct gs_problem *problem) {
    const struct gs_slice keys = gs_map_get(gs_slice_make(set->document.bytes, set->document.length), "keys");
    if (gs_value_kind(keys) != GS_KIND_ARRAY) {
        return gs_problem_set(problem, GS_EINVAL, NULL,
                              "the document is not a key set such as {\"keys\":[...]}; an OpenID provider's discovery "
                              "document names the key set in \"jwks_uri\"");
    }
    struct gs_reader reader;
    gs_reader_init(&reader, keys.bytes, keys.length);
    const uint32_t count = gs_read_array(&reader, GS_JWKS_KEYS_MAX);
    if (reader.error != 0) {
        return gs_problem_set(problem, GS_ETOOBIG, NULL, "the key set has more than %d keys", GS_JWKS_KEYS_MAX);
    }
    for (uint32_t i = 0; i < count; i++) {
        const char *reason = read_key(gs_skip_value(&reader), &set->keys[set->count]);
        if (reason == NULL) {
            set->count++;
        } else if (set->skipped++ == 0) {
            set->first_skipped = i;
            set->skip_reason = reason;
        }
    }
    return 0;
}

int gs_jwks_parse(struct gs_slice text, struct gs_jwks **ret_set, struct gs_problem *problem) {
    if (text.length > GS_JWKS_BYTES_MAX) {
        return gs_problem_set(problem, GS_ETOOBIG, NULL, "the key set is larger than %d bytes", GS_JWKS_BYTES_MAX);
    }
    struct gs_jwks *set = calloc(1, sizeof *set);
    struct gs_problem cause = {0};
    int error = gs_text_parse_json(text, DEPTH_MAX, &set->document, &cause);
    if (error != 0) {
        error = gs_problem_set(problem, GS_EINVAL, NULL, "the key set is not valid JSON: %s", cause.detail);
    } else {
        error = read_keys(set, problem);
    }
    if (error != 0) {
        gs_jwks_free(set);
        return error;
    }
    *ret_set = set;
    return 0;
}

void gs_jwks_free(struct gs_jwks *set) {
    if (set == NULL) {
        return;
    }
    for (uint32_t i = 0; i < set->count; i++) {
        gs_verifier_free(set->keys[i].verifier);
    }
    gs_buffer_close(&set->document);
    free(set);
}

static bool has_key(const struct gs_jwks *set, const struct gs_jwk *key) {
    for (uint32_t i = 0; set != NULL && i < set->count; i++) {
        if (memcmp(set->keys[i].fingerprint, key->fingerprint, sizeof key->fingerprint) == 0) {
            return true;
        }
    }
    return false;
}

bool gs_jwks_includes(const struct gs_jwks *set, const struct gs_jwks *other) {
    for (uint32_t i = 0; other != NULL && i < other->count; i++) {
        if (!has_key(set, &other->keys[i])) {
            return false;
        }
    }
    return true;
}

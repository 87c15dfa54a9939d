/* An identity provider's key sets and tokens. The first byte selects how the rest is used:
 *
 *   0  as a key set: it is rejected with a reason, or every key is accounted for and accepts no made-up signature
 *   1  as a token: it is rejected without a reason for the client, because the fuzzer has no private key
 *   2  as claims, which the provider's key signs: an accepted token has the provider's issuer and audience, and has
 *      scopes only if its text contains the prefix. The result is the same when the signature is cached.
 *   3  as a PEM file: only a text that contains a public key block is accepted */
#include "tests/fuzz/fuzz.h"

#include "node/auth/auth.h"
#include "node/auth/claims.h"
#include "node/auth/signature_cache.h"
#include "node/auth/verifier.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <string.h>

enum { NOW = 1700000000 };

static struct gs_auth auth;
static uint8_t secret_key[crypto_sign_SECRETKEYBYTES];

static void add_base64(struct gs_buffer *out, const void *bytes, size_t length) {
    size_t size = sodium_base64_encoded_len(length, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    char *text = (char *)gs_buffer_reserve(out, size);
    FUZZ_REQUIRE(text != NULL);
    sodium_bin2base64(text, size, bytes, length, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
    out->length--;
}

/* The P-256 key is that of RFC 7517 appendix A.1. */
static void set_up(void) {
    static const uint8_t seed[crypto_sign_SEEDBYTES] = {7};
    const struct gs_auth_config config = {.provider_issuer = "i", .provider_audience = "a", .scope_prefix = "gs."};
    uint8_t public_key[crypto_sign_PUBLICKEYBYTES];
    uint8_t modulus[GS_RSA_BITS_MIN / 8];
    struct gs_buffer text = {0};
    struct gs_jwks *set = NULL;
    crypto_sign_seed_keypair(public_key, secret_key, seed);
    memset(modulus, 0xfb, sizeof modulus);
    gs_buffer_text(&text, "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"kid\":\"es\","
                          "\"x\":\"MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4\","
                          "\"y\":\"4Etl6SRW2YiLUrN5vfvVHuhp7x8PxltmWWlbbM4IFyM\"},"
                          "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"kid\":\"ed\",\"x\":\"");
    add_base64(&text, public_key, sizeof public_key);
    gs_buffer_text(&text, "\"},{\"kty\":\"RSA\",\"kid\":\"rs\",\"e\":\"AQAB\",\"n\":\"");
    add_base64(&text, modulus, sizeof modulus);
    gs_buffer_text(&text, "\"}]}");
    FUZZ_REQUIRE(gs_jwks_parse(gs_slice_make(text.bytes, text.length), &set, NULL) == 0 && set->count == 3);
    FUZZ_REQUIRE(gs_auth_init(&auth, &config, NULL) == 0);
    auth.policy.provider.keys = set;
    auth.policy.provider.cache = gs_signature_cache_new(seed);
    FUZZ_REQUIRE(auth.policy.provider.cache != NULL);
    gs_buffer_close(&text);
}

static void check_key_set(struct gs_slice text) {
    static const uint8_t signature[GS_RSA_BITS_MIN / 8] = {1, [63] = 1};
    struct gs_jwks *set = NULL;
    struct gs_problem problem = {0};
    if (gs_jwks_parse(text, &set, &problem) != 0) {
        FUZZ_REQUIRE(set == NULL && problem.detail[0] != '\0');
        return;
    }
    struct gs_reader reader;
    const struct gs_slice keys = gs_map_get(gs_slice_make(set->document.bytes, set->document.length), "keys");
    gs_reader_init(&reader, keys.bytes, keys.length);
    FUZZ_REQUIRE(set->count + set->skipped == gs_read_array(&reader, GS_JWKS_KEYS_MAX) && reader.error == 0);
    FUZZ_REQUIRE((set->skipped > 0) == (set->skip_reason != NULL));
    FUZZ_REQUIRE(gs_jwks_includes(set, set) && gs_jwks_includes(NULL, set) == (set->count == 0));
    for (uint32_t i = 0; i < set->count; i++) {
        const struct gs_jwk *key = &set->keys[i];
        const size_t length = key->algorithm == GS_JWT_RS256 ? sizeof signature : crypto_sign_BYTES;
        FUZZ_REQUIRE(key->algorithm != GS_JWT_HS256 && key->kid.length <= GS_JWT_HEADER_KID_MAX);
        FUZZ_REQUIRE(gs_verifier_check(key->verifier, text, gs_slice_make(signature, length)) == GS_ESIGNATURE);
    }
    gs_jwks_free(set);
}

static bool contains(struct gs_slice text, const char *part) {
    for (size_t at = 0; at + strlen(part) <= text.length; at++) {
        if (memcmp(text.bytes + at, part, strlen(part)) == 0) {
            return true;
        }
    }
    return false;
}

/* `client_id` and `azp` count only in a token without `aud`. */
static bool names_audience(struct gs_slice claims) {
    static const char audience[] = "\xa1\x61";
    const struct gs_slice named = gs_claims_get(claims, "aud");
    if (named.bytes != NULL) {
        return contains(named, audience);
    }
    return contains(gs_map_get(claims, "client_id"), audience) || contains(gs_map_get(claims, "azp"), audience);
}

static void check_principal(struct gs_slice json, const struct gs_principal *principal) {
    const size_t prefix = sizeof GS_PLAYER_PREFIX - 1;
    struct gs_buffer parsed = {0};
    /* A token may have unused claims that are repeated, too deep or not valid Unicode. */
    const int error = gs_json_parse_rounded((const char *)json.bytes, json.length, 8, &parsed, NULL);
    FUZZ_REQUIRE(error != GS_EJSON);
    if (error != 0) {
        gs_buffer_close(&parsed);
        FUZZ_REQUIRE(gs_claims_parse(json, &parsed) == 0);
    }
    const struct gs_slice claims = gs_slice_make(parsed.bytes, parsed.length);
    const struct gs_slice sub = gs_map_text(claims, "sub");
    FUZZ_REQUIRE(gs_slice_compare(gs_map_text(claims, "iss"), gs_slice_make("i", 1)) == 0);
    FUZZ_REQUIRE(names_audience(claims) && principal->expires_s > NOW);
    FUZZ_REQUIRE(sub.length > 0 && principal->subject.length <= GS_SUBJECT_MAX);
    if (principal->player) {
        FUZZ_REQUIRE(principal->scopes == 0 && gs_slice_compare(principal->player_sub, sub) == 0);
        FUZZ_REQUIRE(principal->subject.length == prefix + sub.length);
        FUZZ_REQUIRE(memcmp(principal->subject.bytes, GS_PLAYER_PREFIX, prefix) == 0);
    } else {
        FUZZ_REQUIRE(contains(gs_map_get(claims, "scope"), "gs.") || contains(gs_map_get(claims, "scp"), "gs.") ||
                     contains(gs_map_get(claims, "roles"), "gs."));
        FUZZ_REQUIRE(gs_slice_compare(principal->subject, sub) == 0);
    }
    gs_buffer_close(&parsed);
}

static void check_claims(struct gs_slice json) {
    static const char header[] = "{\"alg\":\"EdDSA\",\"kid\":\"ed\"}";
    uint8_t signature[crypto_sign_BYTES];
    struct gs_buffer token = {0};
    struct gs_jwt_outcome outcomes[2];
    add_base64(&token, header, sizeof header - 1);
    gs_buffer_text(&token, ".");
    add_base64(&token, json.bytes, json.length);
    crypto_sign_detached(signature, NULL, token.bytes, token.length, secret_key);
    gs_buffer_text(&token, ".");
    add_base64(&token, signature, sizeof signature);
    for (int i = 0; i < 2; i++) {
        struct gs_principal principal = {0};
        int error =
            gs_auth_authenticate(&auth, gs_slice_make(token.bytes, token.length), NOW, &principal, &outcomes[i]);
        if (error == 0) {
            check_principal(json, &principal);
        } else {
            FUZZ_REQUIRE(gs_token_flaw_is_public(outcomes[i].flaw) == (token.length <= GS_JWT_TOKEN_MAX));
        }
        gs_principal_close(&principal);
    }
    FUZZ_REQUIRE(outcomes[0].flaw == outcomes[1].flaw);
    gs_buffer_close(&token);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (auth.policy.provider.keys == NULL) {
        set_up();
    }
    const uint8_t mode = size > 0 ? data[0] % 4 : 0;
    const struct gs_slice rest = size > 0 ? gs_slice_make(data + 1, size - 1) : gs_slice_make("", 0);
    if (mode == 0) {
        check_key_set(rest);
    } else if (mode == 1) {
        struct gs_principal principal = {0};
        struct gs_jwt_outcome outcome;
        FUZZ_REQUIRE(gs_auth_authenticate(&auth, rest, NOW, &principal, &outcome) == GS_ESIGNATURE);
        FUZZ_REQUIRE(outcome.flaw != GS_FLAW_NONE && !gs_token_flaw_is_public(outcome.flaw));
    } else if (mode == 2) {
        check_claims(rest);
    } else {
        uint8_t key[GS_CURVE_BYTES];
        FUZZ_REQUIRE(!gs_ed25519_read_pem(rest, key) || contains(rest, "-----BEGIN PUBLIC KEY-----"));
    }
    return 0;
}

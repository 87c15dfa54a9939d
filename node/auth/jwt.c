#include "node/auth/jwt.h"

#include "node/auth/claims.h"
#include "node/auth/signature_cache.h"
#include "node/auth/verifier.h"

#include <globalstate/json.h>

#include <assert.h>
#include <math.h>
#include <sodium.h>
#include <string.h>

static_assert(GS_JWT_PUBLIC_KEY_SIZE == crypto_sign_PUBLICKEYBYTES, "libsodium's Ed25519");

enum { HEADER_DEPTH_MAX = 4 };

/* Bounds the cost of a forged token without a `kid`. OpenID Connect requires a `kid` if a set has several keys. */
enum { PROVIDER_ATTEMPTS_MAX = 8 };

struct parts {
    struct gs_slice token;
    struct gs_slice header;
    struct gs_slice claims;
    struct gs_slice signature;
    struct gs_slice signed_bytes; /* header "." claims */
};

static bool split(struct gs_slice token, struct parts *ret_parts) {
    if (token.length > GS_JWT_TOKEN_MAX) {
        return false;
    }
    const uint8_t *end = token.bytes + token.length;
    const uint8_t *first = token.length == 0 ? NULL : memchr(token.bytes, '.', token.length);
    const uint8_t *second = first == NULL ? NULL : memchr(first + 1, '.', (size_t)(end - first - 1));
    if (second == NULL || memchr(second + 1, '.', (size_t)(end - second - 1)) != NULL) {
        return false;
    }
    ret_parts->token = token;
    ret_parts->header = gs_slice_make(token.bytes, (size_t)(first - token.bytes));
    ret_parts->claims = gs_slice_make(first + 1, (size_t)(second - first - 1));
    ret_parts->signature = gs_slice_make(second + 1, (size_t)(end - second - 1));
    ret_parts->signed_bytes = gs_slice_make(token.bytes, (size_t)(second - token.bytes));
    return true;
}

/* Strict: no padding, no white space, no bits left over. libsodium checks all three. */
static bool decode_base64(struct gs_slice text, uint8_t *ret_bytes, size_t size, size_t *ret_length) {
    return sodium_base642bin(ret_bytes, size, (const char *)text.bytes, text.length, NULL, ret_length, NULL,
                             sodium_base64_VARIANT_URLSAFE_NO_PADDING) == 0;
}

static int parse_header(struct gs_slice json, struct gs_buffer *out) {
    return gs_json_parse_rounded((const char *)json.bytes, json.length, HEADER_DEPTH_MAX, out, NULL);
}

/* Decodes a part and parses it as one JSON object. */
static int parse_part(struct gs_slice text, int (*parse)(struct gs_slice, struct gs_buffer *), struct gs_buffer *out) {
    size_t size = text.length; /* more than enough: base64 grows */
    if (size == 0) {
        return GS_ESIGNATURE;
    }
    uint8_t *json = gs_memory_alloc(NULL, size);
    size_t length = 0;
    int error = GS_ESIGNATURE;
    if (decode_base64(text, json, size, &length)) {
        error = parse(gs_slice_make(json, length), out);
    }
    gs_memory_free(NULL, json, size);
    return error == 0 && gs_value_kind(gs_slice_make(out->bytes, out->length)) == GS_KIND_MAP ? 0 : GS_ESIGNATURE;
}

/* Whether `name` is the whole of `list`, or one of its comma-separated items without the spaces around it. */
static bool is_listed(struct gs_slice name, const char *list) {
    for (const char *item = list; *item != '\0'; item += strcspn(item, ",")) {
        item += strspn(item, ", ");
        size_t length = strcspn(item, ",");
        while (length > 0 && item[length - 1] == ' ') {
            length--;
        }
        if (length > 0 && gs_slice_compare(name, gs_slice_make(item, length)) == 0) {
            return true;
        }
    }
    return gs_slice_is(name, list);
}

static bool value_is_text(struct gs_slice value, const char *text, bool is_list) {
    if (gs_value_kind(value) != GS_KIND_STR) {
        return false;
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    struct gs_slice str = gs_read_str(&reader, GS_JWT_TOKEN_MAX);
    return is_list ? is_listed(str, text) : gs_slice_is(str, text);
}

static bool value_has_text(struct gs_slice value, const char *text, bool is_list) {
    if (gs_value_kind(value) != GS_KIND_ARRAY) {
        return value_is_text(value, text, is_list);
    }
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    bool found = false;
    for (uint32_t left = gs_read_array(&reader, GS_JWT_TOKEN_MAX); left > 0 && reader.error == 0; left--) {
        struct gs_slice item = gs_skip_value(&reader);
        found = found || value_is_text(item, text, is_list);
    }
    return found && reader.error == 0;
}

bool gs_jwt_value_lists(struct gs_slice value, const char *text) {
    return value_has_text(value, text, false);
}

enum gs_jwt_algorithm gs_jwt_algorithm_parse(struct gs_slice name) {
    static const struct {
        const char *name;
        enum gs_jwt_algorithm algorithm;
    } names[] = {{"HS256", GS_JWT_HS256},
                 {"RS256", GS_JWT_RS256},
                 {"ES256", GS_JWT_ES256},
                 {"EdDSA", GS_JWT_EDDSA},
                 {"Ed25519", GS_JWT_EDDSA}};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (gs_slice_is(name, names[i].name)) {
            return names[i].algorithm;
        }
    }
    return 0;
}

/* The algorithm that the header names, which is only ever compared with a key's. 0 for an unsupported one, and for a
 * header that requires an extension ("crit"). */
static int header_algorithm(struct gs_slice header) {
    return gs_map_get(header, "crit").bytes != NULL ? 0 : (int)gs_jwt_algorithm_parse(gs_map_text(header, "alg"));
}

static int reject(struct gs_jwt_outcome *outcome, enum gs_token_flaw flaw) {
    outcome->flaw = flaw;
    return GS_ESIGNATURE;
}

/* A key is found by comparing ids, and by nothing else: what a token calls its key is never a path or a query. */
static bool key_fits(const struct gs_jwt_key *key, int algorithm, struct gs_slice kid) {
    if ((int)key->algorithm != algorithm) {
        return false;
    }
    return kid.bytes == NULL || key->kid.length == 0 || gs_slice_compare(key->kid, kid) == 0;
}

/* The `kid` of a header: {NULL, 0} if there is none. False: it is no string of a possible length. */
static bool header_kid(struct gs_slice header, struct gs_slice *ret_kid) {
    struct gs_slice value = gs_map_get(header, "kid");
    *ret_kid = gs_map_text(header, "kid");
    return value.bytes == NULL || (ret_kid->length > 0 && ret_kid->length <= GS_JWT_HEADER_KID_MAX);
}

static bool check_signature(const struct gs_jwt_key *key, struct gs_slice message, const uint8_t *signature,
                            size_t signature_length) {
    if (key->algorithm == GS_JWT_EDDSA) {
        return key->bytes.length == crypto_sign_PUBLICKEYBYTES && signature_length == crypto_sign_BYTES &&
               crypto_sign_verify_detached(signature, message.bytes, message.length, key->bytes.bytes) == 0;
    }
    if (key->bytes.length < GS_JWT_SECRET_MIN || signature_length != crypto_auth_hmacsha256_BYTES) {
        return false;
    }
    uint8_t expected[crypto_auth_hmacsha256_BYTES];
    crypto_auth_hmacsha256_state state;
    crypto_auth_hmacsha256_init(&state, key->bytes.bytes, key->bytes.length);
    crypto_auth_hmacsha256_update(&state, message.bytes, message.length);
    crypto_auth_hmacsha256_final(&state, expected);
    bool same = sodium_memcmp(expected, signature, sizeof expected) == 0;
    sodium_memzero(&state, sizeof state);
    sodium_memzero(expected, sizeof expected);
    return same;
}

/* Updates `outcome->flaw` if a key fits and the signature is wrong. */
static bool is_signed_by_own_key(const struct gs_jwt_policy *policy, const struct parts *parts, int algorithm,
                                 struct gs_slice kid, struct gs_jwt_outcome *outcome) {
    uint8_t signature[crypto_sign_BYTES];
    size_t length = 0;
    for (uint32_t i = 0; i < policy->key_count && i < GS_JWT_KEYS_MAX; i++) {
        const struct gs_jwt_key *key = &policy->keys[i];
        if (!key_fits(key, algorithm, kid)) {
            continue;
        }
        if (decode_base64(parts->signature, signature, sizeof signature, &length) &&
            check_signature(key, parts->signed_bytes, signature, length)) {
            return true;
        }
        outcome->flaw = GS_FLAW_SIGNATURE;
    }
    return false;
}

static int check_by_provider_key(struct gs_signature_cache *cache, const struct gs_jwk *key,
                                 const struct parts *parts) {
    const struct gs_signature_digest digest = gs_signature_cache_digest(cache, key, parts->token);
    if (gs_signature_cache_has(cache, digest)) {
        return 0;
    }
    uint8_t signature[GS_SIGNATURE_BYTES_MAX];
    size_t length = 0;
    if (!decode_base64(parts->signature, signature, sizeof signature, &length)) {
        return GS_ESIGNATURE;
    }
    int error = gs_verifier_check(key->verifier, parts->signed_bytes, gs_slice_make(signature, length));
    if (error == 0) {
        gs_signature_cache_add(cache, digest);
    }
    return error;
}

static int check_by_provider(const struct gs_jwt_provider *provider, const struct parts *parts, int algorithm,
                             struct gs_slice kid, struct gs_jwt_outcome *outcome) {
    const uint32_t count = provider->keys != NULL ? provider->keys->count : 0;
    bool is_kid_known = false;
    for (uint32_t i = 0, attempts = 0; i < count && attempts < PROVIDER_ATTEMPTS_MAX; i++) {
        const struct gs_jwk *key = &provider->keys->keys[i];
        const bool is_named = kid.length > 0 && gs_slice_compare(key->kid, kid) == 0;
        const bool is_candidate = is_named || kid.length == 0 || key->kid.length == 0;
        is_kid_known = is_kid_known || is_named;
        if (is_candidate && (int)key->algorithm == algorithm) {
            int error = check_by_provider_key(provider->cache, key, parts);
            if (error != GS_ESIGNATURE) {
                outcome->is_of_provider = true;
                return error;
            }
            outcome->flaw = GS_FLAW_SIGNATURE;
            attempts++;
        } else if (is_named) {
            outcome->flaw = GS_FLAW_ALGORITHM;
        }
    }
    outcome->needs_new_keys = !is_kid_known && algorithm != GS_JWT_HS256;
    return GS_ESIGNATURE;
}

static int check_by_header(const struct gs_jwt_policy *policy, const struct parts *parts, struct gs_slice header,
                           struct gs_jwt_outcome *outcome) {
    const int algorithm = header_algorithm(header);
    struct gs_slice kid = {0};
    if (!header_kid(header, &kid)) {
        return reject(outcome, GS_FLAW_MALFORMED);
    }
    if (algorithm == 0) {
        return reject(outcome, GS_FLAW_ALGORITHM);
    }
    outcome->flaw = GS_FLAW_KEY;
    if (is_signed_by_own_key(policy, parts, algorithm, kid, outcome)) {
        return 0;
    }
    return policy->provider.issuer != NULL ? check_by_provider(&policy->provider, parts, algorithm, kid, outcome)
                                           : GS_ESIGNATURE;
}

static int check_signed(const struct gs_jwt_policy *policy, const struct parts *parts, struct gs_jwt_outcome *outcome) {
    struct gs_buffer header = {0};
    int error = parse_part(parts->header, parse_header, &header);
    if (error == 0) {
        error = check_by_header(policy, parts, gs_slice_make(header.bytes, header.length), outcome);
    }
    gs_buffer_close(&header);
    return error;
}

/* A NumericDate: whole seconds, or with a fraction (RFC 7519 section 2). */
static bool read_date(struct gs_slice value, int64_t *ret_s) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    if (gs_value_kind(value) == GS_KIND_INT) {
        *ret_s = gs_read_int(&reader);
        return reader.error == 0;
    }
    if (gs_value_kind(value) != GS_KIND_DOUBLE) {
        return false;
    }
    double seconds = floor(gs_read_double(&reader));
    if (reader.error != 0 || !(fabs(seconds) < 9e15)) {
        return false;
    }
    *ret_s = (int64_t)seconds;
    return true;
}

static enum gs_token_flaw check_times(struct gs_slice claims, int64_t now_s) {
    int64_t expires_s = 0;
    int64_t not_before_s = 0;
    struct gs_slice not_before = gs_claims_get(claims, "nbf");
    if (!read_date(gs_map_get(claims, "exp"), &expires_s)) {
        return GS_FLAW_EXP;
    }
    if (now_s - GS_JWT_LEEWAY_S >= expires_s) {
        return GS_FLAW_EXPIRED;
    }
    bool has_begun =
        not_before.bytes == NULL || (read_date(not_before, &not_before_s) && not_before_s <= now_s + GS_JWT_LEEWAY_S);
    return has_begun ? GS_FLAW_NONE : GS_FLAW_NBF;
}

/* `aud` is one string or an array of them (RFC 7519 section 4.1.3). A token with an `aud` is meant for that service,
 * whichever application requested it, so `client_id` and `azp` count only without one. */
static bool has_audience(struct gs_slice claims, const char *audience, bool is_of_provider) {
    const struct gs_slice named = gs_claims_get(claims, "aud");
    if (named.bytes != NULL || !is_of_provider) {
        return value_has_text(named, audience, is_of_provider);
    }
    return value_is_text(gs_claims_get(claims, "client_id"), audience, true) ||
           value_is_text(gs_claims_get(claims, "azp"), audience, true);
}

static int check_claims(const struct gs_jwt_policy *policy, struct gs_slice claims, int64_t now_s,
                        struct gs_jwt_outcome *outcome) {
    const char *issuer = outcome->is_of_provider ? policy->provider.issuer : policy->issuer;
    const char *audience = outcome->is_of_provider ? policy->provider.audience : policy->audience;
    outcome->flaw = check_times(claims, now_s);
    if (outcome->flaw != GS_FLAW_NONE) {
        return GS_ESIGNATURE;
    }
    if (issuer != NULL && !value_is_text(gs_map_get(claims, "iss"), issuer, outcome->is_of_provider)) {
        return reject(outcome, GS_FLAW_ISS);
    }
    if (audience == NULL && gs_claims_get(claims, "aud").bytes == NULL) {
        return 0;
    }
    return has_audience(claims, audience != NULL ? audience : GS_JWT_AUDIENCE_DEFAULT, outcome->is_of_provider)
               ? 0
               : reject(outcome, GS_FLAW_AUD);
}

int gs_jwt_verify(const struct gs_jwt_policy *policy, struct gs_slice token, int64_t now_s,
                  struct gs_buffer *ret_claims, struct gs_jwt_outcome *outcome) {
    struct parts parts;
    *outcome = (struct gs_jwt_outcome){.flaw = GS_FLAW_MALFORMED};
    int error = split(token, &parts) ? check_signed(policy, &parts, outcome) : GS_ESIGNATURE;
    if (error == 0) {
        outcome->flaw = GS_FLAW_CLAIMS;
        error = parse_part(parts.claims, gs_claims_parse, ret_claims);
    }
    return error != 0 ? error
                      : check_claims(policy, gs_slice_make(ret_claims->bytes, ret_claims->length), now_s, outcome);
}

int gs_jwt_read_unverified(struct gs_slice token, struct gs_buffer *ret_claims) {
    struct parts parts;
    return split(token, &parts) ? parse_part(parts.claims, gs_claims_parse, ret_claims) : GS_ESIGNATURE;
}

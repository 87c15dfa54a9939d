/* JSON Web Tokens: checking them, and minting them (RFC 7519, in the compact form of RFC 7515).
 *
 * The node's own keys use HS256 (RFC 7518 section 3.2) or EdDSA with Ed25519 (RFC 8037), which headers may also call
 * Ed25519 (RFC 9864). An identity provider's keys use RS256, ES256 or EdDSA (jwks.h). The algorithm belongs to the key:
 * a token whose header names another one is rejected (RFC 8725 section 3.1). Of the header, only `alg`, `kid` and
 * `crit` are read, so a token cannot supply its own key. Unknown claims are ignored (RFC 7519 section 4). Time is an
 * argument. */
#ifndef GS_NODE_AUTH_JWT_H
#define GS_NODE_AUTH_JWT_H

#include "node/auth/flaw.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_JWT_TOKEN_MAX = 8192,     /* bytes of a token */
    GS_JWT_SECRET_MIN = 32,      /* bytes of an HS256 key (RFC 7518: at least the size of the hash) */
    GS_JWT_SECRET_MAX = 1024,    /* more is a mistake */
    GS_JWT_PUBLIC_KEY_SIZE = 32, /* Ed25519 */
    GS_JWT_LEEWAY_S = 60,        /* clocks of issuer and node may differ by this much */
    GS_JWT_KEYS_MAX = 16,
    GS_JWT_KID_MAX = 64,         /* bytes of the id of one of the node's own keys */
    GS_JWT_HEADER_KID_MAX = 512, /* bytes of the `kid` of a token, and of a provider's key */
    GS_JWT_ID_MAX = 128          /* bytes of a token's own id, `jti` */
};

#define GS_JWT_AUDIENCE_DEFAULT "globalstate"

enum gs_jwt_algorithm { GS_JWT_HS256 = 1, GS_JWT_EDDSA = 2, GS_JWT_RS256 = 3, GS_JWT_ES256 = 4 };

/* The algorithm with this `alg` name; 0 if it is not supported. */
enum gs_jwt_algorithm gs_jwt_algorithm_parse(struct gs_slice name);
/* Whether a canonical value is the string `text`, or an array that contains it. */
bool gs_jwt_value_lists(struct gs_slice value, const char *text);

struct gs_jwt_key {
    enum gs_jwt_algorithm algorithm;
    struct gs_slice
        bytes; /* HS256: the secret; EdDSA: the 32-byte public key, to mint the 64-byte secret key. Borrowed */
    struct gs_slice kid; /* its id; empty: it has none, and checks tokens of any id. Borrowed */
};

/* An identity provider. All members are borrowed. */
struct gs_jwt_provider {
    const char *issuer, *audience;    /* comma-separated lists; NULL: there is no provider */
    const struct gs_jwks *keys;       /* NULL: none are known yet */
    struct gs_signature_cache *cache; /* required with `keys` */
};

/* What a token must satisfy. */
struct gs_jwt_policy {
    uint32_t key_count;
    struct gs_jwt_key keys[GS_JWT_KEYS_MAX]; /* a token is good if one of them signed it; if it names a `kid`, one of
                                                that id or of none */
    const char *issuer;                      /* `iss` must be this; NULL: any, or none */
    const char *audience;                    /* `aud` must be or hold this; NULL: the default, or no `aud` */
    struct gs_jwt_provider provider;         /* for tokens that none of `keys` has signed */
};

struct gs_jwt_outcome {
    enum gs_token_flaw flaw; /* set with GS_ESIGNATURE */
    bool is_of_provider;     /* a key of the provider signed the token */
    bool needs_new_keys;     /* the token was rejected, and may be signed with a provider's key that is not known yet */
};

/* Verifies a token at time `now_s` (seconds since 1970) and appends its claims, a canonical map, to `ret_claims`. It
 * validates the format (exactly three parts, strict base64url without padding, claims.h), `alg`, the absence of
 * `crit`, the signature, `exp` (required), `nbf`, `iss` and `aud`. The claims are parsed only if the signature is
 * valid. Returns 0, GS_ESIGNATURE for every kind of bad token, or GS_ENOMEM, and always fills in `outcome`. After an
 * error, `ret_claims` may hold part of a value. */
int gs_jwt_verify(const struct gs_jwt_policy *policy, struct gs_slice token, int64_t now_s,
                  struct gs_buffer *ret_claims, struct gs_jwt_outcome *outcome);

struct gs_jwt_claims {
    const char *subject;
    const char *scope;             /* names with spaces between */
    const char *const *aggregates; /* patterns; NULL: no limit */
    uint32_t aggregate_count;
    const char *id;       /* `jti`, by which it can be revoked; or NULL */
    const char *issuer;   /* or NULL */
    const char *audience; /* or NULL */
    int64_t issued_s;
    int64_t not_before_s; /* 0: none */
    int64_t expires_s;
};

/* Appends a token with these claims, signed with the key (`kid` in its header, if the key has one). GS_EINVAL: the key
 * is of a wrong size, there is no subject, or the token would be larger than GS_JWT_TOKEN_MAX. */
int gs_jwt_mint(const struct gs_jwt_key *key, const struct gs_jwt_claims *claims, struct gs_buffer *ret_token);

/* Appends the token's claims without verifying anything. Returns 0, or GS_ESIGNATURE if it is malformed. */
int gs_jwt_read_unverified(struct gs_slice token, struct gs_buffer *ret_claims);

#endif

/* The keys of an identity provider, read from a JSON Web Key Set (RFC 7517).
 *
 * A key's type determines its algorithm: RS256 for RSA, ES256 for P-256 and EdDSA for Ed25519. As section 5 of the RFC
 * recommends, a key that cannot be used is skipped, and the other keys of the set still count. A set never changes, so
 * several threads may use it at once. */
#ifndef GS_NODE_AUTH_JWKS_H
#define GS_NODE_AUTH_JWKS_H

#include "node/auth/jwt.h"

enum {
    GS_JWKS_BYTES_MAX = 256 * 1024,
    GS_JWKS_KEYS_MAX = 100, /* the most keys in a set, including those that are skipped as unusable */
    GS_JWK_FINGERPRINT_SIZE = 32
};

struct gs_jwk {
    enum gs_jwt_algorithm algorithm;
    struct gs_slice kid;                          /* the key's id, or empty */
    uint8_t fingerprint[GS_JWK_FINGERPRINT_SIZE]; /* a hash of the algorithm, the id and the key */
    struct gs_verifier *verifier;
};

struct gs_jwks {
    struct gs_buffer document; /* the parsed key set, into which each key's `kid` points */
    uint32_t count;            /* the number of usable keys, which may be 0 */
    struct gs_jwk keys[GS_JWKS_KEYS_MAX];
    uint32_t skipped;
    uint32_t first_skipped;  /* the position of the first skipped key in the document */
    const char *skip_reason; /* why the first unusable key was skipped (a static string), or NULL */
};

/* Parses a JSON Web Key Set, which the caller then owns. Returns 0, or GS_EINVAL or GS_ETOOBIG with a one-line message
 * in `problem`. */
int gs_jwks_parse(struct gs_slice text, struct gs_jwks **ret_set, struct gs_problem *problem);
/* Frees the key set, which may be NULL. */
void gs_jwks_free(struct gs_jwks *set);

/* Returns whether `set` has every key of `other`. NULL is an empty set. */
bool gs_jwks_includes(const struct gs_jwks *set, const struct gs_jwks *other);

#endif

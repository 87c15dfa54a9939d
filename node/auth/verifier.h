/* Public keys that verify the signatures of an identity provider. This is the only module that calls OpenSSL's
 * libcrypto. A verifier has one algorithm and never changes, so several threads may use it at once. */
#ifndef GS_NODE_AUTH_VERIFIER_H
#define GS_NODE_AUTH_VERIFIER_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_RSA_BITS_MIN = 2048, /* the smallest key size that RFC 7518 section 3.3 allows */
    GS_RSA_BITS_MAX = 8192, /* This limit and the exponent's limit bound the time spent on a forged token. */
    GS_RSA_EXPONENT_BITS_MAX = 64,
    GS_SIGNATURE_BYTES_MAX = GS_RSA_BITS_MAX / 8,
    GS_CURVE_BYTES = 32 /* the size of a P-256 coordinate, and of an Ed25519 key */
};

struct gs_verifier;

/* These create a verifier from a copy of a public key. Numbers are big-endian. They return NULL if the key is invalid
 * or outside the GS_RSA_ limits. */
struct gs_verifier *gs_verifier_new_rs256(struct gs_slice modulus, struct gs_slice exponent);
struct gs_verifier *gs_verifier_new_es256(struct gs_slice x, struct gs_slice y);
struct gs_verifier *gs_verifier_new_ed25519(struct gs_slice key);
/* Frees the verifier, which may be NULL. */
void gs_verifier_free(struct gs_verifier *verifier);

/* Verifies the signature of `message`. `signature` has the format of RFC 7518. Returns 0, GS_ESIGNATURE, or
 * GS_ENOMEM if libcrypto fails. */
int gs_verifier_check(const struct gs_verifier *verifier, struct gs_slice message, struct gs_slice signature);

/* Reads a PEM block "PUBLIC KEY". Returns false unless it contains an Ed25519 key. */
bool gs_ed25519_read_pem(struct gs_slice text, uint8_t ret_key[GS_CURVE_BYTES]);

#endif

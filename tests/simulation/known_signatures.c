/* All nodes of a simulation share a process, and would each verify the same signatures. These functions take the place
 * of libsodium's, and return the same results, but remember the signatures that they have made or found valid. */
#include <sodium.h>
#include <string.h>

enum { SLOTS = 1 << 14 };

static unsigned char known[SLOTS][crypto_generichash_BYTES];

/* Returns the slot in which the digest of the other arguments belongs. */
static unsigned char *find_slot(const unsigned char *signature, const unsigned char *message, unsigned long long length,
                                const unsigned char *public_key, unsigned char ret_digest[crypto_generichash_BYTES]) {
    crypto_generichash_state state;
    crypto_generichash_init(&state, NULL, 0, crypto_generichash_BYTES);
    crypto_generichash_update(&state, signature, crypto_sign_BYTES);
    crypto_generichash_update(&state, public_key, crypto_sign_PUBLICKEYBYTES);
    crypto_generichash_update(&state, message, length);
    crypto_generichash_final(&state, ret_digest, crypto_generichash_BYTES);
    return known[(ret_digest[0] << 8 | ret_digest[1]) % SLOTS];
}

int crypto_sign_detached(unsigned char *sig, unsigned long long *siglen_p, const unsigned char *m,
                         unsigned long long mlen, const unsigned char *sk) {
    unsigned char digest[crypto_generichash_BYTES];
    const int result = crypto_sign_ed25519_detached(sig, siglen_p, m, mlen, sk);
    unsigned char *slot = find_slot(sig, m, mlen, sk + crypto_sign_SEEDBYTES, digest); /* the public key follows */
    memcpy(slot, digest, sizeof digest);
    return result;
}

int crypto_sign_verify_detached(const unsigned char *sig, const unsigned char *m, unsigned long long mlen,
                                const unsigned char *pk) {
    unsigned char digest[crypto_generichash_BYTES];
    unsigned char *slot = find_slot(sig, m, mlen, pk, digest);
    if (memcmp(slot, digest, sizeof digest) != 0 && crypto_sign_ed25519_verify_detached(sig, m, mlen, pk) != 0) {
        return -1;
    }
    memcpy(slot, digest, sizeof digest);
    return 0;
}

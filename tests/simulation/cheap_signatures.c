/* Replaces Ed25519 with a keyed checksum, in a program that is linked with --wrap for both functions. Signatures take a
 * quarter of a run's time, and only runs with a dishonest member need real ones. */
#include <sodium.h>
#include <string.h>

int sim_sign(unsigned char *signature, const unsigned long long *unused, const unsigned char *message,
             unsigned long long length, const unsigned char *secret_key) __asm__("__wrap_crypto_sign_detached");
int sim_verify(const unsigned char *signature, const unsigned char *message, unsigned long long length,
               const unsigned char *public_key) __asm__("__wrap_crypto_sign_verify_detached");

int sim_sign(unsigned char *signature, const unsigned long long *unused, const unsigned char *message,
             unsigned long long length, const unsigned char *secret_key) {
    (void)unused;
    memset(signature, 0, crypto_sign_BYTES);
    return crypto_shorthash(signature, message, length, secret_key + crypto_sign_SEEDBYTES); /* the public key */
}

int sim_verify(const unsigned char *signature, const unsigned char *message, unsigned long long length,
               const unsigned char *public_key) {
    unsigned char expected[crypto_sign_BYTES] = {0};
    (void)crypto_shorthash(expected, message, length, public_key);
    return memcmp(signature, expected, sizeof expected) == 0 ? 0 : -1;
}

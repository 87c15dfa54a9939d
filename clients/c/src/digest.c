#include "digest.h"

#include <string.h>

#ifdef _WIN32
#include <windows.h>

#include <bcrypt.h>

static bool hash(const char *text, uint8_t *ret_digest, ULONG size) {
    const WCHAR *name = size == GS_SHA1_SIZE ? BCRYPT_SHA1_ALGORITHM : BCRYPT_SHA256_ALGORITHM;
    BCRYPT_ALG_HANDLE algorithm = NULL;
    if (BCryptOpenAlgorithmProvider(&algorithm, name, NULL, 0) != 0) {
        return false;
    }
    BCRYPT_HASH_HANDLE state = NULL;
    bool done = BCryptCreateHash(algorithm, &state, NULL, 0, NULL, 0, 0) == 0 &&
                BCryptHashData(state, (UCHAR *)text, (ULONG)strlen(text), 0) == 0 &&
                BCryptFinishHash(state, ret_digest, size, 0) == 0;
    if (state != NULL) {
        BCryptDestroyHash(state);
    }
    BCryptCloseAlgorithmProvider(algorithm, 0);
    return done;
}

#else
#include <openssl/evp.h>

static bool hash(const char *text, uint8_t *ret_digest, size_t size) {
    const EVP_MD *algorithm = size == GS_SHA1_SIZE ? EVP_sha1() : EVP_sha256();
    return EVP_Digest(text, strlen(text), ret_digest, NULL, algorithm, NULL) == 1;
}
#endif

bool gs_text_sha1(const char *text, uint8_t ret_digest[GS_SHA1_SIZE]) {
    return hash(text, ret_digest, GS_SHA1_SIZE);
}

bool gs_text_sha256(const char *text, uint8_t ret_digest[GS_SHA256_SIZE]) {
    return hash(text, ret_digest, GS_SHA256_SIZE);
}

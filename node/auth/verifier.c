#include "node/auth/verifier.h"

#include <globalstate/error.h>

#include <limits.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum { PAIR_BYTES = 2 * GS_CURVE_BYTES, ECDSA_DER_MAX = PAIR_BYTES + 8 };

struct gs_verifier {
    EVP_PKEY *key;
    const char *digest; /* NULL for Ed25519 */
    bool is_ecdsa;
};

/* Takes `key`, which may be NULL. */
static struct gs_verifier *wrap(EVP_PKEY *key, const char *digest, bool is_ecdsa) {
    struct gs_verifier *verifier = key != NULL ? malloc(sizeof *verifier) : NULL;
    ERR_clear_error();
    if (verifier == NULL) {
        EVP_PKEY_free(key);
        return NULL;
    }
    *verifier = (struct gs_verifier){.key = key, .digest = digest, .is_ecdsa = is_ecdsa};
    return verifier;
}

static EVP_PKEY *import(const char *type, OSSL_PARAM_BLD *builder) {
    OSSL_PARAM *parameters = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    EVP_PKEY *key = NULL;
    if (parameters != NULL && context != NULL && EVP_PKEY_fromdata_init(context) == 1 &&
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, parameters) != 1) {
        EVP_PKEY_free(key);
        key = NULL;
    }
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(parameters);
    return key;
}

static BIGNUM *read_number(struct gs_slice bytes) {
    return bytes.length > 0 && bytes.length <= INT_MAX ? BN_bin2bn(bytes.bytes, (int)bytes.length, NULL) : NULL;
}

static bool is_odd_within(const BIGNUM *number, int bits_min, int bits_max) {
    return number != NULL && BN_is_odd(number) && BN_num_bits(number) >= bits_min && BN_num_bits(number) <= bits_max;
}

/* With the exponent 1, anybody could sign. */
struct gs_verifier *gs_verifier_new_rs256(struct gs_slice modulus, struct gs_slice exponent) {
    BIGNUM *n = read_number(modulus);
    BIGNUM *e = read_number(exponent);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    bool valid = is_odd_within(n, GS_RSA_BITS_MIN, GS_RSA_BITS_MAX) && is_odd_within(e, 2, GS_RSA_EXPONENT_BITS_MAX) &&
                 OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
                 OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e) == 1;
    EVP_PKEY *key = valid ? import("RSA", builder) : NULL;
    OSSL_PARAM_BLD_free(builder);
    BN_free(n);
    BN_free(e);
    return wrap(key, "SHA256", false);
}

/* Some libraries omit the leading zeros of a coordinate. The import rejects a point that is not on the curve. */
struct gs_verifier *gs_verifier_new_es256(struct gs_slice x, struct gs_slice y) {
    uint8_t point[1 + PAIR_BYTES] = {POINT_CONVERSION_UNCOMPRESSED};
    if (x.length == 0 || x.length > GS_CURVE_BYTES || y.length == 0 || y.length > GS_CURVE_BYTES) {
        return NULL;
    }
    memcpy(point + 1 + GS_CURVE_BYTES - x.length, x.bytes, x.length);
    memcpy(point + sizeof point - y.length, y.bytes, y.length);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    bool built = OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0) == 1 &&
                 OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point, sizeof point) == 1;
    EVP_PKEY *key = built ? import("EC", builder) : NULL;
    OSSL_PARAM_BLD_free(builder);
    return wrap(key, "SHA256", true);
}

/* libcrypto accepts keys of small order, for which anybody could sign. */
struct gs_verifier *gs_verifier_new_ed25519(struct gs_slice key) {
    if (key.length != GS_CURVE_BYTES || crypto_core_ed25519_is_valid_point(key.bytes) != 1) {
        return NULL;
    }
    return wrap(EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, key.bytes, key.length), NULL, false);
}

void gs_verifier_free(struct gs_verifier *verifier) {
    if (verifier != NULL) {
        EVP_PKEY_free(verifier->key);
        free(verifier);
    }
}

/* A token has the two numbers of an ECDSA signature side by side, and libcrypto expects DER. Returns the length, or 0
 * if libcrypto fails. */
static size_t encode_ecdsa(const uint8_t pair[PAIR_BYTES], uint8_t ret_der[ECDSA_DER_MAX]) {
    ECDSA_SIG *signature = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(pair, GS_CURVE_BYTES, NULL);
    BIGNUM *s = BN_bin2bn(pair + GS_CURVE_BYTES, GS_CURVE_BYTES, NULL);
    int length = 0;
    if (ECDSA_SIG_set0(signature, r, s) == 1) {
        length = i2d_ECDSA_SIG(signature, &ret_der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(signature);
    return length > 0 ? (size_t)length : 0;
}

int gs_verifier_check(const struct gs_verifier *verifier, struct gs_slice message, struct gs_slice signature) {
    uint8_t der[ECDSA_DER_MAX];
    if (signature.length == 0 || (verifier->is_ecdsa && signature.length != PAIR_BYTES)) {
        return GS_ESIGNATURE;
    }
    if (verifier->is_ecdsa) {
        signature = gs_slice_make(der, encode_ecdsa(signature.bytes, der));
    }
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    int error = GS_ENOMEM;
    if (signature.length > 0 &&
        EVP_DigestVerifyInit_ex(context, NULL, verifier->digest, NULL, NULL, verifier->key, NULL) == 1) {
        bool valid = EVP_DigestVerify(context, signature.bytes, signature.length, message.bytes, message.length) == 1;
        error = valid ? 0 : GS_ESIGNATURE;
    }
    EVP_MD_CTX_free(context);
    if (error != 0) {
        ERR_clear_error();
    }
    return error;
}

/* PEM_read_bio_PUBKEY is avoided because it asks the terminal for the password of an encrypted block. */
bool gs_ed25519_read_pem(struct gs_slice text, uint8_t ret_key[GS_CURVE_BYTES]) {
    BIO *input = text.length > 0 && text.length <= INT_MAX ? BIO_new_mem_buf(text.bytes, (int)text.length) : NULL;
    char *name = NULL;
    char *header = NULL;
    unsigned char *der = NULL;
    long der_length = 0;
    EVP_PKEY *key = NULL;
    if (input != NULL && PEM_read_bio(input, &name, &header, &der, &der_length) == 1 &&
        strcmp(name, PEM_STRING_PUBLIC) == 0) {
        const unsigned char *at = der;
        key = d2i_PUBKEY(NULL, &at, der_length);
    }
    size_t length = GS_CURVE_BYTES;
    bool found = key != NULL && EVP_PKEY_is_a(key, "ED25519") == 1 &&
                 EVP_PKEY_get_raw_public_key(key, ret_key, &length) == 1 && length == GS_CURVE_BYTES;
    EVP_PKEY_free(key);
    OPENSSL_free(name);
    OPENSSL_free(header);
    OPENSSL_free(der);
    BIO_free(input);
    ERR_clear_error();
    return found;
}

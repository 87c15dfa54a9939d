#include "node/service/access/keyring.h"

#include <sodium.h>

int gs_keyring_open(struct gs_keyring *keyring, const struct gs_auth_config *config, struct gs_problem *problem) {
    int error = gs_auth_init(&keyring->auth, config, problem);
    if (error != 0) {
        return error;
    }
    if (keyring->auth.policy.provider.issuer != NULL) {
        uint8_t secret[GS_SIGNATURE_CACHE_SECRET_SIZE];
        randombytes_buf(secret, sizeof secret);
        keyring->signatures = gs_signature_cache_new(secret);
        keyring->auth.policy.provider.cache = keyring->signatures;
    }
    pthread_rwlock_init(&keyring->lock, NULL);
    atomic_store(&keyring->generation, 1);
    return 0;
}

void gs_keyring_close(struct gs_keyring *keyring) {
    if (atomic_load(&keyring->generation) != 0) {
        pthread_rwlock_destroy(&keyring->lock);
        gs_auth_close(&keyring->auth);
        gs_jwks_free(keyring->provider_keys);
        gs_signature_cache_free(keyring->signatures);
    }
}

int gs_keyring_replace(struct gs_keyring *keyring, const struct gs_auth_config *config, struct gs_problem *problem) {
    struct gs_auth fresh = {0};
    int error = config->off != keyring->auth.off
                    ? gs_problem_set(problem, GS_EINVAL, NULL, "turning authentication on or off requires a restart")
                    : gs_auth_init(&fresh, config, problem);
    if (error != 0) {
        return error;
    }
    pthread_rwlock_wrlock(&keyring->lock);
    struct gs_auth old = keyring->auth;
    fresh.policy.provider.keys = keyring->provider_keys;
    fresh.policy.provider.cache = keyring->signatures;
    keyring->auth = fresh;
    atomic_fetch_add(&keyring->generation, 1);
    pthread_rwlock_unlock(&keyring->lock);
    gs_auth_close(&old);
    return 0;
}

bool gs_keyring_set_provider_keys(struct gs_keyring *keyring, struct gs_jwks *set) {
    struct gs_jwks *old = keyring->provider_keys;
    const bool removes = !gs_jwks_includes(set, old);
    if (old != NULL && !removes && gs_jwks_includes(old, set)) {
        gs_jwks_free(set);
        return false;
    }
    pthread_rwlock_wrlock(&keyring->lock);
    keyring->provider_keys = set;
    keyring->auth.policy.provider.keys = set;
    atomic_fetch_add(&keyring->generation, removes ? 1 : 0);
    pthread_rwlock_unlock(&keyring->lock);
    gs_jwks_free(old);
    return true;
}

int gs_keyring_authenticate(struct gs_keyring *keyring, struct gs_slice token, int64_t now_s,
                            struct gs_principal *ret_principal, unsigned *ret_generation,
                            struct gs_jwt_outcome *outcome) {
    pthread_rwlock_rdlock(&keyring->lock);
    int error = gs_auth_authenticate(&keyring->auth, token, now_s, ret_principal, outcome);
    *ret_generation = atomic_load(&keyring->generation);
    pthread_rwlock_unlock(&keyring->lock);
    return error;
}

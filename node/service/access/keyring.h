/* The keys that tokens are checked with, which may be replaced while requests run.
 *
 * Whoever authenticates holds a shared lock for as long as that takes. Each replacement has a number, so that what was
 * decided with earlier keys is not believed any longer (session.h). */
#ifndef GS_NODE_SERVICE_KEYRING_H
#define GS_NODE_SERVICE_KEYRING_H

#include "node/auth/auth.h"
#include "node/auth/signature_cache.h"

#include <pthread.h>
#include <stdatomic.h>

struct gs_keyring {
    pthread_rwlock_t lock;
    struct gs_auth auth;
    struct gs_jwks *provider_keys;         /* owned; NULL until the first set is installed */
    struct gs_signature_cache *signatures; /* owned; NULL without a provider */
    atomic_uint generation;                /* of the keys; never 0 once there are any */
};

/* Zero-initialise first. GS_EINVAL as gs_auth_init. */
int gs_keyring_open(struct gs_keyring *keyring, const struct gs_auth_config *config, struct gs_problem *problem);
void gs_keyring_close(struct gs_keyring *keyring);
/* Replaces the node's own keys, or changes nothing and returns what gs_auth_init does. `off` and the presence of a
 * provider cannot change. */
int gs_keyring_replace(struct gs_keyring *keyring, const struct gs_auth_config *config, struct gs_problem *problem);
/* Takes `set`. Only the removal of a key begins a new generation. Returns false if the keys are the same as before.
 * Calls must not overlap. */
bool gs_keyring_set_provider_keys(struct gs_keyring *keyring, struct gs_jwks *set);
/* gs_auth_authenticate with the present keys, whose number goes to `ret_generation`. */
int gs_keyring_authenticate(struct gs_keyring *keyring, struct gs_slice token, int64_t now_s,
                            struct gs_principal *ret_principal, unsigned *ret_generation,
                            struct gs_jwt_outcome *outcome);

#endif

/* Installs the identity provider's fetched key sets (node/runtime/jobs/key_fetcher.h) in the keyring that verifies
 * tokens, and reports their state. Any thread may call these functions, except gs_provider_new and gs_provider_free. */
#ifndef GS_NODE_SERVICE_ACCESS_PROVIDER_H
#define GS_NODE_SERVICE_ACCESS_PROVIDER_H

#include "node/runtime/jobs/key_fetcher.h"

struct gs_keyring;
struct gs_provider;
struct gs_provider_config;
struct gs_trouble;

struct gs_provider_status {
    struct gs_key_fetcher_status fetcher;
    uint32_t keys;     /* the number of keys that can verify tokens */
    uint64_t verified; /* the number of valid token signatures that were not found in the cache */
};

/* Starts fetching the identity provider's keys into `keyring`. `keyring` and `lease` (which may be NULL) are borrowed.
 * Returns 0 or an error of gs_key_fetcher_new. */
int gs_provider_new(const struct gs_provider_config *config, struct gs_keyring *keyring, struct gs_lease *lease,
                    struct gs_provider **ret_provider, struct gs_problem *problem);
/* NULL is allowed. */
void gs_provider_free(struct gs_provider *provider);

/* The result is borrowed. */
struct gs_key_fetcher *gs_provider_fetcher(const struct gs_provider *provider);
void gs_provider_get_status(const struct gs_provider *provider, struct gs_provider_status *ret_status);
/* Returns true if /health must report a condition of the identity provider, and then describes it in `ret_trouble`. */
bool gs_provider_get_trouble(const struct gs_provider *provider, struct gs_trouble *ret_trouble);

#endif

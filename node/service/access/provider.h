/* The identity provider: installs the key sets of the fetcher (node/runtime/jobs/key_fetcher.h) in the keyring, and
 * reports their state. Any thread may call these functions, except the first two. */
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
    uint64_t verified; /* valid signatures that were not in the cache */
};

/* `keyring` and `lease` (which may be NULL) are borrowed. Errors as gs_key_fetcher_new. */
int gs_provider_new(const struct gs_provider_config *config, struct gs_keyring *keyring, struct gs_lease *lease,
                    struct gs_provider **ret_provider, struct gs_problem *problem);
/* NULL is allowed. */
void gs_provider_free(struct gs_provider *provider);

/* The result is borrowed. */
struct gs_key_fetcher *gs_provider_fetcher(const struct gs_provider *provider);
void gs_provider_get_status(const struct gs_provider *provider, struct gs_provider_status *ret_status);
/* Returns false if the provider has no health condition. */
bool gs_provider_get_trouble(const struct gs_provider *provider, struct gs_trouble *ret_trouble);

#endif

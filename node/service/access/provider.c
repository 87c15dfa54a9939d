#include "node/service/access/provider.h"

#include "node/auth/jwks.h"
#include "node/base/clock.h"
#include "node/base/system/log.h"
#include "node/core/show/trouble.h"
#include "node/core/show/trouble_text.h"
#include "node/service/access/keyring.h"
#include "node/service/service.h"

#include <stdio.h>
#include <stdlib.h>

static const char empty_detail[] = "the identity provider's key set has no usable key, so its tokens are rejected";
static const char empty_remedy[] = "configure the provider to sign with RS256 (2048 bits or more), ES256 or Ed25519";

struct gs_provider {
    struct gs_keyring *keyring;
    struct gs_key_fetcher *fetcher;
    atomic_uint key_count;
    _Atomic uint64_t empty_since_ms; /* wall clock; 0 unless a set without usable keys is installed */
};

static void follow_count(struct gs_provider *provider, uint32_t count) {
    const bool was_empty = atomic_load(&provider->empty_since_ms) != 0;
    atomic_store(&provider->key_count, count);
    if (count == 0 && !was_empty) {
        gs_log(GS_LOG_WARNING, "provider_no_keys", "%s; %s", empty_detail, empty_remedy);
        atomic_store(&provider->empty_since_ms, gs_wall_ms());
    } else if (count > 0 && was_empty) {
        gs_log(GS_LOG_INFO, "over", "provider_no_keys: resolved");
        atomic_store(&provider->empty_since_ms, 0);
    }
}

static int accept_keys(void *context, struct gs_slice text, bool install, struct gs_problem *problem) {
    struct gs_provider *provider = context;
    struct gs_jwks *set = NULL;
    int error = gs_jwks_parse(text, &set, problem);
    if (error != 0 || !install) {
        gs_jwks_free(set);
        return error;
    }
    char skipped[160] = "";
    const uint32_t count = set->count;
    if (set->skipped > 0) {
        (void)snprintf(skipped, sizeof skipped, "; %u are skipped, of which the first is /keys/%u: %s", set->skipped,
                       set->first_skipped, set->skip_reason);
    }
    if (gs_keyring_set_provider_keys(provider->keyring, set)) {
        gs_log(GS_LOG_INFO, "provider_keys", "%u keys of the identity provider are in use%s", count, skipped);
    }
    follow_count(provider, count);
    return 0;
}

int gs_provider_new(const struct gs_provider_config *config, struct gs_keyring *keyring, struct gs_lease *lease,
                    struct gs_provider **ret_provider, struct gs_problem *problem) {
    struct gs_provider *provider = calloc(1, sizeof *provider);
    const struct gs_key_fetcher_config fetcher = {
        .source = {.url = config->url,
                   .ca_file = config->ca_file,
                   .file = config->file,
                   .bytes_max = GS_JWKS_BYTES_MAX},
        .refresh_ms = config->refresh_ms,
        .data_directory = config->data_directory,
        .database_url = config->database_url,
        .lease = lease,
        .accept = accept_keys,
        .context = provider,
    };
    provider->keyring = keyring;
    int error = gs_key_fetcher_new(&fetcher, &provider->fetcher, problem);
    if (error != 0) {
        free(provider);
        return error;
    }
    *ret_provider = provider;
    return 0;
}

void gs_provider_free(struct gs_provider *provider) {
    if (provider != NULL) {
        gs_key_fetcher_free(provider->fetcher);
        free(provider);
    }
}

struct gs_key_fetcher *gs_provider_fetcher(const struct gs_provider *provider) {
    return provider->fetcher;
}

void gs_provider_get_status(const struct gs_provider *provider, struct gs_provider_status *ret_status) {
    gs_key_fetcher_get_status(provider->fetcher, &ret_status->fetcher);
    ret_status->keys = atomic_load(&provider->key_count);
    ret_status->verified = gs_signature_cache_added(provider->keyring->signatures);
}

bool gs_provider_get_trouble(const struct gs_provider *provider, struct gs_trouble *ret_trouble) {
    struct gs_key_fetcher_status status;
    const uint64_t empty_since_ms = atomic_load(&provider->empty_since_ms);
    gs_key_fetcher_get_status(provider->fetcher, &status);
    if (status.failing_since_ms != 0) {
        *ret_trouble = (struct gs_trouble){.code = "provider_unavailable", .since_ms = status.failing_since_ms};
        DETAIL(ret_trouble, "cannot load the identity provider's keys: %s", status.reason);
        REMEDY(ret_trouble, "check the provider, and JWT_JWKS_URL or JWT_JWKS_FILE; %s in the meantime",
               atomic_load(&provider->key_count) > 0 ? "the last keys stay in use" : "its tokens are rejected");
    } else if (empty_since_ms != 0) {
        *ret_trouble = (struct gs_trouble){.code = "provider_no_keys", .since_ms = empty_since_ms};
        DETAIL(ret_trouble, "%s", empty_detail);
        REMEDY(ret_trouble, "%s", empty_remedy);
    }
    return status.failing_since_ms != 0 || empty_since_ms != 0;
}

#include "node/cli/start_checks.h"

#include "node/base/system/log.h"

#include <string.h>

int gs_start_check_identity(const struct gs_serve_config *config, const gs_public_key *own_key,
                            const struct gs_trust *trust, struct gs_problem *problem) {
    const struct gs_trust_entry *ours = gs_trust_find_key(trust, own_key);
    const char *key = config->key_text != NULL ? "GS_KEY" : config->key_file;
    if (ours == NULL || ours->revoked) {
        return gs_problem_set(problem, GS_EUNTRUSTED, "GS_TRUST_FILE", "%s %s the key in %s",
                              config->trust_text != NULL ? "GS_TRUST" : config->trust_file,
                              ours == NULL ? "does not list" : "revokes", key);
    }
    if (strcmp(ours->region, config->region) != 0) {
        return gs_problem_set(problem, GS_EINVAL, "GS_REGION", "the key in %s belongs to region %s, not %s", key,
                              ours->region, config->region);
    }
    return 0;
}

/* A rotated key stays in the file, because the log was signed with it. Of two unrelated keys, one is a leftover. */
void gs_start_warn_of_two_keys(const struct gs_trust *trust) {
    for (uint32_t i = 0; i < trust->count; i++) {
        for (uint32_t j = 0; j < i; j++) {
            const struct gs_trust_entry *a = &trust->entries[i];
            const struct gs_trust_entry *b = &trust->entries[j];
            if (!a->revoked && !b->revoked && strcmp(a->region, b->region) == 0 &&
                !gs_trust_follows(trust, &a->key, &b->key) && !gs_trust_follows(trust, &b->key, &a->key)) {
                gs_log(GS_LOG_WARNING, "two_keys",
                       "the trust file has two keys for %s, and neither is a rotation of the other; revoke the key "
                       "that is not in use",
                       a->region);
            }
        }
    }
}

static bool is_loopback(const char *address) {
    return strncmp(address, "127.", 4) == 0 || strncmp(address, "localhost:", 10) == 0 ||
           strncmp(address, "[::1]:", 6) == 0;
}

void gs_start_warn_of_settings(const struct gs_serve_config *config, const struct gs_trust *trust) {
    if (config->two_secrets) {
        gs_log(GS_LOG_WARNING, "setting_unused",
               "JWT_SECRET and JWT_SECRET_FILE are both set: JWT_SECRET is used and the file is ignored");
    }
    if (config->jwks_unused) {
        gs_log(GS_LOG_WARNING, "setting_unused",
               "the GS_JWKS_ settings are ignored, because neither JWT_JWKS_URL nor JWT_JWKS_FILE is set");
    }
    if (config->has_default_store && strcmp(config->sql_layout, "compact") == 0) {
        gs_log(GS_LOG_WARNING, "setting_unused",
               "GS_SQL_LAYOUT is a setting for PostgreSQL, but DATABASE_URL is not set, so the region runs on SQLite");
    }
    if (is_loopback(config->trusted_proxies) && strchr(config->trusted_proxies, ',') == NULL &&
        !is_loopback(config->server_addr)) {
        gs_log(GS_LOG_WARNING, "http_exposed",
               "the proxy is on this machine, but SERVER_ADDR is %s, so other machines can bypass it without TLS",
               config->server_addr);
    }
    if (is_loopback(config->advertise_addr) && config->seed_count > 0 && !is_loopback(config->seeds[0])) {
        gs_log(GS_LOG_WARNING, "advertise_local", "GS_ADVERTISE_ADDR is %s, which other machines cannot reach",
               config->advertise_addr);
    }
    if (config->has_default_gossip_addr && trust->count == 1 && is_loopback(config->server_addr)) {
        gs_log(GS_LOG_WARNING, "gossip_exposed",
               "HTTP is limited to this machine and the region has no peers, but GOSSIP_ADDR is %s, which means all "
               "interfaces; set GOSSIP_ADDR=127.0.0.1:8089 until you add a region",
               config->gossip_addr);
    }
}

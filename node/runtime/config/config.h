/* Configuration of `globalstate serve`: environment variables, which flags override.
 *
 * One table names every setting with its default and meaning; `--help` prints it, and a GS_ variable or a flag that is
 * not in it stops the start, as does a value that is not valid: a node that runs is a node that was configured as
 * somebody meant. */
#ifndef GS_NODE_SERVE_CONFIG_H
#define GS_NODE_SERVE_CONFIG_H

#include "gossip/identity.h"
#include "node/model/meter.h"
#include "node/model/retention.h"
#include "node/model/split.h"

#include <globalstate/memory.h>

#define GS_DATA_DIR_DEFAULT "data"

enum { GS_SEEDS_MAX = 63, GS_ADVICE_SIZE = 900 };

enum { GS_SUSPEND_AFTER_MIN_MS = 5000, GS_FENCE_AFTER_MIN_MS = 2000 };

struct gs_serve_config {
    struct gs_arena arena; /* holds the strings */
    /* --dev. The caller then supplies `data_dir`, `key_file`, `trust_file` and a token secret where they are NULL. */
    bool is_development;
    bool only_checks;      /* --check */
    bool has_auth_setting; /* with --dev: a setting for tokens was given */
    bool port_may_vary;    /* with --dev: SERVER_ADDR was not given */
    const char *schemas;   /* with --dev: the directory to apply and reload, or NULL */
    bool is_single_region; /* see single_region.h; `key_file` and `trust_file` may not exist yet */
    const char *region;
    const char *cluster;
    struct gs_shard shard;     /* zeroed without GS_SHARD */
    struct gs_lineage lineage; /* zeroed without GS_SPLIT */
    const char *timeline;      /* "": as the data folder says */
    const char *data_dir;
    const char *notes_directory; /* in data_dir */
    const char *database_url;
    bool has_default_store;  /* no setting has named `database_url` */
    const char *witness_dir; /* "off": none */
    bool standby;
    bool trusts_id_subjects;
    uint64_t lease_ms, handover_grace_ms;
    const char *server_addr;
    bool has_streams;
    const char *gossip_addr;
    bool has_default_gossip_addr;
    const char *public_url;     /* NULL: none */
    const char *advertise_addr; /* "": derived from gossip_addr */
    const char *location;       /* "": it does not say */
    const char *seeds[GS_SEEDS_MAX];
    uint32_t seed_count;
    const char *key_file;
    const char *trust_file;
    const char *key_text, *trust_text; /* GS_KEY and GS_TRUST, or NULL; with one of them, its file is NULL */
    const char *jwt_secret;            /* NULL if none is given */
    const char *jwt_secret_file;       /* NULL if none is given; excludes `jwt_secret` */
    const char *jwt_public_key_file;   /* NULL if none is given */
    const char *jwt_keys_file;         /* NULL if none is given */
    const char *jwt_deny_file;         /* NULL: the default file in `data_dir` */
    const char *jwt_issuer;            /* NULL: not checked */
    const char *jwt_audience;          /* NULL: the default, which tokens may omit */
    struct {
        const char *url, *file;             /* at most one; without either, all members are NULL */
        const char *issuer, *audience;      /* required with `url` or `file` */
        const char *scope_prefix, *ca_file; /* may be NULL */
        uint64_t refresh_s;
    } jwks;
    bool auth_off;
    uint32_t http_threads;
    uint32_t http_connections;
    uint32_t stream_clients;
    uint32_t rate_address; /* requests a second; 0: no limit */
    uint32_t rate_subject;
    uint32_t rate_player;
    bool has_rate_player; /* GS_RATE_PLAYER is given */
    struct gs_budget_limits player_budgets;
    const char *trusted_proxies; /* "" : none */
    const char *cors_origins;    /* "" : none */
    const char *sql_layout;      /* node/store/layout.h */
    const char *sql_states;      /* type_list.h; NULL: no type */
    uint64_t sql_states_interval_s;
    const char *purge_url;    /* NULL: nobody is told */
    const char *purge_header; /* NULL: none */
    uint32_t queue_target_ms;
    bool realtime; /* GS_SCHEDULING (priority.h) */
    uint32_t breaker_threshold;
    uint64_t memory_bytes;
    uint64_t l1_bytes;
    bool is_l1_fixed; /* GS_L1_BYTES is set, and takes precedence over the default of GS_MEMORY_BYTES */
    uint64_t index_bytes;
    const char *redis_url; /* node/cache/redis_url.h; NULL: none */
    uint64_t redis_timeout_ms;
    uint64_t requests_in_memory;
    uint32_t http_log; /* 0 off, 1 errors, 2 refusals, 3 all */
    uint64_t max_skew_ms;
    uint64_t audit_days; /* 0: for ever */
    struct gs_retention retention;
    uint64_t sync_interval_ms;
    uint64_t ack_interval_ms;
    uint64_t start_wait_ms;
    uint64_t catch_up_timeout_ms;
    bool awaits_peer, accepts_lost_keys, runs_timers, detects_violations;
    uint64_t close_after_ms;
    uint64_t suspend_after_ms; /* 0: never */
    uint64_t fence_after_ms;   /* 0: only when the peer lease expires */
    uint64_t verify_interval_ms;
    uint64_t bootstrap_events, bootstrap_rate;
    struct gs_buffer rejected;   /* an array of struct gs_problem; see gs_serve_config_read */
    char advice[GS_ADVICE_SIZE]; /* see gs_serve_config_read */
};

/* Reads the environment and the arguments after `serve`. 0; GS_EINVAL with the setting in `problem->field`; 1 if
 * `--help` was asked for and printed. Calls gs_log_identify, even if it fails. If settings are missing, the problem
 * names the first, and `ret_config->advice` continues its text with the others and the remedies. If settings are
 * unknown or have stray characters, `ret_config->rejected` lists them all. The caller zeroes `ret_config`, and closes
 * it in any case. */
int gs_serve_config_read(int argc, char **argv, struct gs_serve_config *ret_config, struct gs_problem *problem);
/* For a command on a stopped node: reads only the store, data directory, cluster, shard and key file, and requires no
 * setting. `config` is zeroed, except that `database_url` and `data_dir` may override the settings. The caller closes
 * it in any case. Returns the results of gs_serve_config_read. */
int gs_serve_config_read_storage(int argc, char **argv, struct gs_serve_config *config, struct gs_problem *problem);
/* Returns the memory budget for any command: GS_MEMORY_BYTES, or its default if that is unset or invalid. */
uint64_t gs_serve_config_memory_bytes(void);
/* Applies gs_stray_trim to the arguments of any command, and to the names and values of all settings. The name of a
 * cluster depends on the store (gs_store_cluster_adopt), so it stays unchanged. Call it before any thread starts. */
void gs_serve_config_trim(int argc, char **argv);
/* For a command that finds a store through the environment: rejects the first setting with a stray character. */
int gs_serve_config_check_environment(struct gs_problem *problem);
/* True if a setting has the flag `--name`. */
bool gs_serve_config_has_flag(const char *name);
/* Sets the data directory, which is borrowed, and the paths that depend on it. */
void gs_serve_config_set_data_dir(struct gs_serve_config *config, const char *data_dir);
void gs_serve_config_close(struct gs_serve_config *config);

#endif

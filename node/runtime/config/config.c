#include "node/runtime/config/config.h"

#include "node/base/stray.h"
#include "node/base/system/log.h"
#include "node/base/system/process.h"
#include "node/cache/redis_url.h"
#include "node/model/shard_cluster.h"
#include "node/model/split_setting.h"
#include "node/runtime/config/environment.h"
#include "node/runtime/config/key_variable.h"
#include "node/runtime/config/single_region.h"
#include "node/runtime/config/type_list.h"
#include "node/runtime/config/url.h"
#include "node/runtime/recovery/store_cluster.h"
#include "node/store/breaker.h"
#include "node/store/engine.h"
#include "node/store/layout.h"

#include <globalstate/codec.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

/* The order is that of the manual: the basic settings, the features, and then tuning. */
enum setting {
    DATABASE_URL,
    DATA_DIR,
    JWT_SECRET,
    JWT_SECRET_FILE,
    SERVER_ADDR,
    TRUSTED_PROXIES,
    REGION,
    CLUSTER,
    KEY_FILE,
    TRUST_FILE,
    SEEDS,
    GOSSIP_ADDR,
    JWT_PUBLIC_KEY_FILE,
    JWT_KEYS_FILE,
    JWT_DENY_FILE,
    JWT_ISSUER,
    JWT_AUDIENCE,
    AUTH,
    PLAYER_ID_SUBJECTS,
    JWKS_URL,
    JWKS_FILE,
    JWKS_ISSUER,
    JWKS_AUDIENCE,
    JWKS_SCOPE_PREFIX,
    JWKS_CA_FILE,
    ADVERTISE_ADDR,
    PUBLIC_URL,
    LOCATION,
    KEY,
    TRUST,
    SHARD,
    SPLIT,
    STANDBY,
    AWAIT_PEER,
    SUSPEND_AFTER,
    FENCE_AFTER,
    SQL_LAYOUT,
    SQL_STATES,
    RETENTION,
    AUDIT_DAYS,
    MEMORY_BYTES,
    REDIS_URL,
    CORS_ORIGINS,
    PURGE_URL,
    PURGE_HEADER,
    STREAM_ADDR,
    HTTP_LOG,
    SCHEMAS,
    RATE_PLAYER,
    PLAYER_WRITE_BYTES, /* these six are in the order of enum gs_budget */
    PLAYER_BYTES,
    PLAYER_CPU_MS,
    PLAYER_UNSENT_BYTES,
    PLAYER_QUERIES,
    PLAYER_AGGREGATE_BYTES,
    TIMELINE,
    ACCEPT_LOST_KEYS,
    TIMERS,
    DETECTION,
    CATCH_UP_TIMEOUT,
    HTTP_THREADS,
    HTTP_CONNECTIONS,
    STREAM_CLIENTS,
    RATE_ADDRESS,
    RATE_SUBJECT,
    QUEUE_TARGET,
    SCHEDULING,
    L1_BYTES,
    INDEX_BYTES,
    REQUESTS_IN_MEMORY,
    REDIS_TIMEOUT,
    BREAKER_THRESHOLD,
    SQL_STATES_INTERVAL,
    JWKS_REFRESH,
    WITNESS_DIR,
    LEASE,
    HANDOVER_GRACE,
    MAX_SKEW,
    SYNC_INTERVAL,
    VERIFY_INTERVAL,
    BOOTSTRAP_EVENTS,
    BOOTSTRAP_RATE,
    ACK_INTERVAL,
    START_WAIT,
    CLOSE_AFTER,
    SETTING_COUNT
};

static const struct {
    const char *name;     /* environment variable */
    const char *flag;     /* --flag VALUE; NULL: none */
    const char *fallback; /* NULL: none */
    const char *help;
    uint64_t least, most; /* of a number; most 0: not one */
    const char *section;  /* begins with this row; NULL: goes on */
} settings[SETTING_COUNT] = {
    [DATABASE_URL] = {"DATABASE_URL", "database-url", NULL,
                      "sqlite:PATH or postgres://… (default: SQLite in the data directory)",
                      .section = "Basic settings"},
    [DATA_DIR] = {"GS_DATA_DIR", "data-dir", GS_DATA_DIR_DEFAULT,
                  "directory for the SQLite store and the node's other files"},
    [JWT_SECRET] = {"JWT_SECRET", "jwt-secret", NULL, "random HS256 key of at least 32 bytes"},
    [JWT_SECRET_FILE] = {"JWT_SECRET_FILE", "jwt-secret-file", NULL,
                         "file containing the HS256 key; reloaded on SIGHUP"},
    [SERVER_ADDR] =
        {"SERVER_ADDR", "server-addr", ":8087",
         "HTTP address: HOST:PORT, [IPV6]:PORT, or :PORT for all interfaces; localhost means 127.0.0.1 and ::1"},
    [TRUSTED_PROXIES] = {"GS_TRUSTED_PROXIES", "trusted-proxies", "",
                         "IP addresses or networks (10.0.0.0/8) of proxies whose X-Forwarded-For is trusted"},
    [REGION] = {"GS_REGION", "region", NULL, "region name, as in the trust file (required in a cluster)"},
    [CLUSTER] = {"GS_CLUSTER", "cluster", GS_CLUSTER_DEFAULT, "cluster name; peers with another name are rejected"},
    [KEY_FILE] = {"GS_KEY_FILE", "key-file", NULL,
                  "the region's secret key, from `globalstate keygen` (required in a cluster)"},
    [TRUST_FILE] = {"GS_TRUST_FILE", "trust-file", NULL,
                    "public keys of all regions, one per line; reloaded on SIGHUP (required in a cluster)"},
    [SEEDS] = {"GS_SEEDS", "seeds", "", "peers to connect to: HOST:PORT,HOST:PORT,…"},
    [GOSSIP_ADDR] = {"GOSSIP_ADDR", "gossip-addr", ":8089", "address for peer connections"},
    [JWT_PUBLIC_KEY_FILE] = {"JWT_PUBLIC_KEY_FILE", "jwt-public-key-file", NULL,
                             "file containing an Ed25519 public key, as base64 or PEM", .section = "Tokens"},
    [JWT_KEYS_FILE] = {"JWT_KEYS_FILE", "jwt-keys-file", NULL,
                       "token keys, one `KID HS256|EdDSA BASE64` per line; reloaded on SIGHUP"},
    [JWT_DENY_FILE] =
        {"JWT_DENY_FILE", "jwt-deny-file", NULL,
         "revoked tokens, one `JTI [EXPIRES]` per line; reloaded on SIGHUP (default: `denied` in the data "
         "directory, if it exists)"},
    [JWT_ISSUER] = {"GS_JWT_ISSUER", "jwt-issuer", NULL, "required `iss` claim"},
    [JWT_AUDIENCE] = {"GS_JWT_AUDIENCE", "jwt-audience", NULL,
                      "required `aud` claim (default: globalstate, or no such claim)"},
    [AUTH] = {"GS_AUTH", "auth", "on", "off disables authentication and allows only loopback addresses"},
    [PLAYER_ID_SUBJECTS] = {"GS_PLAYER_ID_SUBJECTS", "player-id-subjects", "off",
                            "on: a `sub` in the form of a player id is that id; only if players cannot choose a `sub`"},
    [JWKS_URL] = {"JWT_JWKS_URL", "jwt-jwks-url", NULL,
                  "URL of the provider's key set: https, or http to a loopback address",
                  .section = "Identity provider"},
    [JWKS_FILE] = {"JWT_JWKS_FILE", "jwt-jwks-file", NULL, "file containing the key set, instead of a URL"},
    [JWKS_ISSUER] = {"GS_JWKS_ISSUER", "jwks-issuer", NULL,
                     "accepted `iss` claims of the provider's tokens, separated by commas"},
    [JWKS_AUDIENCE] = {"GS_JWKS_AUDIENCE", "jwks-audience", NULL,
                       "accepted `aud` claims of the provider's tokens, separated by commas"},
    [JWKS_SCOPE_PREFIX] =
        {"GS_JWKS_SCOPE_PREFIX", "jwks-scope-prefix", NULL,
         "prefix of the provider's scopes for this API; without it, all of its tokens are player tokens"},
    [JWKS_CA_FILE] = {"GS_JWKS_CA_FILE", "jwks-ca-file", NULL,
                      "PEM file of certificate authorities for the URL, instead of the system's"},
    [ADVERTISE_ADDR] = {"GS_ADVERTISE_ADDR", "advertise-addr", "",
                        "HOST:PORT list at which peers can reach GOSSIP_ADDR, or off (default: its host, or this "
                        "machine's first address)",
                        .section = "Regions and shards"},
    [PUBLIC_URL] = {"GS_PUBLIC_URL", "public-url", NULL,
                    "URL at which clients reach this region, for `globalstate doctor --probe`"},
    [LOCATION] = {"GS_LOCATION", "location", "",
                  "latitude, longitude and place for the dashboard's map: `53.3,-6.3 Dublin`"},
    [KEY] = {"GS_KEY", NULL, NULL, "the key itself, instead of GS_KEY_FILE"},
    [TRUST] = {"GS_TRUST", NULL, NULL,
               "the lines of the trust file, instead of GS_TRUST_FILE; commas may separate them"},
    [SHARD] = {"GS_SHARD", "shard", NULL,
               "I/N: this process serves shard I of N, with I from 0 and N up to 64; only a split changes it for a "
               "store (default: "
               "no shards)"},
    [SPLIT] = {"GS_SPLIT", "split", NULL,
               "value printed by `globalstate split --become`; for empty regions that join a shard after a split"},
    [STANDBY] = {"GS_STANDBY", "standby", "off",
                 "on: several processes share this region's key and PostgreSQL database, and one of them is active",
                 .section = "Failover"},
    [AWAIT_PEER] = {"GS_AWAIT_PEER", "await-peer", "on",
                    "off: a node whose store may be outdated serves it without waiting for a peer"},
    [SUSPEND_AFTER] = {"GS_SUSPEND_AFTER", "suspend-after", "0",
                       "milliseconds without contact, or without the ability to write, after which the other regions "
                       "suspend this one, which stops using its homes before then; at least 5000, or 0: never",
                       .least = 0, .most = UINT64_C(86400000)},
    [FENCE_AFTER] = {"GS_FENCE_AFTER", "fence-after", "3000",
                     "with GS_SUSPEND_AFTER: milliseconds without a response from any peer, after which this region "
                     "rejects new writes that need a home or rights; less than nine tenths of GS_SUSPEND_AFTER",
                     .least = GS_FENCE_AFTER_MIN_MS, .most = UINT64_C(86400000)},
    [SQL_LAYOUT] =
        {GS_LAYOUT_SETTING, "sql-layout", "compact",
         "tables of a new PostgreSQL database: compact, or plain (four times the size) for change data capture",
         .section = "Storage and retention"},
    [SQL_STATES] = {"GS_SQL_STATES", "sql-states", NULL,
                    "types whose states PostgreSQL shows in the table current_states: player,guild or *"},
    [RETENTION] = {"GS_RETENTION", "retention", "forever",
                   "event retention by aggregate type: combat=30d,*=365d (s, m, h, d or forever)"},
    [AUDIT_DAYS] = {"GS_AUDIT_DAYS", "audit-days", "365", "audit log retention in days; 0: forever", .least = 0,
                    .most = 36500},
    [MEMORY_BYTES] = {"GS_MEMORY_BYTES", "memory-bytes", NULL,
                      "memory budget in bytes for the whole process (default: three quarters of the machine's memory "
                      "or of the limit of its container or systemd unit)",
                      .least = UINT64_C(1) << 25, .most = UINT64_C(1) << 42},
    [REDIS_URL] = {"REDIS_URL", "redis-url", NULL,
                   "Redis server that caches states evicted from memory: "
                   "redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE] or unix://… (default: none)"},
    [CORS_ORIGINS] = {"GS_CORS_ORIGINS", "cors-origins", "",
                      "web origins that may call this node from a browser: https://play.example …",
                      .section = "HTTP and development"},
    [PURGE_URL] = {"GS_PURGE_URL", "purge-url", NULL,
                   "URL of the HTTP cache to notify when public aggregates change: http://127.0.0.1:6083/purge"},
    [PURGE_HEADER] = {"GS_PURGE_HEADER", "purge-header", NULL,
                      "header for purge requests, such as a CDN's API key: NAME: VALUE"},
    [STREAM_ADDR] = {"STREAM_ADDR", "stream-addr", "", "off disables WebSockets, which otherwise use the HTTP port"},
    [HTTP_LOG] = {"GS_HTTP_LOG", "http-log", "errors",
                  "requests to log: off, errors (5xx), refusals (4xx and 5xx) or all"},
    [SCHEMAS] = {"GS_SCHEMAS", "schemas", NULL,
                 "with --dev: directory of schemas and actions, which the node applies and reloads when files change"},
    [RATE_PLAYER] = {"GS_RATE_PLAYER", "rate-player", "50", "requests per second per player; 0: unlimited", .least = 0,
                     .most = 10000000, .section = "Limits for players"},
    [PLAYER_WRITE_BYTES] = {"GS_PLAYER_WRITE_BYTES", "player-write-bytes", "268435456",
                            "bytes that a player can write per day; 0: unlimited", .least = 0,
                            .most = UINT64_C(1) << 40},
    [PLAYER_BYTES] = {"GS_PLAYER_BYTES", "player-bytes", "2097152",
                      "bytes per second that are sent to a player; 0: unlimited", .least = 0,
                      .most = UINT64_C(1) << 40},
    [PLAYER_CPU_MS] = {"GS_PLAYER_CPU_MS", "player-cpu-ms", "15",
                       "milliseconds of processor time per second that are spent for a player; 0: unlimited",
                       .least = 0, .most = 1000000},
    [PLAYER_UNSENT_BYTES] =
        {"GS_PLAYER_UNSENT_BYTES", "player-unsent-bytes", "4194304",
         "unsent bytes over all connections of a player, and the size of one response; 0: unlimited", .least = 0,
         .most = UINT64_C(1) << 40},
    [PLAYER_QUERIES] = {"GS_PLAYER_QUERIES", "player-queries", "256",
                        "live queries, streams and waits of a player; 0: unlimited", .least = 0, .most = 1000000},
    [PLAYER_AGGREGATE_BYTES] =
        {"GS_PLAYER_AGGREGATE_BYTES", "player-aggregate-bytes", "1048576",
         "size to which players can grow an aggregate, unless its schema has access.maxBytes; 0: unlimited", .least = 0,
         .most = UINT64_C(1) << 40},
    [TIMELINE] =
        {"GS_TIMELINE", "timeline", "",
         "timeline printed by `globalstate restore --at`; for empty regions that join after a point-in-time recovery",
         .section = "Recovery"},
    [ACCEPT_LOST_KEYS] = {"GS_ACCEPT_LOST_KEYS", "accept-lost-keys", "off",
                          "on: start and accept writes although idempotency keys are lost and cannot be recovered"},
    [TIMERS] = {"GS_TIMERS", "timers", "on", "off: run no timers, for example if they crash the node; due timers wait"},
    [DETECTION] = {"GS_DETECTION", "detection", "on",
                   "off: postpone the detection of violations across regions, for example if a check crashes the node"},
    [CATCH_UP_TIMEOUT] = {"GS_CATCH_UP_TIMEOUT", "catch-up-timeout", "10000",
                          "milliseconds without progress after which a starting node stops waiting for its peers' "
                          "events, unless its store is empty or restored; 0: it never waits",
                          .least = 0, .most = 3600000},
    [HTTP_THREADS] = {"GS_HTTP_THREADS", "http-threads", "256",
                      "maximum number of HTTP requests in progress; further requests wait", .least = 4, .most = 16384,
                      .section = "Tuning of a node"},
    [HTTP_CONNECTIONS] = {"GS_HTTP_CONNECTIONS", "http-connections", "16384",
                          "maximum number of HTTP connections; at the limit, the longest idle one is closed",
                          .least = 1, .most = 1000000},
    [STREAM_CLIENTS] = {"GS_STREAM_CLIENTS", "stream-clients", "16384", "maximum number of WebSocket clients",
                        .least = 1, .most = 1000000},
    [RATE_ADDRESS] = {"GS_RATE_ADDRESS", "rate-address", "100000",
                      "requests per second per client address; 0: unlimited", .least = 0, .most = 10000000},
    [RATE_SUBJECT] = {"GS_RATE_SUBJECT", "rate-subject", "100000",
                      "requests per second per token subject; 0: unlimited", .least = 0, .most = 10000000},
    [QUEUE_TARGET] = {"GS_QUEUE_TARGET", "queue-target", "10",
                      "milliseconds that a request may wait, in addition to the store's commit time, before new "
                      "requests are rejected; 0: unlimited",
                      .least = 0, .most = 60000},
    [SCHEDULING] =
        {"GS_SCHEDULING", "scheduling", "shared",
         "shared (normal Linux scheduling) or realtime (requests run in arrival order, ahead of other programs)"},
    [L1_BYTES] = {"GS_L1_BYTES", "l1-bytes", NULL,
                  "memory budget in bytes for states and cached responses (default: a third of GS_MEMORY_BYTES)",
                  .least = UINT64_C(1) << 20, .most = UINT64_C(1) << 40},
    [INDEX_BYTES] = {"GS_INDEX_BYTES", "index-bytes", NULL,
                     "memory budget in bytes for indexes (default: a sixth of GS_MEMORY_BYTES)",
                     .least = UINT64_C(1) << 16, .most = UINT64_C(1) << 40},
    [REQUESTS_IN_MEMORY] =
        {"GS_REQUESTS_IN_MEMORY", "requests-in-memory", "25000",
         "number of recent idempotency keys held in memory; older keys are stored in files until they are 24 hours old",
         .least = 1000, .most = 100000000},
    [REDIS_TIMEOUT] = {"GS_REDIS_TIMEOUT", "redis-timeout", "50",
                       "milliseconds before a Redis read falls back to the store", .least = 1, .most = 10000},
    [BREAKER_THRESHOLD] = {"CIRCUIT_BREAKER_THRESHOLD", "circuit-breaker-threshold", "5",
                           "consecutive store failures after which requests fail immediately instead of waiting",
                           .least = 1, .most = GS_BREAKER_THRESHOLD_MAX},
    [SQL_STATES_INTERVAL] = {"GS_SQL_STATES_INTERVAL", "sql-states-interval", "45",
                             "seconds between two updates of one row of current_states", .least = 1, .most = 3600},
    [JWKS_REFRESH] = {"GS_JWKS_REFRESH", "jwks-refresh", "3600", "seconds between fetches of the key set", .least = 1,
                      .most = 86400},
    [WITNESS_DIR] = {"GS_WITNESS_DIR", "witness-dir", "/dev/shm",
                     "tmpfs directory that records the last write until the next reboot, so that a restarted node "
                     "resumes immediately; off: always consult the other regions first"},
    [LEASE] = {"GS_LEASE", "lease", "5000", "milliseconds without a renewal of the lease before a standby takes over",
               .least = 1000, .most = 60000},
    [HANDOVER_GRACE] = {"GS_HANDOVER_GRACE", "handover-grace", "2000",
                        "milliseconds that the active process keeps serving after SIGTERM if there is a standby",
                        .least = 0, .most = 30000},
    [MAX_SKEW] = {"GS_MAX_SKEW", "max-skew", "60000",
                  "milliseconds that a peer's clock may be ahead of this node's clock", .least = 1,
                  .most = UINT64_C(86400000), .section = "Tuning of replication"},
    [SYNC_INTERVAL] = {"GS_SYNC_INTERVAL", "sync-interval", "500",
                       "milliseconds between anti-entropy rounds with a random peer", .least = 10, .most = 3600000},
    [VERIFY_INTERVAL] = {"GS_VERIFY_INTERVAL", "verify-interval", "300000",
                         "milliseconds between digest comparisons with all peers; 0: never", .least = 0,
                         .most = UINT64_C(86400000)},
    [BOOTSTRAP_EVENTS] =
        {"GS_BOOTSTRAP_EVENTS", "bootstrap-events", "10000",
         "minimum number of missing events for which an empty node loads a snapshot instead of the log", .least = 1,
         .most = UINT64_C(1) << 62},
    [BOOTSTRAP_RATE] = {"GS_BOOTSTRAP_RATE", "bootstrap-rate", "0",
                        "snapshot transfer limit in bytes per second; 0: unlimited", .least = 0,
                        .most = UINT64_C(1) << 40},
    [ACK_INTERVAL] = {"GS_ACK_INTERVAL", "ack-interval", "5000",
                      "milliseconds between acknowledgments from a node that only receives writes from peers",
                      .least = 10, .most = 3600000},
    [START_WAIT] = {"GS_START_WAIT", "start-wait", "1500", "milliseconds to wait for peers to respond after a start",
                    .least = 0, .most = 600000},
    [CLOSE_AFTER] = {"GS_CLOSE_AFTER", "close-after", "30000",
                     "milliseconds without new events after which an earlier incarnation of this region is closed",
                     .least = 1, .most = UINT64_C(86400000)},
};

static void print_help(void) {
    printf("usage: globalstate serve [--dev] [--check] [--FLAG VALUE]…\n\nRuns the node of one region until SIGINT or "
           "SIGTERM.\n"
           "DATABASE_URL and JWT_SECRET are enough for a single region, which creates its key in GS_DATA_DIR.\n"
           "With --dev, no setting is required: the node listens on 127.0.0.1 without tokens, and its data is\n"
           "temporary unless GS_DATA_DIR is set.\n"
           "With --check, the command only reads the settings, keys and token files, and exits with 0 if they are "
           "valid.\n");
    for (int i = 0; i < SETTING_COUNT; i++) {
        if (settings[i].section != NULL) {
            printf("\n%s\n", settings[i].section);
        }
        const char *flag = settings[i].flag;
        printf("  %-22s %2s%-20s %s", settings[i].name, flag != NULL ? "--" : "", flag != NULL ? flag : "",
               settings[i].help);
        const char *fallback = settings[i].fallback;
        bool has_default = fallback != NULL && fallback[0] != '\0';
        if (settings[i].most != 0) {
            printf(" (%" PRIu64 " to %" PRIu64 "%s%s)", settings[i].least, settings[i].most,
                   has_default ? ", default " : "", has_default ? fallback : "");
        } else if (has_default) {
            printf(" (default %s)", fallback);
        }
        printf("\n");
    }
}

static int find_flag(const char *name) {
    for (int i = 0; i < SETTING_COUNT; i++) {
        if (settings[i].flag != NULL && strcmp(name, settings[i].flag) == 0) {
            return i;
        }
    }
    return -1;
}

/* Returns 1 after --help, and otherwise 0. Mistakes go to `config->rejected`. */
static int read_flags(int argc, char **argv, const char *values[SETTING_COUNT], struct gs_serve_config *config) {
    for (int i = 0; i < argc; i++) {
        const int found = strncmp(argv[i], "--", 2) == 0 ? find_flag(argv[i] + 2) : -1;
        struct gs_problem problem = {0};
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            print_help();
            return 1;
        }
        if (strcmp(argv[i], "--dev") == 0) {
            config->is_development = true;
        } else if (strcmp(argv[i], "--check") == 0) {
            config->only_checks = true;
        } else if (found < 0) {
            char name[64]; /* without a value, which may be a secret */
            (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(argv[i], "=") + 1, argv[i]);
            gs_problem_set(&problem, GS_EINVAL, name, "unknown flag; " GS_UNKNOWN_ADVICE);
            while (i + 1 < argc && strncmp(argv[i + 1], "--", 2) != 0) {
                i++;
            }
        } else if (++i == argc) {
            gs_problem_set(&problem, GS_EINVAL, argv[i - 1], "the flag needs a value");
        } else {
            values[found] = argv[i];
        }
        gs_buffer_append(&config->rejected, &problem, problem.code != 0 ? sizeof problem : 0);
    }
    return 0;
}

/* Returns the first rejection as an error. */
static int first_rejection(const struct gs_serve_config *config, struct gs_problem *problem) {
    if (config->rejected.length == 0) {
        return 0;
    }
    memcpy(problem, config->rejected.bytes, sizeof *problem);
    return problem->code;
}

static bool is_given(const char *values[SETTING_COUNT], enum setting setting) {
    return values[setting] != settings[setting].fallback;
}

static int use_development_defaults(const char *values[SETTING_COUNT], struct gs_serve_config *config,
                                    struct gs_problem *problem) {
    static const struct {
        enum setting setting;
        const char *value;
    } defaults[] = {{SERVER_ADDR, "127.0.0.1:8087"},
                    {GOSSIP_ADDR, "127.0.0.1:0"},
                    {ADVERTISE_ADDR, "off"},
                    {REGION, "dev"},
                    {WITNESS_DIR, "off"},
                    {DATA_DIR, NULL}};
    config->port_may_vary = !is_given(values, SERVER_ADDR);
    config->has_auth_setting = is_given(values, JWT_SECRET) || is_given(values, JWT_SECRET_FILE);
    for (int i = JWT_PUBLIC_KEY_FILE; i <= AUTH; i++) {
        config->has_auth_setting = config->has_auth_setting || is_given(values, (enum setting)i);
    }
    if (is_given(values, DATABASE_URL) && !is_given(values, DATA_DIR)) {
        return gs_problem_set(problem, GS_EINVAL, settings[DATABASE_URL].name,
                              "with --dev, this setting needs GS_DATA_DIR, which keeps the region's key");
    }
    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++) {
        if (!is_given(values, defaults[i].setting)) {
            values[defaults[i].setting] = defaults[i].value;
        }
    }
    return 0;
}

static int read_number(const char *values[SETTING_COUNT], enum setting setting, uint64_t *ret_number,
                       struct gs_problem *problem) {
    const char *text = values[setting];
    uint64_t least = settings[setting].least;
    uint64_t most = settings[setting].most;
    char *end = NULL;
    errno = 0;
    unsigned long long number = strtoull(text, &end, 10);
    if (text[0] < '0' || text[0] > '9' || *end != '\0' || errno != 0 || number < least || number > most) {
        return gs_problem_set(problem, GS_EINVAL, settings[setting].name, "\"%s\" is not a number from %llu to %llu",
                              text, (unsigned long long)least, (unsigned long long)most);
    }
    *ret_number = number;
    return 0;
}

/* For a setting whose range fits in 32 bits. */
static int read_count(const char *values[SETTING_COUNT], enum setting setting, uint32_t *ret_count,
                      struct gs_problem *problem) {
    uint64_t number = *ret_count;
    const int error = read_number(values, setting, &number, problem);
    *ret_count = (uint32_t)number;
    return error;
}

/* An unknown engine is reported when the store is opened. */
static int read_sql_states(const char *values[SETTING_COUNT], struct gs_serve_config *config,
                           struct gs_problem *problem) {
    const char *url =
        values[DATABASE_URL] != NULL ? values[DATABASE_URL] : GS_STORE_DEFAULT_PREFIX GS_STORE_DEFAULT_FILE;
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    const int error = read_number(values, SQL_STATES_INTERVAL, &config->sql_states_interval_s, problem);
    if (error != 0 || values[SQL_STATES] == NULL || values[SQL_STATES][0] == '\0') {
        return error;
    }
    if (engine != NULL && engine->open_state_table == NULL) {
        return gs_problem_set(problem, GS_EINVAL, settings[SQL_STATES].name,
                              "needs PostgreSQL; set DATABASE_URL to a postgres:// URL, or remove this setting");
    }
    config->sql_states = values[SQL_STATES];
    return gs_type_list_check(config->sql_states, settings[SQL_STATES].name, problem);
}

/* The defaults of the budgets per second suit the default of GS_RATE_PLAYER, so they follow a higher `rate`. */
static int read_budgets(const char *values[SETTING_COUNT], uint64_t rate, struct gs_budget_limits *limits,
                        struct gs_problem *problem) {
    _Static_assert(PLAYER_AGGREGATE_BYTES - PLAYER_WRITE_BYTES + 1 == GS_BUDGETS, "each budget has a setting");
    const uint64_t usual_rate = strtoull(settings[RATE_PLAYER].fallback, NULL, 10);
    int error = 0;
    for (int i = 0; i < GS_BUDGETS && error == 0; i++) {
        const enum setting setting = (enum setting)(PLAYER_WRITE_BYTES + i);
        const bool follows_rate = (setting == PLAYER_BYTES || setting == PLAYER_CPU_MS) && !is_given(values, setting);
        error = read_number(values, setting, &limits->of[i], problem);
        if (follows_rate && (rate == 0 || rate > usual_rate)) {
            limits->of[i] = limits->of[i] * rate / usual_rate;
        }
    }
    return error;
}

static bool is_set(const char *values[SETTING_COUNT], enum setting setting) {
    return values[setting] != NULL && values[setting][0] != '\0';
}

static uint64_t default_memory_bytes(void) {
    return gs_memory_bytes() / 4 * 3;
}

uint64_t gs_serve_config_memory_bytes(void) {
    const char *values[SETTING_COUNT] = {[MEMORY_BYTES] = getenv(settings[MEMORY_BYTES].name)};
    uint64_t bytes = 0;
    const bool is_valid = is_set(values, MEMORY_BYTES) && read_number(values, MEMORY_BYTES, &bytes, NULL) == 0;
    return is_valid ? bytes : default_memory_bytes();
}

static int read_memory(const char *values[SETTING_COUNT], struct gs_serve_config *config, struct gs_problem *problem) {
    config->memory_bytes = default_memory_bytes();
    int error = is_set(values, MEMORY_BYTES) ? read_number(values, MEMORY_BYTES, &config->memory_bytes, problem) : 0;
    config->l1_bytes = config->memory_bytes / 3;
    config->index_bytes = config->memory_bytes / 6;
    config->is_l1_fixed = is_set(values, L1_BYTES) && !is_set(values, MEMORY_BYTES);
    if (error == 0 && is_set(values, L1_BYTES)) {
        error = read_number(values, L1_BYTES, &config->l1_bytes, problem);
    }
    if (error == 0 && is_set(values, INDEX_BYTES)) {
        error = read_number(values, INDEX_BYTES, &config->index_bytes, problem);
    }
    return error;
}

static int read_numbers(const char *values[SETTING_COUNT], struct gs_serve_config *config, struct gs_problem *problem) {
    const struct {
        enum setting setting;
        uint64_t *number;
    } numbers[] = {
        {REDIS_TIMEOUT, &config->redis_timeout_ms},
        {REQUESTS_IN_MEMORY, &config->requests_in_memory},
        {AUDIT_DAYS, &config->audit_days},
        {MAX_SKEW, &config->max_skew_ms},
        {VERIFY_INTERVAL, &config->verify_interval_ms},
        {BOOTSTRAP_EVENTS, &config->bootstrap_events},
        {BOOTSTRAP_RATE, &config->bootstrap_rate},
        {SYNC_INTERVAL, &config->sync_interval_ms},
        {ACK_INTERVAL, &config->ack_interval_ms},
        {START_WAIT, &config->start_wait_ms},
        {CATCH_UP_TIMEOUT, &config->catch_up_timeout_ms},
        {CLOSE_AFTER, &config->close_after_ms},
        {SUSPEND_AFTER, &config->suspend_after_ms},
    };
    int error = read_count(values, HTTP_THREADS, &config->http_threads, problem);
    if (error == 0) {
        error = read_count(values, HTTP_CONNECTIONS, &config->http_connections, problem);
    }
    if (error == 0) {
        error = read_count(values, STREAM_CLIENTS, &config->stream_clients, problem);
    }
    if (error == 0) {
        error = read_count(values, BREAKER_THRESHOLD, &config->breaker_threshold, problem);
    }
    if (error == 0) {
        error = read_memory(values, config, problem);
    }
    for (size_t i = 0; error == 0 && i < sizeof numbers / sizeof numbers[0]; i++) {
        error = read_number(values, numbers[i].setting, numbers[i].number, problem);
    }
    if (error == 0 && config->suspend_after_ms > 0 && config->suspend_after_ms < GS_SUSPEND_AFTER_MIN_MS) {
        error = gs_problem_set(problem, GS_EINVAL, "GS_SUSPEND_AFTER",
                               "must be at least %d milliseconds, or 0 for never", GS_SUSPEND_AFTER_MIN_MS);
    }
    if (error == 0) {
        error = read_number(values, FENCE_AFTER, &config->fence_after_ms, problem);
    }
    if (error == 0 && config->suspend_after_ms > 0 && 10 * config->fence_after_ms >= 9 * config->suspend_after_ms) {
        error = gs_problem_set(problem, GS_EINVAL, "GS_FENCE_AFTER",
                               "must be less than nine tenths of GS_SUSPEND_AFTER, when the peer lease expires");
    }
    return error;
}

/* *ret_choice: which of `choices`, a list that ends with NULL. `choices_text` names them for whoever chose another. */
static int read_choice(const char *values[SETTING_COUNT], enum setting setting, const char *const *choices,
                       const char *choices_text, uint32_t *ret_choice, struct gs_problem *problem) {
    for (uint32_t i = 0; choices[i] != NULL; i++) {
        if (strcmp(choices[i], values[setting]) == 0) {
            *ret_choice = i;
            return 0;
        }
    }
    return gs_problem_set(problem, GS_EINVAL, settings[setting].name, "\"%s\" is not one of %s", values[setting],
                          choices_text);
}

static bool is_header_line(const char *text) {
    const char *colon = text + strcspn(text, ": \t");
    return colon > text && *colon == ':' && colon[1 + strspn(colon + 1, " ")] != '\0' && strpbrk(text, "\r\n") == NULL;
}

static int read_http(const char *values[SETTING_COUNT], struct gs_serve_config *config, struct gs_problem *problem) {
    static const char *const levels[] = {"off", "errors", "refusals", "all", NULL};
    static const char *const schedulings[] = {"shared", "realtime", NULL};
    static const char *const layouts[] = {"plain", "compact", NULL};
    uint32_t scheduling = 0, layout = 0;
    int error = read_count(values, RATE_ADDRESS, &config->rate_address, problem);
    if (error == 0) {
        error = read_count(values, RATE_SUBJECT, &config->rate_subject, problem);
    }
    if (error == 0) {
        error = read_count(values, RATE_PLAYER, &config->rate_player, problem);
    }
    if (error == 0) {
        error = read_budgets(values, config->rate_player, &config->player_budgets, problem);
    }
    if (error == 0) {
        error = read_count(values, QUEUE_TARGET, &config->queue_target_ms, problem);
    }
    config->has_rate_player = is_given(values, RATE_PLAYER);
    config->trusted_proxies = values[TRUSTED_PROXIES];
    config->cors_origins = values[CORS_ORIGINS];
    config->purge_url = values[PURGE_URL];
    if (error == 0 && config->purge_url != NULL && !gs_url_is_http(config->purge_url)) { /* it may hold a password */
        error = gs_problem_set(problem, GS_EINVAL, settings[PURGE_URL].name,
                               "must be a URL such as http://127.0.0.1:6083/purge");
    }
    config->public_url = is_set(values, PUBLIC_URL) ? values[PUBLIC_URL] : NULL;
    if (error == 0 && config->public_url != NULL &&
        (!gs_url_is_http(config->public_url) || strchr(config->public_url, '@') != NULL ||
         !gs_utf8_valid(config->public_url, strlen(config->public_url)))) {
        error = gs_problem_set(problem, GS_EINVAL, settings[PUBLIC_URL].name,
                               "must be a URL without a password, such as https://eu-west.example.com");
    }
    config->purge_header = values[PURGE_HEADER];
    if (error == 0 && config->purge_header != NULL && !is_header_line(config->purge_header)) { /* it may be a secret */
        error = gs_problem_set(problem, GS_EINVAL, settings[PURGE_HEADER].name, "must be one line, NAME: VALUE");
    }
    if (error == 0) {
        error = read_choice(values, HTTP_LOG, levels, "off, errors, refusals and all", &config->http_log, problem);
    }
    if (error == 0) {
        error = read_choice(values, SCHEDULING, schedulings, "shared and realtime", &scheduling, problem);
    }
    config->realtime = scheduling == 1;
    if (error == 0) {
        error = read_choice(values, SQL_LAYOUT, layouts, "plain and compact", &layout, problem);
    }
    config->sql_layout = is_given(values, SQL_LAYOUT) ? layouts[layout] : NULL;
    return error;
}

static int read_seeds(const char *text, struct gs_serve_config *config, struct gs_problem *problem) {
    char *list = gs_arena_copy(&config->arena, text, strlen(text) + 1);
    char *rest = NULL;
    for (char *seed = strtok_r(list, ", ", &rest); seed != NULL; seed = strtok_r(NULL, ", ", &rest)) {
        if (config->seed_count == GS_SEEDS_MAX) {
            return gs_problem_set(problem, GS_EINVAL, settings[SEEDS].name, "more than %d peers", GS_SEEDS_MAX);
        }
        if (strchr(seed, ':') == NULL) {
            return gs_problem_set(problem, GS_EINVAL, settings[SEEDS].name, "\"%s\" is not HOST:PORT", seed);
        }
        config->seeds[config->seed_count++] = seed;
    }
    return 0;
}

/* "53.3,-6.3 Dublin": the place is for people, and may be left out. */
static int check_location(const char *text, struct gs_problem *problem) {
    double degrees[2];
    const char *at = text;
    bool valid = strlen(text) <= 64;
    for (int i = 0; i < 2 && valid && text[0] != '\0'; i++) {
        char *end = NULL;
        degrees[i] = strtod(at, &end);
        valid = end != at && degrees[i] >= (i == 0 ? -90 : -180) && degrees[i] <= (i == 0 ? 90 : 180) &&
                (i == 0 ? *end == ',' : *end == '\0' || *end == ' ');
        at = end + 1;
    }
    for (const char *c = text; *c != '\0'; c++) {
        valid = valid && (unsigned char)*c >= ' ' && *c != 0x7f;
    }
    return valid ? 0
                 : gs_problem_set(
                       problem, GS_EINVAL, settings[LOCATION].name,
                       "must be LATITUDE,LONGITUDE in degrees and a place name, at most 64 bytes: 53.3,-6.3 Dublin");
}

static int read_retention(const char *value, struct gs_serve_config *config, struct gs_problem *problem) {
    struct gs_problem cause = {0};
    int error = gs_retention_parse(value, &config->retention, &cause);
    return error == 0 ? 0 : gs_problem_set(problem, error, settings[RETENTION].name, "%s", cause.detail);
}

/* Only looked at: who connects reads it again. */
static int read_redis(const char *value, struct gs_serve_config *config, struct gs_problem *problem) {
    struct gs_redis_url url;
    struct gs_problem cause = {0};
    int error = value != NULL ? gs_redis_url_parse(value, &url, &cause) : 0;
    config->redis_url = value;
    return error == 0 ? 0 : gs_problem_set(problem, error, settings[REDIS_URL].name, "%s", cause.detail);
}

static bool lacks_token_keys(const char *values[SETTING_COUNT]) {
    return strcmp(values[AUTH], "on") == 0 && values[JWT_SECRET] == NULL && values[JWT_SECRET_FILE] == NULL &&
           values[JWT_PUBLIC_KEY_FILE] == NULL && values[JWT_KEYS_FILE] == NULL && !is_set(values, JWKS_URL) &&
           !is_set(values, JWKS_FILE);
}

/* Returns the name of a given setting that rules out a single region, or NULL. */
static const char *find_cluster_setting(const char *values[SETTING_COUNT]) {
    static const enum setting list[] = {REGION, KEY_FILE, TRUST_FILE, SEEDS, CLUSTER, SHARD, SPLIT, TIMELINE};
    for (size_t i = 0; i < sizeof list / sizeof list[0]; i++) {
        if (is_given(values, list[i]) && is_set(values, list[i])) {
            return settings[list[i]].name;
        }
    }
    return strcmp(values[AUTH], "off") == 0 ? "GS_AUTH=off" : NULL;
}

static bool is_missing(const char *values[SETTING_COUNT], enum setting setting, bool is_development) {
    if (setting == JWT_SECRET) {
        return !is_development && lacks_token_keys(values);
    }
    const bool lacks_text =
        (setting == KEY_FILE && !is_set(values, KEY)) || (setting == TRUST_FILE && !is_set(values, TRUST));
    const bool needs_file = lacks_text && (!is_development || is_given(values, setting));
    const bool needs_claim =
        (setting == JWKS_ISSUER || setting == JWKS_AUDIENCE) && (is_set(values, JWKS_URL) || is_set(values, JWKS_FILE));
    return (setting == REGION || setting == CLUSTER || needs_file || needs_claim) && !is_set(values, setting);
}

static void advise_on_identity(const char *values[SETTING_COUNT], struct gs_buffer *advice) {
    char trust_file[PATH_MAX];
    const char *obstacle = find_cluster_setting(values);
    const char *region = is_set(values, REGION) ? values[REGION] : "eu-west";
    if (is_set(values, KEY)) {
        gs_buffer_printf(advice, ". With GS_KEY, a region of a cluster needs GS_REGION (" GS_SINGLE_REGION
                                 " if it began as a single region), and the lines of the trust file in GS_TRUST");
    } else if (values[DATA_DIR] != NULL && gs_single_region_find(values[DATA_DIR], trust_file)) {
        gs_buffer_printf(advice,
                         ". To continue the region in the data directory, set GS_REGION=" GS_SINGLE_REGION
                         " GS_KEY_FILE=%s" GS_SINGLE_REGION_KEY " GS_TRUST_FILE=%s",
                         values[DATA_DIR], trust_file);
    } else {
        gs_buffer_printf(advice,
                         ". For a new region, run `globalstate keygen --region %s --out region.key >>trust` and "
                         "`export GS_REGION=%s GS_KEY_FILE=region.key GS_TRUST_FILE=trust`",
                         region, region);
    }
    gs_buffer_printf(advice, ". A single region needs only DATABASE_URL and JWT_SECRET%s%s",
                     obstacle != NULL ? ", but cannot have " : "", obstacle != NULL ? obstacle : "");
}

static int check_complete(const char *values[SETTING_COUNT], bool is_development, char ret_advice[GS_ADVICE_SIZE],
                          struct gs_problem *problem) {
    struct gs_buffer advice = {0};
    bool lacks_identity = false;
    int error = 0;
    static const enum setting needed[] = {REGION,     CLUSTER,     KEY_FILE,     TRUST_FILE,
                                          JWT_SECRET, JWKS_ISSUER, JWKS_AUDIENCE};
    for (size_t at = 0; at < sizeof needed / sizeof needed[0]; at++) {
        const enum setting i = needed[at];
        if (!is_missing(values, i, is_development)) {
            continue;
        }
        lacks_identity = lacks_identity || i == REGION || i == KEY_FILE || i == TRUST_FILE;
        if (error == 0) {
            error = gs_problem_set(problem, GS_EINVAL, settings[i].name, "is required (or --%s)", settings[i].flag);
        } else {
            gs_buffer_printf(&advice, "%s %s", advice.length == 0 ? "; also missing:" : ",", settings[i].name);
        }
    }
    if (is_missing(values, JWT_SECRET, is_development)) {
        gs_buffer_printf(&advice,
                         ". To verify tokens, run `export JWT_SECRET=$(head -c 48 /dev/urandom | base64)` and keep "
                         "the value, or set JWT_SECRET_FILE, JWT_PUBLIC_KEY_FILE, JWT_KEYS_FILE, JWT_JWKS_URL or "
                         "JWT_JWKS_FILE (GS_AUTH=off serves loopback addresses without tokens)");
    }
    if (lacks_identity) {
        advise_on_identity(values, &advice);
    }
    snprintf(ret_advice, GS_ADVICE_SIZE, "%.*s", (int)advice.length,
             advice.length > 0 ? (const char *)advice.bytes : "");
    gs_buffer_close(&advice);
    return error;
}

static int read_file_or_text(const char *values[SETTING_COUNT], enum setting file, enum setting text,
                             const char **ret_file, const char **ret_text, struct gs_problem *problem) {
    if (is_set(values, file) && is_set(values, text)) {
        return gs_problem_set(problem, GS_EINVAL, settings[text].name,
                              "cannot be combined with %s; set only one of them", settings[file].name);
    }
    *ret_file = values[text] == NULL ? values[file] : NULL;
    *ret_text = values[text];
    return 0;
}

static int read_identity(const char *values[SETTING_COUNT], struct gs_serve_config *config,
                         struct gs_problem *problem) {
    config->region = values[REGION];
    config->cluster = values[CLUSTER];
    if (is_set(values, REGION) && !gs_region_name_valid(config->region, strlen(config->region))) {
        return gs_problem_set(problem, GS_EINVAL, settings[REGION].name, "\"%s\" is not a region name", config->region);
    }
    const int error = read_file_or_text(values, KEY_FILE, KEY, &config->key_file, &config->key_text, problem);
    return error != 0 ? error
                      : read_file_or_text(values, TRUST_FILE, TRUST, &config->trust_file, &config->trust_text, problem);
}

/* An empty flag counts as absent, like an empty variable. */
static const char *optional(const char *values[SETTING_COUNT], enum setting setting) {
    return values[setting] != NULL && values[setting][0] != '\0' ? values[setting] : NULL;
}

static int read_split(const char *text, struct gs_serve_config *config, struct gs_problem *problem) {
    if (text != NULL && !gs_split_setting_parse(text, &config->lineage)) {
        return gs_problem_set(problem, GS_EINVAL, settings[SPLIT].name,
                              "\"%.90s\" is not a value that globalstate split --become prints; /health of a running "
                              "region has it in shard.split",
                              text);
    }
    if (text != NULL && !gs_shard_descends(config->shard, config->lineage.predecessor)) {
        return gs_problem_set(problem, GS_EINVAL, settings[SPLIT].name,
                              "GS_SHARD must be set to one of the shards that the split %s created", text);
    }
    return 0;
}

static int read_shard(const char *text, struct gs_serve_config *config, struct gs_problem *problem) {
    return text == NULL || gs_shard_parse(gs_slice_make(text, strlen(text)), &config->shard)
               ? 0
               : gs_problem_set(problem, GS_EINVAL, settings[SHARD].name,
                                "\"%s\" is not I/N with N from 1 to %d and I from 0 to N-1, such as 0/3", text,
                                GS_SHARDS_MAX);
}

/* A store may exist under such a name, and a node that was merely given the clean name would begin an empty one. */
static bool names_a_file(enum setting setting, const char *value) {
    const char *path = setting == DATABASE_URL ? gs_store_file(value) : setting == DATA_DIR ? value : NULL;
    return path != NULL && access(path, F_OK) == 0;
}

static int check_value(enum setting setting, const char *value, struct gs_problem *problem) {
    const struct gs_slice text = gs_slice_make(value, strlen(value));
    const char *stray = setting == JWT_SECRET ? gs_stray_describe_secret(text) : gs_stray_describe(text);
    if (setting == TRUST) { /* It has the lines and comments of a file. */
        stray = gs_stray_is_quoted(text) ? "is enclosed in quotes" : NULL;
    }
    if (stray == NULL && setting == STREAM_ADDR && value[0] != '\0' && strcmp(value, "off") != 0) {
        return gs_problem_set(problem, GS_EINVAL, settings[setting].name,
                              "the only value is off; remove it, because WebSockets use /stream on the HTTP port "
                              "(see CHANGELOG.md)");
    }
    return stray == NULL ? 0
                         : gs_problem_set(problem, GS_EINVAL, settings[setting].name, "the value %s%s", stray,
                                          names_a_file(setting, value)
                                              ? "; it names an existing store, so rename that when you correct it"
                                              : "");
}

/* Finds all unknown names and stray characters, so that an operator can correct them at once. */
static int check_spelling(const char *values[SETTING_COUNT], bool is_start, struct gs_serve_config *config,
                          struct gs_problem *problem) {
    const char *names[SETTING_COUNT];
    for (enum setting i = 0; i < SETTING_COUNT; i++) {
        names[i] = settings[i].name;
        if (i != CLUSTER && values[i] != NULL && check_value(i, values[i], problem) != 0) {
            gs_buffer_append(&config->rejected, problem, sizeof *problem);
        }
    }
    gs_environment_check(names, SETTING_COUNT, is_start, &config->rejected);
    return first_rejection(config, problem);
}

/* The flag takes a name as it is, so that an empty region can join any existing cluster. */
static int check_cluster(const struct gs_serve_config *config, struct gs_problem *problem) {
    char *name = getenv(settings[CLUSTER].name);
    const char *url = config->database_url != NULL ? config->database_url : "";
    return name == config->cluster ? gs_store_cluster_adopt(url, name, problem) : 0;
}

static int read_jwks(const char *values[SETTING_COUNT], struct gs_serve_config *config, struct gs_problem *problem) {
    const char *url = optional(values, JWKS_URL);
    const char *file = optional(values, JWKS_FILE);
    if (url == NULL && file == NULL) {
        for (enum setting i = JWKS_ISSUER; i <= JWKS_CA_FILE; i++) {
            if (is_set(values, i)) {
                return gs_problem_set(
                    problem, GS_EINVAL, settings[i].name,
                    "has no effect without JWT_JWKS_URL or JWT_JWKS_FILE; set one of them, or remove this setting");
            }
        }
        return 0;
    }
    if (url != NULL && file != NULL) {
        return gs_problem_set(problem, GS_EINVAL, settings[JWKS_FILE].name,
                              "cannot be combined with JWT_JWKS_URL; set only one of them");
    }
    if (url != NULL && !(gs_url_is_http(url) && (strncasecmp(url, "https:", 6) == 0 || gs_url_is_loopback(url)))) {
        return gs_problem_set(problem, GS_EINVAL, settings[JWKS_URL].name,
                              "must be an https URL such as https://login.example.com/.well-known/jwks.json; http is "
                              "allowed only for a loopback address");
    }
    if (values[JWKS_AUDIENCE] != NULL && strstr(values[JWKS_AUDIENCE], "envName:") != NULL) {
        return gs_problem_set(problem, GS_EINVAL, settings[JWKS_AUDIENCE].name,
                              "lists an envName, which admits the players of every Unity game that has an environment "
                              "of that name; list envId:ENVIRONMENT_ID instead");
    }
    config->jwks.url = url;
    config->jwks.file = file;
    config->jwks.scope_prefix = optional(values, JWKS_SCOPE_PREFIX);
    config->jwks.ca_file = optional(values, JWKS_CA_FILE);
    config->jwks.issuer = values[JWKS_ISSUER];
    config->jwks.audience = values[JWKS_AUDIENCE];
    return read_number(values, JWKS_REFRESH, &config->jwks.refresh_s, problem);
}

static int read_auth(const char *values[SETTING_COUNT], struct gs_serve_config *config, struct gs_problem *problem) {
    const char *mode = values[AUTH];
    if (strcmp(mode, "on") != 0 && strcmp(mode, "off") != 0) {
        return gs_problem_set(problem, GS_EINVAL, settings[AUTH].name, "\"%s\" is neither on nor off", mode);
    }
    if (values[JWT_SECRET] != NULL && values[JWT_SECRET_FILE] != NULL) {
        return gs_problem_set(
            problem, GS_EINVAL, settings[JWT_SECRET_FILE].name,
            "cannot be combined with JWT_SECRET; set only one of them, and list further keys in JWT_KEYS_FILE");
    }
    config->auth_off = strcmp(mode, "off") == 0;
    config->jwt_secret = values[JWT_SECRET];
    config->jwt_secret_file = values[JWT_SECRET_FILE];
    config->jwt_public_key_file = values[JWT_PUBLIC_KEY_FILE];
    config->jwt_keys_file = values[JWT_KEYS_FILE];
    config->jwt_deny_file = values[JWT_DENY_FILE];
    config->jwt_issuer = values[JWT_ISSUER];
    config->jwt_audience = values[JWT_AUDIENCE];
    return read_jwks(values, config, problem);
}

static int read_on_off(const char *values[SETTING_COUNT], enum setting setting, bool *ret_is_on,
                       struct gs_problem *problem) {
    static const char *const modes[] = {"off", "on", NULL};
    uint32_t mode = 0;
    const int error = read_choice(values, setting, modes, "on and off", &mode, problem);
    *ret_is_on = mode == 1;
    return error;
}

static int read_standby(const char *values[SETTING_COUNT], struct gs_serve_config *config, struct gs_problem *problem) {
    const char *url = values[DATABASE_URL];
    const struct gs_store_engine *engine = url != NULL ? gs_store_engine_of(url, NULL) : NULL;
    int error = read_on_off(values, STANDBY, &config->standby, problem);
    if (error == 0 && config->standby && (engine == NULL || engine->open_lease == NULL)) {
        error = gs_problem_set(problem, GS_EINVAL, settings[STANDBY].name,
                               "a standby needs PostgreSQL; set DATABASE_URL to postgres://…");
    }
    error = error != 0 ? error : read_number(values, LEASE, &config->lease_ms, problem);
    return error != 0 ? error : read_number(values, HANDOVER_GRACE, &config->handover_grace_ms, problem);
}

/* BEFORE ‖ data directory ‖ AFTER */
static void in_data_dir(struct gs_serve_config *config, const char *before, const char *after, const char **ret_text) {
    size_t size = strlen(before) + strlen(config->data_dir) + strlen(after) + 1;
    char *text = gs_arena_alloc(&config->arena, size);
    snprintf(text, size, "%s%s%s", before, config->data_dir, after);
    *ret_text = text;
}

void gs_serve_config_set_data_dir(struct gs_serve_config *config, const char *data_dir) {
    config->data_dir = data_dir;
    config->has_default_store = config->has_default_store || config->database_url == NULL;
    if (config->database_url == NULL) {
        in_data_dir(config, GS_STORE_DEFAULT_PREFIX, GS_STORE_DEFAULT_FILE, &config->database_url);
    }
    in_data_dir(config, "", "/notes", &config->notes_directory);
}

static void use_single_region_defaults(const char *values[SETTING_COUNT], struct gs_serve_config *config) {
    config->is_single_region = true;
    config->data_dir = values[DATA_DIR];
    values[REGION] = GS_SINGLE_REGION;
    if (!is_set(values, KEY)) {
        in_data_dir(config, "", GS_SINGLE_REGION_KEY, &values[KEY_FILE]);
    }
    if (!is_set(values, TRUST)) {
        in_data_dir(config, "", GS_SINGLE_REGION_TRUST, &values[TRUST_FILE]);
    }
}

/* Runs before the settings are validated, so that the log line about an invalid setting also names region and shard. */
static void identify_log(const char *values[SETTING_COUNT]) {
    const char *region = values[REGION];
    struct gs_shard shard = {0};
    const bool has_shard =
        values[SHARD] != NULL && gs_shard_parse(gs_slice_make(values[SHARD], strlen(values[SHARD])), &shard);
    gs_log_identify(region != NULL && gs_region_name_valid(region, strlen(region)) ? region : NULL,
                    has_shard ? (int)shard.index : -1);
}

static void read_environment(const char *values[SETTING_COUNT]) {
    for (int i = 0; i < SETTING_COUNT; i++) {
        const char *value = i == KEY ? gs_key_variable() : getenv(settings[i].name);
        values[i] = value != NULL && value[0] != '\0' ? value : settings[i].fallback;
    }
}

static void trim(int setting, char *value) {
    /* check_cluster trims the cluster's name, and check_value rejects a store's name that needs its stray character. */
    if (value != NULL && (setting != CLUSTER || value[strspn(value, "\r\n")] == '\0') &&
        (setting < 0 || !names_a_file((enum setting)setting, value))) {
        gs_stray_trim(value);
    }
}

void gs_serve_config_trim(int argc, char **argv) {
    gs_environment_skip_marks();
    for (int i = 1; i < argc; i++) {
        const bool is_setting = strncmp(argv[i - 1], "--", 2) == 0 && strcmp(argv[1], "setup") != 0;
        trim(is_setting ? find_flag(argv[i - 1] + 2) : -1, argv[i]);
    }
    for (int i = 0; i < SETTING_COUNT; i++) {
        trim(i, getenv(settings[i].name)); /* the environment of the process is writable */
    }
}

int gs_serve_config_check_environment(struct gs_problem *problem) {
    const char *values[SETTING_COUNT];
    struct gs_serve_config config = {0};
    read_environment(values);
    const int error = check_spelling(values, false, &config, problem);
    gs_serve_config_close(&config);
    return error;
}

bool gs_serve_config_has_flag(const char *name) {
    return find_flag(name) >= 0;
}

int gs_serve_config_read_storage(int argc, char **argv, struct gs_serve_config *config, struct gs_problem *problem) {
    const char *values[SETTING_COUNT];
    read_environment(values);
    int error = read_flags(argc, argv, values, config);
    error = error != 0 ? error : first_rejection(config, problem);
    error = error != 0 ? error : read_shard(optional(values, SHARD), config, problem);
    config->cluster = values[CLUSTER];
    error =
        error != 0 ? error : read_file_or_text(values, KEY_FILE, KEY, &config->key_file, &config->key_text, problem);
    config->database_url = config->database_url != NULL ? config->database_url : values[DATABASE_URL];
    if (error == 0) {
        gs_serve_config_set_data_dir(config, config->data_dir != NULL ? config->data_dir : values[DATA_DIR]);
    }
    return error != 0 ? error : check_cluster(config, problem);
}

int gs_serve_config_read(int argc, char **argv, struct gs_serve_config *ret_config, struct gs_problem *problem) {
    const char *values[SETTING_COUNT];
    read_environment(values);
    struct gs_serve_config config = {0};
    int error = read_flags(argc, argv, values, &config);
    error = error != 0 ? error : check_spelling(values, true, &config, problem);
    if (error == 0 && config.is_development) {
        error = use_development_defaults(values, &config, problem);
    } else if (error == 0 && is_given(values, SCHEMAS)) {
        error = gs_problem_set(problem, GS_EINVAL, settings[SCHEMAS].name,
                               "this setting needs --dev; otherwise use `globalstate schema apply`");
    } else if (error == 0 && is_set(values, DATABASE_URL) &&
               (is_set(values, JWT_SECRET) || is_set(values, JWT_SECRET_FILE)) &&
               find_cluster_setting(values) == NULL) {
        use_single_region_defaults(values, &config);
    }
    identify_log(values);
    if (error == 0) {
        error = read_identity(values, &config, problem);
        error = error != 0 ? error : check_complete(values, config.is_development, ret_config->advice, problem);
    }
    if (error == 0) {
        error = read_shard(optional(values, SHARD), &config, problem);
        error = error != 0 ? error : read_split(optional(values, SPLIT), &config, problem);
    }
    if (error == 0) {
        error = read_auth(values, &config, problem);
    }
    if (error == 0) {
        error = read_numbers(values, &config, problem);
    }
    if (error == 0) {
        error = read_retention(values[RETENTION], &config, problem);
    }
    if (error == 0) {
        error = read_redis(values[REDIS_URL], &config, problem);
    }
    if (error == 0) {
        error = read_http(values, &config, problem);
    }
    if (error == 0) {
        error = read_standby(values, &config, problem);
    }
    if (error == 0) {
        error = read_on_off(values, PLAYER_ID_SUBJECTS, &config.trusts_id_subjects, problem);
    }
    if (error == 0) {
        error = read_on_off(values, AWAIT_PEER, &config.awaits_peer, problem);
        error = error != 0 ? error : read_on_off(values, ACCEPT_LOST_KEYS, &config.accepts_lost_keys, problem);
        error = error != 0 ? error : read_on_off(values, TIMERS, &config.runs_timers, problem);
        error = error != 0 ? error : read_on_off(values, DETECTION, &config.detects_violations, problem);
        error = error != 0 ? error : read_sql_states(values, &config, problem);
    }
    if (error == 0) {
        error = read_seeds(values[SEEDS], &config, problem);
    }
    if (error == 0) {
        error = check_location(values[LOCATION], problem);
    }
    config.server_addr = values[SERVER_ADDR];
    config.has_streams = !is_set(values, STREAM_ADDR);
    config.gossip_addr = values[GOSSIP_ADDR];
    config.has_default_gossip_addr = !is_given(values, GOSSIP_ADDR);
    config.advertise_addr = values[ADVERTISE_ADDR];
    config.location = values[LOCATION];
    config.timeline = values[TIMELINE];
    config.schemas = values[SCHEMAS];
    config.witness_dir = values[WITNESS_DIR];
    config.database_url = values[DATABASE_URL];
    if (error == 0 && values[DATA_DIR] != NULL) {
        gs_serve_config_set_data_dir(&config, values[DATA_DIR]);
    }
    error = error != 0 ? error : check_cluster(&config, problem);
    if (error != 0) {
        ret_config->rejected = config.rejected;
        gs_arena_close(&config.arena);
        return error;
    }
    *ret_config = config;
    return 0;
}

void gs_serve_config_close(struct gs_serve_config *config) {
    gs_arena_close(&config->arena);
    gs_buffer_close(&config->rejected);
}

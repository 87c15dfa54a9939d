/* The state that all request handlers share. The HTTP and WebSocket servers do not include this header. */
#ifndef GS_NODE_SERVICE_CONTEXT_H
#define GS_NODE_SERVICE_CONTEXT_H

#include "node/base/system/priority.h"
#include "node/runtime/gateway/gateway.h"
#include "node/service/access/access_log.h"
#include "node/service/access/client.h"
#include "node/service/access/cors.h"
#include "node/service/access/keyring.h"
#include "node/service/access/player_quota.h"
#include "node/service/access/tickets.h"
#include "node/service/access/token_report.h"
#include "node/service/request/metrics.h"
#include "node/service/request/query_patterns.h"
#include "node/service/request/request.h"
#include "node/store/audit/audit.h"

#include <stdatomic.h>

struct gs_controls;
struct gs_failures;
struct gs_finding_log;
struct gs_lease;
struct gs_rejections;
struct gs_queues;
struct gs_script_calls;
struct gs_seasons;
struct gs_backtest_jobs;

/* The numbers of requests in each kind of long wait. */
struct gs_long_waits {
    uint32_t max;          /* the limit for each kind of wait */
    atomic_uint causal;    /* requests that wait for a causal token (access/causal.h) */
    atomic_uint followers; /* requests that wait for changes: request/event_stream.h */
    atomic_uint indexes;   /* requests that wait for an index (state/state_list.c) */
};

enum { GS_PIPELINED_WAITS_MAX = 4096 };

struct gs_analysis;

struct gs_service {
    /* The following pointers are borrowed, and gs_service_config describes them. */
    struct gs_gateway *gateway;
    struct gs_controls *controls;
    struct gs_lease *lease;
    struct gs_audit *audit;
    struct gs_finding_log *finding;
    const struct gs_script_calls *scripts;
    int (*analyze)(struct gs_analysis *analysis, struct gs_problem *problem);

    char region[GS_REGION_NAME_MAX + 1];
    struct gs_shard shard;
    char shard_text[GS_SHARD_TEXT_SIZE]; /* the shard as "INDEX/COUNT", or empty without shards */
    char version[32];
    char commit[48];
    uint64_t started_ms;         /* the wall time of startup */
    struct gs_priority priority; /* the priority of the threads that serve requests */
    atomic_bool is_loading;      /* see gs_service_set_loading */
    bool has_streams;

    /* The following members control access: authentication, rate limits and quotas. */
    uint32_t handover_grace_ms;
    bool auth_off;
    struct gs_keyring keyring;
    struct gs_provider *provider; /* NULL: there is no identity provider */
    struct gs_token_reports token_reports;
    struct gs_tickets *tickets;
    struct gs_rate_limit *address_limit;      /* NULL if there is no limit */
    struct gs_rate_limit *subject_limit;      /* NULL if there is no limit */
    struct gs_rate_limit *reason_limit;       /* limits requests with an Audit-Reason (access/audit_reason.h) */
    uint32_t player_rate;                     /* requests per second; 0: unlimited */
    struct gs_rate_limit *player_query_limit; /* limits `subscribe` and `unsubscribe` messages; may be NULL */
    struct gs_rate_limit *player_limit;       /* NULL if there is no limit */
    struct gs_player_quotas *player_quotas;
    struct gs_accounts *accounts; /* each player's use of its budgets (access/account.h) */
    uint32_t requests_max;        /* the most HTTP requests in progress */
    struct gs_trusted_proxies trusted_proxies;
    struct gs_cors cors;

    /* The following members serve to validate, identify, measure and log requests. */
    struct gs_query_patterns query_patterns;
    uint64_t request_id_seed;
    atomic_uint_fast64_t request_count;
    struct gs_request_metrics metrics;
    struct gs_access_log access_log;
    struct gs_failures *failures;     /* the recent failures of actions (actions/failures.h) */
    struct gs_rejections *rejections; /* the recent rejected calls of players (actions/rejections.h) */
    struct gs_timings *timings;       /* this and the next three: diagnosis/ */
    struct gs_timeline *timeline;
    struct gs_storage *storage;
    struct gs_reports *reports;
    void (*write_front_metrics)(void *context, struct gs_buffer *out); /* may be NULL */
    void *front_metrics_context;

    /* The following members serve requests that wait or run for a long time. */
    struct gs_request_waits waits;
    struct gs_disk_pool *disk_pool;
    struct gs_long_waits long_waits, pipelined_waits;
    atomic_uint sync_watchers; /* the number of clients that stream a sync's progress (admin/sync_watch.h) */

    struct gs_backtest_jobs *backtests; /* the backtest jobs (rules/backtest_jobs.h) */
    struct gs_queues *queues;           /* the work queues of subscriptions (subscriptions/queues.h) */
    struct gs_seasons *seasons;         /* the cache of leaderboard seasons (node/history/seasons.h) */
};

static inline bool gs_service_is_development(const struct gs_service *service) {
    return service->controls != NULL;
}

/* Returns the counters of waiting requests that apply to this request. Pipelined requests (pipeline/pipeline.h) have
 * their own counters, because they occupy none of the HTTP server's request slots. */
static inline struct gs_long_waits *gs_request_long_waits(const struct gs_request *request) {
    return gs_request_is_pipelined(request) ? &request->service->pipelined_waits : &request->service->long_waits;
}

/* Returns how many requests may be in one kind of long wait, such as for a causal token or for changes. The limit is
 * lower if `request` is a player's. */
static inline uint32_t gs_request_waits_max(const struct gs_request *request) {
    const uint32_t max = gs_request_long_waits(request)->max;
    return request->principal != NULL && request->principal->player ? gs_players_share(max) : max;
}

#endif

/* What every request handler may use: one per server, shared by all its threads. */
#ifndef GS_NODE_HTTP_CONTEXT_H
#define GS_NODE_HTTP_CONTEXT_H

#include "node/front/http/access_log.h"
#include "node/front/http/connections.h"
#include "node/front/http/ipv6_door.h"
#include "node/front/http/metrics.h"
#include "node/front/http/watchdog.h"
#include "node/runtime/gateway/gateway.h"
#include "node/runtime/loop/priority.h"
#include "node/service/access/keyring.h"
#include "node/service/access/rate_limit.h"
#include "node/service/access/tickets.h"
#include "node/service/request/query_patterns.h"
#include "node/store/audit/audit.h"

#include <stdatomic.h>

struct gs_finding_log;
struct gs_queues;
struct gs_script_calls;
struct gs_trial_jobs;

struct gs_http_context {
    struct gs_gateway *gateway;     /* borrowed */
    struct gs_audit *audit;         /* borrowed; NULL: none is kept */
    struct gs_finding_log *finding; /* borrowed; NULL: there is no finder (node/history/finding.h) */
    struct gs_http_keyring keyring;
    bool auth_off;
    char region[GS_REGION_NAME_MAX + 1];
    char version[32];            /* of the program … */
    char commit[48];             /* … and of its sources */
    uint64_t started_ms;         /* wall clock */
    struct gs_priority priority; /* of the threads that serve */
    uint32_t request_timeout_ms; /* for a body to arrive as a whole */
    uint32_t idle_timeout_ms;    /* between two requests of a connection */
    struct gs_watchdog watchdog;
    struct gs_connections connections;
    struct gs_ipv6_door ipv6_door;
    bool ipv6_only;
    struct gs_http_metrics metrics;
    struct gs_query_patterns query_patterns;
    struct gs_access_log access_log;
    struct gs_rate_limit *address_limit; /* NULL: none */
    struct gs_rate_limit *subject_limit;
    struct gs_rate_limit *reason_limit;               /* access/audit_reason.h; never NULL */
    const struct gs_trusted_proxies *trusted_proxies; /* client.h */
    const struct gs_cors *cors;                       /* cors.h */
    uint32_t waits_max;                               /* requests that may wait for causal tokens at once */
    uint64_t request_id_seed;
    atomic_uint_fast64_t request_count;
    struct gs_tickets *tickets;            /* access/tickets.h */
    const struct gs_script_calls *scripts; /* borrowed; NULL: none is run */
    struct gs_trial_jobs *trials;          /* of rules on the past: see trial_jobs.h */
    struct gs_queues *queues;              /* named subscriptions: see node/service/subscriptions/queues.h */
    atomic_uint followers;                 /* requests that wait for changes: server/event_stream.h */
    atomic_uint sync_watchers;             /* see sync_watch.h */
    atomic_uint index_waiters;             /* requests that wait for an index: routes/state_list.c */
    atomic_uint stream_port;               /* where `WS /stream` is served; 0: nowhere */
};

#endif

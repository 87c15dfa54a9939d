/* The service: the one entry point through which the HTTP and WebSocket protocol handlers (fronts) reach the node.
 *
 * The service owns routing, authentication, authorization, bans, rate limits, audit, idempotency, preconditions, causal
 * waits and the route handlers. A front parses a request, calls the service and sends the response.
 *
 * No function here blocks, unless the caller allows disk reads on its thread (gs_caller.may_block). A request that
 * waits holds no thread: it is suspended, and the service calls the front's completion callback when the request can
 * continue. All calls for one caller and its requests come from one thread at a time, called the front's thread. */
#ifndef GS_NODE_SERVICE_SERVICE_H
#define GS_NODE_SERVICE_SERVICE_H

#include "node/model/peer_reporter.h"
#include "node/service/access/access_log.h"
#include "node/service/access/caller.h"
#include "node/service/request/request.h"

struct gs_audit;
struct gs_controls;
struct gs_finding_log;
struct gs_gateway;
struct gs_lease;
struct gs_priority;
struct gs_retention;
struct gs_script_calls;

/* The source of an identity provider's keys: `url`, `file` or neither. The strings are borrowed until gs_service_free
 * returns. */
struct gs_provider_config {
    const char *url, *file;
    const char *ca_file; /* may be NULL */
    uint64_t refresh_ms;
    const char *data_directory, *database_url; /* where copies of the keys are saved */
};

/* Pointers to modules are borrowed until gs_service_free returns; everything else is copied. */
struct gs_analysis;

struct gs_service_config {
    const char *region;
    struct gs_shard shard;        /* zeroed: there are no shards */
    bool has_streams;             /* a front serves WebSockets, as /health reports */
    const char *version, *commit; /* the program's version and source commit; may be NULL */
    struct gs_auth_config auth;
    struct gs_provider_config provider;
    uint32_t address_rate, subject_rate, player_rate; /* requests per second; 0: no limit */
    /* the proxies whose X-Forwarded-For header is trusted (access/client.h); may be NULL */
    const char *trusted_proxies;
    const char *cors_origins; /* the web origins that may send cross-origin requests (access/cors.h); may be NULL */
    struct gs_budget_limits player_budgets;
    enum gs_access_log_level log;
    /* The most requests that may be suspended at once in each kind of long wait, such as a long poll. It is a quarter
     * of the limit on HTTP requests in progress. */
    uint32_t waits_max;
    const struct gs_priority *priority; /* the priority of threads that serve requests; may be NULL */
    struct gs_gateway *gateway;
    struct gs_controls *controls; /* NULL, except on a development node */
    /* the process's claim on its region; NULL without the setting GS_STANDBY, and the process is then always active */
    struct gs_lease *lease;
    /* the grace period of a hand-over; the successor holds requests for up to this time plus GS_ROLE_HOLD_MS */
    uint32_t handover_grace_ms;
    struct gs_audit *audit;                /* NULL: no audit log */
    struct gs_finding_log *finding;        /* serves searches of the event history; NULL disables them */
    const struct gs_script_calls *scripts; /* NULL: backtests run no Lua checks */
    /* finds the errors in new code (actions/analysis.h), on any thread; NULL: the node accepts all code that compiles
     */
    int (*analyze)(struct gs_analysis *analysis, struct gs_problem *problem);
    const struct gs_retention *retention;      /* how long the region retains events; NULL: indefinitely */
    uint64_t audit_ms;                         /* how long it retains audit entries; 0: indefinitely */
    const char *database_url, *data_directory; /* NULL: the storage is not measured */
    const char *setup; /* the JSON of node/runtime/config/setup_report.h; NULL: the node reports no settings */
};

/* Creates the service. On failure, returns GS_EINVAL, GS_EIO or GS_ENOMEM (a thread cannot start), with a one-line
 * message in `problem`. */
int gs_service_new(const struct gs_service_config *config, struct gs_service **ret_service, struct gs_problem *problem);
/* Begins the shutdown: ends every cancellable wait of a request, now and in the future, and cancels all background
 * jobs. The protocol handlers must keep resuming their requests until all are done. Any thread may call this function,
 * even repeatedly. NULL is allowed. */
void gs_service_stop(struct gs_service *service);
/* Ends every cancellable wait like gs_service_stop, but never blocks. Returns true if no request is in progress. */
bool gs_service_drain(struct gs_service *service);
/* Validates these two members of gs_service_config. Returns 0 or GS_EINVAL. */
int gs_service_check_access(const char *trusted_proxies, const char *cors_origins, struct gs_problem *problem);
/* Returns the functions that exchange reports with other regions. They are valid until the service is freed. */
struct gs_peer_reporter gs_service_reporter(const struct gs_service *service);
/* Tells the service that a request which needs its body now waits for the front, and not for the client. */
void gs_service_note_queued(struct gs_request *request);
/* All requests must have been released. NULL is allowed. */
void gs_service_free(struct gs_service *service);

/* Replaces the keys that verify tokens. On failure, returns GS_EINVAL and keeps the old keys. Any thread may call this
 * function. */
int gs_service_set_keys(struct gs_service *service, const struct gs_auth_config *auth, struct gs_problem *problem);
/* Fetches the identity provider's keys again, if there is a provider. It waits briefly if they are in a file. */
void gs_service_reload_provider(struct gs_service *service);
/* Returns false if tokens are not required. The node must then listen on loopback addresses only. */
bool gs_service_authenticates(const struct gs_service *service);
/* Returns the value of the response header `Shard`, as "index/count". It is empty in a deployment without shards, which
 * sends no such header. */
const char *gs_service_shard(const struct gs_service *service);
/* True while the region has lost contact with the others, and they may suspend it. Any thread may call it. */
bool gs_service_is_fenced(const struct gs_service *service);
/* Gives the calling thread the scheduling priority of threads that serve requests. */
void gs_service_adopt_thread(const struct gs_service *service);
/* While this is set, the node serves requests but reports that it is starting. Any thread may call this function. */
void gs_service_set_loading(struct gs_service *service, bool is_loading);
/* Sets a function that appends a protocol handler's own metrics to /metrics. Call it before the first request. */
void gs_service_set_front_metrics(struct gs_service *service, void (*write)(void *context, struct gs_buffer *out),
                                  void *context);

/* What the protocol handler (front) must do next with a request. */
enum gs_request_status {
    /* Send request->response (unless it was streamed), then call gs_service_release. The request has been audited. */
    GS_REQUEST_DONE,
    /* The request is waiting. Its `wake` callback is called exactly once, possibly before this value is returned; then
     * call gs_service_resume. Until then, only gs_service_cancel, gs_service_expire, gs_service_deadline and
     * gs_service_is_cancellable may be called for the request. */
    GS_REQUEST_SUSPENDED,
    /* The request has passed the access checks. Set request->body, or request->fault if the body cannot be read, and
     * call gs_service_resume. */
    GS_REQUEST_NEEDS_BODY,
    /* The response is a stream, and request->response.body is its next part. Send the status and headers before the
     * first part. Call gs_service_resume when the client can take more; if it has disconnected, call gs_service_cancel
     * first. */
    GS_REQUEST_HAS_OUTPUT
};

/* Starts a request that gs_request_init has prepared. If request->fault is already set, because the message was
 * malformed, the request is rejected with that error. `request` and `caller` must not be moved or freed until
 * gs_service_release. */
enum gs_request_status gs_service_submit(struct gs_service *service, struct gs_caller *caller,
                                         struct gs_request *request, struct gs_completion completion);
enum gs_request_status gs_service_resume(struct gs_request *request);
/* Use this instead of gs_service_resume after setting a large body. The route's handler, which parses the body, then
 * runs on the disk thread pool (gs_await_disk). request->caller must have no other request in progress. */
enum gs_request_status gs_service_resume_on_pool(struct gs_request *request);
/* Counts and logs the request, and frees all that it holds except the struct itself. */
void gs_service_release(struct gs_request *request);

/* Cancels a request whose client has disconnected. A cancellable wait ends at once, and later ones do not begin. A
 * command that was already submitted completes and is audited. The caller must still resume the request until it is
 * done. */
void gs_service_cancel(struct gs_request *request);
/* Wakes a suspended request whose deadline (gs_service_deadline) has passed. Calls its `wake` callback, unless that has
 * happened already. */
void gs_service_expire(struct gs_request *request);
/* Returns the monotonic time, in milliseconds, at which gs_service_expire must be called for the request, or 0 for
 * never. The service has no timer thread of its own. */
uint64_t gs_service_deadline(const struct gs_request *request);
/* Returns true if gs_service_cancel would end the current wait. Only such waits have a deadline. */
bool gs_service_is_cancellable(const struct gs_request *request);

/* Admits a connection that outlives its first request, such as a WebSocket. `request` is the handshake, prepared by
 * gs_request_init. Checks the rate limits of the address and the subject, the Host and Origin headers, the token and
 * bans. The token comes from `ticket`, or from Authorization if ticket.bytes is NULL. On success, later requests of
 * `caller` use this token and address. Returns 0, or the code in request->fault; an error that was set before the call
 * is returned unchanged. */
int gs_service_admit(struct gs_service *service, struct gs_caller *caller, struct gs_request *request,
                     struct gs_slice ticket);
/* Audits a handshake request, and frees what it holds. It must be called after gs_service_admit. Between the two calls,
 * the protocol handler may reject the connection by setting request->fault, which stays readable afterward. */
void gs_service_conclude_admission(struct gs_request *request);
/* Replaces the token of an admitted caller with another one of the same subject. The token is checked and audited like
 * that of a handshake. Returns 0, or the code in `fault`; the caller is then unchanged. */
int gs_service_renew(struct gs_service *service, struct gs_caller *caller, struct gs_slice token,
                     struct gs_fault *fault);

#endif

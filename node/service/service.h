/* The service: the one entry point through which every front reaches the node.
 *
 * The service owns routing, authentication, authorization, bans, rate limits, audit, idempotency, preconditions,
 * causal waits and the use cases. A front parses a request, calls the service and sends the response.
 *
 * No function here blocks, unless the caller allows disk reads on its thread (gs_caller.may_block). A request that
 * waits holds no thread: it is suspended, and the service calls the front's completion when the request can continue.
 * All calls for one caller and its requests come from one thread at a time, called the front's thread. */
#ifndef GS_NODE_SERVICE_SERVICE_H
#define GS_NODE_SERVICE_SERVICE_H

#include "node/service/access/access_log.h"
#include "node/service/access/caller.h"
#include "node/service/request/request.h"

struct gs_audit;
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
struct gs_service_config {
    const char *region;
    struct gs_shard shard;        /* zeroed: there are no shards */
    const char *version, *commit; /* the program's version and source commit; may be NULL */
    struct gs_auth_config auth;
    struct gs_provider_config provider;
    uint32_t address_rate, subject_rate, player_rate; /* requests per second; 0: no limit */
    const char *trusted_proxies;                      /* access/client.h; may be NULL */
    const char *cors_origins;                         /* access/cors.h; may be NULL */
    struct gs_budget_limits player_budgets;
    enum gs_access_log_level log;
    uint32_t waits_max; /* requests that may be suspended at once, for each kind of long wait; a quarter of the HTTP
                           requests in progress */
    const struct gs_priority *priority; /* the priority of threads that serve requests; may be NULL */
    struct gs_gateway *gateway;
    struct gs_lease *lease;                /* NULL without GS_STANDBY: the process is always active */
    uint32_t handover_grace_ms;            /* access/role.h */
    struct gs_audit *audit;                /* NULL: no audit log */
    struct gs_finding_log *finding;        /* NULL: history is not searched */
    const struct gs_script_calls *scripts; /* NULL: backtests run no Lua checks */
    const struct gs_retention *retention;  /* how long the region retains events; NULL: indefinitely */
};

/* On failure, returns GS_EINVAL, GS_EIO or GS_ENOMEM, with one line in `problem`. */
int gs_service_new(const struct gs_service_config *config, struct gs_service **ret_service, struct gs_problem *problem);
/* Ends every cancellable wait, now and in the future, and cancels all jobs. Fronts continue to resume their requests
 * until all are done. Any thread; may be repeated. NULL is allowed. */
void gs_service_stop(struct gs_service *service);
/* Ends every cancellable wait like gs_service_stop, but never blocks. Returns true if no request is in progress. */
bool gs_service_drain(struct gs_service *service);
/* All requests must have been released. NULL is allowed. */
void gs_service_free(struct gs_service *service);

/* Replaces the keys that verify tokens, or changes nothing: GS_EINVAL, GS_ENOMEM. Any thread may call this function. */
int gs_service_set_keys(struct gs_service *service, const struct gs_auth_config *auth, struct gs_problem *problem);
/* Fetches the identity provider's keys again, if there is a provider. It waits briefly if they are in a file. */
void gs_service_reload_provider(struct gs_service *service);
/* Returns false if tokens are not required. A front must then listen on loopback addresses only. */
bool gs_service_authenticates(const struct gs_service *service);
/* The value of the response header `Shard`, "I/N". Empty if the node has no shard and sends no such header. */
const char *gs_service_shard(const struct gs_service *service);
/* Gives the calling thread the scheduling priority of threads that serve requests. */
void gs_service_adopt_thread(const struct gs_service *service);
/* Publishes the port of the WebSocket front in /health and the dashboard. Any thread may call this function. */
void gs_service_set_stream_port(struct gs_service *service, uint16_t port);
/* Sets a function that appends a front's own metrics to /metrics. Call it before the first request. */
void gs_service_set_front_metrics(struct gs_service *service, void (*write)(void *context, struct gs_buffer *out),
                                  void *context);

/* What the front must do next with a request. */
enum gs_request_status {
    /* Send request->response (unless it was streamed), then call gs_service_release. The request has been audited. */
    GS_REQUEST_DONE,
    /* The completion is called exactly once, possibly before this value is returned; then call gs_service_resume.
     * Until then the front may only call gs_service_cancel, gs_service_expire and the two queries below them. */
    GS_REQUEST_SUSPENDED,
    /* The request is admitted. Set request->body, or set request->fault if the body cannot be read, and resume. */
    GS_REQUEST_NEEDS_BODY,
    /* The response is a stream, and request->response.body is its next part. Send the head before the first part.
     * Resume when the client can take more; if the client has left, cancel first. */
    GS_REQUEST_HAS_OUTPUT
};

/* Starts a request that gs_request_init has prepared. If the front has set request->fault, because the message was
 * malformed, the request is rejected with that fault. The request and its caller stay in place until the release. */
enum gs_request_status gs_service_submit(struct gs_service *service, struct gs_caller *caller,
                                         struct gs_request *request, struct gs_completion completion);
enum gs_request_status gs_service_resume(struct gs_request *request);
/* Replaces gs_service_resume when a large body has been set: the handler, which parses the body, runs as a disk step.
 * The caller must have no other request in progress. */
enum gs_request_status gs_service_resume_on_pool(struct gs_request *request);
/* Counts and logs the request, and frees all that it holds except the struct itself. */
void gs_service_release(struct gs_request *request);

/* The client has left. A cancellable wait ends at once, and later ones do not begin. A command that the core already
 * has completes and is audited. The front still resumes the request until it is done. */
void gs_service_cancel(struct gs_request *request);
/* The deadline of a suspended request has come: the completion is called, unless that has happened already. */
void gs_service_expire(struct gs_request *request);
/* When the front must call gs_service_expire, in monotonic milliseconds; 0: never. The service has no timer thread. */
uint64_t gs_service_deadline(const struct gs_request *request);
/* Returns true if gs_service_cancel would end the current wait. Only such waits have a deadline. */
bool gs_service_is_cancellable(const struct gs_request *request);

/* Admits a connection that outlives its first request, such as a WebSocket. `request` is the handshake, prepared by
 * gs_request_init: the address limit, Host, Origin, the token (Authorization, or `ticket` unless its bytes are NULL),
 * the subject limit and bans are checked. On success, later requests of the caller use its token and address.
 * Returns 0, or the code in request->fault; a fault that the front has set before is returned unchanged. */
int gs_service_admit(struct gs_service *service, struct gs_caller *caller, struct gs_request *request,
                     struct gs_slice ticket);
/* Must follow gs_service_admit: audits the handshake and frees what it holds. In between, the front may reject the
 * connection for its own reasons by setting request->fault, which stays readable afterwards. */
void gs_service_conclude_admission(struct gs_request *request);
/* Replaces the token of an admitted caller with another one of the same subject. The token is checked and audited like
 * that of a handshake. Returns 0, or the code in `fault`; the caller is then unchanged. */
int gs_service_renew(struct gs_service *service, struct gs_caller *caller, struct gs_slice token,
                     struct gs_fault *fault);

#endif

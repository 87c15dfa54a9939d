/* A request to the service, independent of the transport that carried it, together with its response.
 *
 * The protocol handler (front) owns the struct and every string that it passes in. They must stay valid until
 * gs_service_release. */
#ifndef GS_NODE_SERVICE_REQUEST_H
#define GS_NODE_SERVICE_REQUEST_H

#include "node/auth/auth.h"
#include "node/service/access/rate_limit.h"
#include "node/service/request/response.h"
#include "node/service/request/steps.h"
#include "node/service/request/target.h"
#include "node/service/request/timing.h"

#include <netinet/in.h>

struct gs_account;
struct gs_caller;
struct gs_credentials;
struct gs_player_claim;
struct gs_route;
struct gs_service;

enum gs_method {
    GS_METHOD_GET = 1 << 0,
    GS_METHOD_HEAD = 1 << 1,
    GS_METHOD_POST = 1 << 2,
    GS_METHOD_PUT = 1 << 3,
    GS_METHOD_PATCH = 1 << 4,
    GS_METHOD_DELETE = 1 << 5
};

enum { GS_REQUEST_ID_MAX = 64 /* characters of an id that a client sends; generated ids have 16 */ };

struct gs_header {
    const char *name;
    const char *value;
};

/* A request's method, target and headers, as the HTTP or WebSocket handler has parsed them. */
struct gs_request_head {
    /* such as "GET"; NULL if the message was unreadable, in which case request->fault must be set */
    const char *method;
    const char *path;  /* begins with "/"; percent-encoded */
    const char *query; /* without "?"; may be NULL */
    const struct gs_header *headers;
    uint32_t header_count;
};

struct gs_request {
    /* The protocol handler (front) sets the following members. */
    struct gs_request_head head;
    struct gs_slice body;      /* set after GS_REQUEST_NEEDS_BODY; it may be allocated in `arena` */
    uint64_t expected_wait_ms; /* how long the front expects to hold the request's command back; usually 0 */
    struct gs_memory *memory;  /* for the arena and the response; NULL: libc's allocator */
    struct {
        /* `body` in the canonical encoding (globalstate/codec.h), in `arena`; empty unless it was parsed in advance */
        struct gs_slice value;
        int depth_max; /* the depth limit with which `value` was parsed */
    } parsed;

    /* The outcome of the request: its response, and the error if it failed. */
    struct gs_response response;
    struct gs_fault fault;

    /* Set by the service before a handler runs. */
    struct gs_service *service;
    struct gs_caller *caller;
    uint32_t method; /* enum gs_method; 0: a method that no route has */
    char id[GS_REQUEST_ID_MAX + 1];
    uint64_t begun_us;    /* monotonic */
    uint64_t deadline_ms; /* monotonic, or 0 (deadline.h) */
    struct gs_target target;
    const struct gs_route *route; /* NULL: none matches */
    struct in6_addr client;       /* the client's address (access/client.h) */
    /* what remains of the address's or the subject's rate limit, whichever is less; rate.limit is 0 if neither
     * applies */
    struct gs_rate_answer rate;
    struct gs_credentials *credentials;   /* a counted reference to the verified token, or NULL */
    const struct gs_principal *principal; /* NULL on routes that need no token */
    /* counts toward a player's limit on requests in progress until the response is complete (access/player_quota.h) */
    struct gs_player_claim *claim;
    struct gs_slice reason;       /* the decoded Audit-Reason header, or empty; in the arena */
    struct gs_view_fields fields; /* the fields to include in the response's states */
    /* the request may return the stored result for its idempotency key, but must not write (access/retry.h) */
    bool only_replays;
    /* If the causal token covers lost events, the token without them, in the arena. The request must not write. */
    struct gs_slice rest_of_token;
    /* the `cross_shard` rejection that applies unless the request is a retry (access/shard_guard.h); in the arena */
    const struct gs_fault *cross_shard;

    struct gs_timing timing;
    bool has_waited;                      /* otherwise `timing` is incomplete, and the response does not show it */
    struct gs_request_subjects *subjects; /* in the arena, or NULL */

    /* The state for charging this request to a player's resource budgets (access/budget.h). */
    struct {
        struct gs_account *account; /* borrowed from the credentials; NULL unless they are a player's */
        uint64_t resumed_us;        /* the result of gs_account_begin_work when the request was last resumed */
        bool has_write, has_wait, has_response;
    } budget;

    /* Set by handlers. */
    /* the value of the response header Home, which lists the owner regions that handled the writes; in the arena */
    struct gs_slice homes;
    struct gs_slice remark;           /* a remark for the audit log (gs_request_audit_remark), in the arena */
    struct gs_audit_request *audited; /* what the request has written, in the arena; or NULL */
    bool leaves_no_trace;             /* only volatile aggregates were written, so success is not audited */
    bool is_applied;                  /* this attempt or an earlier one has written an event */
    bool is_shed;                     /* a GS_EOVERLOADED of this request is caused by load (deadline.h) */
    struct gs_slice hidden_detail;    /* a failed call's detail, if the player does not receive it; in the arena */
    struct gs_slice violated;         /* a failed call's gs_write_result.violated, in the arena */
    struct gs_arena arena;            /* memory that is freed by gs_service_release */

    /* The following members serve the request's steps: the callbacks that run between its waits (steps.h). */
    /* the handler's own data (gs_step_state); each callback gets the pointer that was set when it was scheduled */
    void *state;
    struct gs_view *view; /* the aggregate state that was read last, as by gs_await_view; an owned reference, or NULL */
    uint8_t view_level;   /* the cache level that supplied `view` */
    struct gs_read_key view_key;
    /* the command that fetches the origins' names for a read of history (history/look.h), or NULL */
    struct gs_command *origins;
    enum gs_wake_reason woken;
    bool cancelled; /* the client has disconnected; code that gs_await_disk runs must not read this member */
    struct gs_steps steps;
};

/* Prepares a request for gs_service_submit or gs_service_admit. The request uses the allocator `memory` from one thread
 * at a time. Unless the caller has `may_block`, that can be a thread of the disk pool, so concurrent requests must then
 * not share an allocator. */
void gs_request_init(struct gs_request *request, const struct gs_request_head *head, struct gs_memory *memory);

/* Returns true if the submitted request arrived as a WebSocket message (pipeline/pipeline.h). */
static inline bool gs_request_is_pipelined(const struct gs_request *request) {
    return request->steps.completion.submit != NULL;
}

/* Sets request->id to the client's X-Request-Id if its length and characters are valid, and otherwise to a new id. */
void gs_request_set_id(struct gs_request *request);

/* The first header of this name, or NULL. */
const char *gs_request_find_header(const struct gs_request *request, const char *name);
/* Sets `ret_value` to the header's trimmed value, or to {NULL, 0} if it is absent. Returns GS_EREQUEST if the header is
 * repeated. */
int gs_request_header(const struct gs_request *request, const char *name, struct gs_slice *ret_value,
                      struct gs_fault *fault);
/* Returns the value of the first preference of this name in the Prefer headers (RFC 7240), without its quotes and
 * parameters. Its `bytes` are NULL if there is no such preference. */
struct gs_slice gs_request_preference(const struct gs_request *request, const char *name);

/* Parses the body as one JSON or MessagePack value, at most `depth_max` deep, into the canonical encoding
 * (globalstate/codec.h). The result is allocated in `arena`, unless an earlier result in request->parsed is reused. */
int gs_request_parse_body(struct gs_request *request, int depth_max, struct gs_arena *arena, struct gs_slice *ret_value,
                          struct gs_fault *fault);
/* Parses the body likewise, and spreads its members over `ret_values` as gs_members_read does (members.h). */
int gs_request_parse_members(struct gs_request *request, int depth_max, struct gs_arena *arena,
                             const char *const *names, uint32_t count, struct gs_slice *ret_values,
                             struct gs_fault *fault);

/* Reads the aggregate's type and id from a path such as /state/{type}/{id}. The id is skipped if `ret_id` is NULL.
 * Returns GS_EINVAL if a name is invalid. Routing has already checked that the token covers the names
 * (access/patterns.h). */
int gs_request_aggregate(struct gs_request *request, struct gs_slice *ret_type, struct gs_slice *ret_id,
                         struct gs_fault *fault);

#endif

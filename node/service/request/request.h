/* A request to the service, independent of the transport that carried it, together with its response.
 *
 * The front owns the struct, and every text that it passes in, until gs_service_release. */
#ifndef GS_NODE_SERVICE_REQUEST_H
#define GS_NODE_SERVICE_REQUEST_H

#include "node/auth/auth.h"
#include "node/service/access/rate_limit.h"
#include "node/service/request/response.h"
#include "node/service/request/steps.h"
#include "node/service/request/target.h"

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

/* What a front has parsed. */
struct gs_request_head {
    const char *method; /* "GET"; NULL if the message was unreadable, which requires a fault */
    const char *path;   /* begins with "/"; percent-encoded */
    const char *query;  /* without "?"; may be NULL */
    const struct gs_header *headers;
    uint32_t header_count;
};

struct gs_request {
    /* Set by the front. */
    struct gs_request_head head;
    struct gs_slice body;     /* set after GS_REQUEST_NEEDS_BODY; it may be allocated in `arena` */
    struct gs_memory *memory; /* for the arena and the response; NULL: libc's allocator */
    struct {
        struct gs_slice value; /* optional: the canonical form of `body`, in `arena` */
        int depth_max;         /* the depth limit with which `value` was parsed */
    } parsed;

    /* Results. */
    struct gs_response response;
    struct gs_fault fault;

    /* Set by the service before a handler runs. */
    struct gs_service *service;
    struct gs_caller *caller;
    uint32_t method; /* enum gs_method; 0: a method that no route has */
    char id[GS_REQUEST_ID_MAX + 1];
    uint64_t begun_us; /* monotonic */
    struct gs_target target;
    const struct gs_route *route;         /* NULL: none matches */
    struct in6_addr client;               /* the client's address (access/client.h) */
    struct gs_rate_answer rate;           /* the remainder of the tighter rate limit; limit 0: there is none */
    struct gs_credentials *credentials;   /* a reference, or NULL */
    const struct gs_principal *principal; /* NULL on routes that need no token */
    struct gs_player_claim *claim; /* a player's quota unit, until the response is complete (access/player_quota.h) */
    struct gs_slice reason;        /* the decoded Audit-Reason header, or empty; in the arena */
    struct gs_view_fields fields;  /* the fields to include in the response's states */
    bool only_replays;             /* the request may return an earlier result, but not write: access/retry.h */

    /* For access/budget.h. */
    struct {
        struct gs_account *account; /* borrowed from the credentials; NULL unless they are a player's */
        uint64_t resumed_us;        /* the processor time of the front's thread */
        bool has_write, has_wait, has_response;
    } budget;

    /* Set by handlers. */
    struct gs_slice homes;          /* for the header Home: the regions that decided about the writes; in the arena */
    struct gs_slice remark;         /* the text of gs_request_audit_remark, in the arena */
    struct gs_audit_paths *written; /* the paths that gs_request_audit_write has recorded, in the arena; or NULL */
    bool leaves_no_trace;           /* only volatile aggregates were written, so success is not audited */
    bool is_applied;                /* this attempt or an earlier one has written an event */
    struct gs_arena arena;          /* lives until the release */

    /* For steps (steps.h). */
    void *state;          /* the state that was current when the running step was scheduled */
    struct gs_view *view; /* the result of the last wait for a view; a reference that the request owns, or NULL */
    uint8_t view_level;   /* the cache level that supplied `view` */
    struct gs_read_key view_key;
    struct gs_command *origins; /* history/look.h */
    enum gs_wake_reason woken;
    bool cancelled; /* the client has left; disk steps must not read this */
    struct gs_steps steps;
};

/* Prepares a request for gs_service_submit or gs_service_admit. Only one thread at a time uses `memory`, but that may
 * be a thread of the pool: concurrent requests of a caller that may not block must not share it. */
void gs_request_init(struct gs_request *request, const struct gs_request_head *head, struct gs_memory *memory);

/* Returns true for a submitted request that came through a pipeline (pipeline/pipeline.h). */
static inline bool gs_request_is_pipelined(const struct gs_request *request) {
    return request->steps.completion.submit != NULL;
}

/* Sets request->id: the client's X-Request-Id if it is harmless, otherwise a new one. */
void gs_request_set_id(struct gs_request *request);

/* The first header of this name, or NULL. */
const char *gs_request_find_header(const struct gs_request *request, const char *name);
/* The only value of a header, trimmed; its bytes are NULL if it is absent. Returns GS_EREQUEST if it is repeated. */
int gs_request_header(const struct gs_request *request, const char *name, struct gs_slice *ret_value,
                      struct gs_fault *fault);
/* Returns true if a Prefer header (RFC 7240) lists this preference. */
bool gs_request_prefers(const struct gs_request *request, const char *preference);

/* Parses the body as one JSON or MessagePack value, at most `depth_max` deep. Its canonical form lives in `arena`,
 * unless it is request->parsed. */
int gs_request_parse_body(struct gs_request *request, int depth_max, struct gs_arena *arena, struct gs_slice *ret_value,
                          struct gs_fault *fault);

/* The path's segments 1 and 2 as aggregate type and id (the id only if `ret_id` is not NULL), validated: GS_EINVAL.
 * The router has checked that the token covers them (access/patterns.h). */
int gs_request_aggregate(struct gs_request *request, struct gs_slice *ret_type, struct gs_slice *ret_id,
                         struct gs_fault *fault);

#endif

/* A fault describes why a request has failed.
 *
 * It consists of a gs_problem and optional details, such as the aggregate's current version or the events that the node
 * lacks. The code is a library error (negative, error.h) or an HTTP error (positive, below). gs_fault_info maps a code
 * to its HTTP status, name and title. */
#ifndef GS_NODE_SERVICE_FAULT_H
#define GS_NODE_SERVICE_FAULT_H

#include "node/base/shard.h"
#include "node/model/command.h"
#include "node/model/violations.h"
#include "node/runtime/gateway/causal_gate.h"

#include <globalstate/error.h>

#include <stdbool.h>
#include <stdint.h>

#define GS_FAULT_TABLE(X)                                                                                         \
    X(GS_EREQUEST, 1, 400, "bad_request", "the request is not well-formed")                                       \
    X(GS_ETOKEN, 2, 401, "unauthorized", "a valid bearer token is required")                                      \
    X(GS_EFORBIDDEN, 3, 403, "forbidden", "the token does not permit this request")                               \
    X(GS_EBANNED, 16, 403, "banned", "the subject is banned")                                                     \
    X(GS_EROUTE, 4, 404, "unknown_route", "the route does not exist")                                             \
    X(GS_EMETHOD, 5, 405, "method_not_allowed", "the route does not support this method")                         \
    X(GS_ETIMEOUT, 6, 408, "request_timeout", "the request did not arrive in time")                               \
    X(GS_ELENGTH, 7, 411, "length_required", "a body is required, with Content-Length or chunked encoding")       \
    X(GS_EBODY, 8, 413, "too_large", "a size or count exceeds its limit")                                         \
    X(GS_EMEDIA, 9, 415, "unsupported_media_type", "the body must be application/json")                           \
    X(GS_EEXPECT, 10, 417, "expectation_failed", "the only supported expectation is 100-continue")                \
    X(GS_EWRONGSHARD, 41, 421, "wrong_shard", "the request belongs to another shard")                             \
    X(GS_EWRONGREGION, 44, 421, "wrong_region", "the write is for another region")                                \
    X(GS_ECROSSSHARD, 42, 422, "cross_shard", "the request names aggregates of several shards")                   \
    X(GS_ESHARDREQUIRED, 43, 400, "shard_required", "the request must name its shard") /* only from the router */ \
    X(GS_EUPGRADE, 34, 426, "upgrade_required", "this version of the WebSocket protocol is not supported")        \
    X(GS_EHEAD, 11, 431, "head_too_large", "the request headers are too large or too many")                       \
    X(GS_ERATE, 14, 429, "rate_limited", "too many requests")                                                     \
    X(GS_ENOTCAUGHTUP, 13, 409, "not_caught_up", "the region has not caught up with the causal token")            \
    X(GS_ETOKENLOST, 50, 409, "causal_token_lost", "the causal token covers events that were lost")               \
    X(GS_ENOTRELEASABLE, 31, 409, "not_releasable", "the quarantined batch cannot be released")                   \
    X(GS_ENOTLOCATED, 32, 409, "not_located", "the point at which the histories diverge is not known yet")        \
    X(GS_EDECIDED, 33, 409, "already_decided", "the fork has already been decided")                               \
    X(GS_EROLLEDBACK, 30, 409, "already_rolled_back", "there is nothing left to roll back")                       \
    X(GS_EDRAINCANCELED, 36, 409, "drain_canceled", "the drain was ended before it had finished")                 \
    X(GS_EUNKNOWNMETHOD, 15, 501, "unknown_method", "the method is not implemented")                              \
    X(GS_ESTANDBY, 40, 503, "standby", "this process is a standby and does not serve this request")               \
    X(GS_EHTTPVERSION, 12, 505, "http_version_not_supported", "only HTTP/1.0 and HTTP/1.1 are supported")

enum gs_fault_code {
#define GS_FAULT_ENUM(id, value, status, name, message) id = (value),
    GS_FAULT_TABLE(GS_FAULT_ENUM)
#undef GS_FAULT_ENUM
};

enum { GS_RETRY_AFTER_S = 1 }; /* the Retry-After header of a 503 response */

/* The start of the retained history, which is reported with GS_EGONE. */
struct gs_oldest {
    bool present;
    uint64_t version;  /* the aggregate's oldest retained version, or 0 if the request was for a feed */
    uint64_t position; /* the record at which the feed begins */
    uint64_t ms;
};

struct gs_fault {
    struct gs_problem problem;
    bool has_current_version;
    uint64_t current_version;
    const char *current_tag; /* the ETag of the current version, in the request's arena; or NULL */
    /* with GS_EGUARD, the `reason` of the failed `require` operation, in the request's arena; or empty */
    struct gs_slice reason;
    bool is_unreachable; /* with GS_EBOUND, the bounded counter has enough rights, but they did not reach this region */
    bool awaits_failover;              /* with that or GS_EHOME, a retry is likely to succeed after a suspension */
    uint32_t retry_s;                  /* Retry-After, if it is not GS_RETRY_AFTER_S */
    uint32_t load_retry_ms;            /* with GS_EOVERLOADED because of load, the time until a retry; otherwise 0 */
    uint32_t line;                     /* the line of an action's source or library that caused the error, or 0 */
    struct gs_slice output, traceback; /* of an action's run, in the request's arena; or empty */
    struct gs_oldest oldest;
    struct gs_rights_shown others;   /* GS_EBOUND: the rights that each region holds */
    struct gs_violations violations; /* GS_ERULE: the broken rules, in the request's arena */
    struct gs_home_shown home;       /* GS_EHOME: the home, whose region is empty if it is unknown */
    bool has_stored;
    uint32_t stored_count; /* GS_ENOTSTORED: the number of regions that have stored the write */
    /* with GS_ENOTSTORED, a JSON array of the aggregates whose ids the node chose, in the request's arena; or empty */
    struct gs_slice created;
    const char *location; /* GS_ENOTSTORED: for the header Location, in the request's arena; or NULL */
    /* `count` is the number of shards, or 0 to omit it; with GS_EWRONGSHARD, `index` is the correct shard */
    struct gs_shard shard;
    bool has_lag;
    struct gs_causal_lag lag; /* with GS_ENOTCAUGHTUP, the events of the causal token that this region lacks */
    /* with GS_ETOKENLOST, the causal token without the lost events, in the request's arena; otherwise empty */
    struct gs_slice causal_token;
};

struct gs_fault_info {
    int status;
    const char *name;  /* `code` of the problem document */
    const char *title; /* one line, the same for every fault of the code */
};

/* Sets the fault's error code without a message, so the response uses the code's title as its detail. Returns
 * `code`. */
int gs_fault_set(struct gs_fault *fault, int code);

/* Returns the HTTP status, name and title of an error code. An unknown code has the status 500. */
struct gs_fault_info gs_fault_info(int code);

#endif

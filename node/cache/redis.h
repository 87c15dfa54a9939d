/* The second-level cache, which holds encoded aggregates in Redis.
 *
 * Redis may be unavailable, slow, full, empty or wrong at any time, and only speed depends on it. The caller validates
 * each entry, and no read waits longer than one timeout. After several consecutive failures a circuit breaker
 * (node/store/breaker.h) opens, and reads fail immediately until a new connection finds Redis healthy.
 *
 * Keys are gs/CLUSTER/REGION/TYPE/ID, so regions and clusters may share one Redis. All calls and callbacks run on the
 * loop's thread. The constants below bound the memory use, whatever Redis does. */
#ifndef GS_NODE_CACHE_REDIS_H
#define GS_NODE_CACHE_REDIS_H

#include "gossip/identity.h"
#include "node/store/breaker.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <uv.h>

enum {
    GS_REDIS_TIMEOUT_MS = 50,                   /* The default for the setting GS_REDIS_TIMEOUT. */
    GS_REDIS_ENTRY_BYTES_MAX = 4 * 1024 * 1024, /* Larger entries are not cached. */
    GS_REDIS_PUTS_MAX = 4096,                   /* The limit on unconfirmed puts. */
    GS_REDIS_PUT_BYTES_MAX = 16 * 1024 * 1024,  /* The limit on the total size of unconfirmed puts. */
    GS_REDIS_COMMANDS_MAX = 4096                /* The limit on commands in flight. Further reads fail immediately. */
};

struct gs_redis;

struct gs_redis_config {
    uv_loop_t *loop;
    const char *url;     /* The Redis URL (redis_url.h), which is copied. */
    gs_cluster cluster;  /* The cluster id in the keys. */
    const char *region;  /* The region's name, which is copied. */
    uint32_t timeout_ms; /* The timeout of a read; 0 means GS_REDIS_TIMEOUT_MS. */
    /* The consecutive failures that open the circuit breaker; 0 means GS_BREAKER_THRESHOLD. */
    uint32_t breaker_threshold;
    uint32_t expiry_s; /* An entry's time to live after its last put; 0 means unlimited. */
};

/* Starts connecting and keeps retrying, so an unavailable Redis is not an error. Errors: GS_EINVAL for an invalid URL,
 * GS_EIO. */
int gs_redis_open(const struct gs_redis_config *config, struct gs_redis **ret_redis, struct gs_problem *problem);

/* Replaces the cluster id in the keys of later reads and puts. */
void gs_redis_set_cluster(struct gs_redis *redis, const gs_cluster *cluster);

/* Completes pending reads with GS_REDIS_UNAVAILABLE, and calls `closed` once after all handles and memory are released.
 * Neither happens within this call. `redis` must not be NULL or already closed. */
void gs_redis_close(struct gs_redis *redis, void (*closed)(void *context), void *context);

enum gs_redis_outcome {
    GS_REDIS_HIT,
    GS_REDIS_MISS,        /* The entry does not exist, or `is_wanted` rejected it. */
    GS_REDIS_UNAVAILABLE, /* The request was not sent, or its response will not arrive. */
    GS_REDIS_TIMED_OUT    /* Redis did not respond within the timeout. */
};

/* A request to read one cache entry. The caller sets the members from `key` to `context`, and must not move or free the
 * struct until `done` is called. */
struct gs_redis_read {
    struct gs_slice key; /* The aggregate's "TYPE/ID", borrowed until `done` is called. */
    /* Validates the bytes against a hash that the caller holds, because any Redis client could have written them. */
    bool (*is_wanted)(const struct gs_redis_read *read, struct gs_slice bytes);
    /* Receives the result, and returns `read` to the caller. `bytes` is valid during the call, and empty except on a
     * hit. The callback may call any function of this header. */
    void (*done)(struct gs_redis_read *read, enum gs_redis_outcome outcome, struct gs_slice bytes);
    void *context;

    struct gs_redis_read *next; /* This member and the following one are private to redis.c. */
    enum gs_redis_outcome outcome;
};

/* Starts reading a cache entry. `read->done` is called exactly once, never within this call, and at the latest when the
 * timeout expires. */
void gs_redis_get(struct gs_redis *redis, struct gs_redis_read *read);

/* Stores a cache entry without waiting for the result. `key` and `bytes` are copied. If Redis cannot accept the entry
 * now, it is dropped and counted in the statistics. */
void gs_redis_put(struct gs_redis *redis, struct gs_slice key, struct gs_slice bytes);

struct gs_redis_stats {
    uint64_t hits, misses;
    uint64_t stale;                     /* The misses in which an entry existed, but failed the caller's validation. */
    uint64_t away, timed_out;           /* The reads that ended with GS_REDIS_UNAVAILABLE and GS_REDIS_TIMED_OUT. */
    uint64_t read_bytes;                /* The total size of all hits. */
    uint64_t puts, put_bytes;           /* The puts that Redis confirmed, and their size. */
    uint64_t dropped;                   /* The puts that were not sent or got no response. */
    uint64_t refused;                   /* The puts that Redis rejected because it is full or read-only. */
    uint64_t evictions;                 /* The server's last reported evictions since its start, or 0 if unknown. */
    uint64_t memory_bytes;              /* The server's last reported memory use, or 0 if unknown. */
    uint32_t round_trip_us;             /* The moving average of the round-trip time, or 0 if unknown. */
    bool connected;                     /* Requests are currently sent to Redis. */
    struct gs_breaker breaker;          /* A copy of the circuit breaker's state. */
    char reason[GS_PROBLEM_DETAIL_MAX]; /* The reason for the last disconnect, in one line, or "". */
    /* The reason for the last rejected put, retained for a minute. It is "" if there was none or Redis is full. */
    char refusal[GS_PROBLEM_DETAIL_MAX];
};
void gs_redis_get_stats(const struct gs_redis *redis, struct gs_redis_stats *ret_stats);

#endif

/* The second cache level: encoded aggregates in a Redis beside the region.
 *
 * Redis may be away, slow, full, empty or wrong at any moment, and nothing but speed depends on it: an entry counts
 * only if its reader says that it is what was kept, and nobody waits longer than one time-out. After a few
 * failures in a row a breaker (node/store/breaker.h) opens: reads are then answered at once, until a new connection has
 * found Redis well again.
 *
 * Entries are named gs/CLUSTER/REGION/TYPE/ID, so regions and clusters may share one Redis. Everything here is called
 * on the loop's thread, and calls back on it; memory is bounded by the constants below in every state of Redis. */
#ifndef GS_NODE_CACHE_REDIS_H
#define GS_NODE_CACHE_REDIS_H

#include "gossip/identity.h"
#include "node/store/breaker.h"

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <uv.h>

enum {
    GS_REDIS_TIMEOUT_MS = 50,                   /* unless it is set (GS_REDIS_TIMEOUT) */
    GS_REDIS_ENTRY_BYTES_MAX = 4 * 1024 * 1024, /* larger ones are not put */
    GS_REDIS_PUTS_MAX = 4096,                   /* puts that Redis has not confirmed … */
    GS_REDIS_PUT_BYTES_MAX = 16 * 1024 * 1024,  /* … and their bytes */
    GS_REDIS_COMMANDS_MAX = 4096                /* sent and not yet answered; reads beyond it are answered at once */
};

struct gs_redis;

struct gs_redis_config {
    uv_loop_t *loop;
    const char *url;            /* see redis_url.h; copied */
    gs_cluster cluster;         /* the core's */
    const char *region;         /* copied */
    uint32_t timeout_ms;        /* 0: GS_REDIS_TIMEOUT_MS */
    uint32_t breaker_threshold; /* failures in a row; 0: GS_BREAKER_THRESHOLD */
    uint32_t expiry_s;          /* entries that were not put again for so long are gone; 0: they stay */
};

/* Begins to connect, and goes on trying: that Redis is away is no error. GS_EINVAL (the URL), GS_ENOMEM, GS_EIO. */
int gs_redis_open(const struct gs_redis_config *config, struct gs_redis **ret_redis, struct gs_problem *problem);

/* What is still being read is answered GS_REDIS_AWAY, then `closed` is called once, when every handle is closed and the
 * memory freed. Neither happens within this call. `redis` is not NULL, and is not closed twice. */
void gs_redis_close(struct gs_redis *redis, void (*closed)(void *context), void *context);

enum gs_redis_outcome {
    GS_REDIS_HIT,
    GS_REDIS_MISS,     /* there is no such entry, or it is not what is wanted */
    GS_REDIS_AWAY,     /* Redis was not asked, or its answer will not come */
    GS_REDIS_TIMED_OUT /* it took longer than the time-out */
};

/* A read. The caller fills in the first part and keeps the whole in place until `done` is called; nothing is allocated
 * for it that could fail. */
struct gs_redis_read {
    struct gs_slice key; /* "TYPE/ID", as gs_cell's; borrowed until `done` */
    /* Whether these bytes are what the caller wants: by a hash that he remembers, as anybody may have written them. */
    bool (*is_wanted)(const struct gs_redis_read *read, struct gs_slice bytes);
    /* `bytes` are borrowed for the call, empty unless it is a hit. `read` is the caller's again. Any function of this
     * header may be called from within. */
    void (*done)(struct gs_redis_read *read, enum gs_redis_outcome outcome, struct gs_slice bytes);
    void *context;

    struct gs_redis_read *next; /* private from here */
    enum gs_redis_outcome outcome;
};

/* `done` is called exactly once, never within this call, and at the latest when the time-out is over. */
void gs_redis_get(struct gs_redis *redis, struct gs_redis_read *read);

/* Fire and forget: `key` and `bytes` are copied. What Redis cannot take now is dropped and counted. */
void gs_redis_put(struct gs_redis *redis, struct gs_slice key, struct gs_slice bytes);

struct gs_redis_stats {
    uint64_t hits, misses;
    uint64_t stale;                      /* misses that found an entry which was not wanted */
    uint64_t away, timed_out;            /* reads that ended so */
    uint64_t read_bytes;                 /* of hits */
    uint64_t puts, put_bytes;            /* confirmed by Redis */
    uint64_t dropped;                    /* puts that were not sent, or whose answer never came */
    uint64_t refused;                    /* puts that Redis did not take: it is full, or read-only */
    uint64_t evictions;                  /* by the whole server since it started, as it last said … */
    uint64_t memory_bytes;               /* … and what it uses; both 0: it did not say */
    uint32_t round_trip_us;              /* a moving average; 0: not known yet */
    bool connected;                      /* Redis is being asked */
    struct gs_breaker breaker;           /* a copy */
    char reason[GS_PROBLEM_DETAIL_MAX];  /* why it was lost last, one line; "": it never was */
    char refusal[GS_PROBLEM_DETAIL_MAX]; /* why it refused the last put, for a minute; "": it did not, or it is full */
};
void gs_redis_get_stats(const struct gs_redis *redis, struct gs_redis_stats *ret_stats);

#endif

/* Analytics ("insight"): change counts, rates and anomalies for the last minute, hour and day.
 *
 * Every node applies each region's events once, so any node can report on the cluster. Local writes are also counted
 * separately. Events are counted by their own timestamps, so nodes with the same events report the same counts.
 * Internal types, which begin with "gs.", are not counted.
 *
 * Clients can invent types, so only GS_INSIGHT_TYPES_MAX are counted individually, and the rest together. A type that
 * is unchanged for a day can be evicted. Memory is limited to GS_INSIGHT_BYTES_MAX; data that does not fit is dropped
 * and increases the reported error. The module does no I/O, and one thread at a time may use it. */
#ifndef GS_NODE_INSIGHT_INSIGHT_H
#define GS_NODE_INSIGHT_INSIGHT_H

#include "gossip/batch.h"
#include "node/insight/anomalies.h"
#include "node/insight/windows.h"
#include "node/model/ownership.h"

enum {
    GS_INSIGHT_TYPES_MAX = 32,
    GS_INSIGHT_BYTES_MAX = 128 * 1024 * 1024,
    GS_INSIGHT_HOTTEST = 10,    /* The length of a response's rankings, such as the most changed aggregates. */
    GS_INSIGHT_ANOMALIES = 100, /* The limit on anomalies in a response. */
    GS_INSIGHT_LISTED = 100     /* The limit on event types, regions and rules in a response. */
};

/* A response ranks a name among the most frequent only if its count is at least this many times the margin of error.
 * Smaller counts may be noise. */
enum { GS_INSIGHT_HOT_MARGINS = 2 };

struct gs_insight;

/* Creates empty analytics. `secret` is the key for hashing client-chosen names. Returns NULL when out of memory. */
struct gs_insight *gs_insight_new(const uint8_t secret[GS_SECRET_SIZE]);
void gs_insight_free(struct gs_insight *insight);

/* Describes where and when a batch of events was written, for gs_insight_see. */
struct gs_insight_source {
    const char *region; /* The region that wrote the events. */
    bool is_ours;
    bool is_old;           /* The events were read from the log, so their latency is not measured. */
    uint64_t now_ms;       /* The time at which the events were stored, unless `is_old`. */
    struct gs_shard shard; /* Events and aggregates that are foreign to this shard are not counted. */
};

/* Counts the decoded events of one batch. */
void gs_insight_see(struct gs_insight *insight, const struct gs_event *events, uint32_t count,
                    const struct gs_insight_source *source);
/* Counts an entry of the conflict ledger, with the rule that resolved the conflict. */
void gs_insight_conflict(struct gs_insight *insight, uint64_t at_ms, struct gs_slice rule);
/* The hits and misses of the in-process cache and of Redis (`far_`). */
struct gs_insight_reads {
    uint64_t hits, misses, far_hits, far_misses;
};
void gs_insight_reads(struct gs_insight *insight, uint64_t at_ms, const struct gs_insight_reads *reads);

/* Returns the total number of anomalies detected (anomalies.h). */
uint64_t gs_insight_anomalies(const struct gs_insight *insight);

/* Declares that all events since `since_ms` have been counted. 0 means all events. */
void gs_insight_set_since(struct gs_insight *insight, uint64_t since_ms);

/* The parameters of an analytics query. */
struct gs_insight_query {
    enum gs_window window;
    bool cluster;         /* Selects all regions instead of only this one. */
    struct gs_slice type; /* The aggregate type, or empty for all types that `covers` allows. */
    /* Returns true if the client may read every aggregate of the type. */
    bool (*covers)(const void *context, struct gs_slice type);
    const void *context;
    /* Returns true if the aggregate is erased, so that the response must not name it. The callback may be NULL. */
    bool (*is_erased)(void *erased, struct gs_slice type, struct gs_slice id);
    /* Returns the name to show for the actor's activity since `since_ms`, which is a placeholder if the actor was
     * erased since then. The callback may be NULL. */
    struct gs_slice (*show_actor)(void *erased, struct gs_slice actor, uint64_t since_ms);
    void *erased;
    uint64_t now_ms;
    bool has_total;
    uint64_t total; /* The number of existing aggregates. */
};

/* These append the responses to GET /analytics/state and GET /analytics/events, which node/service/admin/analytics.yaml
 * describes. They return 0 or GS_ENOMEM. */
int gs_insight_write_state(struct gs_insight *insight, const struct gs_insight_query *query, struct gs_buffer *out);
int gs_insight_write_events(struct gs_insight *insight, const struct gs_insight_query *query, struct gs_buffer *out);

/* Passes the changes of all regions in the last day to `visit`, in several parts for each type. The type is empty for
 * those beyond GS_INSIGHT_TYPES_MAX. Returns the milliseconds that the counts cover. */
uint64_t gs_insight_visit_types(struct gs_insight *insight, uint64_t now_ms,
                                void (*visit)(void *context, struct gs_slice type, uint64_t changes,
                                              uint64_t log_bytes),
                                void *context);

/* Returns the current memory use. */
size_t gs_insight_bytes(const struct gs_insight *insight);

#endif

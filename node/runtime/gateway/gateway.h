/* The gateway: how request threads reach the core.
 *
 * Any thread may call. A view that is cached is answered without the core; everything else is a command that waits for
 * the core's thread. Calls are bounded in number (GS_CORE_COMMANDS_MAX) and in time. */
#ifndef GS_NODE_SERVE_GATEWAY_H
#define GS_NODE_SERVE_GATEWAY_H

#include "node/base/durations.h"
#include "node/core/core.h"
#include "node/core/show/trouble.h"
#include "node/history/pool.h"
#include "node/model/command.h"
#include "node/model/split.h"
#include "node/runtime/gateway/causal_gate.h"
#include "node/runtime/gateway/pending_command.h"
#include "node/runtime/loading/loader.h"

struct gs_gateway;
struct gs_bans;
struct gs_public_types;
struct gs_rename_table;
struct gs_news;
struct gs_insight_feed;

/* Hands the command to the core without blocking. True: pending->done is called once the results are in the command,
 * which until then belongs to the core. False: the command was rejected, and `done` is not called. `command->error` is
 * GS_EOVERLOADED if the queue is full or too slow (admission.h), and GS_ESHUTDOWN if the node stops. */
bool gs_gateway_submit(struct gs_gateway *gateway, struct gs_command *command, struct gs_pending_command *pending);

/* True for a write whose idempotency keys may be in files. Call gs_gateway_recall, which reads the disk, before
 * submitting it. */
bool gs_gateway_must_recall(struct gs_gateway *gateway, struct gs_command *command);
void gs_gateway_recall(struct gs_gateway *gateway, struct gs_command *command);

/* For background threads: recalls, submits, and blocks until the command is the caller's again. */
void gs_gateway_call(struct gs_gateway *gateway, struct gs_command *command);
/* Charges the commands of the calling thread's later gs_gateway_call to `meter`, which is borrowed. NULL ends that. */
void gs_gateway_meter_calls(struct gs_meter *meter);

/* Would a call be refused now? Then a request that needs one can be refused before its body is looked at: what is not
 * done for it is done for those that were let in. Counted as refused. */
bool gs_gateway_is_overloaded(struct gs_gateway *gateway);

/* A reference to the current view of an aggregate if the cache has one that serves these fields, otherwise NULL. */
struct gs_view *gs_gateway_cached_view(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id,
                                       const struct gs_view_fields *fields);
/* The current view of an aggregate: a reference, or NULL with `*ret_error` set. Answers from the cache, else asks the
 * core. */
struct gs_view *gs_gateway_view(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id, int *ret_error);
/* The same for a reader who wants these fields, and which cache level had it (gs_command.level). */
struct gs_view *gs_gateway_view_from(struct gs_gateway *gateway, struct gs_slice type, struct gs_slice id,
                                     const struct gs_view_fields *fields, uint8_t *ret_level, int *ret_error);

/* What the node has, for causal tokens. Borrowed. */
struct gs_causal_gate *gs_gateway_causal_gate(struct gs_gateway *gateway);

/* That something has changed (news.h). Borrowed. */
struct gs_news *gs_gateway_news(struct gs_gateway *gateway);

/* Whose requests are refused (bans.h). Borrowed. */
struct gs_bans *gs_gateway_bans(struct gs_gateway *gateway);

/* What may be read without a token (public_types.h). Borrowed. */
struct gs_public_types *gs_gateway_public_types(struct gs_gateway *gateway);

/* The renamed fields of all types (renames.h). Borrowed. */
struct gs_rename_table *gs_gateway_renames(struct gs_gateway *gateway);

/* The names of the erased aggregates. Borrowed. */
struct gs_erased *gs_gateway_erased(struct gs_gateway *gateway);

/* Readers of the past; NULL where there is no store to read. */
struct gs_history_pool *gs_gateway_history(struct gs_gateway *gateway);

/* What changes, how fast, and what is odd (node/insight/feed.h). Borrowed. */
struct gs_insight_feed *gs_gateway_insight(struct gs_gateway *gateway);

/* What /health and /metrics show; a consistent copy of what the loop last published, never waits for the core. */
enum { GS_NODE_PEERS_SHOWN = GS_CORE_PEERS_MAX };
struct gs_node_status {
    struct gs_core_stats core;
    struct gs_peer_lag peers[GS_NODE_PEERS_SHOWN];
    uint32_t peer_count;
    uint64_t verified_ago_ms;  /* since a comparison with a peer last came to an end; UINT64_MAX: none yet */
    struct gs_lineage lineage; /* zeroed until the store has been opened */
    bool has_foreign_states;   /* the store may still have states of other shards */
    bool store_ok;
    uint64_t store_went_back;                         /* how often the store had lost acknowledged records */
    struct gs_breaker store_breaker, history_breaker; /* of writes; of reads of the past */
    struct gs_duration_counts commits;                /* what the store took for each */
    char store_name[16];
    uint64_t store_behind;                       /* records stored that history and SQL do not show yet */
    uint64_t backup_ms;                          /* the data directory's record (last_backup.h); 0: none */
    uint64_t disk_free, disk_size;               /* bytes (disk_room.h); 0 and 0: not known */
    struct gs_trouble troubles[GS_TROUBLES_MAX]; /* that last, and count: degraded, or not ready */
    uint32_t trouble_count;
    uint32_t peers_alive;
    uint32_t peers_configured;
    uint64_t loop_mono_ms;        /* when the loop last turned: a stuck loop shows */
    uint64_t bytes_in, bytes_out; /* gossip */
    uint64_t handshakes_failed;
    uint64_t links_established;
    uint64_t frames_refused; /* that did not verify; each ended its link */
    uint64_t resident_bytes, memory_budget_bytes;
    uint64_t snapshot_chunks, snapshots_refused; /* taken over; whose sender was caught */
    uint64_t log_healed, log_damaged;            /* records of the log: fetched again, ever; known to be damaged, now */
    bool log_unreadable, history_damaged;        /* the database itself is damaged; what stands beside the log is */
    uint32_t calls_waiting;                      /* for the core or the disk */
    uint64_t oldest_call_ms, calls_refused;
    uint64_t requests_shed;
    uint64_t processor_wait_ms;                     /* what a thread of this node waits for a processor */
    uint64_t cache_hits, cache_misses, cache_bytes; /* of the views in memory */
    uint64_t reads_from[4];                         /* aggregates read through the core, by gs_command.level */
    uint64_t views_evicted;
    struct gs_loader_stats loads;
    bool has_redis;
    struct gs_redis_stats redis;
};
void gs_gateway_status(struct gs_gateway *gateway, struct gs_node_status *ret_status);
/* The monotonic time in milliseconds since which the node is catching up after a start, or 0 if its state may be
 * served. Takes no lock. The signal of gs_gateway_news is raised when the catch-up ends. */
uint64_t gs_gateway_catching_up_since(const struct gs_gateway *gateway);
/* True while the loop replays the log, and so takes no commands. Takes no lock. */
bool gs_gateway_is_recovering(const struct gs_gateway *gateway);
/* True if a split created the node's shard, so that its log has foreign events (node/model/ownership.h). It is false
 * until the store is open, and is set before the core answers a command or the history can be read. Takes no lock. */
bool gs_gateway_is_successor(const struct gs_gateway *gateway);

#endif

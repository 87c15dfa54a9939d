/* The node: the replica core on a libuv loop, with its store, its links, and the gateway for request threads.
 *
 *     request threads → gateway → ┐
 *     peers ⇄ transport        → ├ core step → update → store thread, transport, views, answers
 *     store thread, timer      → ┘
 *
 * One thread, the loop's, steps the core and carries out its updates; nothing here blocks on disk or network. While the
 * store is away (a database that restarts, a full disk) reads go on, writes are refused after a moment, and the commit
 * in flight is tried until it is stored; a database that is away at the start is waited for. A store that comes back
 * with less than it acknowledged makes the node begin a new incarnation from what is there; after an I/O error of the
 * store, or when another node has taken it over, it stops for good (G1: an fsync error is never retried over). */
#ifndef GS_NODE_SERVE_NODE_H
#define GS_NODE_SERVE_NODE_H

#include "node/base/system/priority.h"
#include "node/core/core.h"
#include "node/model/call_observer.h"
#include "node/model/payer.h"
#include "node/model/peer_reporter.h"
#include "node/runtime/gateway/gateway.h"

#include <uv.h>

struct gs_controls;
struct gs_family;
struct gs_audit;
struct gs_finder;
struct gs_lease;
struct gs_node;
struct gs_note_place;
struct gs_timer_identity;

struct gs_node_config {
    uv_loop_t *loop;
    struct gs_core_config core; /* seed and now_ms are filled in by the node */
    const char *cluster_name;   /* with `shard`, it determines core.cluster (node/model/shard_cluster.h) */
    struct gs_shard shard;      /* zeroed: there are no shards */
    struct gs_lineage lineage;  /* from GS_SPLIT; the node replaces it, and core.cluster, when it opens the store */
    gs_cluster links;           /* what links are of: the cluster, or its timeline (node/backup/timeline.h) */
    const char *database_url;
    bool is_development;
    /* With GS_STANDBY, else NULL. The node opens the store when the process holds this lease. Borrowed. */
    struct gs_lease *lease;
    const char *witness_directory; /* on tmpfs; "off": none */
    const char *data_directory;    /* borrowed, like notes_directory */
    const char *notes_directory;   /* made if absent; borrowed for the node's life */
    const char *gossip_addr;
    const char *advertise_addr; /* see advertise.h; may be NULL */
    const char *const *seeds;
    uint32_t seed_count;
    bool accepts_lost_keys; /* a start may lack idempotency keys that no seed can supply */
    bool are_timers_off, is_detection_off;
    /* The timer that has crashed the previous run, or NULL. Borrowed. */
    const struct gs_timer_identity *crashed_timer;
    size_t cache_bytes;    /* of states and views in memory */
    uint64_t memory_bytes; /* of the process, which may leave less than `cache_bytes`; 0: no limit */
    const char *redis_url; /* node/cache/redis_url.h; NULL: none */
    uint32_t redis_timeout_ms;
    const char *purge_url; /* of a cache in front (purger.h); NULL: there is none */
    const char *purge_header;
    const char *sql_states; /* the types of node/runtime/jobs/sql_states.h, or NULL; borrowed */
    uint64_t sql_states_interval_ms;
    struct gs_priority request_priority; /* of the threads that call the gateway */
    uint32_t queue_target_ms;            /* admission.h */
    uint32_t breaker_threshold;          /* failures of the store in a row; 0: GS_BREAKER_THRESHOLD */
    /* Reads the timeline from the notes, and derives `links` and their family from it and from the store's lineage.
     * Called on the loop whenever the store has been opened. */
    int (*name_links)(void *context, const struct gs_note_place *notes, const struct gs_lineage *lineage,
                      gs_cluster *ret_links, struct gs_family *ret_family, struct gs_problem *problem);
    /* The node can not go on: it stops; `reason` is one line. Called on the loop, once. */
    void (*failed)(void *context, const char *reason);
    /* A node that stops has closed the store, and uses `lease` no more. Its links may take another second to close.
     * Called on the loop, once. */
    void (*store_closed)(void *context);
    /* An aggregate in memory was not what the log makes of it, and was replaced. Called on the loop. */
    void (*repaired)(void *context, const char *name);
    /* A record of the log (`text` says which) was damaged, and was fetched again. Called on the loop. */
    void (*healed)(void *context, uint64_t position, const char *text);
    void *context;
};

/* Continues a development node's clock from an earlier run. Returns GS_EINVAL if another node has such data. It needs
 * only the two directories and `is_development`. Call it before gs_node_start. */
int gs_node_restore_clock(const struct gs_node_config *config, struct gs_problem *problem);
/* Opens the store, recovers, and joins the cluster. On failure `problem` says why in one line, and nothing is left
 * running. */
int gs_node_start(const struct gs_node_config *config, struct gs_node **ret_node, struct gs_problem *problem);

struct gs_gateway *gs_node_gateway(struct gs_node *node);

/* Ends the waits of commands for other regions, and lets no command begin one. May be repeated. */
void gs_node_end_waits(struct gs_node *node);
/* Charges the runs of timers to `payer` until gs_node_shut. Call it on the loop's thread. */
void gs_node_set_payer(struct gs_node *node, struct gs_payer payer);
/* Reports calls of actions to `observer` until gs_node_shut. Call it on the loop's thread. */
void gs_node_set_observer(struct gs_node *node, struct gs_call_observer observer);
/* Exchanges reports with the linked regions until gs_node_shut. Call it on the loop's thread. */
void gs_node_set_reporter(struct gs_node *node, struct gs_peer_reporter reporter);
/* Lends the search index, which may be NULL, until the node has closed. Call it before the loop runs. */
void gs_node_set_finder(struct gs_node *node, struct gs_finder *finder);
/* Lends the audit log, from which erasures remove subjects, until the node's store has closed. */
void gs_node_set_audit(struct gs_node *node, struct gs_audit *audit);
/* Returns the controls of a development node, which are valid until gs_node_stop, or NULL for any other node. */
struct gs_controls *gs_node_controls(struct gs_node *node);
/* Refuses new commands from now on; what is under way is finished. */
void gs_node_shut(struct gs_node *node);
/* Tells peers that the region leaves, unless it has failed, and says goodbye, finishes and closes the store; then
 * `closed` is called and the node is gone. No thread may be inside the gateway. The aggregates are not freed, so the
 * process should then exit. */
void gs_node_stop(struct gs_node *node, void (*closed)(void *context), void *context);

/* The trust file was read again: `trust` is borrowed in place of the old one, which may be freed afterwards. */
void gs_node_set_trust(struct gs_node *node, const struct gs_trust *trust);

#endif

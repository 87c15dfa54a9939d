/* The state of the modules in snapshot/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_SNAPSHOT_PRIVATE_H
#define GS_NODE_CORE_SNAPSHOT_PRIVATE_H

#include "node/core/snapshot/bootstrap.h"
#include "node/core/snapshot/keys.h"
#include "node/core/snapshot/left_behind.h"

enum { GS_BOOTSTRAP_TYPES_MAX = 256 /* the number of types whose schemas are fetched early */ };

/* The state of a snapshot download, by which an empty region gets its data (bootstrap.h). */
struct gs_bootstrap {
    bool active;
    bool over;        /* this core will not start another snapshot transfer */
    bool prefers_log; /* too many attempts have failed, so a snapshot is only the last resort */
    enum gs_bootstrap_phase phase;
    uint64_t link; /* the link to the sender, or 0 while the node searches for one */
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1];
    uint64_t session;
    struct gs_snapshot root; /* the message with the root of the snapshot's hash tree; its vector is owned */
    gs_hash root_hash;
    struct gs_staged staged;
    uint64_t staged_bytes, staged_leaves; /* including those that were replaced */
    struct gs_bootstrap_node *nodes;      /* owned: a stack of the hash tree nodes that remain to be fetched */
    uint32_t node_count, node_capacity;
    /* The paths of the schemas of the types seen so far. The first `schemas_requested` need no further request. */
    gs_digest_path schemas[GS_BOOTSTRAP_TYPES_MAX];
    uint32_t schema_count, schemas_requested;
    /* The current request to the snapshot's sender. `asked` is true until the response arrives. */
    bool asked;
    enum gs_snapshot_op question;
    struct gs_bootstrap_node asked_nodes[GS_SNAPSHOT_OPEN_MAX];
    uint32_t asked_count;
    uint64_t asked_mono_ms, retry_mono_ms;
    uint64_t extra_patience_ms; /* for each response, according to the size of the sender's log */
    /* The snapshot chunks that were requested before the current request got its response, oldest first. This
     * pipelining keeps a link with high latency busy. */
    struct gs_bootstrap_node ahead[GS_SNAPSHOT_AHEAD];
    uint32_t ahead_count;
    struct gs_buffer besides; /* owned: the parts of the checkpoint that have arrived */
    uint32_t parts;
    bool in_parts;         /* the requested tree node is one aggregate that arrives in several parts */
    struct gs_buffer leaf; /* owned: the parts received so far of an aggregate that arrives in parts */
    uint32_t leaf_parts;
    gs_hash parts_hash;
    struct gs_keys_receiver keys;
    /* True once a member other than the sender has confirmed the snapshot's digest. */
    bool confirmed;
    /* A second member was asked to confirm the digest, and has not responded. A repeated request has the same session,
     * so that the member continues its computation. */
    bool second_asked;
    uint64_t second_link, second_session, second_mono_ms;
    uint32_t second_tries;
    uint32_t second_peer; /* the index of the peer that was asked last */
    char second_region[GS_REGION_NAME_MAX + 1];
    gs_public_key avoided[GS_BOOTSTRAP_AVOIDED]; /* the members that have sent wrong data */
    uint32_t avoided_count;
    uint32_t failures, best_percent; /* the failed attempts since one got further than all before, and how far it got */
    /* The finished leaves of the current snapshot's hash tree, and the total of received bytes. */
    uint64_t done_leaves, bytes;
    uint64_t rate, began_mono_ms; /* `rate` is the limit in bytes per second, or 0 */
    char trouble[160];            /* the last error */
};

/* Moves the node that would contain the next wanted schema to the top of the stack, because a state's indexed values
 * can be extracted only after its schema has arrived. No OPEN request may be outstanding. */
void gs_bootstrap_prefer_schemas(struct gs_bootstrap *bootstrap);

/* Tracks whether this region has fallen so far behind that it needs a snapshot (left_behind.h). */
struct gs_left_behind {
    uint64_t since_mono_ms; /* since when no peer can bring this region up to date; 0: one can */
    uint64_t gone_mono_ms;  /* since when a member reports missing events as purged; 0: none does */
    bool is_stale;          /* the region accepts no writes, because it needs a snapshot to catch up */
    bool must_set_aside;    /* the store must set the log aside, so that a snapshot can replace it */
    struct gs_rejoin rejoin;
};

#endif

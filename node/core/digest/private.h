/* The state of the modules in digest/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_DIGEST_PRIVATE_H
#define GS_NODE_CORE_DIGEST_PRIVATE_H

#include "node/core/digest/digest.h"

/* The state of the module digest.h. */
struct gs_digest {
    struct gs_digest_tree tree;     /* the Merkle tree as of the last flush */
    struct gs_dirty_queue prompt;   /* the cells that the next ticks hash */
    struct gs_dirty_queue deferred; /* the cells that are hashed only when their leaves are needed */
    uint64_t dirty_count;           /* the number of cells in both queues */
    uint64_t backlog_kib;           /* the estimated work of hashing both queues */
    uint64_t hurry_kib;             /* while `hurries`: the work after which a flush waits no longer */
    uint64_t asked_mono_ms;         /* when a flush last had to wait */
    uint64_t large_mono_ms;         /* the earliest time at which a tick hashes a whole large aggregate */
    uint64_t parts_mono_ms;         /* the earliest time at which a tick hashes parts of one */
    struct gs_fingerprinted fingerprinted;
    struct gs_cell *newest, *oldest; /* the list of cells in memory, ordered by their last change */
    struct gs_digest_gone {
        struct gs_cell *cell;
        uint64_t changed;
    } gone[GS_DIGEST_GONE];  /* a ring of the most recently evicted cells */
    uint64_t gone_count;     /* the number of cells that were ever added to `gone` */
    uint64_t forgot_change;  /* the newest change among the evicted cells that `gone` no longer holds */
    uint64_t changes;        /* counts the changes to cells */
    uint64_t changes_batch;  /* `changes` at the end of the last batch */
    uint64_t changes_own;    /* `changes` at the end of this node's last batch */
    struct gs_vector forgot; /* the heads of the applied batches that `batches` no longer holds */
    uint64_t batch_count;    /* counts all batches; the ring `batches` holds the last GS_DIGEST_BATCHES */
    struct {
        gs_origin origin;
        uint64_t last_seq;
        uint64_t changes; /* the change count before this batch */
    } batches[GS_DIGEST_BATCHES];
    struct gs_digest_leaf *restored; /* owned: the leaves from the checkpoint, until the tree is built */
    size_t restored_count, restored_capacity;
    struct gs_cell *scrub;         /* the next cell of the running scrub pass (scrub.c) */
    const struct gs_cell *doubted; /* that cell, if its part hashes are being recomputed */
    uint64_t scrub_last;           /* the pass ends after the cell with this change; 0: none is under way */
    uint64_t scrub_passes;         /* the number of completed passes */
    uint64_t scrubbed_mono_ms;     /* when the last pass began; 0: there was none */
    struct {
        uint64_t mono_ms, changes;
    } looked[2];     /* what `changes` was at two moments, the older one first */
    bool wanted;     /* a tree must be taken at the next seal */
    bool taken;      /* `sealed` holds the trees of the commit in flight */
    bool hurries;    /* a flush is waiting, so ticks hash every cell */
    bool cells_left; /* the last tick has left the backlog above its limit */
    bool parts_left; /* the last tick has left stale parts */
    struct gs_digest_trees sealed;
    struct gs_command **waiting; /* DIGEST commands; owned array */
    uint32_t waiting_count, waiting_capacity;
};

#endif

/* The state of the modules in digest/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_DIGEST_PRIVATE_H
#define GS_NODE_CORE_DIGEST_PRIVATE_H

#include "node/core/digest/digest.h"

/* The state for updating the digest as aggregates change (digest.h). */
struct gs_digest {
    struct gs_digest_tree tree;     /* the Merkle tree of all aggregates; current only after gs_digest_flush */
    struct gs_dirty_queue prompt;   /* the changed aggregates that the next timer ticks hash */
    struct gs_dirty_queue deferred; /* the changed aggregates whose hashing is postponed until it is needed */
    uint64_t dirty_count;           /* the number of aggregates that wait to be hashed */
    uint64_t backlog_kib;           /* the estimated size of the aggregates that wait to be hashed */
    /* With `hurries`, the KiB to hash in the background before a waiting gs_digest_flush hashes the rest at once. */
    uint64_t hurry_kib;
    uint64_t asked_mono_ms; /* when gs_digest_flush was last postponed by the hashing backlog */
    uint64_t large_mono_ms; /* the earliest time at which a tick hashes a whole large aggregate */
    uint64_t parts_mono_ms; /* the earliest time at which a tick hashes more parts of large aggregates */
    struct gs_fingerprinted fingerprinted;
    struct gs_cell *newest, *oldest; /* the list of aggregates in memory, ordered by their last change */
    struct gs_digest_gone {
        struct gs_cell *cell;
        uint64_t changed;
    } gone[GS_DIGEST_GONE];  /* a ring buffer of the most recently evicted aggregates */
    uint64_t gone_count;     /* the number of evictions ever recorded in the ring buffer `gone` */
    uint64_t forgot_change;  /* the highest change number of any evicted aggregate that is not in `gone` */
    uint64_t changes;        /* counts the changes to aggregates, which gives each change a number */
    uint64_t changes_batch;  /* the value of `changes` after the last batch of any origin was applied */
    uint64_t changes_own;    /* the value of `changes` after this node's own last batch */
    struct gs_vector forgot; /* the version vector of the batches dropped from the ring buffer `batches` */
    uint64_t batch_count;    /* the number of entries ever added to the ring `batches` */
    struct {
        gs_origin origin;
        uint64_t last_seq;
        uint64_t changes; /* the change count before the entry's first batch */
        uint64_t mono_ms; /* the time of that batch; the origin's next batches share the entry for a short while */
    } batches[GS_DIGEST_BATCHES];
    struct gs_digest_leaf *restored; /* the aggregates' hashes from the checkpoint, until the tree is built; owned */
    uint32_t restored_count, restored_capacity;
    struct gs_cell *scrub;         /* the next aggregate to rehash in the scan for memory corruption (scrub.c) */
    const struct gs_cell *doubted; /* the large aggregate that the corruption scan has partly rehashed, or NULL */
    uint64_t scrub_last;           /* the change number at which the corruption scan ends, or 0 if none is running */
    uint64_t scrub_passes;         /* the number of completed scans for memory corruption */
    uint64_t scrubbed_mono_ms;     /* when the last scan for memory corruption began, or 0 */
    struct {
        uint64_t mono_ms, changes;
    } looked[2];     /* two periodic samples of the counter `changes`, the older one first */
    bool wanted;     /* the Merkle tree must be copied when the next commit begins */
    bool taken;      /* `sealed` holds the Merkle tree as of the commit in progress */
    bool hurries;    /* a current digest is needed, so ticks also hash the postponed aggregates */
    bool cells_left; /* the hashing backlog was still above its limit after the last tick */
    bool parts_left; /* parts of a large aggregate still needed hashing after the last tick */
    struct gs_digest_tree sealed;
};

/* Finds the leaf that has borrowed `name`, without hashing it. It may fail if `path_start` is not the first 16 bits of
 * the leaf's path, or if the leaf lies deeper. The result has only as much of the path as gs_digest_tree_set needs to
 * replace the leaf. */
bool gs_digest_tree_find_named(const struct gs_digest_tree *tree, uint16_t path_start, struct gs_slice name,
                               struct gs_digest_leaf *ret_leaf);

#endif

/* The state of the modules in digest/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_DIGEST_PRIVATE_H
#define GS_NODE_CORE_DIGEST_PRIVATE_H

#include "node/core/digest/digest.h"

/* The state of the module digest.h. */
struct gs_digest {
    struct gs_digest_tree tree;     /* as of the last flush */
    struct gs_dirty_queue prompt;   /* hashed by the next ticks */
    struct gs_dirty_queue deferred; /* hashed when their leaves are needed */
    uint64_t dirty_count;           /* of both */
    uint64_t backlog_kib;           /* the work of hashing both */
    uint64_t hurry_kib;             /* while `hurries`: the work after which a flush waits no longer */
    uint64_t asked_mono_ms;         /* when a flush last had to wait */
    uint64_t large_mono_ms;         /* until then no tick hashes all of a large one, … */
    uint64_t parts_mono_ms;         /* … nor any parts */
    struct gs_fingerprinted fingerprinted;
    struct gs_cell *newest, *oldest; /* cells in memory, by their last change; a list */
    struct gs_digest_gone {
        struct gs_cell *cell;
        uint64_t changed;
    } gone[GS_DIGEST_GONE];  /* those that left it last; a ring */
    uint64_t gone_count;     /* ever */
    uint64_t forgot_change;  /* the newest one of those that left before them */
    uint64_t changes;        /* of cells, counted */
    uint64_t changes_batch;  /* … when the last batch was complete */
    uint64_t changes_own;    /* … when the last one of our own was */
    struct gs_vector forgot; /* what was applied by the batches that are remembered no more */
    uint64_t batch_count;    /* ever; the last GS_DIGEST_BATCHES of them are in `batches`, a ring */
    struct {
        gs_origin origin;
        uint64_t last_seq;
        uint64_t changes; /* those of this batch come after it */
    } batches[GS_DIGEST_BATCHES];
    struct gs_digest_leaf *restored; /* owned: leaves that a start has found, until the tree is made of them */
    size_t restored_count, restored_capacity;
    struct gs_cell *scrub;         /* the next cell of the pass under way, see scrub.c */
    const struct gs_cell *doubted; /* it, if its parts are being made anew */
    uint64_t scrub_last;           /* the pass ends after the cell with this change; 0: none is under way */
    uint64_t scrub_passes;         /* completed */
    uint64_t scrubbed_mono_ms;     /* when the last pass began; 0: there was none */
    struct {
        uint64_t mono_ms, changes;
    } looked[2];     /* what `changes` was at two moments, the older one first */
    bool wanted;     /* a tree must be taken at the next seal */
    bool taken;      /* … and was: it is the flying group's */
    bool hurries;    /* a flush is waiting, so ticks hash every cell */
    bool cells_left; /* the last tick has left the backlog above its limit */
    bool parts_left; /* the last tick has left stale parts */
    struct gs_digest_trees sealed;
    struct gs_command **waiting; /* DIGEST commands; owned array */
    uint32_t waiting_count, waiting_capacity;
};

#endif

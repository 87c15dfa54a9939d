/* GS_COMMAND_QUARANTINE: lists the quarantined batches and the proofs of forks, or returns one of them with its bytes.
 */
#ifndef GS_NODE_MODEL_COMMANDS_QUARANTINE_H
#define GS_NODE_MODEL_COMMANDS_QUARANTINE_H

#include "node/model/names.h"

struct gs_quarantine_request {
    struct gs_slice id; /* The item to return, or empty to list all. An unknown id fails with GS_ENOTFOUND. */
};

struct gs_quarantine_branch {
    uint64_t first_seq, last_seq;
    gs_hash hash;
};

/* A quarantined batch, or the proof of a fork. */
struct gs_quarantine_item {
    const char *id;
    int reason; /* the error code for which the item was quarantined */
    bool is_proof;
    bool is_releasable;
    gs_origin origin;
    struct gs_origin_label region;
    uint64_t size;          /* in bytes */
    struct gs_slice record; /* the encoded batch or proof; set only if the request has an id */
    union {
        struct {
            uint64_t first_seq, last_seq;
            uint64_t held_ms;
            /* For a batch with a future timestamp (GS_ESKEW), the time at which it is applied automatically. */
            uint64_t due_ms;
        } batch;
        struct {
            uint64_t applied_seq;
            struct gs_quarantine_branch *branches; /* the fork's branches, or NULL if the proof cannot be decoded */
            uint32_t branch_count;
        } proof;
    };
};

struct gs_quarantine_result {
    struct gs_quarantine_item *items; /* the batches and proofs; exactly one if the request has an id */
    uint32_t count;
};

#endif

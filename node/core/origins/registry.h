/* The registry of origins: each one's key, name, newest batches and dependencies. The applied heads are in
 * core->origins.applied. */
#ifndef GS_NODE_CORE_ORIGINS_REGISTRY_H
#define GS_NODE_CORE_ORIGINS_REGISTRY_H

#include "gossip/batch.h"
#include "gossip/trust.h"
#include "gossip/vector.h"
#include "node/core/origins/witness.h"
#include "node/model/render/document.h"

struct gs_core;
struct gs_waiting;

enum {
    ENDS_KEPT = 64 /* the number of batch hashes retained for each origin, to detect forks */
};

/* The last sequence number and the hash of a batch. */
struct gs_end {
    uint64_t seq;
    gs_hash hash;
};

/* The registry's entry for one origin. Its applied head is in core->origins.applied. */
struct gs_origin_state {
    gs_origin origin;
    gs_incarnation incarnation;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1];
    bool is_latest;    /* the newest incarnation of its key: shown under the plain region name */
    gs_hlc clock_last; /* the last clock of its newest applied batch; the next batch's clocks must be greater */
    uint64_t ahead_ms; /* how far in the future a batch of this origin was that was applied nevertheless */
    struct gs_witness witness;
    uint32_t number;            /* the origin's index in a checkpoint (gs_witness_number) */
    struct gs_vector witnessed; /* the other origins' events that it had applied, as of its last batch */
    struct gs_waiting *waiting; /* owned; the queue of its batches that wait for dependencies */
    struct gs_waiting *waiting_last;
    size_t waiting_bytes;
    bool closing;           /* a member has proposed to close this origin */
    uint32_t closed;        /* its place among core->closings->closed, from 1 on; 0: none */
    bool folded;            /* every live member has applied its closing, so displayed vectors omit it */
    uint64_t moved_mono_ms; /* when a batch of it was applied last */
    uint64_t stuck_seq;     /* its first waiting event at the last search for stuck queues; 0: none */
    bool forked;            /* the origin has forked, so no more of its batches are accepted */
    bool located;           /* the proof consists of the two batches directly after the fork point */
    bool has_here;          /* `here` is the hash of the batch that this node applied where the proof has two */
    gs_hash here;
    char other_holder[GS_REGION_NAME_MAX + 1]; /* a region that has the other branch; "": none is known */
    struct gs_buffer evidence;                 /* a conflicting record, held until the local one is read from the log */
    struct gs_buffer proof;                    /* the two conflicting records, encoded as a message */
    struct gs_end ends[ENDS_KEPT];             /* a ring with the ends of its newest applied batches */
    uint64_t end_count;                        /* the total number of entries ever added to `ends` */
    /* The signature of the newest recovered batch, which GS_CORE_START verifies. */
    uint8_t tail_signature[GS_SIGNATURE_SIZE];
    /* For vouch.c. `tail_unchecked`: the newest applied batch's own signature is not verified yet. `tail_spoilt`: a
     * relay has corrupted that signature, although the hash chain is authentic. In that case, GS_CORE_START verifies
     * the newest recovered anchor batch instead. */
    bool tail_unchecked, tail_spoilt;
    gs_hash anchor_hash;
    uint8_t anchor_signature[GS_SIGNATURE_SIZE];
};

struct gs_registry {
    struct gs_origin_state **list; /* sorted by origin; owned */
    uint32_t count;
    uint32_t capacity;
    struct gs_origin_state *self; /* this node's current origin */
    struct gs_vector applied;     /* the heads that memory reflects */
};

struct gs_origin_state *gs_registry_find(const struct gs_core *core, const gs_origin *origin);
/* True for the region's latest incarnation that has an applied event. A later one may never get that far, if its first
 * batch is quarantined or waiting and its disk is lost. */
bool gs_registry_is_present(const struct gs_core *core, const struct gs_origin_state *state);
/* Adds an origin. NULL when out of memory or past GS_VECTOR_MAX. */
struct gs_origin_state *gs_registry_add(struct gs_core *core, const gs_origin *origin,
                                        const gs_incarnation *incarnation, const struct gs_trust_entry *trusted);
/* Finds the origin of a batch, or adds it if a trusted key has signed the batch. Returns 0, GS_EUNTRUSTED (also for
 * revoked keys), GS_ESIGNATURE (only for new origins) or GS_ENOMEM. */
int gs_registry_resolve(struct gs_core *core, const struct gs_batch_head *head, struct gs_origin_state **ret_state);
/* Updates the origin's head and dependencies after a batch was applied. */
int gs_registry_advance(struct gs_core *core, struct gs_origin_state *state, const struct gs_batch_head *head);
/* Compares a batch that ends at `seq` with the applied history. Returns GS_EFORK if a different batch is applied, and 0
 * if the hash matches or the batch is too old to compare. */
int gs_registry_check_end(const struct gs_origin_state *state, uint64_t seq, const gs_hash *hash);
/* The last seq of `of` that the origin of a batch had applied when it sealed the batch. */
uint64_t gs_events_witnessed(const struct gs_origin_state *origin, const struct gs_batch_head *head,
                             const gs_origin *of);
/* Appends the origin's name as the API prints it: region, or region~XXXX for an earlier incarnation. */
void gs_registry_write_name(const struct gs_core *core, const gs_origin *origin, struct gs_buffer *out);
/* gs_registry_write_name for document.h; borrows the core. */
struct gs_namer gs_registry_namer(const struct gs_core *core);
void gs_registry_close(struct gs_core *core);

/* Makes a registered origin with this node's key the one under which the node writes. */
void gs_registry_begin_incarnation(struct gs_core *core, struct gs_origin_state *self);
/* Sets the applied head of an origin from a checkpoint. Returns the result of gs_vector_set. */
int gs_registry_restore_head(struct gs_core *core, const struct gs_head *head);

#endif

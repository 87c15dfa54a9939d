/* What is known of each origin: its key and name, its newest batches, what it had applied of others. The applied head
 * is in core->origins.applied. */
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
    ENDS_KEPT = 64 /* batches an origin whose hashes are remembered, to notice another history */
};

/* Where a batch ends. */
struct gs_end {
    uint64_t seq;
    gs_hash hash;
};

/* What is known of one origin. The applied head is in core->origins.applied. */
struct gs_origin_state {
    gs_origin origin;
    gs_incarnation incarnation;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1];
    bool is_latest;    /* the newest incarnation of its key: shown under the plain region name */
    gs_hlc clock_last; /* of its newest applied batch: the next one's clocks are greater */
    uint64_t ahead_ms; /* how far ahead of its time a batch of it was that was applied all the same */
    struct gs_witness witness;
    uint32_t number;            /* in a checkpoint (gs_witness_number) */
    struct gs_vector witnessed; /* what the origin had applied of others, by its last batch */
    struct gs_waiting *waiting; /* owned */
    struct gs_waiting *waiting_last;
    size_t waiting_bytes;
    bool closing;           /* somebody has proposed to close it */
    uint32_t closed;        /* its place among core->closings->closed, from 1 on; 0: none */
    bool folded;            /* closed, and every live member knows: not shown in vectors */
    uint64_t moved_mono_ms; /* when a batch of it was applied last */
    uint64_t stuck_seq;     /* the first that waits, when stuck queues were last looked for; 0: none */
    bool forked;            /* nothing of it is taken any more */
    bool located;           /* the proof is of the two batches after the point */
    bool has_here;          /* `here` is the batch that we have applied where the proof has two */
    gs_hash here;
    char other_holder[GS_REGION_NAME_MAX + 1]; /* who has the branch that we have not; "": nobody has said so */
    struct gs_buffer evidence;                 /* a record that contradicts ours, until ours is read from the log */
    struct gs_buffer proof;                    /* both, as a message */
    struct gs_end ends[ENDS_KEPT];             /* of its newest applied batches, a ring */
    uint64_t end_count;                        /* that were ever put there */
    uint8_t tail_signature[GS_SIGNATURE_SIZE]; /* of the newest recovered batch, checked at START */
    /* vouch.c: of the newest applied batch, the own signature was not checked yet; it is bad (a relay's work: the chain
     * was vouched for). Of the newest recovered one that has to be good at START then: */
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
/* True for the latest of a region's lives of which something is applied. A later one that has only been heard of may
 * never come to more: its first batch is held, or waits, and its disk is lost. */
bool gs_registry_is_present(const struct gs_core *core, const struct gs_origin_state *state);
/* Adds an origin. NULL when out of memory or past GS_VECTOR_MAX. */
struct gs_origin_state *gs_registry_add(struct gs_core *core, const gs_origin *origin,
                                        const gs_incarnation *incarnation, const struct gs_trust_entry *trusted);
/* The origin of a batch, added if its key is trusted and has signed the batch. GS_EUNTRUSTED (also revoked keys),
 * GS_ESIGNATURE (only of origins not known yet), GS_ENOMEM. */
int gs_registry_resolve(struct gs_core *core, const struct gs_batch_head *head, struct gs_origin_state **ret_state);
/* Moves an origin's head and what it has witnessed past an applied batch. */
int gs_registry_advance(struct gs_core *core, struct gs_origin_state *state, const struct gs_batch_head *head);
/* What is known about a batch of the origin that ends at `seq`: 0 it is applied with this hash, or too old to say;
 * GS_EFORK: another one is applied. */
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

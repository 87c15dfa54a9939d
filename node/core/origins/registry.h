/* The registry of origins: each one's key, name, newest batches and dependencies. Each origin's last applied event is
 * in core->origins.applied. */
#ifndef GS_NODE_CORE_ORIGINS_REGISTRY_H
#define GS_NODE_CORE_ORIGINS_REGISTRY_H

#include "gossip/batch.h"
#include "gossip/trust.h"
#include "gossip/vector.h"
#include "node/core/forks/old_deps.h"
#include "node/core/origins/witness.h"
#include "node/model/render/document.h"

struct gs_core;
struct gs_merged_runs;
struct gs_waiting;

enum {
    ENDS_KEPT = 64 /* the number of batch hashes retained for each origin, to detect forks */
};

/* The last sequence number and the hash of a batch. */
struct gs_end {
    uint64_t seq;
    gs_hash hash;
};

/* The registry's entry for one origin. The origin's last applied event is in core->origins.applied. */
struct gs_origin_state {
    gs_origin origin;
    gs_incarnation incarnation;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1];
    /* The suffix of the name has six digits, because an earlier incarnation has the same first four. */
    bool has_long_suffix;
    bool is_latest;    /* this is the region's newest incarnation, which is shown under the plain region name */
    gs_hlc clock_last; /* the last timestamp in the origin's newest applied batch; its next batch must be later */
    uint64_t ahead_ms; /* if a batch of this origin was applied despite a future timestamp, how far ahead it was */
    struct gs_witness witness;
    uint32_t number;            /* the origin's index in a checkpoint (gs_witness_number) */
    struct gs_vector witnessed; /* the events of other origins that this origin had applied at its last batch */
    struct gs_waiting *waiting; /* owned; the queue of this origin's batches that wait for dependencies */
    struct gs_waiting *waiting_last;
    size_t waiting_bytes;
    struct gs_old_deps old_deps;
    bool closing;    /* a member has proposed to close this origin, so that no later event of it is accepted */
    uint32_t closed; /* this origin's index in core->closings->closed, plus 1; 0: it is not closed */
    bool folded;     /* every member has applied the event that closed this origin, so displayed vectors omit it */
    uint64_t moved_mono_ms; /* when a batch of this origin was last applied */
    uint64_t stuck_seq;     /* the first sequence number in `waiting` at the last search for stuck queues; 0: none */
    bool forked;            /* the origin has forked, so no more of its batches are accepted */
    bool located;           /* the fork point is known: `proof` has the first batch of each of the two branches */
    /* `here` is set. It is the hash of the batch that this node applied at the position where the fork proof has two
     * conflicting batches. */
    bool has_here;
    gs_hash here;
    char other_holder[GS_REGION_NAME_MAX + 1]; /* a region that has the fork's other branch; "": none is known */
    struct gs_buffer evidence; /* a peer's record that reveals a fork, kept until the local one is read from the log */
    struct gs_buffer proof;    /* the two conflicting records that prove a fork, encoded as a message */
    struct gs_end ends[ENDS_KEPT]; /* a ring with the last sequence number and hash of each recently applied batch */
    uint64_t end_count;            /* the total number of entries ever added to `ends` */
    /* The signature of the newest recovered batch, which GS_CORE_START verifies. */
    uint8_t tail_signature[GS_SIGNATURE_SIZE];
    /* The status of the signature of the origin's newest applied batch (vouch.c). `tail_unchecked`: it is not verified
     * yet. `tail_spoilt`: a forwarding peer has corrupted it, although the hash chain is authentic. Startup then
     * verifies the newest *anchor* instead, a batch whose signature every receiver checks (gossip/run.h). */
    bool tail_unchecked, tail_spoilt;
    gs_hash anchor_hash;
    uint8_t anchor_signature[GS_SIGNATURE_SIZE];
};

struct gs_registry {
    struct gs_origin_state **list; /* sorted by origin; owned */
    uint32_t count;
    uint32_t capacity;
    struct gs_origin_state *self; /* this node's current origin */
    struct gs_vector applied;     /* the version vector of the events that are applied in memory */
    /* The list of the merges that keep ids, its memory, and how often it has changed (merged.h). */
    const struct gs_merged_runs *merges;
    struct gs_arena merges_arena;
    uint64_t merges_version;
};

struct gs_origin_state *gs_registry_find(const struct gs_core *core, const gs_origin *origin);
/* True if `state` is its region's latest incarnation among those with an applied event. Incarnations without one are
 * ignored, because their first batch may never be applied: it may be quarantined or waiting when their disk is lost. */
bool gs_registry_is_present(const struct gs_core *core, const struct gs_origin_state *state);
/* Adds an origin to the registry, and returns its entry. Returns NULL when there are already GS_VECTOR_MAX origins. */
struct gs_origin_state *gs_registry_add(struct gs_core *core, const gs_origin *origin,
                                        const gs_incarnation *incarnation, const struct gs_trust_entry *trusted);
/* Finds the origin of a batch, or adds it if a trusted key has signed the batch. Returns 0, GS_EUNTRUSTED (also for
 * revoked keys), GS_ESIGNATURE (only for new origins), or GS_ENOMEM if the registry has no room for a new origin. */
int gs_registry_resolve(struct gs_core *core, const struct gs_batch_head *head, struct gs_origin_state **ret_state);
/* Like gs_registry_resolve, but accepts a revoked key if `is_vouched` (receive/untrusted.h). */
int gs_registry_resolve_vouched(struct gs_core *core, const struct gs_batch_head *head, bool is_vouched,
                                struct gs_origin_state **ret_state);
/* Records an applied batch: advances its origin in the applied version vector, and updates the origin's
 * dependencies. */
int gs_registry_advance(struct gs_core *core, struct gs_origin_state *state, const struct gs_batch_head *head);
/* Compares the origin's batch with this `hash` and last sequence number `seq` to the batches already applied. Returns
 * GS_EFORK if a different batch is applied there, and 0 if the hash matches or the batch is too old to compare. */
int gs_registry_check_end(const struct gs_origin_state *state, uint64_t seq, const gs_hash *hash);
/* True if `seq` is too old for gs_registry_check_end to compare. */
bool gs_registry_is_too_old(const struct gs_origin_state *state, uint64_t seq);
/* Returns how many events of the origin `of` the batch's writer, `origin`, had applied when it signed the batch
 * `head`. */
uint64_t gs_events_witnessed(const struct gs_origin_state *origin, const struct gs_batch_head *head,
                             const gs_origin *of);
/* Appends the origin's name as the API prints it: region, or region~XXXX for an earlier incarnation. */
void gs_registry_write_name(const struct gs_core *core, const gs_origin *origin, struct gs_buffer *out);
/* Returns a callback with which document.h prints the names of origins (gs_registry_write_name). The callback borrows
 * the core. */
struct gs_namer gs_registry_namer(const struct gs_core *core);
void gs_registry_close(struct gs_core *core);

/* Makes `self` the origin under which this node writes. It must be in the registry, and have this node's key. */
void gs_registry_begin_incarnation(struct gs_core *core, struct gs_origin_state *self);
/* Restores an origin's entry in the applied version vector from a checkpoint. Returns the result of gs_vector_set. */
int gs_registry_restore_head(struct gs_core *core, const struct gs_head *head);

#endif

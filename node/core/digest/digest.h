/* The digest of a running core: its tree, kept up as cells change, and cuts of it.
 *
 * Changed cells are hashed behind the writes: at a tick, or when their leaves are needed (README.md). A tree is only
 * ever taken where memory equals a version vector: when nothing is open or in flight, or at the seal of a group, and
 * then it is handed out once that group is stored. So a root never speaks of what could still be lost.
 *
 * A cut further back (what another region has not got yet is left out) is such a tree in which the aggregates that went
 * past the cut are replaced by what the log makes of them at the cut; gs_digest_visit_beyond says which these are. */
#ifndef GS_NODE_CORE_DIGEST_H
#define GS_NODE_CORE_DIGEST_H

#include "gossip/vector.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/digest/whole.h"
#include "node/model/command.h"

struct gs_aggregate;
struct gs_attestation;
struct gs_cell;
struct gs_core;
struct gs_group;
struct gs_update;

enum {
    GS_DIGEST_GONE = 8192,    /* aggregates that left memory, and when they had changed, for the same */
    GS_DIGEST_BATCHES = 1024, /* applied batches that are remembered, to find what changed since a cut */
    GS_SCRUB_FRESH_MS = 600000
};

/* Cells whose leaves are out of date, in the order in which they became so. */
struct gs_dirty_queue {
    struct gs_cell *oldest, *newest;
};

void gs_digest_open(struct gs_core *core);
void gs_digest_close(struct gs_core *core);

/* A start finds a cell whose leaf is known; the tree has it once it is flushed. */
void gs_digest_restored(struct gs_core *core, struct gs_cell *cell, const gs_hash *leaf);
/* The start is over: known leaves make the tree, those of what was replayed follow while the core serves. */
void gs_digest_start(struct gs_core *core);
/* When a tick should come for it. */
uint64_t gs_digest_deadline(const struct gs_core *core);
/* A cell is about to leave memory; it is back, as it was. */
void gs_digest_leaves(struct gs_core *core, struct gs_cell *cell);
void gs_digest_returned(struct gs_core *core, struct gs_cell *cell);
/* A cell has changed, a batch is complete. */
void gs_digest_changed(struct gs_core *core, struct gs_cell *cell);
int gs_digest_advanced(struct gs_core *core, const struct gs_head *head, bool own);
/* The work of hashing a cell that is in memory, as KiB of GS_STEP_BYTES: at least 1, and at most half a step. */
uint16_t gs_digest_cost_kib(const struct gs_cell *cell);
/* True if gs_digest_flush is short now. Otherwise the next ticks reduce the backlog, and the caller asks again. If
 * writes add to the backlog faster than that, the result becomes true after a bounded amount of work. It is false
 * while a start's redo lists are pending (cold/redo.h). */
bool gs_digest_prepare_flush(struct gs_core *core);
/* Makes the next ticks hash this cell, which has changed. */
void gs_digest_expedite(struct gs_core *core, struct gs_cell *cell);
/* Hashes all cells that have changed. */
void gs_digest_flush(struct gs_core *core);
/* Hashes some of them, so that few are left when a tree is wanted; large ones by parts, or rarely (cells.h). */
int gs_digest_tick(struct gs_core *core, struct gs_update *update);
/* Hashes this one, which has changed. */
void gs_digest_refresh(struct gs_core *core, struct gs_cell *cell);
/* Returns the hash of the cell's current state, which it computes only if the tree lacks it. */
void gs_digest_current_leaf(struct gs_core *core, struct gs_cell *cell, gs_hash *ret_hash);
/* Hash of an aggregate as a leaf of a tree with this one's key and form; on any thread. */
void gs_digest_leaf_of(const struct gs_digest_tree *tree, struct gs_slice name, const struct gs_aggregate *aggregate,
                       gs_hash *ret_hash);
/* … of a cell that is in memory, by its parts. */
void gs_digest_hash_cell(struct gs_core *core, const struct gs_digest_tree *tree, struct gs_cell *cell,
                         gs_hash *ret_hash);
/* Adds the cell to digest.fingerprinted, unless it is there. */
void gs_fingerprinted_add(struct gs_core *core, struct gs_cell *cell);

/* Scrubbing: aggregates that were not hashed for GS_SCRUB_FRESH_MS are hashed again, a few a tick, so that the tree
 * says what memory is, not what it was when it was last written. Returns the number of passes to wait for
 * (gs_digest.scrub_passes); none if the last one began not longer ago than that. */
uint64_t gs_scrub_begin(struct gs_core *core);
/* As time passes. */
int gs_scrub_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_scrub_deadline(const struct gs_core *core);
/* Goes on with the pass. */
void gs_scrub_step(struct gs_core *core);
bool gs_scrub_busy(const struct gs_core *core);

/* The tree at core->log.stored, to be closed. GS_EBUSY: memory is ahead of what is stored, or too much is left to hash;
 * then gs_digest_stored or gs_digest_offer is going to hand one out. */
int gs_digest_take(struct gs_core *core, struct gs_digest_tree *ret_tree);
/* A group is sealed: memory is what its heads say. */
void gs_digest_sealed(struct gs_core *core);
/* The flying group is stored, core->log.stored says what it says: those who wait for a tree get it. */
int gs_digest_stored(struct gs_core *core, struct gs_update *update);
/* The same at a tick, if no commit is under way. */
int gs_digest_offer(struct gs_core *core, struct gs_update *update);

/* Visits the cells with an event beyond the cut, and those that are not in memory and may have one; stops at the first
 * non-zero result and returns it. GS_EOVERLOADED: they are too many. */
int gs_digest_visit_beyond(const struct gs_core *core, const struct gs_vector *cut,
                           int (*visit)(void *context, struct gs_cell *cell), void *context);

/* Signs that this region has `tree` at `vector` (borrowed by the result). */
void gs_digest_attest(const struct gs_core *core, const struct gs_digest_tree *tree, const struct gs_vector *vector,
                      struct gs_attestation *ret_attestation);
/* GS_COMMAND_DIGEST: the signed root. */
void gs_digest_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);

/* Returns the Merkle tree as of the last flush. */
const struct gs_digest_tree *gs_digest_flushed_tree(const struct gs_core *core);
/* Returns the number of completed passes of the scrubber. */
uint64_t gs_digest_scrub_passes(const struct gs_core *core);
/* Records that the comparisons have their trees, so that only waiting commands still need one. */
void gs_digest_note_comparisons_served(struct gs_core *core);
/* Records that the changes of all applied batches are unknown, because they come from a checkpoint. */
void gs_digest_note_heads_restored(struct gs_core *core);
/* Records that the changes so far come from a checkpoint, and belong to no batch. */
void gs_digest_note_states_restored(struct gs_core *core);
/* True while a flush waits for background hashing. */
bool gs_digest_delays_flush(const struct gs_core *core);
/* Returns the number of changes to cells since the start. */
uint64_t gs_digest_change_count(const struct gs_core *core);

#endif

/* Aggregates that are erased (node/model/erasure.h).
 *
 * The erased state is final and absorbs every delta, so all regions reach it in whichever order the erasure and
 * concurrent writes arrive. Like every other state, it changes only through records of the log. Two kinds of change
 * erase: that of a gs.erase event, and a change whose contents another region has removed from its log. The second
 * kind can arrive before the gs.erase event, or without it.
 *
 * An erasure counts even if its event is lost with a disk, or is removed from the log by a fork decision. A region that
 * knows of an erasure and lacks its record writes the event again (state/erasure_repeat.c).
 *
 * The aggregate is hidden at once, but the store *holds* its earlier states and values while they may be needed: to
 * return to the rewind point after a suspension, or to give or confirm a snapshot that precedes the erasure. */
#ifndef GS_NODE_CORE_STATE_ERASURE_H
#define GS_NODE_CORE_STATE_ERASURE_H

#include "gossip/vector.h"
#include "node/model/commands/stability.h"
#include "node/model/erasure.h"

struct gs_cell;
struct gs_core;
struct gs_digest_tree;
struct gs_update;

/* How long a region that has caught up waits for the missing gs.erase event of an erased aggregate, before it writes
 * the event itself. */
enum { GS_ERASURE_REPEAT_MS = 15000 };

enum {
    GS_ERASURE_ASK_MS = 20000,               /* the time for a peer without events to ask for a snapshot or its root */
    GS_ERASURE_HOLD_MAX_MS = 6 * 3600 * 1000 /* the longest that a snapshot delays a removal */
};

/* A list of erased aggregates. Each appears at most once for each of its events, so the log bounds the list's size. */
struct gs_erased_cells {
    struct gs_cell **cells; /* the array is owned */
    uint32_t count, capacity;
};

/* An erasure whose event was removed from the log when a fork was resolved. */
struct gs_cut_erasure {
    struct gs_erasure_record erasure; /* its slices are in gs_erasures.arena */
    struct gs_slice name;             /* "type/id" */
};

/* Functions that return an int return 0 or GS_ENOMEM. */

/* True if the aggregate, which may be foreign, has been erased. */
bool gs_erasure_has(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if the log has a gs.erase event for the aggregate. */
bool gs_erasure_is_recorded(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if the states of `tree` include the record of a gs.erase event for the aggregate. */
bool gs_erasure_is_in_tree(const struct gs_core *core, const struct gs_cell *cell, const struct gs_digest_tree *tree);
/* True if `leaf` is the hash that the aggregate has in the digest once it is erased. */
bool gs_erasure_is_leaf(const struct gs_core *core, const struct gs_cell *cell, const gs_hash *leaf);
/* True if the log is known to have a gs.erase event for every erased aggregate. One call checks a limited number of
 * aggregates, and the next call continues from there. */
bool gs_erasures_are_recorded(struct gs_core *core);
/* True if a region at this version vector has certainly erased every aggregate that this region has erased. Otherwise
 * the two digests may differ at that vector, because the earlier states of an erased aggregate cannot be rebuilt. */
bool gs_erasures_are_within(struct gs_core *core, const struct gs_vector *vector);
/* Returns GS_EERASED, with a problem that names the aggregate, if the write changes an erased aggregate. */
int gs_erasure_admit(const struct gs_core *core, const struct gs_write *write, struct gs_problem *problem);
/* Marks an aggregate as erased, and queues it for the next checkpoint if necessary. Call it when the aggregate's state
 * in memory has become the erased state. */
void gs_erasure_follow(struct gs_core *core, struct gs_cell *cell);
/* Call in a successor when a cell was restored or changed, because it may record the erasure of a foreign aggregate. */
void gs_erasure_follow_record(struct gs_core *core, struct gs_cell *cell);
/* Call at startup for a checkpointed aggregate that no longer exists and is not loaded. Marks it as erased if `leaf`,
 * its hash in the digest, is the hash of the erased state. */
void gs_erasure_restore(struct gs_core *core, struct gs_cell *cell, const gs_hash *leaf);
/* Call when a checkpoint with this erased aggregate is on disk. Begins its hold, unless it has changed since. */
void gs_erasure_kept(struct gs_core *core, struct gs_cell *cell);
/* Removes the conflict ledger's data and the volatile states of newly erased aggregates, and reports their names in
 * `update`. Runs at the end of each step of the core. */
void gs_erasures_step(struct gs_core *core, struct gs_update *update);
void gs_erasures_close(struct gs_core *core);

/* Ends the holds that are no longer needed, oldest first, and reports their names in `update` (erasure_hold.c). */
int gs_erasures_release(struct gs_core *core, struct gs_update *update);
void gs_erasure_report_removable(struct gs_update *update, struct gs_slice name);
/* Returns what the aggregate's hold waits for. `*ret_receiver` is the key of the peer that loads the snapshot. */
enum gs_erasure_wait gs_erasure_awaits(const struct gs_core *core, const struct gs_cell *cell,
                                       gs_public_key *ret_receiver);

/* The next two functions restore lost gs.erase events (erasure_repeat.c). */
/* Collects the erasures among the log records that were removed when a fork was resolved, so that they can be written
 * again. `name` and `bytes` are a stored metadata file, which is ignored unless it holds removed records. */
void gs_erasures_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* Writes a new gs.erase event for the erasures whose events are missing from the log. Returns 0 or a fatal error. */
int gs_erasures_tick(struct gs_core *core, struct gs_update *update);

/* True if any aggregate is erased. */
bool gs_erasures_exist(const struct gs_core *core);
/* True if any hold has not ended. */
bool gs_erasures_are_held(const struct gs_core *core);
/* True if an erased aggregate waits for the next checkpoint. */
bool gs_erasures_need_checkpoint(const struct gs_core *core);
/* Dequeues and returns one erased aggregate that waits for the next checkpoint. */
struct gs_cell *gs_erasures_take_for_checkpoint(struct gs_core *core);

#endif

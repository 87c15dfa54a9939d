/* Aggregates that are erased (node/model/erasure.h).
 *
 * The erased state is final and absorbs every delta, so all regions reach it in whichever order the erasure and
 * concurrent writes arrive. Like every other state, it changes only through records of the log. Two kinds of change
 * erase: that of a gs.erase event, and a change whose contents another region has removed from its log. The second
 * kind can arrive before the gs.erase event, or without it.
 *
 * An erasure counts even if its event is lost with a disk, or is removed from the log by a fork decision. A region that
 * knows of an erasure and lacks its record writes the event again (state/erasure_repeat.c). */
#ifndef GS_NODE_CORE_STATE_ERASURE_H
#define GS_NODE_CORE_STATE_ERASURE_H

#include "gossip/vector.h"
#include "node/model/erasure.h"

struct gs_cell;
struct gs_core;
struct gs_update;

/* How long a region that has caught up waits for the gs.erase event of an erased aggregate. */
enum { GS_ERASURE_REPEAT_MS = 15000 };

/* A list that holds a cell at most once for each event on it, so the log bounds its size. */
struct gs_erased_cells {
    struct gs_cell **cells; /* the array is owned */
    uint32_t count, capacity;
};

/* An erasure that a fork decision has removed from the log. */
struct gs_cut_erasure {
    struct gs_erasure_record erasure; /* its slices are in gs_erasures.arena */
    struct gs_slice name;             /* "type/id" */
};

/* Functions that return an int return 0 or GS_ENOMEM. */

/* erasure.c */
bool gs_erasure_has(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if the log has a gs.erase event for the aggregate. */
bool gs_erasure_is_recorded(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* True if every erased aggregate is known to have such an event. A call does a bounded amount of work. */
bool gs_erasures_are_recorded(struct gs_core *core);
/* True if a region at this version vector has certainly erased every aggregate that this region has erased. Otherwise
 * the two digests may differ at that vector, because the earlier states of an erased aggregate cannot be rebuilt. */
bool gs_erasures_are_within(struct gs_core *core, const struct gs_vector *vector);
/* Returns GS_EERASED, with a problem that names the aggregate, if the write changes an erased aggregate. */
int gs_erasure_admit(const struct gs_core *core, const struct gs_write *write, struct gs_problem *problem);
/* Call when the state of a cell in memory has changed to the erased state. */
int gs_erasure_follow(struct gs_core *core, struct gs_cell *cell);
/* A start has found a cold cell whose aggregate does not exist. Its digest leaf tells whether it is erased. */
int gs_erasure_restore(struct gs_core *core, struct gs_cell *cell, const gs_hash *leaf);
/* A checkpoint with the state of this erased cell is stored. */
int gs_erasure_kept(struct gs_core *core, struct gs_cell *cell);
/* At the end of a step: removes what the core has derived from newly erased aggregates, and reports them. */
int gs_erasures_step(struct gs_core *core, struct gs_update *update);
void gs_erasures_close(struct gs_core *core);

/* state/erasure_repeat.c */
/* Finds the erasures in a note that holds records which a fork decision has removed from the log. */
int gs_erasures_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
/* Writes the events of erasures that have none. 0 or a failure of the core. */
int gs_erasures_tick(struct gs_core *core, struct gs_update *update);

/* True if any aggregate is erased. */
bool gs_erasures_exist(const struct gs_core *core);
/* True if an erased aggregate waits for the next checkpoint. */
bool gs_erasures_need_checkpoint(const struct gs_core *core);
/* Removes one such aggregate from the queue and returns it. */
struct gs_cell *gs_erasures_take_for_checkpoint(struct gs_core *core);

#endif

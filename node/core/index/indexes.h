/* Maintains the indexes of all types, and keeps them consistent with the states.
 *
 * A type has an index while a field in its schema has `"index":true`. The index is built in the background,
 * GS_INDEX_BUILD aggregates at a time, and evicted states are loaded for it. Meanwhile the type's previous index serves
 * the fields that it covers. Each change of a state updates the index in the same step, so a query sees the applied
 * state. Its response waits until the additions and removals that it reflects are stored.
 *
 * Indexes are entirely in memory, even for evicted aggregates (index.h gives the cost). After a start, they are rebuilt
 * from the checkpoint's values (stored.h) while the node serves requests. A query fails with GS_EINDEXING if its index
 * is not ready, or was abandoned because all indexes together would exceed the configured `index_bytes`. */
#ifndef GS_NODE_CORE_INDEX_INDEXES_H
#define GS_NODE_CORE_INDEX_INDEXES_H

#include "node/core/index/where.h"

#include <globalstate/aggregate.h>

struct gs_cell;
struct gs_command;
struct gs_core;
struct gs_update;

enum {
    GS_INDEX_BUILD = 256,         /* the number of aggregates that one step indexes */
    GS_INDEX_LOADS_MAX = 1024,    /* the limit of concurrent loads for building an index */
    GS_INDEX_ELEMENTS_MAX = 10000 /* only this many elements of an aggregate's field are indexed */
};

struct gs_index_version;
struct gs_index_search;

/* Updates the indexes for a new or changed volatile aggregate, or a deleted one if `aggregate` is NULL. */
void gs_indexes_follow(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                       const struct gs_aggregate *aggregate);
/* Records the number of the commit with the change that gs_indexes_follow_delta has just indexed. Queries on that index
 * respond only after this commit is stored. */
void gs_indexes_touch(struct gs_core *core, uint64_t group);
/* Indexes an evicted aggregate whose state has been loaded back into memory. */
void gs_indexes_loaded(struct gs_core *core, struct gs_cell *cell);
/* Indexes an evicted aggregate from its `state`, which was read only to build an index. The aggregate stays evicted. */
void gs_indexes_pass(struct gs_core *core, struct gs_cell *cell, const struct gs_aggregate *state);
/* Continues the background work of the indexes in each step. */
void gs_indexes_step(struct gs_core *core, struct gs_update *update);
uint64_t gs_indexes_deadline(const struct gs_core *core);

/* Runs a GS_COMMAND_LIST that has a filter or a sort order, and therefore needs an index. */
void gs_index_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Runs GS_COMMAND_INDEXES, which reports the build progress of a type's index. */
void gs_indexes_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
void gs_indexes_fail_all(struct gs_core *core, int error, struct gs_update *update);

/* Returns the memory that all indexes use. */
uint64_t gs_indexes_bytes(const struct gs_core *core);
/* Checks the invariant that every index matches the states in memory. */
bool gs_indexes_are_current(const struct gs_core *core);
void gs_indexes_close(struct gs_core *core);

/* Schedules a comparison of the indexes with the schemas. */
void gs_indexes_note_schema_change(struct gs_core *core);

#endif

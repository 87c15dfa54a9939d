/* The indexes of a core: which types have one, and that each says what the states say.
 *
 * A type has an index while its schema says `"index":true` of some field. It is made in the background, GS_INDEX_BUILD
 * aggregates at a time; states that are not in memory are loaded for it. Meanwhile an earlier one of the type answers
 * for the fields that it has. Every change of a state changes the index in the same step, so a question is answered at
 * the cut at which the core is, and the answer leaves when what it shows, and what it no longer shows, is stored.
 *
 * All of it is in memory, for aggregates that are not, too (index.h says how much it takes), and is made anew after a
 * start: the node answers meanwhile, questions to an index that is not ready get GS_EINDEXING. So do those to one that
 * was given up, as all together may take no more than `index_bytes` of the core's configuration. */
#ifndef GS_NODE_CORE_INDEX_INDEXES_H
#define GS_NODE_CORE_INDEX_INDEXES_H

#include "node/core/index/where.h"

#include <globalstate/aggregate.h>

struct gs_cell;
struct gs_command;
struct gs_core;
struct gs_update;

enum {
    GS_INDEX_BUILD = 256,         /* aggregates that a step looks at */
    GS_INDEX_LOADS_MAX = 1024,    /* states that are loaded for it at a time */
    GS_INDEX_ELEMENTS_MAX = 10000 /* of one field of an aggregate; it is found by the first ones only */
};

struct gs_index_version;
struct gs_index_search;

/* An aggregate has changed, is new, or (NULL) is gone. 0 or GS_ENOMEM. */
int gs_indexes_follow(struct gs_core *core, struct gs_slice type, struct gs_slice id,
                      const struct gs_aggregate *aggregate, bool is_volatile);
/* … by an event of this group. */
void gs_indexes_touch(struct gs_core *core, uint64_t group);
/* Its state has come back into memory. 0 or GS_ENOMEM. */
int gs_indexes_loaded(struct gs_core *core, const struct gs_cell *cell);
/* … or was read for the index alone, and stays cold. 0, GS_ENOMEM, GS_ECORRUPT. */
int gs_indexes_pass(struct gs_core *core, const struct gs_cell *cell, struct gs_slice state);
/* In each step: goes on with what takes long. 0 or GS_ENOMEM. */
int gs_indexes_step(struct gs_core *core, struct gs_update *update);
uint64_t gs_indexes_deadline(const struct gs_core *core);

/* GS_COMMAND_LIST with a filter or an order. */
int gs_index_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* GS_COMMAND_INDEXES: how far the type's index is. */
int gs_indexes_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
void gs_indexes_fail_all(struct gs_core *core, int error, struct gs_update *update);

/* Bytes that all of them take. */
uint64_t gs_indexes_bytes(const struct gs_core *core);
/* True if each says what the states in memory say: an invariant. */
bool gs_indexes_are_current(const struct gs_core *core);
void gs_indexes_close(struct gs_core *core);

/* Schedules a comparison of the indexes with the schemas. */
void gs_indexes_note_schema_change(struct gs_core *core);

#endif

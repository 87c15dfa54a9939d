/* Stores each aggregate's indexed values with its checkpointed state (gs_keep_marks.indexed), so that a start can build
 * the indexes without loading the states.
 *
 * The values begin with a hash of the indexed fields, and are ignored if the schema now has other ones. An aggregate
 * whose values are missing or outdated is loaded by the build, which then has its values stored. Values of more than
 * GS_KEEP_INDEXED_MAX bytes are never stored. */
#ifndef GS_NODE_CORE_INDEX_STORED_H
#define GS_NODE_CORE_INDEX_STORED_H

#include "node/model/keep.h"

struct gs_aggregate;
struct gs_cell;
struct gs_core;
struct gs_index_version;

/* Encodes the aggregate's values from its type's newest index in `arena`. The result is empty if that index lacks the
 * aggregate, or the values are too large. */
void gs_stored_values_encode(struct gs_core *core, const struct gs_cell *cell, struct gs_arena *arena,
                             struct gs_slice *ret_values);
/* Retains a copy of the values that a start has read for an evicted aggregate. */
void gs_stored_values_restore(struct gs_core *core, struct gs_cell *cell, struct gs_slice values);
/* Adds some of the retained values to the indexes that are being built. Sets `*ret_more` if any are left. */
void gs_stored_values_use(struct gs_core *core, bool *ret_more);
void gs_stored_values_close(struct gs_core *core);

/* For the states of a snapshot, whose schemas are not in force yet: reads the indexed fields from the aggregate of a
 * schema. The result is NULL if there are none. */
void gs_stored_fields_new(const struct gs_aggregate *schema, struct gs_index_version **ret_fields);
void gs_stored_fields_free(struct gs_index_version *fields);
/* Encodes the aggregate's values of those fields in bytes that the caller frees. It leaves the results unchanged if the
 * values are too large. */
void gs_stored_values_extract(const struct gs_core *core, const struct gs_index_version *fields,
                              const struct gs_aggregate *aggregate, uint8_t **ret_bytes, size_t *ret_length);

#endif

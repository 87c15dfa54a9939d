/* Schemas as the log has them.
 *
 * Version 0.2 reads no schema with a member that it does not know, and would then have no rules at all. So `index`
 * stands apart: the register "schema" has the document without it, the register "index" the names of the fields that
 * have it. Regions of an older version keep the rules, and take the flag away only with the whole schema. */
#ifndef GS_NODE_CORE_RULES_PARTED_H
#define GS_NODE_CORE_RULES_PARTED_H

#include <globalstate/memory.h>

#include <stdbool.h>

/* The document without `index`, and the array of the names; empty if there are none. Appends; a failure is the
 * buffers'. */
void gs_schema_part(struct gs_slice document, struct gs_buffer *ret_plain, struct gs_buffer *ret_index);
/* True for members that GET adds: how far its indexes and homes are, and inherited names. They are no part of a schema,
 * and people send them back as they got them. */
bool gs_schema_adds(struct gs_slice name);
/* Puts them together again. A name whose field is gone, or is of a type that has no index, counts for nothing. */
void gs_schema_unite(struct gs_slice plain, struct gs_slice index, struct gs_buffer *out);
/* The document that a gs.schema aggregate has, of its `state` document as JSON gave it. */
void gs_schema_show(struct gs_slice document, struct gs_buffer *out);

#endif

/* Converts between a schema document and its representation in the log.
 *
 * Version 0.2 ignores a whole schema if it has an unknown member, so `index` is stored separately. The register
 * "schema" has the document without it, and the register "index" lists the indexed fields. Older regions thus still
 * enforce the rules, and remove the flags only with the whole schema. */
#ifndef GS_NODE_CORE_RULES_SCHEMA_SPLIT_H
#define GS_NODE_CORE_RULES_SCHEMA_SPLIT_H

#include <globalstate/memory.h>

#include <stdbool.h>

/* Appends the document without `index` to `ret_plain`, and the array of indexed fields, if any, to `ret_index`. The
 * buffers record any failure. */
void gs_schema_split(struct gs_slice document, struct gs_buffer *ret_plain, struct gs_buffer *ret_index);
/* True for the members that GET adds: the progress of indexes and homes, and inherited names. They are not part of a
 * schema, but clients often send them back. */
bool gs_schema_adds(struct gs_slice name);
/* Reverses gs_schema_split. Ignores the names of fields that no longer exist or cannot be indexed. */
void gs_schema_join(struct gs_slice plain, struct gs_slice index, struct gs_buffer *out);
/* Appends the complete schema, given the state document of its gs.schema aggregate. */
void gs_schema_show(struct gs_slice document, struct gs_buffer *out);

#endif

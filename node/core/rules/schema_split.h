/* Converts between a schema document and its representation in the log.
 *
 * The register "schema" has the document without its `index` flags, and the register "index" lists the indexed fields.
 * Stored schemas have this layout since release 0.3. */
#ifndef GS_NODE_CORE_RULES_SCHEMA_SPLIT_H
#define GS_NODE_CORE_RULES_SCHEMA_SPLIT_H

#include <globalstate/memory.h>

#include <stdbool.h>

/* Splits a schema document in two. Appends the document without its fields' `index` flags to `ret_plain`, and the array
 * of indexed fields, if any, to `ret_index`. The buffers record any failure. */
void gs_schema_split(struct gs_slice document, struct gs_buffer *ret_plain, struct gs_buffer *ret_index);
/* True if `name` is a JSON member that the node adds when a client reads a schema: "indexes", "homes" or "storedAs".
 * These members are not part of a schema, but clients often send them back. */
bool gs_schema_adds(struct gs_slice name);
/* Appends the schema `plain` to `out`, with the `index` flag restored on each field that the array `index` lists.
 * Ignores fields that no longer exist or cannot be indexed. This reverses gs_schema_split. */
void gs_schema_join(struct gs_slice plain, struct gs_slice index, struct gs_buffer *out);
/* Appends a schema, including its `index` flags, to `out`. `document` is the state document of the gs.schema aggregate
 * that stores the schema. */
void gs_schema_show(struct gs_slice document, struct gs_buffer *out);

#endif

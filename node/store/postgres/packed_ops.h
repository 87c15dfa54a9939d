/* The packed form of an event's operations, which the SQL function unpack_ops expands
 * (sql/postgresql/0014_packed_events.sql). Private to the PostgreSQL engine. */
#ifndef GS_NODE_STORE_POSTGRES_PACKED_OPS_H
#define GS_NODE_STORE_POSTGRES_PACKED_OPS_H

#include <globalstate/memory.h>

/* Like gs_pg_put_json, but appends the packed form. It overwrites the text in `json`. Errors are those of `out`. */
void gs_pg_put_packed_ops(struct gs_buffer *out, struct gs_buffer *json);

/* Replaces common phrases in complete JSON text with the bytes 1 to 6. */
void gs_pg_pack_phrases(struct gs_buffer *json);

#endif

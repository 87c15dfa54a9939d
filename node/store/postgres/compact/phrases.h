/* Shortens the JSON text of an event that is stored whole. The SQL function event_json expands it
 * (sql/compact/0003_events.sql). */
#ifndef GS_NODE_STORE_POSTGRES_COMPACT_PHRASES_H
#define GS_NODE_STORE_POSTGRES_COMPACT_PHRASES_H

#include <globalstate/memory.h>

/* Replaces common phrases in complete JSON text with the bytes 1 to 6. */
void gs_pg_pack_phrases(struct gs_buffer *json);

#endif

/* Formats a schema, or the differences between two schemas, as readable text. This module does no I/O. Schemas are
 * passed as canonical MessagePack. The members that GET /schema/{type} adds to a schema are ignored. The functions also
 * accept the definition of an action. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_TEXT_H
#define GS_NODE_CLI_BACKEND_SCHEMA_TEXT_H

#include <globalstate/memory.h>

/* Appends indented JSON with one field per line, so that version control shows which fields have changed. */
void gs_schema_text_write(struct gs_slice schema, struct gs_buffer *out);

/* Appends a line for each difference, with control characters escaped; nothing if the schemas are equal. `shown` is
 * NULL to omit the lines of sources. Otherwise it records the changes of libraries, so that the lines of each appear
 * once. */
void gs_schema_text_compare(struct gs_slice before, struct gs_slice after, struct gs_buffer *shown,
                            struct gs_buffer *out);

/* Compares two Lua sources. CRLF equals LF, as it does for Lua. The other functions compare sources in this way. */
bool gs_schema_text_same_source(struct gs_slice a, struct gs_slice b);

/* An empty slice stands for a type without a schema. */
bool gs_schema_text_equal(struct gs_slice a, struct gs_slice b);

#endif

/* What an aggregate has beyond the values in its state document, for exports. */
#ifndef GS_NODE_MODEL_RENDER_HIDDEN_H
#define GS_NODE_MODEL_RENDER_HIDDEN_H

#include <globalstate/aggregate.h>

/* Appends the object `Hidden` of the API. `schema` may be NULL. */
void gs_hidden_write(const struct gs_aggregate *aggregate, const struct gs_schema *schema, struct gs_buffer *out);

#endif

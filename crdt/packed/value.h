/* Converts the JSON that a page holds for a packed field to the field's canonical value. */
#ifndef GS_CRDT_PACKED_VALUE_H
#define GS_CRDT_PACKED_VALUE_H

#include <globalstate/codec.h>

/* Appends the value to `out`. `json` must come from a page, because it is not validated. Returns false if the value is
 * nested too deeply or memory runs out; `out` may then hold a part of it. */
bool gs_packed_write_value(struct gs_slice json, struct gs_buffer *out);

#endif

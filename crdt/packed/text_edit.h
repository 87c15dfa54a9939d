/* Edits the cached JSON of a list or a log (texts.h) along with the field, so that the next rendering can copy it.
 *
 * It handles an append to a log, with the oldest entries that this removes, and the insertion or deletion of adjacent
 * list elements. Each edit is verified against the changed field. Any other change discards the text. */
#ifndef GS_CRDT_PACKED_TEXT_EDIT_H
#define GS_CRDT_PACKED_TEXT_EDIT_H

#include "crdt/packed/texts.h"

/* Equivalent to gs_dot_map_apply for the root of the aggregate that owns `texts`. */
int gs_texts_apply(struct gs_texts *texts, struct gs_dot_map *root, const struct gs_applying *applying);

#endif

/* The ids by which clients name log entries and list elements. An id is the text of a dot: ORIGIN-SEQ-INDEX. */
#ifndef GS_CRDT_ENTRY_ID_H
#define GS_CRDT_ENTRY_ID_H

#include "crdt/types/type.h"

/* False unless `text` is exactly what gs_entry_id_write produces. */
bool gs_entry_id_parse(struct gs_slice text, gs_dot *ret_id);
/* Appends a JSON member, or an element if `name` is NULL. */
void gs_entry_id_write(struct gs_buffer *out, const char *name, const gs_dot *id);
/* Appends the member `ids`. */
void gs_entry_ids_write(struct gs_buffer *out, const gs_dot *ids, uint32_t count);
/* Appends the JSON members of an append or insert that follow from its event: the new ids, and the time of entries. */
void gs_entry_ids_write_new(const struct gs_delta *delta, const struct gs_change *change, struct gs_buffer *out);
/* Reads the member `id` into op->ids. 0 or an error that has been reported. */
int gs_asked_id(const struct gs_asked *asked, struct gs_op *op);

#endif

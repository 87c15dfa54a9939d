/* The ids by which clients name log entries and list elements. An id has the form ORIGIN-SEQ-INDEX, and is the text of
 * a *dot*: the writer, its event's sequence number, and a position within that event. */
#ifndef GS_CRDT_ENTRY_ID_H
#define GS_CRDT_ENTRY_ID_H

#include "crdt/types/type.h"

#include <globalstate/merges.h>

/* Parses the id of a log entry or list element. Returns false unless `text` has exactly the form that gs_entry_id_write
 * produces. */
bool gs_entry_id_parse(struct gs_slice text, gs_dot *ret_id);
/* Writes the text of an id into `arena`. Returns 0 or GS_ENOMEM. */
int gs_entry_id_format(const gs_dot *id, struct gs_arena *arena, struct gs_slice *ret_text);
/* Appends an entry's id to `out` as a JSON string: as the member `name`, or as an array element if `name` is NULL. */
void gs_entry_id_write(struct gs_buffer *out, const char *name, const gs_dot *id);
/* Appends the JSON member "ids", an array of the given entry ids, to `out`. */
void gs_entry_ids_write(struct gs_buffer *out, const gs_dot *ids, uint32_t count);
/* Appends the JSON member "ids", with the ids of the log entries or list elements that `change` adds. For log entries,
 * also appends their timestamp as "time". */
void gs_entry_ids_write_new(const struct gs_delta *delta, const struct gs_change *change, struct gs_buffer *out);
/* Parses the member "id" of a client's operation into op->ids. Returns 0, or GS_EINVAL or GS_ENOMEM after recording the
 * problem through `asked`. */
int gs_asked_id(const struct gs_asked *asked, struct gs_op *op);

/* These append entries like `write` of gs_type_entries, with the ids that clients see. */
void gs_log_write_entries(const struct gs_merged_runs *merges, const union gs_store *store, uint32_t from,
                          uint32_t count, struct gs_buffer *out);
void gs_list_write_entries(const struct gs_merged_runs *merges, const union gs_store *store, uint32_t from,
                           uint32_t count, struct gs_buffer *out);

#endif

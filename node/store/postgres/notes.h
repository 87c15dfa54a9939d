/* The table `notes` (node/store/note_place.h). Private to the PostgreSQL engine. */
#ifndef GS_NODE_STORE_POSTGRES_NOTES_H
#define GS_NODE_STORE_POSTGRES_NOTES_H

#include "node/store/note_place.h"
#include "node/store/postgres/impl.h"

extern const struct gs_note_methods gs_postgres_notes;

/* Sends one statement for each change, in pipeline mode, and sets `*ret_count` to their number. Returns 0 or
 * GS_ESTORE. */
int gs_pg_send_notes(struct gs_postgres *postgres, const struct gs_note_list *notes, uint32_t *ret_count);
/* Implements gs_note_methods.commit (append.c). */
int gs_postgres_commit(struct gs_store *store, struct gs_slice records, uint32_t count,
                       const struct gs_note_list *notes);

#endif

/* The table `notes` (node/store/note_place.h). Private to the SQLite engine. */
#ifndef GS_NODE_STORE_SQLITE_NOTES_H
#define GS_NODE_STORE_SQLITE_NOTES_H

#include "node/store/note_place.h"

#include <sqlite3.h>

extern const struct gs_note_methods gs_sqlite_notes;

/* Changes the notes in the open transaction. Returns SQLITE_OK or an SQLite error. */
int gs_sqlite_write_notes(sqlite3 *db, const struct gs_note_list *notes);
/* Implements gs_note_methods.commit (append.c). */
int gs_sqlite_commit(struct gs_store *store, struct gs_slice records, uint32_t count, const struct gs_note_list *notes);

#endif

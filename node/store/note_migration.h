/* Brings a store and its folder of notes into agreement, before anything reads the notes.
 *
 * A store without the note GS_NOTE_MIGRATED receives the files of the folder. It is either from a release up to 0.6,
 * which stored all notes in files, or it is new, and the files are the copies that its predecessor left. A file is
 * removed only after that note is committed, so the functions can be repeated after an interruption at any point.
 *
 * The caller must have the store open, which excludes other writers. The functions block. They return 0, GS_ECORRUPT
 * for a damaged note that is required, GS_EIO, or an error of the store, and fill in `problem`. */
#ifndef GS_NODE_STORE_NOTE_MIGRATION_H
#define GS_NODE_STORE_NOTE_MIGRATION_H

#include "node/store/note_place.h"

/* Zero-initialize the struct. */
struct gs_note_report {
    uint32_t moved;     /* files that the store has received */
    uint32_t discarded; /* damaged notes that are disposable */
    bool lacks_files;   /* the store has a log from an earlier release, but the folder is not that release's */
    bool has_leftovers; /* a file could not be removed or updated, which the next call tries again */
};

/* Adds the notes in `directory` that belong in a store, unless the store has GS_NOTE_MIGRATED. It replaces no row, and
 * removes no file. If the log is not empty and no earlier release has used the folder, it does not add
 * GS_NOTE_MIGRATED, so that a later call can still import the right folder. */
int gs_notes_import(struct gs_store *store, const char *directory, struct gs_note_report *report,
                    struct gs_problem *problem);

/* Imports the place's folder, and verifies every row. Then removes the files that the store has made obsolete, and
 * updates the copies. Creates the folder if it is absent, also for an engine without a disk. */
int gs_notes_settle(const struct gs_note_place *place, struct gs_note_report *report, struct gs_problem *problem);

#endif

/* Reads and writes a region's notes in the places that node/model/note_kinds.h assigns to them.
 *
 * A note that affects results is a row of the store's table `notes`, with a checksum. It commits together with the
 * records that rely on it or before them, and it is never committed before an earlier append.
 *
 * The functions block, and belong to the thread that uses the store. Unless stated otherwise, they return 0 or an error
 * of gs_store_methods.append. */
#ifndef GS_NODE_STORE_NOTE_PLACE_H
#define GS_NODE_STORE_NOTE_PLACE_H

#include "node/model/note_kinds.h"
#include "node/store/note_list.h"
#include "node/store/store.h"

/* A row of the table `notes`, which may be damaged. */
struct gs_note_row {
    char name[GS_NOTES_NAME_MAX + 1];
    bool is_intact;         /* the checksum matches */
    struct gs_buffer bytes; /* owned */
};

/* What an engine implements (gs_store_methods.notes). */
struct gs_note_methods {
    /* Like `append`, but also changes `notes` in the same transaction. If `count` is 0, the store need not be intact,
     * and a final error is also returned by the next call. */
    int (*commit)(struct gs_store *store, struct gs_slice records, uint32_t count, const struct gs_note_list *notes);
    /* Fills `row` with the first note whose name is at least `from`, and less than `before` unless that is empty. Names
     * are compared as bytes. Returns GS_ENOTFOUND if there is none, or an error of `replay`. */
    int (*read)(struct gs_store *store, const char *from, const char *before, struct gs_note_row *row);
};

/* Lets an engine fill a row. Returns GS_ECORRUPT for an invalid name. */
int gs_note_row_set(struct gs_note_row *row, struct gs_slice name, struct gs_slice checksum, struct gs_slice bytes);

/* A visit of the rows between two bounds, which are those of gs_note_methods.read. */
struct gs_note_walk {
    const char *from, *before;
    int (*visit)(void *context, const struct gs_note_row *row);
    void *context;
};

/* Lets an engine run a walk with its own `read`. Returns 0, or the first error of `read` or of the visitor. */
int gs_note_walk_run(const struct gs_note_walk *walk,
                     int (*read)(void *source, const char *from, const char *before, struct gs_note_row *row,
                                 struct gs_problem *problem),
                     void *source, struct gs_problem *problem);

/* The pointers are borrowed. */
struct gs_note_place {
    struct gs_store *store;
    const char *directory; /* the folder `notes` */
    bool has_standbys;     /* Any process may continue the region, so files are only read and removed. */
};

/* Changes of notes, sorted by their places. Zero-initialize the struct. */
struct gs_note_changes {
    struct gs_note_list rows, files;
};

/* Adds a change, which removes the note if `bytes` is empty. It does not use the store. Errors: GS_EINVAL. */
int gs_note_changes_add(struct gs_note_changes *changes, const struct gs_note_place *place, const char *name,
                        struct gs_slice bytes);
void gs_note_changes_close(struct gs_note_changes *changes);
/* Appends `count` records, which may be none, together with `rows`. An engine without a disk ignores `rows`. */
int gs_note_rows_commit(struct gs_store *store, struct gs_slice records, uint32_t count,
                        const struct gs_note_list *rows);
/* Writes the changes to `directory`, and removes them from the list. Stops at the first error, which is GS_EIO. */
int gs_note_files_write(const char *directory, struct gs_note_list *files);

/* Stores a note durably, or removes it if `bytes` is empty. A copy in the folder that cannot be written is no error. */
int gs_note_place_put(const struct gs_note_place *place, const char *name, struct gs_slice bytes);

/* Calls `visit` for each row whose name begins with `prefix`, damaged or not. The visitor may change notes. A non-zero
 * result of the visitor ends the walk and is returned. Other errors are described in `problem`, which may be NULL. */
int gs_note_rows_inspect(struct gs_store *store, const char *prefix,
                         int (*visit)(void *context, const struct gs_note_row *row), void *context,
                         struct gs_problem *problem);
/* The same for notes that must be intact. Returns GS_ECORRUPT for a damaged one. */
int gs_note_rows_visit(struct gs_store *store, const char *prefix, gs_notes_fn visit, void *context,
                       struct gs_problem *problem);
/* Appends the note's bytes to `out`. Returns GS_ENOTFOUND if the store lacks the note, and otherwise as above. */
int gs_note_rows_read(struct gs_store *store, const char *name, struct gs_buffer *out, struct gs_problem *problem);
/* The same for the store at `url`, which another process may be writing (gs_store_engine.look_notes). */
int gs_note_look(const char *url, const char *name, struct gs_buffer *out, struct gs_problem *problem);
/* Runs a walk over such a store. */
int gs_note_walk_look(const char *url, const struct gs_note_walk *walk, struct gs_problem *problem);

#endif

/* Shared tables: the files that a single process has in its data directory, stored in the database so that a standby
 * can take over with an empty or outdated directory. They hold the notes (notes.h) and the files of old idempotency
 * keys. An engine supports them if it has `open_shared` (engine.h).
 *
 * A `gs_shared` is one connection, which is made on demand. Its methods block, and any thread may call them. Unless a
 * method says otherwise, it returns 0, GS_ENOMEM, or GS_ESTORE if the database is unavailable or rejects the statement;
 * the call may then be repeated. A change is durable when its method returns 0. `problem` may be NULL. */
#ifndef GS_NODE_STORE_SHARED_H
#define GS_NODE_STORE_SHARED_H

#include "node/store/notes.h"

#include <stdint.h>

struct gs_shared;

/* The name of the note (a metadata file) that lists the aggregates that a process had in memory. It always stays in the
 * data directory, and is not shared with standbys. */
#define GS_NOTE_WARM "warm"
/* The note with the progress of removing erased subjects' data. It stays in the data directory too. */
#define GS_NOTE_SUBJECTS "subjects-removed"

enum { GS_SHARED_FILES_MAX = 1 << 20 };

struct gs_shared_state {
    bool in_use;      /* The region stores its notes (metadata outside the log) in the database instead of in files. */
    bool is_complete; /* All notes (metadata files) have been moved from the data directory into the database. */
    uint64_t expired_ms; /* The files of idempotency keys whose newest key is older than this time have been removed. */
};

/* Receives borrowed bytes. A non-zero result ends the walk, which returns it. It must not use the same `gs_shared`. */
typedef int (*gs_shared_fn)(void *context, struct gs_slice bytes);

struct gs_shared_methods {
    /* Reads the status of the tables that are shared with standbys. It also works if the database lacks these
     * tables. */
    int (*read_state)(struct gs_shared *shared, struct gs_shared_state *ret_state, struct gs_problem *problem);
    /* Marks the shared tables as in use. `is_complete` records that all notes (metadata files) have been moved into
     * them from the data directory; once recorded, it stays true. */
    int (*begin)(struct gs_shared *shared, bool is_complete, struct gs_problem *problem);
    /* Atomically empties all tables that are shared with standbys, and removes the witness (the row that proves the log
     * complete). */
    int (*end)(struct gs_shared *shared, struct gs_problem *problem);

    /* Calls `visit` for each note (a named metadata record) in the database, as gs_notes_visit does for files. The
     * visitor may change notes. */
    int (*visit_notes)(struct gs_shared *shared, gs_notes_fn visit, void *context, struct gs_problem *problem);
    /* Stores a note (a named metadata record), or removes it if `bytes` is empty. An existing note is replaced only if
     * `replace` is set. Returns GS_EINVAL for an invalid name or size. */
    int (*put_note)(struct gs_shared *shared, const char *name, struct gs_slice bytes, bool replace,
                    struct gs_problem *problem);

    /* Visits the names of all complete idempotency files, at most GS_SHARED_FILES_MAX. */
    int (*list_files)(struct gs_shared *shared, gs_shared_fn visit, void *context, struct gs_problem *problem);
    /* Visits the parts of a file in order. GS_ENOTFOUND if the file has been removed. */
    int (*read_file)(struct gs_shared *shared, const char *name, gs_shared_fn visit, void *context,
                     struct gs_problem *problem);
    /* Adds a file, or completes one whose upload was interrupted. A name must always stand for the same bytes. */
    int (*put_file)(struct gs_shared *shared, const char *name, uint64_t newest_ms, struct gs_slice bytes,
                    struct gs_problem *problem);
    /* Removes the files whose newest key is older than `before_ms`. */
    int (*expire_files)(struct gs_shared *shared, uint64_t before_ms, struct gs_problem *problem);

    /* Stores the time of a backup in the row of the lease (last_backup.h). The tables must be in use. */
    int (*record_backup)(struct gs_shared *shared, uint64_t made_ms, struct gs_problem *problem);

    void (*close)(struct gs_shared *shared); /* frees `shared` */
};

/* A connection to the tables that are shared with standbys. Each storage engine embeds it as the first member of its
 * own struct. */
struct gs_shared {
    const struct gs_shared_methods *methods;
};

enum gs_shared_role {
    /* Read and write access. With GS_STANDBY, connecting requires that the process holds the lease. */
    GS_SHARED_WRITER,
    GS_SHARED_OBSERVER /* Access for reading only, which needs no lease. */
};

/* Creates a handle to the tables that are shared with standbys, without connecting. Sets `*ret_shared` to NULL if the
 * engine of `url` has no such tables. Returns 0 or GS_ENOMEM. */
int gs_shared_open(const char *url, enum gs_shared_role role, struct gs_shared **ret_shared);
/* Closes the connection and frees `shared`, which may be NULL. */
void gs_shared_close(struct gs_shared *shared);

/* The directory or database that stores a region's notes (metadata outside the log). Both members are borrowed. */
struct gs_note_place {
    const char *directory;
    struct gs_shared *shared; /* The database that stores the notes, or NULL if they are files in `directory`. */
};

/* Calls `visit` for each note (a named metadata record) in `place`. Returns the results of gs_notes_visit, or
 * GS_ESTORE. */
int gs_note_place_visit(const struct gs_note_place *place, gs_notes_fn visit, void *context,
                        struct gs_problem *problem);
/* Stores a note (a named metadata record) in `place`, or removes it if `bytes` is empty. Returns the results of
 * gs_notes_put, or GS_ESTORE. */
int gs_note_place_put(const struct gs_note_place *place, const char *name, struct gs_slice bytes);
/* Removes all notes (named metadata records) from `place`, except the two local ones. */
int gs_note_place_clear(const struct gs_note_place *place, struct gs_problem *problem);

/* Copies the notes (metadata files) in `directory` to the database, except the local ones and notes that the database
 * already has. `*ret_count` is the number of notes found. The files are not deleted. */
int gs_shared_add_notes(struct gs_shared *shared, const char *directory, uint32_t *ret_count,
                        struct gs_problem *problem);

#endif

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

/* This note lists the aggregates that were in the memory of one process. It always stays in the data directory. */
#define GS_NOTE_WARM "warm"

enum { GS_SHARED_FILES_MAX = 1 << 20 };

struct gs_shared_state {
    bool in_use;         /* the tables hold the region's notes */
    bool is_complete;    /* the notes of the region's data directory have been moved into them */
    uint64_t expired_ms; /* idempotency files whose newest key is older have been removed */
};

/* Receives borrowed bytes. A non-zero result ends the walk, which returns it. It must not use the same `gs_shared`. */
typedef int (*gs_shared_fn)(void *context, struct gs_slice bytes);

struct gs_shared_methods {
    /* Also works on a database whose schema has no shared tables. */
    int (*read_state)(struct gs_shared *shared, struct gs_shared_state *ret_state, struct gs_problem *problem);
    /* Puts the tables in use. `is_complete` never goes back to false. */
    int (*begin)(struct gs_shared *shared, bool is_complete, struct gs_problem *problem);
    /* Empties all shared tables and removes the witness, atomically. */
    int (*end)(struct gs_shared *shared, struct gs_problem *problem);

    /* As gs_notes_visit. The visitor may change notes. */
    int (*visit_notes)(struct gs_shared *shared, gs_notes_fn visit, void *context, struct gs_problem *problem);
    /* Empty `bytes` remove the note. An existing note is replaced only if `replace` is set. GS_EINVAL (name, size). */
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

/* Engines embed this as their first member. */
struct gs_shared {
    const struct gs_shared_methods *methods;
};

enum gs_shared_role {
    GS_SHARED_WRITER,  /* with GS_STANDBY, it can connect only while the process holds the lease */
    GS_SHARED_OBSERVER /* it needs no lease, and must only read */
};

/* Sets `*ret_shared` to NULL if the engine of `url` has no shared tables. Does not connect. 0 or GS_ENOMEM. */
int gs_shared_open(const char *url, enum gs_shared_role role, struct gs_shared **ret_shared);
/* NULL is allowed. */
void gs_shared_close(struct gs_shared *shared);

/* Where a region's notes are. Both members are borrowed. */
struct gs_note_place {
    const char *directory;
    struct gs_shared *shared; /* NULL: the notes are files in `directory` */
};

/* Like gs_notes_visit, but may also return GS_ESTORE. */
int gs_note_place_visit(const struct gs_note_place *place, gs_notes_fn visit, void *context,
                        struct gs_problem *problem);
/* Like gs_notes_put, but may also return GS_ESTORE. Empty `bytes` remove the note. */
int gs_note_place_put(const struct gs_note_place *place, const char *name, struct gs_slice bytes);
/* Removes all notes except GS_NOTE_WARM. */
int gs_note_place_clear(const struct gs_note_place *place, struct gs_problem *problem);

/* Adds the notes in `directory` that the tables lack, except GS_NOTE_WARM. `*ret_count` is the number of notes found.
 * The files stay. */
int gs_shared_add_notes(struct gs_shared *shared, const char *directory, uint32_t *ret_count,
                        struct gs_problem *problem);

#endif

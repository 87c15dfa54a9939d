/* Shared tables: what another machine needs from a database server besides the log and the notes (note_place.h), to
 * continue a region with an empty or outdated directory. They hold the files of old idempotency keys, and say whether
 * the region has standbys. An engine supports them if it has `open_shared` (engine.h).
 *
 * A `gs_shared` is one connection, which is made on demand. Its methods block, and any thread may call them. Unless a
 * method says otherwise, it returns 0 or GS_ESTORE if the database is unavailable or rejects the statement; the call
 * may then be repeated. A change is durable when its method returns 0. `problem` may be NULL. */
#ifndef GS_NODE_STORE_SHARED_H
#define GS_NODE_STORE_SHARED_H

#include "node/store/notes.h"

#include <stdint.h>

struct gs_shared;

enum { GS_SHARED_FILES_MAX = 1 << 20, GS_SHARED_NAME_SIZE = 40 };

struct gs_shared_state {
    bool has_files;      /* The database has the table of idempotency files, which old releases lack. */
    bool in_use;         /* The region runs with standbys. */
    uint64_t expired_ms; /* The files of idempotency keys whose newest key is older than this time have been removed. */
};

struct gs_shared_methods {
    /* Reads the status of the tables that are shared with standbys. It also works if the database lacks these
     * tables. */
    int (*read_state)(struct gs_shared *shared, struct gs_shared_state *ret_state, struct gs_problem *problem);
    /* Records that the region runs with standbys. */
    int (*begin)(struct gs_shared *shared, struct gs_problem *problem);
    /* Atomically removes that record and the witness (the row that proves the log complete). */
    int (*end)(struct gs_shared *shared, struct gs_problem *problem);

    /* Stores a note on which no record relies, from a thread that does not have the store. */
    int (*put_note)(struct gs_shared *shared, const char *name, struct gs_slice bytes, struct gs_problem *problem);

    /* Fills `names` with those of all idempotency files whose upload has ended, at most GS_SHARED_FILES_MAX. They are
     * in descending order, and each is a string that is padded to GS_SHARED_NAME_SIZE bytes. */
    int (*list_files)(struct gs_shared *shared, struct gs_buffer *names, struct gs_problem *problem);
    /* Appends a file to `out`. GS_ENOTFOUND if the file has been removed. */
    int (*read_file)(struct gs_shared *shared, const char *name, struct gs_buffer *out, struct gs_problem *problem);
    /* Adds a file, or completes one whose upload was interrupted. A name must always stand for the same bytes. */
    int (*put_file)(struct gs_shared *shared, const char *name, uint64_t newest_ms, struct gs_slice bytes,
                    struct gs_problem *problem);
    /* Like `put_file`, but also overwrites the parts that differ, and sends no others. Empty `bytes` remove the file.
     */
    int (*replace_file)(struct gs_shared *shared, const char *name, uint64_t newest_ms, struct gs_slice bytes,
                        struct gs_problem *problem);
    /* Removes the files whose newest key is older than `before_ms`. */
    int (*expire_files)(struct gs_shared *shared, uint64_t before_ms, struct gs_problem *problem);

    /* Stores the time of a backup in the row of the lease (last_backup.h). The region must have standbys. */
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
 * engine of `url` has no such tables. */
void gs_shared_open(const char *url, enum gs_shared_role role, struct gs_shared **ret_shared);
/* Closes the connection and frees `shared`, which may be NULL. */
void gs_shared_close(struct gs_shared *shared);
/* True if the result of `list_files` has the name. */
bool gs_shared_lists(const struct gs_buffer *names, const char *name);

#endif

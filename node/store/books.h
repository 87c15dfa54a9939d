/* Reporting tables: data that a node writes next to its log, if the engine supports it (`open_books` in engine.h).
 * They hold the sync jobs, which the node reads back at startup, and the conflicts and peers, for SQL queries.
 *
 * Rows are queued without blocking. A dedicated thread writes them over its own connection, so neither commits nor
 * requests wait for it. While the database is unavailable, a bounded number of rows stay queued, and a newer row
 * replaces an older row of the same name. */
#ifndef GS_NODE_STORE_BOOKS_H
#define GS_NODE_STORE_BOOKS_H

#include "node/store/notes.h"

#include <stdint.h>

struct gs_books;

enum gs_book {
    GS_BOOK_JOBS,      /* A sync job, encoded as its start time in milliseconds, a newline, and its JSON. */
    GS_BOOK_CONFLICTS, /* Entries of the conflict ledger, as encoded by gs_core_write_conflicts. */
    /* The number of the conflict ledger's last entry. Stored conflicts with higher numbers belong to another
     * incarnation. */
    GS_BOOK_NO_CONFLICTS,
    GS_BOOK_PEERS, /* The status of the peers, as encoded by gs_core_write_peers. */
    GS_BOOKS
};

enum {
    GS_BOOKS_WAITING_MAX = 1024, /* The limit on queued rows or row lists. The oldest are dropped. */
    GS_BOOKS_CONFLICTS_KEPT = 1000000
};

struct gs_books_methods {
    /* Queues a row for the reporting table `book`, and takes ownership of the buffer. It replaces a row with the same
     * `name` that is still queued for that table. For GS_BOOK_JOBS, an empty buffer deletes the job. */
    void (*put)(struct gs_books *books, enum gs_book book, const char *name, struct gs_buffer *bytes);
    /* The number of rows that are queued or being written. */
    uint32_t (*waiting)(struct gs_books *books);
    /* Calls `visit` for each sync job, including jobs that are not yet written to the database. The call blocks.
     * Returns 0, the visitor's result, GS_ESTORE, or GS_EBUSY if another program has locked the jobs. While such a lock
     * keeps rows from being written, the visit omits those. */
    int (*visit_jobs)(struct gs_books *books, gs_notes_fn visit, void *context, struct gs_problem *problem);
    /* Writes the queued rows, unless the database is unavailable, and frees `books`. */
    void (*close)(struct gs_books *books);
};

/* A handle to the SQL reporting tables. Each storage engine embeds it as the first member of its own struct. */
struct gs_books {
    const struct gs_books_methods *methods;
};

#endif

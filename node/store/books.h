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
    GS_BOOK_JOBS,         /* a note as the core writes it: the start's milliseconds, a newline, the job's JSON */
    GS_BOOK_CONFLICTS,    /* The output of gs_core_write_conflicts. */
    GS_BOOK_NO_CONFLICTS, /* The ledger's last entry number. Later rows belong to another incarnation. */
    GS_BOOK_PEERS,        /* The output of gs_core_write_peers. */
    GS_BOOKS
};

enum {
    GS_BOOKS_WAITING_MAX = 1024, /* The limit on queued rows or row lists. The oldest are dropped. */
    GS_BOOKS_CONFLICTS_KEPT = 1000000
};

struct gs_books_methods {
    /* Takes ownership of the buffer, and replaces a queued row with the same `name` in the same book. An empty buffer
     * removes a job. */
    void (*put)(struct gs_books *books, enum gs_book book, const char *name, struct gs_buffer *bytes);
    /* The number of rows that are queued or being written. */
    uint32_t (*waiting)(struct gs_books *books);
    /* Visits all jobs, including queued ones. Blocks. 0, the visitor's result, GS_ESTORE, GS_ENOMEM. */
    int (*visit_jobs)(struct gs_books *books, gs_notes_fn visit, void *context, struct gs_problem *problem);
    /* Writes the queued rows, unless the database is unavailable, and frees `books`. */
    void (*close)(struct gs_books *books);
};

/* Engines embed this as their first member. */
struct gs_books {
    const struct gs_books_methods *methods;
};

#endif

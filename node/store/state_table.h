/* The table of current states for SQL queries. An engine supports it if it has `open_state_table` (engine.h).
 *
 * A `gs_state_table` is a connection of its own, which is made on demand, so no commit waits for a lock on the table.
 * One thread at a time may use it. Its methods block, and can be repeated. They return 0, GS_EIO if the server has
 * rejected the statement, or GS_ESTORE if the connection is lost, possibly with earlier writes. */
#ifndef GS_NODE_STORE_STATE_TABLE_H
#define GS_NODE_STORE_STATE_TABLE_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

enum { GS_STATE_PAGE_ROWS = 1024 };

struct gs_state_page {
    uint32_t count;
    struct gs_state_row {
        struct gs_slice name; /* "type/id" */
        uint64_t stamp, version;
        struct gs_slice updated_at; /* RFC 3339 */
        struct gs_slice state;      /* JSON; empty: the aggregate must have no row */
    } rows[GS_STATE_PAGE_ROWS];
    struct gs_arena arena; /* for the names */
};

struct gs_state_table {
    /* Replaces the page's rows with the names and stamps that follow `after` in the table's own order. A row
     * whose state is NULL has an even stamp other than 0, and so never that of an aggregate. */
    int (*list)(struct gs_state_table *table, struct gs_slice after, struct gs_state_page *page);
    /* Replaces the page's rows with those of its names that the table lacks, each with the stamp 0. */
    int (*find_missing)(struct gs_state_table *table, struct gs_state_page *page);
    /* Durably stores or deletes the rows, whose names must differ. If the server rejects the value of a page's only
     * row, that row gets the state NULL, and the result is GS_EINVAL. */
    int (*write)(struct gs_state_table *table, const struct gs_state_page *page);
    void (*close)(struct gs_state_table *table); /* frees `table` */
    const char *reason;                          /* of the last failure, without players' data */
};

#endif

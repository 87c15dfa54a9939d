/* Restores a dump in the order of pg_restore's sections, but postpones a studio's additions to the schema.
 *
 * pg_restore lists the dump's entries, writes the SQL of those that a list selects, and copies the rows. The SQL runs
 * on a libpq connection, because pg_restore does not report an error's SQLSTATE. That code tells a missing object,
 * which only an addition can need, from a failure such as a full disk.
 *
 * Tables and sequences must be restored whole. The node's views and triggers, all indexes, and the types and functions
 * that a column may need are created with the rows. Everything else, and whatever has lacked an object, follows when
 * the restore has written its last row.
 *
 * The functions block, use connections of their own, and borrow their arguments. */
#ifndef GS_NODE_STORE_POSTGRES_DUMP_RESTORE_H
#define GS_NODE_STORE_POSTGRES_DUMP_RESTORE_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <limits.h>

/* Zero-initialize. */
struct gs_pg_dump_restore {
    char path[PATH_MAX], program[PATH_MAX]; /* the dump, and its pg_restore */
    struct gs_pg_entry *entries;            /* in an order that respects their dependencies */
    uint32_t count, capacity;
    struct gs_buffer warnings; /* see gs_restore_warn */
    struct gs_problem problem; /* why a function has failed */
};

/* Creates the tables of the dump at `path` in the existing schema, with their rows and indexes. `server` is the major
 * version at `url`. After an error, some tables exist. Has the errors of gs_postgres_dump, and also returns GS_EINVAL
 * if a table needs an object that the database lacks. */
int gs_pg_dump_restore_begin(struct gs_pg_dump_restore *restore, const char *url, int server, const char *path);
/* Creates the additions, and adds a warning for each that fails. GS_ESTORE, GS_EIO, GS_EINVAL. */
int gs_pg_dump_restore_additions(struct gs_pg_dump_restore *restore, const char *url);
void gs_pg_dump_restore_close(struct gs_pg_dump_restore *restore);

/* gs_restore_methods.predict. */
int gs_pg_dump_restore_predict(const char *path, struct gs_buffer *warnings, struct gs_problem *problem);

#endif

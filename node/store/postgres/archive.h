/* Reads the header and the table of contents of an archive in pg_dump's custom format. pg_restore prints the same
 * facts, but only if a suitable version is installed, and in a script whose statements cannot be told apart safely. */
#ifndef GS_NODE_STORE_POSTGRES_ARCHIVE_H
#define GS_NODE_STORE_POSTGRES_ARCHIVE_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

/* The definition of an object. No text is NULL. */
struct gs_pg_entry {
    const char *kind; /* such as "TABLE" or "FK CONSTRAINT" */
    const char *name; /* for a part of a table, the table's name comes first; a function has its parameters */
    const char *sql;
    const char *schema, *tablespace, *access_method;
    bool follows_data;
    bool is_restored; /* for the caller's use */
};

struct gs_pg_archive {
    int server;                  /* the major version that was dumped */
    int writer;                  /* of pg_dump */
    int oldest_reader;           /* of pg_restore */
    struct gs_pg_entry *entries; /* in an order that respects their dependencies */
    uint32_t count;              /* 0 if the format is newer than that of PostgreSQL 18 */
    struct gs_arena arena;
};

/* Fills in a zeroed archive, which must be closed also after an error. GS_EIO, GS_EINVAL (no archive, or too large). */
int gs_pg_archive_read(const char *path, struct gs_pg_archive *archive, struct gs_problem *problem);
void gs_pg_archive_close(struct gs_pg_archive *archive);

#endif

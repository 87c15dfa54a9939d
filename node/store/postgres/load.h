/* Loads a dump so that the node's own objects never depend on a studio's additions to the schema.
 *
 * No list names the node's objects. Two rules tell them apart:
 * - An object that a script in sql/ creates by name is the node's, and its failure fails the restore.
 * - Any table, partition, sequence or index may be the node's, so all of them are created with the data. The node's
 *   need nothing outside the schema, so one that fails for lack of another object is an addition.
 * Types and functions are tried early too, because a column may need them. Everything else, and whatever has failed,
 * follows when the restore has written its last row.
 *
 * The functions block, use connections of their own, and borrow their arguments. */
#ifndef GS_NODE_STORE_POSTGRES_LOAD_H
#define GS_NODE_STORE_POSTGRES_LOAD_H

#include "node/store/postgres/archive.h"

/* Zero-initialize. */
struct gs_pg_load {
    struct gs_pg_archive archive;
    struct gs_buffer warnings; /* see gs_restore_warn */
    /* The caller's choice: no addition's code runs on the rows, and columns that need it are loaded in a simpler form.
     */
    bool is_bare;
    bool could_be_bare; /* the rows have failed to load, perhaps because of such code */
};

/* Creates the tables of the dump at `path` in the existing schema, with their rows and indexes. After an error, some of
 * them exist. Has the errors of gs_postgres_dump. */
int gs_pg_load_begin(struct gs_pg_load *load, const char *url, const char *path, struct gs_problem *problem);
/* Creates the additions, and adds a warning for each that fails. GS_ESTORE, GS_EIO, GS_ENOMEM. */
int gs_pg_load_additions(struct gs_pg_load *load, const char *url, struct gs_problem *problem);
void gs_pg_load_close(struct gs_pg_load *load);

/* gs_restore_methods.predict. */
int gs_pg_load_predict(const char *path, struct gs_buffer *warnings, struct gs_problem *problem);

#endif

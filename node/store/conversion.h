/* The methods with which an engine loads the backup of another engine (node/backup/convert.h has the order).
 *
 * Between `begin` and `finish`, the database is marked as unfinished. The mark survives a crash, and every other way of
 * opening the store fails while it exists. All methods block, and fill in `problem` on failure. */
#ifndef GS_NODE_STORE_CONVERSION_H
#define GS_NODE_STORE_CONVERSION_H

#include "node/store/store.h"

/* Receives the progress of a copy. Each stage begins with `done` 0. The texts are static. */
struct gs_copy_progress {
    void (*report)(void *context, const char *stage, const char *unit, uint64_t done, uint64_t total);
    void *context;
};

struct gs_conversion_methods {
    const char *source; /* the name of the engine whose backups can be converted */

    /* Opens an empty, unfinished store, and discards the data of an earlier unfinished one. GS_EBUSY if the database
     * has any other store, and the errors of gs_store_open. */
    int (*begin)(const char *location, struct gs_store **ret_store, struct gs_problem *problem);
    /* Copies everything from the source's database `file` except the history index and the records after the base,
     * which the caller then appends. The file may be of any release, and is only read. GS_ECORRUPT, GS_EVERSION,
     * GS_EINVAL, GS_ESTORE, GS_EIO, GS_ENOMEM. */
    int (*copy_tables)(struct gs_store *store, const char *file, const struct gs_copy_progress *progress,
                       struct gs_problem *problem);
    /* Removes the mark durably. GS_ESTORE, GS_EIO. */
    int (*finish)(struct gs_store *store, struct gs_problem *problem);
};

#endif

/* The method with which an engine loads the backup of another engine (node/backup/convert.h has the order). It blocks,
 * and fills in `problem` on failure. */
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

    /* Copies everything from the source's database `file` except the history index and the records after the base,
     * which the caller then appends. The file may be of any release, and is only read. GS_ECORRUPT, GS_EVERSION,
     * GS_EINVAL, GS_ESTORE, GS_EIO. */
    int (*copy_tables)(struct gs_store *store, const char *file, const struct gs_copy_progress *progress,
                       struct gs_problem *problem);
};

#endif

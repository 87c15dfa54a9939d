/* Moves a region's notes and old idempotency keys between the data directory and the shared tables of the database
 * (node/store/shared.h), as GS_STANDBY requires. The caller must have the store open, which excludes other writers.
 *
 * Both functions block, and can be repeated after an interruption at any point. They return 0, GS_ESTORE, GS_EIO,
 * GS_ETOOBIG or GS_ENOMEM, and fill in `problem`. */
#ifndef GS_NODE_RUNTIME_RECOVERY_SHARED_FILES_H
#define GS_NODE_RUNTIME_RECOVERY_SHARED_FILES_H

#include "node/runtime/idempotency/old_requests.h"
#include "node/store/shared.h"

struct gs_shared_files {
    struct gs_shared *shared;
    const char *notes_directory;
    struct gs_old_requests *requests;
};

/* With GS_STANDBY. The first directory that has notes moves them into the database. After that, the notes of any
 * directory are outdated copies, and are removed. The database's idempotency files are downloaded. */
int gs_shared_files_enter(const struct gs_shared_files *files, bool log_is_empty, struct gs_problem *problem);

/* Without GS_STANDBY, if the tables are in use: moves their contents into the directory. Unless `may_continue` is set,
 * the note of the current incarnation is dropped, so that the node begins a new one. */
int gs_shared_files_leave(const struct gs_shared_files *files, bool may_continue, struct gs_problem *problem);

#endif

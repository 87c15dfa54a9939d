/* Moves a region's metadata files ("notes") and old idempotency keys between the data directory and the shared tables
 * of the database (node/store/shared.h), as GS_STANDBY requires. The caller must have the store open, which excludes
 * other writers.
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

/* Prepares the data directory of a process that runs with GS_STANDBY. If the database does not have the region's
 * metadata files yet, moves the local ones into it. Otherwise the local ones are outdated, and are removed. Then
 * downloads the database's idempotency files. */
int gs_shared_files_enter(const struct gs_shared_files *files, bool log_is_empty, struct gs_problem *problem);

/* Moves the metadata files and idempotency files from the database back into the data directory. Call it if GS_STANDBY
 * is off but the database still has these files. Unless `may_continue` is set, the file that records the current
 * incarnation is dropped, so that the node begins a new incarnation. */
int gs_shared_files_leave(const struct gs_shared_files *files, bool may_continue, struct gs_problem *problem);

#endif

/* Copies the files of old idempotency keys (old_requests.h) between a folder and the shared tables of the database.
 *
 * A file never changes and has a unique name, and the core validates each key that is found in a file against the log.
 * The union of the files on both sides is therefore correct, whatever the age of the folder. The files of another log
 * are set aside before an upload (foreign_requests.h).
 *
 * The functions block. They return 0, GS_ESTORE or GS_EIO, and fill in `problem`, which may be NULL. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_COPIES_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_REQUEST_COPIES_H

#include "node/runtime/idempotency/old_requests.h"
#include "node/store/shared.h"

/* Downloads up to `files_max` idempotency files that `requests` lacks, and removes the local files that have expired in
 * the database. Sets `*ret_more` if more files remain to be downloaded. A file whose copy is damaged becomes
 * unreadable, and one that the database lacks is marked for the next upload. */
int gs_request_copies_fetch(struct gs_old_requests *requests, struct gs_shared *shared, uint32_t files_max,
                            bool *ret_more, struct gs_problem *problem);

/* Uploads the files that are marked GS_RUN_UNCOPIED, unless they are unreadable. Also deletes the database's copies of
 * files that have expired locally. */
int gs_request_copies_push(struct gs_old_requests *requests, struct gs_shared *shared, struct gs_problem *problem);

/* Replaces a file with the database's copy. It can also return GS_ENOTFOUND, or GS_ECORRUPT for a damaged copy. */
int gs_request_copies_download(struct gs_old_requests *requests, struct gs_shared *shared,
                               const struct gs_run_name *name, struct gs_problem *problem);

#endif

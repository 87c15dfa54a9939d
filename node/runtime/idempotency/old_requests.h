/* Requests that the core holds in memory no more and whose keys still count. They are in files (request_run.h), a run
 * of them in each; request threads look their keys up and bring what they find with the write (gs_command.recalled).
 *
 * A file that is lost or damaged is done without: a very late retry of one of its requests counts again. */
#ifndef GS_NODE_SERVE_OLD_REQUESTS_H
#define GS_NODE_SERVE_OLD_REQUESTS_H

#include "node/model/command.h"

struct gs_old_requests;

/* Knows what an earlier process has left in the folder, which need not exist. A run is removed when another one comes
 * that has a request which is `keep_ms` younger than all of it: by the times of the requests, not by this machine's.
 * A time after the removal time (node/store/removal_clock.h) counts as that.
 * `path` is copied. NULL when out of memory. */
struct gs_old_requests *gs_old_requests_open(const char *path, uint64_t keep_ms);
/* Nobody may use it any more; the files stay. NULL is allowed. */
void gs_old_requests_close(struct gs_old_requests *requests);

/* Writes a run of entries and makes it known. Blocks. After an error (GS_ENOMEM, GS_EIO,
 * GS_ECORRUPT) nothing of the run is known. */
int gs_old_requests_add(struct gs_old_requests *requests, struct gs_slice entries);

/* False if no key of the WRITE can be in a file. It reads no file. Any thread. */
bool gs_old_requests_may_hold(struct gs_old_requests *requests, const struct gs_command *command);
/* Fills in `recalled` of a WRITE, if any of its keys is known. Any thread. When out of memory they stay unknown. */
void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command);

#endif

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

/* The functions for copies of the files (request_copies.h). They block, and any thread may call them. */
enum { GS_OLD_REQUESTS_NAME_SIZE = 40 }; /* of a file's name, including the terminator */
typedef int (*gs_old_requests_sink)(void *file, struct gs_slice bytes);
typedef int (*gs_old_requests_source)(void *context, const char *name, gs_old_requests_sink write, void *file);
typedef int (*gs_old_requests_visitor)(void *context, const char *name, uint64_t newest_ms, struct gs_slice bytes);

bool gs_old_requests_has(struct gs_old_requests *requests, const char *name);
/* Adds a file, unless it exists; `source` supplies its bytes. 0, the source's error, GS_EIO, or GS_ECORRUPT if the name
 * or the bytes are invalid. */
int gs_old_requests_import(struct gs_old_requests *requests, const char *name, gs_old_requests_source source,
                           void *context);
/* Visits all files, until `visit` returns an error. Files whose newest key is older than `*ret_expired_ms` have been
 * removed. */
int gs_old_requests_visit(struct gs_old_requests *requests, gs_old_requests_visitor visit, void *context,
                          uint64_t *ret_expired_ms);
/* Removes the files whose newest key is older than `before_ms`. */
void gs_old_requests_expire(struct gs_old_requests *requests, uint64_t before_ms);

/* False if no key of the WRITE can be in a file. It reads no file. Any thread. */
bool gs_old_requests_may_hold(struct gs_old_requests *requests, const struct gs_command *command);
/* Fills in `recalled` of a WRITE, if any of its keys is known. Any thread. When out of memory they stay unknown. */
void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command);

#endif

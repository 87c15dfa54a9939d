/* Stores idempotency keys that are still valid but that the core has evicted from memory. Request threads look up a
 * write's keys in these files (request_run.h), and pass the results to the core in gs_command.recalled.
 *
 * A lost or damaged file is ignored, so a very late retry of one of its requests is applied again. */
#ifndef GS_NODE_SERVE_OLD_REQUESTS_H
#define GS_NODE_SERVE_OLD_REQUESTS_H

#include "node/model/command.h"

struct gs_old_requests;

/* Opens the files that an earlier process has left in the folder, which need not exist. A file is removed when a new
 * file has a request that is `keep_ms` newer than all of its own. This uses the requests' timestamps, capped at the
 * removal time (node/store/removal_clock.h), and not this machine's clock. `path` is copied. Returns NULL when out of
 * memory. */
struct gs_old_requests *gs_old_requests_open(const char *path, uint64_t keep_ms);
/* No other thread may still use `requests`. The files remain. NULL is allowed. */
void gs_old_requests_close(struct gs_old_requests *requests);

/* Writes the entries to a new file and makes them searchable. Blocks. After GS_ENOMEM, GS_EIO or GS_ECORRUPT, none of
 * them is searchable. */
int gs_old_requests_add(struct gs_old_requests *requests, struct gs_slice entries);

/* The functions for copies of the files (request_copies.h). They block, and any thread may call them. */
enum { GS_OLD_REQUESTS_NAME_SIZE = 40 }; /* the size of a file's name, including the terminator */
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

/* Returns false if no key of the WRITE can be in a file. It reads no file. Any thread may call this function. */
bool gs_old_requests_may_hold(struct gs_old_requests *requests, const struct gs_command *command);
/* Fills in `recalled` of a WRITE, if any of its keys is known. Any thread may call this function. When out of memory
 * they stay unknown. */
void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command);

#endif

/* Stores idempotency keys that are still valid but that the core has evicted from memory. Request threads look up a
 * write's keys in these files (request_run.h), and pass the results to the core in gs_command.recalled.
 *
 * A lost or damaged file is ignored, so a very late retry of one of its requests is applied again. */
#ifndef GS_NODE_SERVE_OLD_REQUESTS_H
#define GS_NODE_SERVE_OLD_REQUESTS_H

#include "node/model/command.h"

struct gs_old_requests;

/* Opens the files of old idempotency keys in the folder `path`, which need not exist. `path` is copied. Returns NULL
 * when out of memory.
 *
 * A file expires when a new file contains a request that is `keep_ms` newer than all requests in the old one. Expiry
 * thus uses the requests' timestamps and not this machine's clock. The timestamps are capped by gs_removal_clock_cap
 * (node/store/removal_clock.h). */
struct gs_old_requests *gs_old_requests_open(const char *path, uint64_t keep_ms);
/* No other thread may still use `requests`. The files remain. NULL is allowed. */
void gs_old_requests_close(struct gs_old_requests *requests);

/* Writes the entries to a new file and makes them searchable. Blocks. After GS_ENOMEM, GS_EIO or GS_ECORRUPT, none of
 * them is searchable. */
int gs_old_requests_add(struct gs_old_requests *requests, struct gs_slice entries);

/* The following functions serve to copy idempotency files to and from the database (request_copies.h). They block, and
 * any thread may call them. */
enum { GS_OLD_REQUESTS_NAME_SIZE = 40 }; /* the size of a file's name, including the terminator */
typedef int (*gs_old_requests_sink)(void *file, struct gs_slice bytes);
typedef int (*gs_old_requests_source)(void *context, const char *name, gs_old_requests_sink write, void *file);
typedef int (*gs_old_requests_visitor)(void *context, const char *name, uint64_t newest_ms, struct gs_slice bytes);

bool gs_old_requests_has(struct gs_old_requests *requests, const char *name);
/* Adds the idempotency file `name` with the bytes that `source` supplies, unless it exists. Returns 0, the source's
 * error, GS_EIO, or GS_ECORRUPT if the name or the bytes are invalid. */
int gs_old_requests_import(struct gs_old_requests *requests, const char *name, gs_old_requests_source source,
                           void *context);
/* Calls `visit` for each idempotency file, and stops at the first error. Sets `*ret_expired_ms` to the expiry
 * threshold: files that had only older keys have been removed. */
int gs_old_requests_visit(struct gs_old_requests *requests, gs_old_requests_visitor visit, void *context,
                          uint64_t *ret_expired_ms);
/* Removes the files whose newest key is older than `before_ms`. */
void gs_old_requests_expire(struct gs_old_requests *requests, uint64_t before_ms);

/* Returns false if the files certainly contain none of the write command's idempotency keys. It does not access the
 * disk. Any thread may call this function. */
bool gs_old_requests_may_hold(struct gs_old_requests *requests, const struct gs_command *command);
/* Looks up the write command's idempotency keys in the files, and stores the entries found in the command's `recalled`.
 * If memory runs out, keys count as not found. Any thread may call this function. */
void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command);

#endif

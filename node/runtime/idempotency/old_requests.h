/* Stores idempotency keys that are still valid but that the core has evicted from memory. Request threads look up a
 * write's keys in these files (request_run.h) through their indexes (key_indexes.h), and pass the results to the core
 * in gs_write_request.recalled. A file takes 48 bytes of memory, and its keys take none.
 *
 * A lost or damaged file is ignored, so a very late retry of one of its requests is applied again. */
#ifndef GS_NODE_SERVE_OLD_REQUESTS_H
#define GS_NODE_SERVE_OLD_REQUESTS_H

#include "node/core/state/idempotency.h"
#include "node/runtime/idempotency/request_run.h"

struct gs_old_requests;

/* Opens the files of old idempotency keys in the folder `path`, which need not exist. `path` is copied. Their
 * indexes are in the folder `path`.index; missing ones are built first. Returns NULL when out of memory.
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
/* Returns the core's access to the files, which is valid until they are closed. */
const struct gs_key_files *gs_old_requests_files(const struct gs_old_requests *requests);
/* As gs_key_indexes_settle. */
uint32_t gs_old_requests_settle(struct gs_old_requests *requests);

/* The following functions serve to copy idempotency files to and from the database (request_copies.h). They block, and
 * any thread may call them. */
typedef int (*gs_old_requests_sink)(void *file, struct gs_slice bytes);
typedef int (*gs_old_requests_source)(void *context, const char *name, gs_old_requests_sink write, void *file);
typedef int (*gs_old_requests_visitor)(void *context, const char *folder, const struct gs_run_name *name);

bool gs_old_requests_has(struct gs_old_requests *requests, const char *text);
/* Adds the idempotency file named `text` with the bytes that `source` supplies, unless it exists. Returns 0, the
 * source's error, GS_EIO, or GS_ECORRUPT if the name or the bytes are invalid. */
int gs_old_requests_import(struct gs_old_requests *requests, const char *text, gs_old_requests_source source,
                           void *context);
/* Calls `visit` for each idempotency file, and stops at the first error. Sets `*ret_expired_ms` to the expiry
 * threshold: files that had only older keys have been removed. */
int gs_old_requests_visit(struct gs_old_requests *requests, gs_old_requests_visitor visit, void *context,
                          uint64_t *ret_expired_ms);
/* Removes the files whose newest key is older than `before_ms`. */
void gs_old_requests_expire(struct gs_old_requests *requests, uint64_t before_ms);

/* Returns false if the files certainly contain none of the write command's idempotency keys. It does not wait for the
 * disk. This function and the next set the command's `recalled_mono_ms`, and any thread may call them. */
bool gs_old_requests_may_hold(struct gs_old_requests *requests, struct gs_command *command);
/* Looks up the write command's idempotency keys in the files, and stores the entries found in the command's `recalled`.
 * After an error, the lookup is left to the core. */
void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command);

#endif

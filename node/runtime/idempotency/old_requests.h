/* Stores idempotency keys that are still valid but that the core has evicted from memory. Request threads look up a
 * write's keys in these files (request_run.h) through their indexes (key_indexes.h), and pass the results to the core
 * in gs_write_request.recalled. A file takes 56 bytes of memory, and its keys take none.
 *
 * A file that is missing, unreadable or damaged stays in the set, and the lookup of a key that it may have fails. The
 * functions block unless they say otherwise, and any thread may call them. */
#ifndef GS_NODE_SERVE_OLD_REQUESTS_H
#define GS_NODE_SERVE_OLD_REQUESTS_H

#include "node/core/state/idempotency.h"
#include "node/runtime/idempotency/request_run.h"

struct gs_old_requests;

/* Opens the files of old idempotency keys in the folder `path`, which need not exist. `path` is copied. Their indexes
 * are in the folder `path`.index; missing ones are built first. With `accepts_loss`, keys that cannot be read count as
 * unused. Returns NULL if a thread cannot start.
 *
 * A file expires when a new file contains a request that is `keep_ms` newer than all requests in the old one. Expiry
 * thus uses the requests' timestamps and not this machine's clock. The timestamps are capped by gs_removal_clock_cap
 * (node/store/removal_clock.h). */
struct gs_old_requests *gs_old_requests_open(const char *path, uint64_t keep_ms, bool accepts_loss);
/* No other thread may still use `requests`. The files remain. NULL is allowed. */
void gs_old_requests_close(struct gs_old_requests *requests);

/* Writes the entries to a new file and makes them searchable. Blocks. After GS_EIO or GS_ECORRUPT, none of them is
 * searchable. */
int gs_old_requests_add(struct gs_old_requests *requests, struct gs_slice entries);
/* Returns the core's access to the files, which is valid until they are closed. */
const struct gs_key_files *gs_old_requests_files(const struct gs_old_requests *requests);
const char *gs_old_requests_path(const struct gs_old_requests *requests);
/* As gs_key_indexes_settle. */
uint32_t gs_old_requests_settle(struct gs_old_requests *requests);

/* Advances `*name` to the next file that has all of `flags` (enum gs_run_flag). Returns false if there is none. A walk
 * begins with a zeroed name. This function and the next five do not wait for the disk. */
bool gs_old_requests_next(struct gs_old_requests *requests, unsigned flags, struct gs_run_name *name);
/* Sets or clears GS_RUN_UNCOPIED. Returns false if the set lacks the file. */
bool gs_old_requests_set_copied(struct gs_old_requests *requests, const struct gs_run_name *name, bool is_copied);
/* Sets or clears GS_RUN_SUPERSEDED for all present files. */
void gs_old_requests_set_superseded(struct gs_old_requests *requests, bool is_superseded);
/* True if the file is marked GS_RUN_EXPECTED. */
bool gs_old_requests_is_expected(struct gs_old_requests *requests, const struct gs_run_name *name);
/* Returns the number of unreadable files whose keys have not expired at `now_ms`. */
uint32_t gs_old_requests_count_unreadable(struct gs_old_requests *requests, uint64_t now_ms);
/* Returns the expiry threshold: files that had only older keys have been removed. */
uint64_t gs_old_requests_expired_ms(const struct gs_old_requests *requests);

/* Declares that a file must exist. It is marked unreadable if the set lacks it, or if `is_suspect`. */
void gs_old_requests_expect(struct gs_old_requests *requests, const struct gs_run_name *name, bool is_suspect);
/* Encodes the names and states of the unreadable files, and of the `newest` files. Unless that is UINT32_MAX, it leaves
 * out readable files that are marked GS_RUN_UNCOPIED. It does not wait for the disk. */
void gs_old_requests_write_list(struct gs_old_requests *requests, uint32_t newest, struct gs_buffer *out);
/* Expects the files of such a list, except those that a newer file has made expire since the list was written. Returns
 * 0 or a decoding error. */
int gs_old_requests_read_list(struct gs_old_requests *requests, struct gs_slice list);
/* Opens and verifies a file, or else marks it unreadable and returns false. */
bool gs_old_requests_verify(struct gs_old_requests *requests, const struct gs_run_name *name,
                            struct gs_request_run *ret_run);
/* Makes a file readable. Unless `bytes` is empty, they first replace it. Returns 0, GS_EIO, or GS_ECORRUPT if the bytes
 * are damaged. */
int gs_old_requests_restore(struct gs_old_requests *requests, const struct gs_run_name *name, struct gs_slice bytes);
/* Deletes a file, whose keys then count as unused. */
void gs_old_requests_remove(struct gs_old_requests *requests, const struct gs_run_name *name);
/* Removes the files whose newest key is older than `before_ms`. */
void gs_old_requests_expire(struct gs_old_requests *requests, uint64_t before_ms);
/* Removes the files that have expired at `now_ms`, which is capped as above. */
void gs_old_requests_advance(struct gs_old_requests *requests, uint64_t now_ms);

/* Returns false if the files certainly contain none of the write command's idempotency keys. It does not wait for the
 * disk. This function and the next set the command's `recalled_mono_ms`. */
bool gs_old_requests_may_hold(struct gs_old_requests *requests, struct gs_command *command);
/* Looks up the write command's idempotency keys in the files, and stores the entries found in the command's `recalled`.
 * After an error, `recalled_mono_ms` is 0, so that the core repeats the lookup. */
void gs_old_requests_recall(struct gs_old_requests *requests, struct gs_command *command);

#endif

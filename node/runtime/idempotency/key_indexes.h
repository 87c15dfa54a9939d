/* The key indexes (key_index.h) that together cover a folder of runs. A thread merges them until each is several times
 * as large as the next, so a lookup reads about five of them, however many keys there are.
 *
 * Indexes are derived data. While a part of one is damaged or missing, lookups visit all runs that it covers, and the
 * thread builds it again. Any thread may call the functions, except those that open and close. */
#ifndef GS_NODE_RUNTIME_IDEMPOTENCY_KEY_INDEXES_H
#define GS_NODE_RUNTIME_IDEMPOTENCY_KEY_INDEXES_H

#include "node/runtime/idempotency/key_index.h"

struct gs_key_indexes;

/* Opens the indexes in the folder `path`, which need not exist, and indexes those of `runs` that they do not cover.
 * That may take long, and tells the service manager that it progresses. `runs` is sorted by gs_run_name_compare. Both
 * paths are copied. If a run cannot be indexed because it is unreadable, any thread may call `skipped` before that run
 * ceases to be covered. Returns NULL if the thread cannot start. */
struct gs_key_indexes *gs_key_indexes_open(const char *path, const char *runs_path, const struct gs_run_file *runs,
                                           uint32_t run_count,
                                           void (*skipped)(void *context, const struct gs_run_name *run),
                                           void *context);
/* Cancels a merge. NULL is allowed. */
void gs_key_indexes_close(struct gs_key_indexes *indexes);

/* Verifies and covers a run. Blocks. Returns 0 or GS_ENOTFOUND if the run is not intact. */
int gs_key_indexes_add(struct gs_key_indexes *indexes, const struct gs_run_name *run);
bool gs_key_indexes_covers(struct gs_key_indexes *indexes, const struct gs_run_name *run);
/* Lets merges leave out the runs whose newest key is older than `before_ms`. */
void gs_key_indexes_expire(struct gs_key_indexes *indexes, uint64_t before_ms);
/* Waits until no merge or repair is due, and returns the number of indexes. For tests and benchmarks. */
uint32_t gs_key_indexes_settle(struct gs_key_indexes *indexes);

/* Returns false if no run has the fingerprint, as gs_key_index_may_have does. Each index that it reads takes 1 from
 * `*reads_left`, and it returns true when that is 0. */
bool gs_key_indexes_may_have(struct gs_key_indexes *indexes, uint64_t fingerprint, uint32_t *reads_left);
/* Calls `visit` for each run that may have the fingerprint, which may have expired. The arguments are those of
 * gs_key_files.find. Returns 0 or the visitor's error. */
int gs_key_indexes_find(struct gs_key_indexes *indexes, uint64_t fingerprint, uint64_t since_mono_ms, bool may_block,
                        int (*visit)(void *context, const struct gs_run_name *run), void *context);

#endif

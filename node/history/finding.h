/* A thread that keeps the event search index (node/store/finder) up to date with the log.
 *
 * A long existing log is indexed in the background, and gs_finding_settle returns GS_EINDEXING until that is done. */
#ifndef GS_NODE_HISTORY_FINDING_H
#define GS_NODE_HISTORY_FINDING_H

#include "node/history/pool.h"
#include "node/store/finder/finder.h"

struct gs_finding_log;

/* Opens the event search index in `directory`, and starts the thread that updates it. Borrows `pool` until
 * gs_finding_stop. Returns 0, an error of gs_finder_open, or GS_EIO if the thread cannot start. */
int gs_finding_start(const char *directory, struct gs_history_pool *pool, struct gs_finding_log **ret_finding,
                     struct gs_problem *problem);
/* Returns the index, which is valid until gs_finding_end, or NULL if `finding` is NULL. */
struct gs_finder *gs_finding_finder(const struct gs_finding_log *finding);
/* Stops the indexing thread. NULL is allowed. */
void gs_finding_stop(struct gs_finding_log *finding);
/* Stops the indexing thread, closes the search index and frees `finding`. NULL is allowed. */
void gs_finding_end(struct gs_finding_log *finding);

/* Updates the search index with the log records that `reader` sees, and returns the index in `ret_finder`. Query it in
 * the reader's current transaction. Returns 0, GS_EINDEXING if `*ret_left` records remain to be indexed, or an error of
 * gs_finder_follow. */
int gs_finding_settle(struct gs_finding_log *finding, struct gs_history_reader *reader, struct gs_finder **ret_finder,
                      uint64_t *ret_left);

#endif

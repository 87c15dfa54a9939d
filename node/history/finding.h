/* The finder (node/store/finder), kept up with the log by a thread of its own.
 *
 * A database that has a long log already gets its finder in the background: until then gs_finding_settle is
 * GS_EINDEXING. */
#ifndef GS_NODE_HISTORY_FINDING_H
#define GS_NODE_HISTORY_FINDING_H

#include "node/history/pool.h"
#include "node/store/finder/finder.h"

struct gs_finding_log;

/* `pool` is borrowed until gs_finding_end. Errors as gs_finder_open, and GS_EIO: no thread. */
int gs_finding_start(const char *directory, struct gs_history_pool *pool, struct gs_finding_log **ret_finding,
                     struct gs_problem *problem);
/* NULL is allowed. */
void gs_finding_end(struct gs_finding_log *finding);

/* The finder has all of the reader's cut, in which it is then asked. GS_EINDEXING (`*ret_left` records are left; it
 * goes on with them), and the errors of gs_finder_follow. */
int gs_finding_settle(struct gs_finding_log *finding, struct gs_history_reader *reader, struct gs_finder **ret_finder,
                      uint64_t *ret_left);

#endif

/* Suggests other invocations of `globalstate rollback`: a filter that matches, and the one that takes a run back. */
#ifndef GS_NODE_CLI_ROLLBACK_ROLLBACK_ADVICE_H
#define GS_NODE_CLI_ROLLBACK_ROLLBACK_ADVICE_H

#include "node/cli/rollback/rollback_search.h"

/* Returns a number from 0 up that grows with the share of the names' common beginning and end, whatever their case. */
int gs_rollback_resemblance(struct gs_slice a, struct gs_slice b);
/* Prints the likely alternative to a filter that has matched nothing. */
void gs_rollback_suggest_filter(struct gs_shards *shards, const struct gs_event_filter *filter);
/* Appends the beginning of the shell command that cancels the rollbacks with `reason` which came after each shard's
 * `last_rollback`. Returns false if it cannot find them, and has written START for their time. */
bool gs_rollback_write_take_back(struct gs_shards *shards, const struct gs_found_events *found, const char *reason,
                                 struct gs_buffer *out);
/* Appends a flag to that command, with its value quoted for the shell. It appends nothing for NULL. */
void gs_rollback_write_flag(const char *flag, const char *value, struct gs_buffer *out);

#endif

/* `globalstate forks repeat` and `forks dismiss`. The node decides about each write, and the command prints that. */
#ifndef GS_NODE_CLI_LOST_WRITES_H
#define GS_NODE_CLI_LOST_WRITES_H

#include "node/cli/shards.h"

struct gs_cli_settlement {
    const char *actor, *type, *id, *event; /* each is NULL or a filter */
    bool dismisses, confirms;
    bool applies; /* false: a preview */
};

/* With `json`, prints each response on a line. Returns the exit status, which is 1 if a selected write remains listed
 * although the settlement `applies`, or if `event` is not listed. */
int gs_cli_settle_lost_writes(struct gs_shards *shards, const struct gs_cli_settlement *settlement, bool json);

#endif

/* `globalstate split --check`: reads a running deployment, and reports how a split would divide its aggregates and
 * which of its recent events would have been rejected with `cross_shard`. It changes nothing. */
#ifndef GS_NODE_CLI_SPLIT_CHECK_H
#define GS_NODE_CLI_SPLIT_CHECK_H

#include "node/cli/shards.h"

/* The values of the command's options. They are borrowed, and `events` may be NULL. */
struct gs_split_check_options {
    const char *count;       /* the number of shards after the split */
    struct gs_shards shards; /* the URL is that of a node, or of the router to check all shards */
    const char *events;      /* how many of each shard's newest events to examine */
    bool json;
};

/* Prints the report. Returns the exit status: 0, 1 if an event would span shards, or 2 if there is no report. */
int gs_split_check(const struct gs_split_check_options *options);

#endif

/* `globalstate action run NAME --each TYPE`: calls an action once for each aggregate of a type. The node records the
 * run's name in each aggregate, atomically with the call (node/core/actions/migration.h). */
#ifndef GS_NODE_CLI_ACTION_EACH_H
#define GS_NODE_CLI_ACTION_EACH_H

#include "node/cli/shards.h"

enum { GS_EACH_FILTERS_MAX = 8 };

/* All members are borrowed. The names are valid ids. */
struct gs_each_options {
    const char *action, *type;
    const char *run;                          /* may be NULL in a dry run */
    const char *filters[GS_EACH_FILTERS_MAX]; /* as in the parameter `where` of a query */
    uint32_t filter_count;
    struct gs_slice args; /* a canonical map without `id` */
    bool is_dry_run, skips_rules;
};

/* Returns an exit status. */
int gs_action_run_each(const struct gs_each_options *options, struct gs_shards *shards);

#endif

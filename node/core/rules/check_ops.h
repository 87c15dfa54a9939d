/* Lists a change's operations for a Lua check, in the format of the history API. */
#ifndef GS_NODE_CORE_RULES_CHECK_OPS_H
#define GS_NODE_CORE_RULES_CHECK_OPS_H

#include <globalstate/delta.h>
#include <globalstate/merges.h>
#include <globalstate/schema.h>

/* How the `update` of a log entry is listed. */
enum gs_update_listing {
    GS_UPDATE_AS_STORED,
    GS_UPDATE_RENAMED,       /* under a name that no operation has */
    GS_UPDATE_BARE,          /* with only `op` and `path` */
    GS_UPDATE_AS_REPLACEMENT /* as a `delete` and an `append`, which is how release 0.3 edits an entry */
};

/* All pointers are borrowed. */
struct gs_check_ops {
    const struct gs_delta *delta;
    const struct gs_schema *schema; /* may be NULL */
    const struct gs_merged_runs *merges;
    enum gs_update_listing listing;
    struct gs_arena *arena; /* receives the lists */
    bool was_listed;        /* set by gs_check_ops_list */
};

/* The callbacks of gs_script_event. `context` is a gs_check_ops. They return 0 or GS_ETOOBIG. */
int gs_check_ops_list(void *context, struct gs_slice *ret_ops);
int gs_check_ops_list_attempts(void *context, struct gs_slice *ret_attempts);

#endif

/* GS_COMMAND_HOME: reports whether all regions agree that a type has homes, and the home of one aggregate.
 * GS_ENOTFOUND if the type has no homes. */
#ifndef GS_NODE_MODEL_COMMANDS_HOME_H
#define GS_NODE_MODEL_COMMANDS_HOME_H

#include "gossip/batch.h"

/* GS_EHOME: the region that decides, and when it was last heard of. */
struct gs_home_shown {
    char region[GS_REGION_NAME_MAX + 1]; /* "": there is none yet */
    uint64_t heard_ms;                   /* wall clock; 0: never */
};

struct gs_home_request {
    struct gs_slice type;
    struct gs_slice id;      /* empty: report on the type only */
    struct gs_slice move_to; /* not empty: fail unless a home may be transferred to this region now */
    bool of_pools;           /* report the region that can spend the aggregate's pools; the type need not have homes */
};

enum { GS_HOME_MISSING_MAX = 16 };

struct gs_home_result {
    bool is_agreed;
    const char *missing[GS_HOME_MISSING_MAX]; /* regions that have not agreed yet */
    uint32_t missing_count;
    /* With an id: */
    const char *region; /* the home, or the region that a write would make the home; NULL: unknown */
    bool has_record;
    gs_hlc since; /* if `has_record` */
};

#endif

/* GS_COMMAND_HOME: reports whether all regions agree that a type has homes, and the home of one aggregate.
 * GS_ENOTFOUND if the type has no homes. */
#ifndef GS_NODE_MODEL_COMMANDS_HOME_H
#define GS_NODE_MODEL_COMMANDS_HOME_H

#include "gossip/batch.h"

/* The details of GS_EHOME: the owner region, and the time of the last contact with it. */
struct gs_home_shown {
    char region[GS_REGION_NAME_MAX + 1]; /* empty if the aggregate has no home yet */
    uint64_t heard_ms;                   /* the wall clock at the last contact; 0: never */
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
    /* The members below are set only if the request has an id. */
    const char *region; /* the home, or the region that a write would make the home; NULL: unknown */
    bool has_record;
    gs_hlc since; /* valid only if `has_record` is set */
};

#endif

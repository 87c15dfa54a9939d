/* GS_COMMAND_HOME: reports whether all regions agree that a type has homes, and which region is the home of one
 * aggregate. It fails with GS_ENOTFOUND if the type has no homes. */
#ifndef GS_NODE_MODEL_COMMANDS_HOME_H
#define GS_NODE_MODEL_COMMANDS_HOME_H

#include "gossip/batch.h"

/* The details of GS_EHOME: the owner region, and the time of the last contact with it. */
struct gs_home_shown {
    char region[GS_REGION_NAME_MAX + 1]; /* the owner region, or empty if the aggregate has no home yet */
    uint64_t heard_ms; /* the wall-clock time of the last contact with the owner region, or 0 if there was none */
};

struct gs_home_request {
    struct gs_slice type;
    struct gs_slice id; /* the aggregate's id, or empty to report only on the type */
    /* A region, or empty. The command fails if a home cannot be transferred to that region now. */
    struct gs_slice move_to;
    bool of_pools; /* report the region that can spend the aggregate's pools; the type need not have homes */
};

enum { GS_HOME_MISSING_MAX = 16 };

struct gs_home_result {
    bool is_agreed;
    const char *missing[GS_HOME_MISSING_MAX]; /* the regions that have not yet agreed that the type has homes */
    uint32_t missing_count;
    /* The members below are set only if the request has an id. */
    const char *region; /* the home, or the region that a write would make the home; NULL: unknown */
    bool has_record;
    gs_hlc since; /* when the record of the aggregate's home last changed; valid only if `has_record` is set */
};

#endif

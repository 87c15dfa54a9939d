/* GS_COMMAND_SYNC: starts, returns, lists or cancels sync jobs (node/core/jobs/jobs.h). */
#ifndef GS_NODE_MODEL_COMMANDS_SYNC_H
#define GS_NODE_MODEL_COMMANDS_SYNC_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum {
    GS_JOB_TYPES_MAX = 32,
    GS_SYNC_ID_SIZE = 17 /* 16 hexadecimal digits and NUL */
};

enum gs_sync_mode { GS_SYNC_DELTA, GS_SYNC_VERIFY, GS_SYNC_FULL, GS_SYNC_BOOTSTRAP, GS_SYNC_HISTORY, GS_SYNC_MODES };

enum gs_sync_ask { GS_SYNC_START, GS_SYNC_GET, GS_SYNC_LIST, GS_SYNC_CANCEL };

struct gs_sync_request {
    enum gs_sync_ask ask;
    /* The parameters of GS_SYNC_START. */
    enum gs_sync_mode mode;
    const struct gs_slice *regions; /* the regions to synchronize with; an empty list means all other regions */
    uint32_t region_count;
    const struct gs_slice *types; /* at most GS_JOB_TYPES_MAX aggregate types to synchronize; an empty list means all */
    uint32_t type_count;
    bool dry_run;
    uint64_t rate; /* the limit for incoming events, in bytes per second; 0: unlimited */
    /* The job for GS_SYNC_GET and GS_SYNC_CANCEL. */
    struct gs_slice id;
};

struct gs_sync_result {
    /* The stored JSON documents of sync jobs. GS_SYNC_LIST returns all jobs, newest first, and other requests return
     * one. */
    struct gs_slice *documents;
    uint32_t count;
    char id[GS_SYNC_ID_SIZE];
    bool over;           /* the job has come to an end */
    uint32_t bad_region; /* if GS_SYNC_START fails with GS_EINVAL, the index of a region that is no trusted peer */
};

#endif

/* GS_COMMAND_ORIGINS: returns the writers of the log with their names, and the time before which the past is final. */
#ifndef GS_NODE_MODEL_COMMANDS_ORIGINS_H
#define GS_NODE_MODEL_COMMANDS_ORIGINS_H

#include "gossip/batch.h"

struct gs_verdict_exchange;

/* What readers of the past need to know of an origin. */
struct gs_origin_name {
    gs_origin origin;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1]; /* plain */
    char name[GS_REGION_NAME_MAX + 8];   /* as the API prints it: an earlier incarnation is "region~XXXX" */
    bool is_latest;                      /* the one that goes by the plain name */
    bool is_inherited;                   /* it has ended, and this region answers for what it wrote */
    uint64_t stable_seq;                 /* GS_COMMAND_ORIGINS: every member has applied its events up to this one */
};

struct gs_origins_request {
    struct gs_verdict_exchange *verdicts; /* NULL, or the input and results of violation detection (../verdicts.h) */
};

struct gs_origins_result {
    const struct gs_origin_name *names; /* sorted by origin */
    uint32_t count;
    uint64_t final_ms; /* no event with an earlier timestamp can still arrive */
};

#endif

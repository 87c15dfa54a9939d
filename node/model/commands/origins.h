/* GS_COMMAND_ORIGINS: returns the writers of the log with their names, and the time before which the past is final. */
#ifndef GS_NODE_MODEL_COMMANDS_ORIGINS_H
#define GS_NODE_MODEL_COMMANDS_ORIGINS_H

#include "gossip/batch.h"

struct gs_verdict_exchange;

/* The details of an origin that history queries need. */
struct gs_origin_name {
    gs_origin origin;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1]; /* the region's name, without an incarnation suffix */
    char name[GS_REGION_NAME_MAX + 8];   /* as the API prints it: an earlier incarnation is "region~XXXX" */
    bool is_latest;                      /* this is the region's latest incarnation, whose name has no suffix */
    bool is_inherited;                   /* the origin has ended, and this region is responsible for its events */
    uint64_t stable_seq;                 /* GS_COMMAND_ORIGINS: every member has applied its events up to this one */
};

struct gs_origins_request {
    struct gs_verdict_exchange *verdicts; /* NULL, or the input and results of violation detection */
};

struct gs_origins_result {
    const struct gs_origin_name *names; /* sorted by origin */
    uint32_t count;
    uint64_t final_ms; /* no event with an earlier timestamp can still arrive */
};

#endif

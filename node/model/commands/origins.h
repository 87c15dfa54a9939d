/* GS_COMMAND_ORIGINS: returns the log's origins with their names, and a time such that no older event can still
 * arrive. */
#ifndef GS_NODE_MODEL_COMMANDS_ORIGINS_H
#define GS_NODE_MODEL_COMMANDS_ORIGINS_H

#include "gossip/batch.h"
#include "gossip/vector.h"
#include "node/base/shard.h"
#include "node/model/merged_runs.h"

struct gs_verdict_exchange;

/* The details of an origin that history queries need. */
struct gs_origin_name {
    gs_origin origin;
    gs_public_key key;
    char region[GS_REGION_NAME_MAX + 1]; /* the region's name, without an incarnation suffix */
    /* the origin's name in the API: "region", or "region~XXXX" for an earlier incarnation */
    char name[GS_REGION_NAME_MAX + 8];
    bool is_latest;    /* this is the region's latest incarnation, whose name has no suffix */
    bool is_inherited; /* the origin has ended, and this region is responsible for its events */
    /* Every member region has applied the origin's events up to this sequence number. GS_COMMAND_ORIGINS sets it. */
    uint64_t stable_seq;
    /* If the origin has forked: the last event that its histories share, and the writer and timestamp of the latest
     * decision. `decided_at` is UINT64_MAX before the first decision, and 0 without a fork. */
    uint64_t shared_seq;
    gs_origin decided_by;
    gs_hlc decided_at;
    struct gs_merged_runs merged; /* in the same arena */
};

struct gs_origins_request {
    struct gs_verdict_exchange *verdicts; /* NULL, or the input and results of violation detection */
    uint32_t stored_in;                   /* 0, or the number of regions for the result's `copied` */
};

struct gs_origins_result {
    const struct gs_origin_name *names; /* the names of all origins, sorted by origin */
    uint32_t count;
    uint64_t final_ms;     /* no event with an earlier timestamp can still arrive */
    struct gs_shard shard; /* this node's shard */
    /* If `stored_in` exceeds 1: the events that so many regions have stored (node/core/waits/copies.h), in the
     * command's arena. */
    struct gs_vector copied;
    /* With `stored_in`, each names another region, if there is one. `awaited` is the acting member that has been silent
     * longest. `source` has the oldest incarnation, so a snapshot is least likely to have replaced its log. */
    char awaited[GS_REGION_NAME_MAX + 1], source[GS_REGION_NAME_MAX + 1];
};

#endif

/* Pure functions that hash the client-chosen names in an event. They use SipHash with a per-process secret, so clients
 * cannot construct collisions. */
#ifndef GS_NODE_INSIGHT_NAMES_H
#define GS_NODE_INSIGHT_NAMES_H

#include "gossip/batch.h"

enum { GS_SECRET_SIZE = 16 };

uint64_t gs_name_hash(const uint8_t secret[GS_SECRET_SIZE], struct gs_slice name);
/* Combines two hashes. The result depends on their order, and is never 0. */
uint64_t gs_hash_mix(uint64_t a, uint64_t b);

struct gs_event_names {
    uint64_t event_type, actor;
    uint64_t types[GS_EVENT_AGGREGATES_MAX];      /* The type hash of each changed aggregate. */
    uint64_t aggregates[GS_EVENT_AGGREGATES_MAX]; /* The combined hash of each type and id. */
    bool is_foreign[GS_EVENT_AGGREGATES_MAX];     /* The aggregate belongs to another shard, and is not analyzed. */
};
/* Marks no aggregate as foreign. */
void gs_event_names_hash(const uint8_t secret[GS_SECRET_SIZE], const struct gs_event *event,
                         struct gs_event_names *ret_names);

#endif

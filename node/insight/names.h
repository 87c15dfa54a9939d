/* Hashes of the names in an event, which clients choose: SipHash with a secret of the process, so that nobody can
 * choose two of one hash. Pure. */
#ifndef GS_NODE_INSIGHT_NAMES_H
#define GS_NODE_INSIGHT_NAMES_H

#include "gossip/batch.h"

enum { GS_SECRET_SIZE = 16 };

uint64_t gs_name_hash(const uint8_t secret[GS_SECRET_SIZE], struct gs_slice name);
/* One number of two hashes; their order counts, and it is never 0. */
uint64_t gs_hash_mix(uint64_t a, uint64_t b);

struct gs_event_names {
    uint64_t event_type, actor;
    uint64_t types[GS_EVENT_AGGREGATES_MAX];      /* of the aggregates that the event changes */
    uint64_t aggregates[GS_EVENT_AGGREGATES_MAX]; /* type and id together */
};
void gs_event_names_hash(const uint8_t secret[GS_SECRET_SIZE], const struct gs_event *event,
                         struct gs_event_names *ret_names);

#endif

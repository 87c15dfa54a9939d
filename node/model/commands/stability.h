/* GS_COMMAND_STABILITY: reports which regions delay the compaction of one aggregate, or the removal of an erased
 * one. GS_ENOTFOUND if the aggregate was never written. */
#ifndef GS_NODE_MODEL_COMMANDS_STABILITY_H
#define GS_NODE_MODEL_COMMANDS_STABILITY_H

#include "node/model/commands/read.h"
#include "node/model/names.h"

struct gs_stability_request {
    struct gs_read_key key;
};

/* A region, or an incarnation of one, that has not acknowledged all events of the aggregate. */
struct gs_stability_holder {
    struct gs_origin_label region;
    bool is_linked;
    /* The events that the region must acknowledge, and those that it has acknowledged. Both vectors list only the
     * origins with unacknowledged events. */
    struct gs_named_vector needed, shown;
};

enum gs_erasure_wait { GS_ERASURE_AWAITS_NOTHING, GS_ERASURE_AWAITS_REGION, GS_ERASURE_AWAITS_SNAPSHOT };

struct gs_stability_result {
    struct gs_read_key key; /* the key from the request */
    struct gs_named_vector vector;
    struct gs_stability_holder *holders;
    uint32_t holder_count;
    enum gs_erasure_wait erasure_wait; /* the holders of an erased aggregate have only a `region` */
    bool is_compacted;
    uint64_t undecided_forks;
};

#endif

/* GS_COMMAND_CONFLICTS: returns a page of the conflict ledger, newest first. */
#ifndef GS_NODE_MODEL_COMMANDS_CONFLICTS_H
#define GS_NODE_MODEL_COMMANDS_CONFLICTS_H

#include "gossip/batch.h"

/* An event, by its origin's number. */
struct gs_conflict_writer {
    gs_origin origin;
    uint64_t seq; /* 0: not known */
};

/* An entry of the conflict ledger. */
struct gs_conflict_item {
    uint64_t number;
    struct gs_slice type; /* of its aggregate */
    struct gs_slice id;
    struct gs_slice json;
    struct gs_conflict_writer *writers; /* the events that met, in the arena */
    uint32_t writer_count;
};

struct gs_conflicts_request {
    struct gs_slice type;    /* empty: all types */
    struct gs_slice id;      /* empty: all aggregates */
    uint64_t from_ms, to_ms; /* the time of the conflict, both ends included; `to_ms` 0: any time */
    uint64_t before;         /* only entries with a smaller number; 0: begin with the newest */
    uint32_t limit;
};

struct gs_conflicts_result {
    struct gs_conflict_item *items;
    uint32_t count;
    bool has_more;     /* older entries match, too */
    uint64_t recorded; /* the number of entries ever recorded */
};

#endif

/* GS_COMMAND_CONFLICTS: returns a page of the conflict ledger, newest first. */
#ifndef GS_NODE_MODEL_COMMANDS_CONFLICTS_H
#define GS_NODE_MODEL_COMMANDS_CONFLICTS_H

#include "node/model/commands/origins.h"

enum {
    GS_LEDGER_VALUE_MAX = 4096, /* for a value with more bytes than this, only the size is recorded */
    GS_LEDGER_PAGE_MAX = 1000,  /* the limit of entries in one result */
    GS_LEDGER_EVENT = 255,      /* recorded instead of a field type if whole events conflict */
    GS_LEDGER_VALUE_MEMBERS = 7 /* the number of members that describe one conflicting value in a stored ledger entry */
};

/* Identifies an event by its origin and sequence number. */
struct gs_conflict_writer {
    gs_origin origin;
    uint64_t seq; /* the event's sequence number, or 0 if it is unknown */
};

/* An entry of the conflict ledger. */
struct gs_conflict_item {
    uint64_t number;
    struct gs_slice type; /* the aggregate's type */
    struct gs_slice id;
    struct gs_slice record; /* the entry in its stored form (node/core/state/ledger.c), without type and id */
    struct gs_slice rule;   /* the rule that chose the winner; points into `record` */
    gs_hlc detected;
    struct gs_conflict_writer *writers; /* the conflicting events, in the arena */
    uint32_t writer_count;
};

struct gs_conflicts_request {
    struct gs_slice type;    /* the aggregate type to list, or empty for all types */
    struct gs_slice id;      /* the aggregate id to list, or empty for all aggregates */
    uint64_t from_ms, to_ms; /* the inclusive time range of the conflicts to list; any time if `to_ms` is 0 */
    uint64_t before;         /* lists only entries numbered below this; 0 begins with the newest */
    uint32_t limit;
};

struct gs_conflicts_result {
    const char *region; /* the region that recorded the entries */
    /* the names of the origins that wrote the conflicting events; its `final_ms` is not set */
    struct gs_origins_result origins;
    struct gs_conflict_item *items;
    uint32_t count;
    bool has_more;     /* older entries match, too */
    uint64_t recorded; /* the number of entries ever recorded */
};

#endif

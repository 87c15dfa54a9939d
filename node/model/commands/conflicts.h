/* GS_COMMAND_CONFLICTS: returns a page of the conflict ledger, newest first. */
#ifndef GS_NODE_MODEL_COMMANDS_CONFLICTS_H
#define GS_NODE_MODEL_COMMANDS_CONFLICTS_H

#include "node/model/commands/origins.h"

enum {
    GS_LEDGER_VALUE_MAX = 4096, /* for a value with more bytes than this, only the size is recorded */
    GS_LEDGER_PAGE_MAX = 1000,  /* the limit of entries in one result */
    GS_LEDGER_EVENT = 255,      /* the field type of a conflict between whole events */
    GS_LEDGER_VALUE_MEMBERS = 7 /* the number of members of a value in a stored entry */
};

/* Identifies an event by its origin and sequence number. */
struct gs_conflict_writer {
    gs_origin origin;
    uint64_t seq; /* 0: not known */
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
    struct gs_slice type;    /* empty: all types */
    struct gs_slice id;      /* empty: all aggregates */
    uint64_t from_ms, to_ms; /* the time of the conflict, both ends included; `to_ms` 0: any time */
    uint64_t before;         /* only entries with a smaller number; 0: begin with the newest */
    uint32_t limit;
};

struct gs_conflicts_result {
    const char *region;               /* the region that recorded the entries */
    struct gs_origins_result origins; /* for the names of the writers; without `final_ms` */
    struct gs_conflict_item *items;
    uint32_t count;
    bool has_more;     /* older entries match, too */
    uint64_t recorded; /* the number of entries ever recorded */
};

#endif

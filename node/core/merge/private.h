/* The state of the modules in merge/. Other folders use the functions in the headers of those modules. */
#ifndef GS_NODE_CORE_MERGE_PRIVATE_H
#define GS_NODE_CORE_MERGE_PRIVATE_H

#include "node/base/table.h"
#include "node/core/state/cells.h"

/* What is known about an aggregate that lost events change (lost_writes.h). */
struct gs_lost_mark {
    struct gs_table_entry entry; /* key: "type/id" */
    gs_origin writer;            /* of its first lost event */
    gs_hlc rolled_back;          /* the time of the last lost rollback */
    uint64_t arrived;            /* at least this many events have changed the aggregate since the cut */
    struct gs_rebase *rebase;    /* owned by the plan of the merge, like the members below */
    uint64_t omitted;            /* the number of its events that are not merged */
    bool is_renewed;             /* a lost event has set or canceled its expiry time */
    bool is_merged;              /* an event on it has been merged */
    bool has_gap;                /* a change of it is omitted, so no later event that depends on its state is merged */
    bool is_blocked;             /* its creation or expiry is omitted, so no later event is merged */
    uint8_t key[GS_CELL_KEY_MAX];
};

struct gs_lost_marks {
    struct gs_table table; /* of struct gs_lost_mark, in `arena` */
    struct gs_arena arena;
};

/* The state of the module merge.h. */
struct gs_merge {
    bool is_pending;
    bool is_paused;             /* no attempt is under way */
    bool is_acknowledged;       /* no other region decides retries any more, or the plan writes nothing */
    bool only_lists;            /* a batch could not be made */
    struct gs_merge_plan *plan; /* owned; NULL until the attempt has begun to write */
    gs_origin origin;           /* of the plan */
    struct gs_buffer batches;   /* signed records, of which the first `applied_bytes` are applied */
    size_t applied_bytes;
    uint64_t began_mono_ms, reached_mono_ms, next_mono_ms;
    uint32_t failures;
    uint32_t key_waits; /* the number of times that it has waited for an unreadable idempotency key */
};

#endif

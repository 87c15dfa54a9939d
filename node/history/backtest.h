/* A backtest finds the past events that a schema's rules would have rejected.
 *
 * It reads the log once, in the order in which this region applied it. It validates each event in the time range
 * against the preceding state, using only the rules for the changed fields, as gs_schema_judge does for a write. It
 * then applies the event, even one that violates a rule. As with writes, deletions, rollbacks and the node's own events
 * are exempt.
 *
 * Only aggregates that changed in the range are loaded, each from its state before its first event there. Readers are
 * borrowed for GS_BACKTEST_SLICE_MS at a time. A longer time would delay store maintenance, and a shorter one would
 * slow live writes, because each borrow forces an index update. */
#ifndef GS_NODE_HISTORY_BACKTEST_H
#define GS_NODE_HISTORY_BACKTEST_H

#include "node/base/shard.h"
#include "node/core/rules/rules.h"
#include "node/history/pool.h"

#include <stdatomic.h>

enum {
    GS_BACKTEST_SLICE_MS = 1000,
    GS_BACKTEST_BYTES_MAX = 512 * 1024 * 1024, /* The memory limit for a backtest's states and violations. */
    /* The size limit for listed violations. Further events are only counted. */
    GS_BACKTEST_FOUND_BYTES_MAX = 4 * 1024 * 1024
};

/* An event that breaks rules. */
struct gs_backtest_found {
    uint64_t position;          /* The log position of the event's record. */
    uint32_t event;             /* The event's index in its log record. */
    struct gs_slice violations; /* The output of gs_render_violations, in the backtest's arena. */
};

struct gs_backtest_actor {
    struct gs_table_entry entry; /* The key is the actor, in the backtest's arena. */
    uint64_t violation_count;
    /* The time of the actor's first violation. It decides whether a later erasure hides the actor's name. */
    gs_hlc clock;
};

/* Zero-initialize this struct, set the inputs, and call gs_backtest_run and then gs_backtest_close. */
struct gs_backtest {
    struct gs_history_pool *pool;
    gs_origin own; /* This region's origin, whose events have later clocks than all earlier events in the log. */
    struct gs_slice type;
    const struct gs_rules *rules;
    const struct gs_script_calls *scripts; /* The runner for the schema's check, or NULL to skip the check. */
    const struct gs_origin_name *origins;  /* The region names that checks receive, as in gs_past. */
    uint32_t origin_count;
    struct gs_shard shard; /* Changes to aggregates of other shards are skipped. */
    /* The inclusive time range. If `since_ms` is 0, it starts at the first retained event. */
    uint64_t since_ms, until_ms;
    uint32_t limit; /* The maximum length of `found`. */

    /* During the run, other threads may read these members and set `cancelled`. */
    atomic_bool cancelled;
    atomic_uint_fast64_t events;          /* The events in the range that change an aggregate of the type. */
    atomic_uint_fast64_t violation_count; /* The events that violate a rule. */
    atomic_uint_fast64_t unknown; /* The events not validated because their prior state is no longer retained. */
    atomic_uint percent;

    /* The results, which are valid after the run. */
    struct gs_arena arena;
    struct gs_backtest_found *found; /* The first violating events, in log order. */
    uint32_t found_count, found_capacity;
    struct gs_backtest_actor **actors; /* The actors, sorted by descending violations and then by name. */
    uint32_t actor_count;
    uint64_t kept_position, kept_ms; /* The start of the retained history, set if the backtest fails with GS_EGONE. */
};

/* Runs the backtest. Returns 0, GS_ESHUTDOWN (canceled), GS_EINVAL ("/schema/check" does not compile), GS_ETOOBIG
 * (GS_BACKTEST_BYTES_MAX), GS_EGONE (`since_ms` precedes the retained history), GS_ECORRUPT, GS_EOVERLOADED, GS_ESTORE
 * or GS_EIO. `problem` gives the cause and a remedy. */
int gs_backtest_run(struct gs_backtest *backtest, struct gs_problem *problem);
void gs_backtest_close(struct gs_backtest *backtest);

/* Finds a log position between `first` and `last` before which all events are older than `ms`. `own` is this region's
 * origin. Returns 0 or an error of the reader. */
int gs_backtest_find_start(struct gs_history_reader *reader, const gs_origin *own, uint64_t ms, uint64_t first,
                           uint64_t last, uint64_t *ret_position);

#endif

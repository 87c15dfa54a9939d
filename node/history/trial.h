/* Rules tried on the past: which events would they have refused, had they been in force?
 *
 * The log is read once, in the order in which this region applied it. Each event of the span is held against the state
 * of its moment, and only by rules on what it changes, as gs_schema_judge does for a write; then it is applied. So an
 * event that breaks a rule counts for those after it, as it did. As with writes, an aggregate's deletion, rollbacks and
 * the node's own events break nothing.
 *
 * In memory are the aggregates that changed within the span, each as it was before its first event there, and nobody
 * else's. Readers are borrowed for GS_TRIAL_SLICE_MS at a time, so that the store's upkeep does not wait for a trial;
 * not for less, since the index is hurried for each borrower, and live writes feel that. */
#ifndef GS_NODE_HISTORY_TRIAL_H
#define GS_NODE_HISTORY_TRIAL_H

#include "node/core/rules/rules.h"
#include "node/history/pool.h"

#include <stdatomic.h>

enum {
    GS_TRIAL_SLICE_MS = 1000,
    GS_TRIAL_BYTES_MAX = 512 * 1024 * 1024,    /* of aggregates, and what is found */
    GS_TRIAL_FOUND_BYTES_MAX = 4 * 1024 * 1024 /* of violations; then no more events are named, and all are counted */
};

/* An event that breaks rules. */
struct gs_trial_found {
    uint64_t position;          /* of its record */
    uint32_t event;             /* its number there */
    struct gs_slice violations; /* as gs_render_violations has them; in the trial's arena */
};

struct gs_trial_actor {
    struct gs_table_entry entry; /* key: the actor; in the trial's arena */
    uint64_t breaches;
    gs_hlc clock; /* of the first of them, for an erasure that follows the backtest */
};

/* Zero-initialise, fill in, gs_trial_run, gs_trial_close. */
struct gs_trial {
    struct gs_history_pool *pool;
    gs_origin own; /* this region's: its clock has seen all that is before its events in the log */
    struct gs_slice type;
    const struct gs_rules *rules;
    const struct gs_script_calls *scripts; /* what runs the schema's check; NULL: it is not run */
    const struct gs_origin_name *origins;  /* as checks see regions: those of gs_past */
    uint32_t origin_count;
    uint64_t since_ms, until_ms; /* events stamped so, both included; 0: from the first that is kept */
    uint32_t limit;              /* of `found` */

    /* May be read, and the first one set, by other threads meanwhile. */
    atomic_bool cancelled;
    atomic_uint_fast64_t events;   /* of the span that change the type */
    atomic_uint_fast64_t breaches; /* … that break a rule */
    atomic_uint_fast64_t unknown;  /* … that could not be judged: the state before them is no longer kept */
    atomic_uint percent;

    /* There when it is over. */
    struct gs_arena arena;
    struct gs_trial_found *found; /* the first ones, in the log's order */
    uint32_t found_count, found_capacity;
    struct gs_trial_actor **actors; /* most breaches first, then by name */
    uint32_t actor_count;
    uint64_t kept_position, kept_ms; /* GS_EGONE: from where on the past is kept */
};

/* 0; GS_ESHUTDOWN (cancelled), GS_EINVAL (the check does not compile: "/schema/check"), GS_ETOOBIG
 * (GS_TRIAL_BYTES_MAX), GS_EGONE (`since_ms` is before what is kept), GS_ECORRUPT, GS_EOVERLOADED, GS_ESTORE, GS_EIO,
 * GS_ENOMEM. The problem says in a line what, and what to do. */
int gs_trial_run(struct gs_trial *trial, struct gs_problem *problem);
void gs_trial_close(struct gs_trial *trial);

/* Where to begin to read, at the latest: no event before it is stamped `ms` or later. `first` and `last` are positions;
 * `own` as in gs_trial. Errors: those of the reader. */
int gs_trial_find_start(struct gs_history_reader *reader, const gs_origin *own, uint64_t ms, uint64_t first,
                        uint64_t last, uint64_t *ret_position);

#endif

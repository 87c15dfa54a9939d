/* Plans a rollback. Previews, rollbacks, compensations and repairs all use gs_rollback_plan_make.
 *
 * Events are never removed from the log. A rollback is a new event that names the events that it cancels. Its
 * operations lead to the state that the history gives without all canceled events (rollback_window.h). */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_PLAN_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_PLAN_H

#include "node/history/past.h"

#include <globalstate/schema.h>
#include <globalstate/twin.h>

enum {
    GS_ROLLBACK_NAMED_MAX = 1000,   /* the events that one rollback cancels */
    GS_ROLLBACK_WINDOW_MAX = 100000 /* how many events of an aggregate it reads */
};

/* One event that is cancelled. Slices live in the plan's arena. */
struct gs_cancelled {
    uint64_t version;
    gs_origin origin;
    uint64_t seq;
    gs_hlc clock;
    struct gs_slice event_type;
    struct gs_slice actor;
    uint32_t other_count;
    struct gs_read_key *others; /* aggregates that the same event changed, all of them */
};

enum { GS_ROLLBACK_SEASONS_MAX = 32 };

/* A canceled event changed the table of this season, which has ended, or began it. The rollback undoes neither. */
struct gs_kept_season {
    struct gs_path path; /* in the plan's arena */
    uint32_t number;
    bool is_reset;
};

/* Zero-initialise; gs_rollback_plan_close frees. */
struct gs_rollback_plan {
    struct gs_arena arena;
    uint64_t to_version;
    uint64_t current;
    struct gs_op *ops; /* that lead from `before` to `target`: gs_aggregate_inverse */
    uint32_t op_count;
    struct gs_aggregate *before; /* as it is now; owned */
    struct gs_aggregate *target; /* as it was; owned */
    uint32_t count;
    struct gs_cancelled *cancelled; /* oldest first; without those that an earlier rollback has cancelled */
    bool picks;                     /* single events are cancelled: `to_version` says nothing */
    bool lacks_history;             /* `uncertain` says so */
    bool keeps_timers;              /* as in the goal; the timers of `target` then say nothing */
    bool is_hidden;                 /* the aggregate has expired, and `before` predicts its deletion */
    bool is_repair;                 /* as `only_repairs` of the goal */
    /* The events of the goal that the plan does not cancel anew: the rollback that it repairs, or else those that are
     * canceled already. These stay canceled for as long as this rollback is in effect. */
    uint32_t confirmed_count;
    struct gs_rollback_event *confirmed;
    uint32_t uncertain_count, uncertain_capacity;
    struct gs_uncertainty *uncertain;
    uint32_t dependent_count;
    struct gs_cancelled *dependents; /* later events that build on those; they stay */
    uint32_t season_count;
    struct gs_kept_season seasons[GS_ROLLBACK_SEASONS_MAX]; /* the first ones */
};

struct gs_rollback_event {
    gs_origin origin;
    uint64_t seq;
};

/* Reads an event's id. 0 or GS_EINVAL. */
int gs_rollback_event_parse(struct gs_slice id, struct gs_rollback_event *ret_event);
/* The encoded array of event ids in a member of a rollback's data. It is empty for any other event, and after an
 * erasure. */
struct gs_slice gs_rollback_read_ids(const struct gs_event *event, const char *member);
/* True for a rollback whose goal had `keeps_timers`. */
bool gs_rollback_has_kept_timers(const struct gs_event *event);

/* To `version`; or, if `has_time`, to the last version up to which every event is stamped by `time_ms`; or, if there
 * are `events`, to the state without them. */
struct gs_rollback_goal {
    bool has_time;
    uint64_t version;
    uint64_t time_ms;
    uint32_t event_count;
    const struct gs_rollback_event *events;
    bool releases_names; /* `once` names that are unused at the goal count again: for a person's rollback */
    bool keeps_timers;   /* no timer changes, now or in a later rollback for the sake of these events */
    bool finds_places;   /* `uncertain` also gets the places of gs_twin_visit_places */
    /* The only event is a rollback, which stays in effect. The plan lists it in `confirmed` if concurrent events have
     * made its result wrong. */
    bool only_repairs;
    /* If not 0, the plan also restores the expiry time. It is empty unless the result would exist at this time. */
    uint64_t alive_at_ms;
};

/* Where the aggregate is at the goal already, the plan has neither operations nor events. GS_ENOTFOUND (no such
 * aggregate, version or event), GS_ETOOBIG (more events than can be named), GS_EBOUND, with the problem; GS_EERASED,
 * GS_EOVERFLOW, GS_ETYPE, GS_EGONE, GS_ECORRUPT, GS_EIO, with or without one. */
int gs_rollback_plan_make(const struct gs_past *past, struct gs_slice type, struct gs_slice id,
                          const struct gs_rollback_goal *goal, struct gs_rollback_plan *plan,
                          struct gs_problem *problem);
void gs_rollback_plan_close(struct gs_rollback_plan *plan);

/* Returns GS_EGONE with a problem if retention has removed an event that the log lacks, 0 if the event never arrived,
 * or an error of the reader. */
int gs_rollback_check_removed(const struct gs_past *past, const struct gs_rollback_event *id,
                              struct gs_problem *problem);
/* The same for an event that must be in the log, with GS_ENOTFOUND and a problem in place of 0. */
int gs_rollback_explain_missing(const struct gs_past *past, const struct gs_rollback_event *id,
                                struct gs_problem *problem);
/* Adds the rules that `after` breaks, unless `before` breaks them in the same way. */
void gs_rollback_compare_rules(const struct gs_schema *schema, const struct gs_aggregate *before,
                               const struct gs_aggregate *after, struct gs_violations *violations);
/* Finds what would make the core reject the plan's write: GS_ETOOBIG or GS_EBOUND with a problem, or 0. */
int gs_rollback_check_size(const struct gs_rollback_plan *plan, struct gs_problem *problem);
int gs_rollback_check_bounds(const struct gs_rollback_plan *plan, struct gs_problem *problem);
/* The same check for the state that a rollback would leave. */
int gs_rollback_check_counters(const struct gs_aggregate *state, struct gs_problem *problem);
/* Returns true if the expiry time has passed. The counters of such an aggregate prevent no rollback. */
bool gs_rollback_has_expired(const struct gs_aggregate *state, uint64_t now_ms);

/* True if the plan must not be written. Canceling selected events is recorded even if it has no visible effect yet. */
bool gs_rollback_plan_is_empty(const struct gs_rollback_plan *plan);

/* Appends the member `name` of a map, with a canonical array of event ids. */
void gs_rollback_write_ids(const char *name, const struct gs_rollback_event *ids, uint32_t count,
                           struct gs_buffer *out);
/* Appends `uncertain` as the canonical array [{"path","reason"}]. */
void gs_rollback_write_uncertain(const struct gs_rollback_plan *plan, struct gs_buffer *out);
/* Appends `seasons` as the canonical array [{"kept","path","season"}]. */
void gs_rollback_write_seasons(const struct gs_rollback_plan *plan, struct gs_buffer *out);

/* Appends what the event says of itself, its detached map: {"data":{"cancels":[ids],"confirms"?,"fromVersion",
 * "reason"?,"keptSeasons"?,"keptTimers"?,"repairs"?,"toVersion"?,"uncertain"?}}. An empty reason is none. */
void gs_rollback_write_data(const struct gs_rollback_plan *plan, struct gs_slice reason, struct gs_buffer *out);

#endif

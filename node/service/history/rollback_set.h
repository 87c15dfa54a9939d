/* Plans the cancellation of events on all aggregates that they changed. One event then applies all of the plans. */
#ifndef GS_NODE_SERVICE_HISTORY_ROLLBACK_SET_H
#define GS_NODE_SERVICE_HISTORY_ROLLBACK_SET_H

#include "node/history/rollback/rollback_plan.h"

/* One aggregate of the set. */
struct gs_rollback_part {
    struct gs_slice type, id;
    struct gs_rollback_event *events; /* the named events that changed it */
    uint32_t event_count, event_capacity;
    uint64_t version;
    bool has_plan;
    bool has_limits;  /* the plan changes a counter whose limits only gs_rollback_check_rules enforces */
    bool has_expired; /* the log lacks the deletion, which the core writes first; the plan is then made again */
    struct gs_rollback_plan plan;
    struct gs_problem obstacle; /* why its events cannot be canceled; the code is 0 if no reason is known */
};

/* Zero-initialize it, and free it with gs_rollback_set_close. It owns all that it refers to, and must not move. */
struct gs_rollback_set {
    struct gs_arena arena;
    struct gs_rollback_part **parts;
    uint32_t count, capacity;
    struct gs_rollback_event *canceled;  /* the named events that are still in effect on some aggregate */
    struct gs_rollback_event *confirmed; /* the other named events of the aggregates that the rollback changes */
    uint32_t canceled_count, confirmed_count;
    uint8_t *fates; /* for each named event, what the plans so far do with it */
    bool keeps_timers;
    /* The caller sets these before the first plan. The differences of all aggregates of a dry run share
     * `difference_bytes` equally. With 0 none are listed, and with SIZE_MAX all. */
    bool is_dry_run, may_break_rules, wants_digest;
    size_t difference_bytes;
    uint64_t digest;            /* of the plans, if it is wanted */
    struct gs_buffer described; /* the JSON items of a dry run's parts, whose plans are freed one by one */
    struct gs_memory memory;    /* counts the arenas of the plans */
};

/* For a token without the scope `admin`: returns GS_EFORBIDDEN with a problem if the plan's result breaks a rule of the
 * type's schema that the current state keeps, or if it bypasses a rule for steps, such as a check. The other errors are
 * those of gs_past_read_schema. `ret_has_limits` may be NULL. */
int gs_rollback_check_rules(const struct gs_past *past, struct gs_slice type, const struct gs_rollback_plan *plan,
                            bool *ret_has_limits, struct gs_problem *problem);

/* A disk step calls these before it borrows a history reader for a set, and after it has returned it. The first blocks
 * while half of the readers are used for sets, so that a mass rollback leaves readers and CPU time to other clients.
 * Callers proceed in the order of their calls. */
void gs_rollback_set_begin_turn(void);
void gs_rollback_set_end_turn(void);

/* Makes the plans for the events of `goal`, or updates them after a version conflict. An obstacle is the error of the
 * call, except in a dry run, which records the obstacles of all parts. The other errors are GS_ENOTFOUND or GS_EGONE
 * for a missing event, GS_EINVAL for an internal one, GS_ETOOBIG for too many aggregates or too much memory, and those
 * of the store. */
int gs_rollback_set_plan(struct gs_rollback_set *set, const struct gs_past *past, const struct gs_rollback_goal *goal,
                         struct gs_problem *problem);
/* After a version conflict, returns true if the plans still hold, and none of the new events can depend on the canceled
 * ones. */
bool gs_rollback_set_spares_new_events(struct gs_rollback_set *set, const struct gs_past *past);
void gs_rollback_set_close(struct gs_rollback_set *set);

/* Appends the detached map of the event, as gs_rollback_write_data does for one plan. */
void gs_rollback_set_write_data(const struct gs_rollback_set *set, struct gs_slice reason, struct gs_buffer *out);
/* Returns the digest of a plan (node/service/state/writing.h). A counter enters it with the amount of its change, and
 * with whether it ends below 0, because a player's other writes keep changing its balance. */
uint64_t gs_rollback_digest(struct gs_slice type, struct gs_slice id, const struct gs_rollback_plan *plan);
/* Appends the part as an item of "aggregates", unless there is nothing to report. */
void gs_rollback_set_write_part(const struct gs_rollback_set *set, const struct gs_rollback_part *part,
                                struct gs_buffer *out);
/* Appends the JSON members "canceled" and "aggregates". */
void gs_rollback_set_write_json(const struct gs_rollback_set *set, struct gs_buffer *out);
/* Appends the same members for a stored rollback, without the notes of its plans. `event` is NULL if it is gone. */
void gs_rollback_set_write_stored(const struct gs_event *event, struct gs_buffer *out);

#endif

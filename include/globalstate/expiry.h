/* The expiry time of an aggregate.
 *
 * It is a register with a reserved name in the aggregate's root, so it is merged, replicated and stored like any field,
 * and earlier versions can read it. It is hidden: documents, rules and fields.h skip it, and replacing the state
 * preserves it. The op `expire` sets it. The caller is responsible for deleting expired aggregates.
 *
 * Before that, the caller may *announce* the expiry. An announcement removes nothing, and is in effect only while the
 * time that it names is the aggregate's expiry time. crdt/SEMANTICS.md lists the register's values. */
#ifndef GLOBALSTATE_EXPIRY_H
#define GLOBALSTATE_EXPIRY_H

#include <globalstate/aggregate.h>

#define GS_EXPIRY_NAME "gs.expiresAt"

#define GS_EXPIRY_SECONDS_MAX INT64_C(3153600000) /* The limit for an `expire` op: 100 years. */

struct gs_expiry {
    uint64_t at_ms;    /* The expiry time, in milliseconds since 1970. */
    gs_dot set;        /* The id of the change that set the expiry time. */
    bool is_left;      /* The aggregate no longer exists. Only its expiry time remains, and should be removed. */
    bool is_announced; /* An announcement of this time is in effect. */
    bool is_reported;  /* One of those announcements has told the application that the aggregate has expired. */
    gs_hlc clock;      /* The timestamp of the change `set`. */
};

/* Returns false if the aggregate has no expiry time. */
bool gs_aggregate_expiry(const struct gs_aggregate *aggregate, struct gs_expiry *ret_expiry);
/* Like gs_aggregate_expiry, but also returns true, with an `at_ms` of UINT64_MAX, if a recorded cancellation wins. */
bool gs_aggregate_last_expire(const struct gs_aggregate *aggregate, struct gs_expiry *ret_expiry);
/* True if the aggregate exists, and no announcement of its expiry is in effect. */
bool gs_aggregate_is_visible(const struct gs_aggregate *aggregate);
/* True if the aggregate exists only because bounded counters that were unset still have rights. */
bool gs_aggregate_has_only_rights(const struct gs_aggregate *aggregate);
/* True if the delta sets or removes the expiry time, or unsets the whole aggregate. */
bool gs_delta_changes_expiry(const struct gs_delta *delta);
/* True if the delta leaves a write at `path` or below it. Removals, transfers of rights and hidden fields do not count.
 */
bool gs_delta_writes_at(const struct gs_delta *delta, const struct gs_path *path);

/* Returns the operation that announces the time `at_ms`. It borrows from `value`, which records a failure. */
struct gs_op gs_expiry_announcement(uint64_t at_ms, bool is_reported, struct gs_buffer *value);
bool gs_change_announces_expiry(const struct gs_change *change);
/* True for the hidden change with which a deletion retains the expiry time, or a later creation discards it. */
bool gs_change_marks_deletion(const struct gs_change *change);

#endif

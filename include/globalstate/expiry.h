/* The expiry time of an aggregate.
 *
 * It is a register with a reserved name in the aggregate's root, so it is merged, replicated and stored like any field,
 * and earlier versions can read it. It is hidden: documents, rules and fields.h skip it, and replacing the state
 * preserves it. The op `expire` sets it. The caller is responsible for deleting expired aggregates. */
#ifndef GLOBALSTATE_EXPIRY_H
#define GLOBALSTATE_EXPIRY_H

#include <globalstate/aggregate.h>

#define GS_EXPIRY_NAME "gs.expiresAt"

#define GS_EXPIRY_SECONDS_MAX INT64_C(3153600000) /* The limit for an `expire` op: 100 years. */

struct gs_expiry {
    uint64_t at_ms; /* The expiry time, in milliseconds since 1970. */
    gs_dot set;     /* The id of the change that set the expiry time. */
    bool is_left;   /* The aggregate no longer exists. Only its expiry time remains, and should be removed. */
};

/* Returns false if the aggregate has no expiry time. */
bool gs_aggregate_expiry(const struct gs_aggregate *aggregate, struct gs_expiry *ret_expiry);
/* True if the aggregate exists only because bounded counters that were unset still have rights. */
bool gs_aggregate_has_only_rights(const struct gs_aggregate *aggregate);
/* True if the delta sets or removes the expiry time, or unsets the whole aggregate. */
bool gs_delta_changes_expiry(const struct gs_delta *delta);

#endif

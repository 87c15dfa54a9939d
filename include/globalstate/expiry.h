/* The moment from which an aggregate is to be gone.
 *
 * It is a register of the aggregate's root under a name of its own, so that it merges, travels and is kept as every
 * field is, and earlier versions read it. It is no part of what the aggregate shows: documents, rules and fields.h pass
 * it over, and a document that replaces the state leaves it. The op `expire` sets it. Who deletes what is due is the
 * caller's business. */
#ifndef GLOBALSTATE_EXPIRY_H
#define GLOBALSTATE_EXPIRY_H

#include <globalstate/aggregate.h>

#define GS_EXPIRY_NAME "gs.expiresAt"

#define GS_EXPIRY_SECONDS_MAX INT64_C(3153600000) /* that an op may name: a hundred years */

struct gs_expiry {
    uint64_t at_ms; /* since 1970 */
    gs_dot set;     /* the change that has set it */
    bool is_left;   /* all else has gone: the aggregate does not exist, and the moment is to go, too */
};

/* False if the aggregate has none. */
bool gs_aggregate_expiry(const struct gs_aggregate *aggregate, struct gs_expiry *ret_expiry);
/* True if the aggregate exists only because bounded counters that were unset still have rights. */
bool gs_aggregate_has_only_rights(const struct gs_aggregate *aggregate);
/* True if the delta sets or removes the expiry time, or unsets the whole aggregate. */
bool gs_delta_changes_expiry(const struct gs_delta *delta);

#endif

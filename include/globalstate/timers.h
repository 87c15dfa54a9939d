/* The timers of an aggregate.
 *
 * A name can hold one field of each type. The root's reserved name (expiry.h) holds the expiry time as a register, and
 * the timers as a map with one register per key. Timers are therefore hidden like the expiry time, and no client can
 * name them. An aggregate that does not exist has no timers. The caller is responsible for firing them. */
#ifndef GLOBALSTATE_TIMERS_H
#define GLOBALSTATE_TIMERS_H

#include <globalstate/aggregate.h>

struct gs_timer {
    struct gs_slice key, action;
    struct gs_slice player; /* may be empty */
    struct gs_slice args;   /* a canonical map */
    uint64_t at_ms;         /* since 1970, at most GS_HLC_MS_MAX */
};

/* Returns false if the aggregate has no such timer. The result borrows from the aggregate until that is next changed or
 * packed. */
bool gs_aggregate_timer(const struct gs_aggregate *aggregate, struct gs_slice key, struct gs_timer *ret_timer);
/* Returns the clock of the event that set the timer, which must exist. */
gs_hlc gs_aggregate_timer_clock(const struct gs_aggregate *aggregate, struct gs_slice key);
/* Visits the timers in the order of their keys. Stops at the first nonzero result of `visit`, and returns it. */
int gs_aggregate_visit_timers(const struct gs_aggregate *aggregate,
                              int (*visit)(void *context, const struct gs_timer *timer), void *context);

/* These build the operation that sets or replaces a timer, and the one that removes it. The operation lives in `arena`
 * and borrows nothing. They return 0, GS_ENOMEM, or GS_EDEPTH if `args` is nested too deeply for a register. Preparing
 * the first operation fails with GS_ECHECK if the aggregate does not exist. */
int gs_timer_make_set(const struct gs_timer *timer, struct gs_arena *arena, struct gs_op *ret_op);
int gs_timer_make_unset(struct gs_slice key, struct gs_arena *arena, struct gs_op *ret_op);

/* True if the path of an operation or change leads to a timer, whose key is then `path->names[1]`. */
bool gs_path_is_timer(const struct gs_path *path);
/* True if the delta has changes, and each of them sets or removes a timer. */
bool gs_delta_changes_only_timers(const struct gs_delta *delta);

/* Extends the `*count` operations of gs_aggregate_inverse(now, target), in the same arena, so that they also lead to
 * the timers of `target`. Returns 0 or an error of gs_timer_make_set. */
int gs_aggregate_inverse_timers(const struct gs_aggregate *now, const struct gs_aggregate *target,
                                struct gs_arena *arena, struct gs_op **ops, uint32_t *count);

/* These append the member "timers" to an open JSON object, unless it would be empty. It lists the timers that a delta
 * sets or removes, or that differ between two states. Arguments and players are omitted: they can be personal data. */
void gs_timers_write_changes(const struct gs_delta *delta, struct gs_buffer *out);
void gs_timers_write_difference(const struct gs_aggregate *now, const struct gs_aggregate *target,
                                struct gs_buffer *out);

#endif

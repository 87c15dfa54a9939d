/* Violation records ("verdicts"). Each change that breaks rules gets one aggregate of type gs.violation, named
 * "MILLISECONDS-EVENTID-CHANGE" so that the names sort by time.
 *
 * One event creates all records for a violating event, and is also its compensation if it has one. That event may only
 * create them, so an existing record prevents a second record and a second compensation. */
#ifndef GS_NODE_VERDICTS_VIOLATION_RECORD_H
#define GS_NODE_VERDICTS_VIOLATION_RECORD_H

#include "node/verdicts/sweep.h"
#include "node/verdicts/violation_set.h"

/* If `event` creates a violation record, identifies the violating event in `ret_violating`, and returns whether that
 * event was reverted or stays in effect. Otherwise returns GS_VIOLATION_OPEN. */
enum gs_violation_state gs_violation_record_read(const struct gs_event *event, struct gs_event_name *ret_violating);
/* Tests whether the log already has a violation record for any of `violating->findings`. If it has, and
 * `ret_is_compensation` is not NULL, also tells whether that record has reverted the event. Returns 0, an error of the
 * log reader, or GS_ENOMEM. */
int gs_violation_record_exists(const struct gs_past *past, const struct gs_violating_event *violating, bool *ret_exists,
                               bool *ret_is_compensation);

/* Returns a command that creates the violation records for `event`. The command borrows nothing. `reason`, which may be
 * NULL, explains why the event was not reverted. `*ret_write` is the command's only write, and `*ret_changes` is its
 * array of changes, with spare space for `event->change_count` more. Returns NULL when `violating->findings` do not
 * match the event. */
struct gs_command *gs_violation_record_command(const struct gs_past *past, const struct gs_violating_event *violating,
                                               const struct gs_event *event, bool compensated, const char *reason,
                                               struct gs_write **ret_write, struct gs_write_change **ret_changes);

#endif

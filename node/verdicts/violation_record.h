/* Violation records ("verdicts"). Each change that breaks rules gets one aggregate of type gs.violation, named
 * "MILLISECONDS-EVENTID-CHANGE" so that the names sort by time.
 *
 * One event creates all records for a violating event, and is also its compensation if it has one. That event may only
 * create them, so an existing record prevents a second record and a second compensation. */
#ifndef GS_NODE_VERDICTS_VIOLATION_RECORD_H
#define GS_NODE_VERDICTS_VIOLATION_RECORD_H

#include "node/verdicts/sweep.h"
#include "node/verdicts/violation_set.h"

/* Returns the outcome that `event` records, and identifies the violating event in `ret_violating`. Returns
 * GS_VIOLATION_OPEN if `event` creates no violation record. */
enum gs_violation_state gs_violation_record_read(const struct gs_event *event, struct gs_event_name *ret_violating);
/* Tests whether the log has a violation record for one of the findings. Returns 0, a reader error or GS_ENOMEM. */
int gs_violation_record_exists(const struct gs_past *past, const struct gs_violating_event *violating,
                               bool *ret_exists);

/* Returns a write command, which borrows nothing, that creates the violation records for `event`. `reason` (may be
 * NULL) says why the event was not compensated. `*ret_changes` are the changes of its one write, `*ret_write`, with
 * space for one more for each change of the event. Returns NULL when out of memory, or if the findings do not match the
 * event. */
struct gs_command *gs_violation_record_command(const struct gs_past *past, const struct gs_violating_event *violating,
                                               const struct gs_event *event, bool compensated, const char *reason,
                                               struct gs_write **ret_write, struct gs_write_change **ret_changes);

#endif

/* Verdicts as they are in the log: one aggregate of type gs.violation for each change of an event that breaks rules,
 * named "MILLISECONDS-EVENTID-CHANGE", so that the names are in the order of time.
 *
 * One event creates all verdicts on a breach. If the breach is compensated, that event is the compensation. It may only
 * create them, so a verdict that exists prevents a second one, and a second compensation. */
#ifndef GS_NODE_VERDICTS_VERDICT_H
#define GS_NODE_VERDICTS_VERDICT_H

#include "node/verdicts/breaches.h"
#include "node/verdicts/sweep.h"

/* What `event` says about a breach, which `ret_breach` then names. GS_BREACH_OPEN: it is no verdict. */
enum gs_breach_state gs_verdict_read(const struct gs_event *event, struct gs_event_name *ret_breach);
/* Whether the log has a verdict on one of the breach's findings. Errors of the reader, GS_ENOMEM. */
int gs_verdict_exists(const struct gs_past *past, const struct gs_breach *breach, bool *ret_exists);

/* A write command that creates the verdicts on `breach`, whose event is `event`. It borrows nothing. `reason` (may be
 * NULL) says why the event was not compensated. `*ret_changes` are the changes of its one write, `*ret_write`, with
 * room for one more for each change of the event. NULL when out of memory, or if the findings do not fit the event. */
struct gs_command *gs_verdict_command(const struct gs_past *past, const struct gs_breach *breach,
                                      const struct gs_event *event, bool compensated, const char *reason,
                                      struct gs_write **ret_write, struct gs_write_change **ret_changes);

#endif

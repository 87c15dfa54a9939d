/* Counts the crashes of this node in the runs of timers, so that such a timer cannot keep the region down.
 *
 * A timer is *disabled* after two crashes without a successful run between them. All timers of an action are disabled
 * once they have four such crashes together. A disabled timer fails without calling its action. The counts belong to
 * one definition of the action and one version of the program, and apply again if a rollback restores those. A timer
 * is identified by its name, arguments and player, so it keeps its count when only its time changes.
 *
 * The counts are in a metadata file, which has only hashes. It is written after a crash, and when a timer that has
 * crashed succeeds. */
#ifndef GS_NODE_CORE_TIMERS_CRASHES_H
#define GS_NODE_CORE_TIMERS_CRASHES_H

#include "node/base/work.h"

struct gs_command;
struct gs_core;
struct gs_timer;

#define GS_NOTE_TIMER_CRASHES "timer-crashes"

/* `name` is "type/id/key". */
struct gs_timer_identity gs_timer_identify(struct gs_core *core, struct gs_slice name, const struct gs_timer *timer);
/* Records the action of a write command, if it has one, as the thread's work. gs_work_end_action ends that. */
void gs_timer_crashes_begin_work(struct gs_core *core, const struct gs_command *command);
/* Returns the static reason why the timer is disabled, or NULL. */
const char *gs_timer_crashes_reason(const struct gs_core *core, const struct gs_timer_identity *timer);

/* Reads the contents of the metadata file. */
void gs_timer_crashes_restore(struct gs_core *core, struct gs_slice bytes);
/* Counts a crash. The caller must store `*ret_note` as the metadata file before a timer runs. It is borrowed until the
 * next step. */
void gs_timer_crashes_add(struct gs_core *core, const struct gs_timer_identity *timer, struct gs_slice *ret_note);
/* Resets the count of a timer that has run successfully. */
void gs_timer_crashes_reset(struct gs_core *core, const struct gs_timer_identity *timer);

#endif

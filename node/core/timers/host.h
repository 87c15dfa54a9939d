/* ctx.schedule and ctx.cancel, as callbacks of gs_script_host. `context` is a gs_action_run. */
#ifndef GS_NODE_CORE_TIMERS_HOST_H
#define GS_NODE_CORE_TIMERS_HOST_H

#include "node/script/action.h"

enum { GS_TIMER_ARGS_MAX = 16 * 1024 /* bytes as MessagePack */ };

int gs_timers_schedule(void *context, const struct gs_script_target *name, struct gs_slice key, struct gs_slice action,
                       struct gs_slice args, int64_t at_ms, struct gs_problem *problem);
int gs_timers_cancel(void *context, const struct gs_script_target *name, struct gs_slice key,
                     struct gs_problem *problem);
/* Turns a problem of gs_declarations_apply into one of a timer for `action`. Returns GS_ECHECK. */
int gs_timer_blame_args(struct gs_slice action, struct gs_problem *problem);

#endif

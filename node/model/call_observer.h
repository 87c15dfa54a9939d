/* The interface through which the node reports the output and the failures of actions. */
#ifndef GS_NODE_MODEL_CALL_OBSERVER_H
#define GS_NODE_MODEL_CALL_OBSERVER_H

#include <globalstate/memory.h>

struct gs_action_call;

/* The core's thread calls the functions, which borrow their arguments. Both are NULL while nothing observes calls. */
struct gs_call_observer {
    void *context;
    /* Receives a finished call that has printed, failed or a warning. `error` is 0 unless it has failed. `violated`
     * is "type/id" of the aggregate whose rule it has violated, or NULL. */
    void (*finish)(void *context, const struct gs_action_call *call, int error, const char *detail,
                   const char *violated);
    /* Receives the id of an erased aggregate or subject, or an empty slice if anything may have been erased. */
    void (*erase)(void *context, struct gs_slice id);
};

#endif

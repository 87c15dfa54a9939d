/* The gateway's record of a command that has been submitted and has not completed. */
#ifndef GS_NODE_RUNTIME_PENDING_COMMAND_H
#define GS_NODE_RUNTIME_PENDING_COMMAND_H

#include "node/runtime/gateway/admission.h"

/* Tracks a submitted command until it completes. The submitter owns this struct, and must not move or free it until
 * `done` is called. */
struct gs_pending_command {
    /* Called once, usually on the core's thread, when the command has completed and the submitter owns it again. It
     * must not block. */
    void (*done)(void *context);
    void *context;
    /* Called at most once, on the core's thread and before `done`, when a committed write begins to wait until other
     * regions have stored it. It gets this struct, and must not block. May be NULL. */
    void (*awaits_copies)(struct gs_pending_command *pending);

    /* The remaining members are private to the gateway. */
    struct gs_admission_call waiting;
    bool left; /* the command waits for other regions, and no longer counts as load */
};

#endif

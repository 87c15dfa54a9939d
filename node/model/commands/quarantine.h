/* GS_COMMAND_QUARANTINE: lists the quarantined batches and the proofs of forks, or returns one of them with its bytes.
 */
#ifndef GS_NODE_MODEL_COMMANDS_QUARANTINE_H
#define GS_NODE_MODEL_COMMANDS_QUARANTINE_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_quarantine_request {
    struct gs_slice id; /* empty: all items; otherwise GS_ENOTFOUND if there is no such item */
};

struct gs_quarantine_result {
    int reason; /* of the one item: an error code */
    bool releasable;
};

#endif

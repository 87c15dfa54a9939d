/* GS_COMMAND_REWRITE: replaces stored records. The runtime passes it to gs_store_thread_rewrite, not to the core, and
 * returns that function's errors (GS_EBUSY, GS_EINVAL). */
#ifndef GS_NODE_MODEL_COMMANDS_REWRITE_H
#define GS_NODE_MODEL_COMMANDS_REWRITE_H

#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_rewrite_request {
    struct gs_buffer records; /* the replacement log records; owned by the command */
    struct gs_slice
        subject; /* borrowed; if it is set, there are no records, and the command ends this subject's erasure */
};

#endif

/* GS_COMMAND_CONFIRM_DISK: an operator confirms that this region's disk is complete (node/core/closing/confirm.h). */
#ifndef GS_NODE_MODEL_COMMANDS_CONFIRM_DISK_H
#define GS_NODE_MODEL_COMMANDS_CONFIRM_DISK_H

#include <stdbool.h>

struct gs_confirm_disk_result {
    bool is_done; /* the earlier incarnations are closed, and their rights are taken over */
};

#endif

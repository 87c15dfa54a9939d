/* GS_COMMAND_STABILITY: reports which regions delay the compaction of one aggregate. GS_ENOTFOUND if the aggregate was
 * never written. */
#ifndef GS_NODE_MODEL_COMMANDS_STABILITY_H
#define GS_NODE_MODEL_COMMANDS_STABILITY_H

#include "node/model/commands/read.h"

struct gs_stability_request {
    struct gs_read_key key;
};

#endif

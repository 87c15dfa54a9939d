/* GS_COMMAND_INDEXES: reports how far the secondary indexes of a type are built. */
#ifndef GS_NODE_MODEL_COMMANDS_INDEXES_H
#define GS_NODE_MODEL_COMMANDS_INDEXES_H

#include <globalstate/memory.h>

struct gs_indexes_request {
    struct gs_slice type;
};

#endif

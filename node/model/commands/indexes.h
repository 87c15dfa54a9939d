/* GS_COMMAND_INDEXES: reports how far the secondary indexes of a type are built. */
#ifndef GS_NODE_MODEL_COMMANDS_INDEXES_H
#define GS_NODE_MODEL_COMMANDS_INDEXES_H

#include <globalstate/memory.h>

struct gs_indexes_request {
    struct gs_slice type;
};

struct gs_index_progress {
    struct gs_slice field; /* the indexed field's path, as the schema names it */
    bool is_ready;
    uint64_t percent;
    const char *problem; /* a static error message, or NULL */
};

struct gs_indexes_result {
    struct gs_index_progress *items;
    uint32_t count;
};

#endif

/* GS_COMMAND_RETIRE: retires a region permanently. */
#ifndef GS_NODE_MODEL_COMMANDS_RETIRE_H
#define GS_NODE_MODEL_COMMANDS_RETIRE_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

struct gs_retire_request {
    struct gs_slice region; /* the name of the region to retire */
    /* the region that receives the retired region's rights of bounded counters, or empty for the local region */
    struct gs_slice heir;
    struct gs_slice reason; /* the operator's reason, as a canonical text, or empty */
    struct gs_slice actor;  /* the subject of the operator's token */
    bool is_stopped;        /* the operator states that the region is stopped, and gives up its unreplicated writes */
};

struct gs_retire_result {
    const char *heir;          /* the region that receives the rights */
    struct gs_problem problem; /* why the request was rejected; otherwise the code is 0 */
};

#endif

/* Finds out from the tokens of an action and its libraries whether it uses `ctx.data`. Release 0.4 ignores data/, so a
 * backend that does not use that function may keep any files there. */
#ifndef GS_NODE_CLI_SCHEMA_DATA_USE_H
#define GS_NODE_CLI_SCHEMA_DATA_USE_H

#include <globalstate/memory.h>

enum gs_data_use {
    GS_DATA_UNUSED,
    GS_DATA_MAYBE_USED, /* the code passes on the member `data` of a value that may be the context */
    GS_DATA_USED
};

/* `action` is the body of PUT /actions/{name}. If `table` is not NULL, the result is GS_DATA_MAYBE_USED only if the
 * code also has that name as a string. Without enough memory, the result is GS_DATA_USED. */
enum gs_data_use gs_data_use_find(struct gs_slice action, const char *table);

#endif

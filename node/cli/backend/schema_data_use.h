/* Finds out from the tokens of an action and its libraries whether it uses `ctx.data`. Release 0.4 ignores data/, so a
 * backend that does not use that function may keep any files there. */
#ifndef GS_NODE_CLI_BACKEND_SCHEMA_DATA_USE_H
#define GS_NODE_CLI_BACKEND_SCHEMA_DATA_USE_H

#include <globalstate/memory.h>

enum gs_data_use {
    GS_DATA_UNUSED,
    GS_DATA_MAYBE_USED, /* the code passes on the member `data` of a value that may be the context */
    GS_DATA_USED
};

/* A search through several actions, which reads each library once. Set `table`, zero the rest, and close the arena. */
struct gs_data_search {
    const char *table; /* if not NULL, GS_DATA_MAYBE_USED requires that the code also has this name as a string */
    struct gs_arena arena;
    struct gs_data_library *libraries;
};

/* `action` is the body of PUT /actions/{name}, and must outlive the search. Without enough memory, the result is
 * GS_DATA_USED. */
enum gs_data_use gs_data_use_find(struct gs_data_search *search, struct gs_slice action);

#endif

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

enum gs_data_question {
    GS_DATA_ANY_TABLE,  /* If `table` is set, GS_DATA_MAYBE_USED requires that the code has it as a string. */
    GS_DATA_THIS_TABLE, /* In addition, GS_DATA_USED requires a call with that string. */
    GS_DATA_IDS         /* GS_DATA_USED means a lookup by id in `table`, and GS_DATA_MAYBE_USED that one is possible. */
};

/* A search through several actions, which reads each library once. Set `question` and `table`, zero the rest, and close
 * the arena. */
struct gs_data_search {
    enum gs_data_question question;
    const char *table;
    struct gs_arena arena;
    struct gs_data_library *libraries;
};

/* `action` is the body of PUT /actions/{name}, and must outlive the search. Without enough memory, the result is
 * GS_DATA_USED. */
enum gs_data_use gs_data_use_find(struct gs_data_search *search, struct gs_slice action);

#endif

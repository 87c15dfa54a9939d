/* Finds *play* in an aggregate's history: a change of its values that no import has made or overwritten. */
#ifndef GS_NODE_CLI_IMPORT_EXPORT_IMPORT_PLAY_H
#define GS_NODE_CLI_IMPORT_EXPORT_IMPORT_PLAY_H

#include "node/base/table.h"

#include <globalstate/error.h>

#define GS_IMPORT_ROW_EVENT_TYPE "state.import"

/* Zero all members but the first two, and close the struct after use. */
struct gs_import_play {
    bool exists;                       /* the aggregate exists now */
    bool has_ops;                      /* the pages have operations; without them, only a result of "" is final */
    char found[GS_PROBLEM_DETAIL_MAX]; /* why an import must not write the aggregate, or "" */
    uint64_t version;                  /* the version up to which the result holds */
    bool is_decided;
    struct gs_arena arena;
    struct gs_table imported; /* the paths that the imports so far have written */
};

/* Examines a page of GET /events/{type}/{id}?order=desc. Pass the next one until `is_decided` is set. */
void gs_import_play_see(struct gs_import_play *play, struct gs_slice page);
void gs_import_play_close(struct gs_import_play *play);

#endif

/* The tables `split` and `split_files` (node/store/split.h). */
#ifndef GS_NODE_STORE_SQLITE_SPLIT_H
#define GS_NODE_STORE_SQLITE_SPLIT_H

#include "node/store/split.h"

#include <sqlite3.h>

extern const struct gs_split_methods gs_sqlite_split;

/* gs_split_methods.read over any connection. The schema may be that of an earlier release. */
int gs_sqlite_query_split(sqlite3 *db, struct gs_split_state *ret_state);

#endif

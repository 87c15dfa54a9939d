/* The tables `split` and `split_files` (node/store/split.h). */
#ifndef GS_NODE_STORE_POSTGRES_SPLIT_H
#define GS_NODE_STORE_POSTGRES_SPLIT_H

#include "node/store/postgres/link.h"
#include "node/store/split.h"

extern const struct gs_split_methods gs_postgres_split;

/* gs_split_methods.read over any connection. The schema may be absent, or that of an earlier release. */
int gs_pg_query_split(struct gs_pg_link *link, struct gs_split_state *ret_state);

#endif

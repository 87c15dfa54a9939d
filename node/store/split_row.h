/* The row of the table `split`, in SQL that both engines accept. Private to the engines. */
#ifndef GS_NODE_STORE_SPLIT_ROW_H
#define GS_NODE_STORE_SPLIT_ROW_H

#include "node/store/split.h"

enum { GS_SPLIT_ROW_COLUMNS = 13, GS_SPLIT_ROW_SQL_SIZE = 512 };

#define GS_SPLIT_ROW_QUERY                                                                                            \
    "SELECT stage, seal_name, seal_count, seal_position, name, position, root_index, root_count, predecessor_index, " \
    "predecessor_count, predecessor_name, shard_index, shard_count FROM split LEFT JOIN shard ON true"

/* Parses the result of GS_SPLIT_ROW_QUERY, whose columns may be NULL. Returns 0 or GS_ECORRUPT. */
int gs_split_row_parse(const char *const columns[GS_SPLIT_ROW_COLUMNS], struct gs_split_state *ret_state);

/* Formats the statements of gs_split_methods.write, which must run in one transaction. `only_row` is the key of the
 * engine's table `shard`. Returns 0 or GS_EINVAL. */
int gs_split_row_format(const struct gs_split_state *state, const char *only_row, char ret_sql[GS_SPLIT_ROW_SQL_SIZE]);

/* Copies a row of the table `split_files` into `part`. Returns 0 or GS_ECORRUPT. */
int gs_split_row_load_part(const char *path, struct gs_slice bytes, struct gs_split_part *part);

#endif

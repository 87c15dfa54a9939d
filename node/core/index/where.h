/* Parses the filters and sort orders of the API, such as "/price:lte:100" and "-/price".
 *
 * The operators are eq, lt, lte, gt, gte and has. A comparison matches only values of the operand's kind, so a string
 * never matches a number. The operand is parsed as JSON if it is a number, true, false, null or a quoted string. It is
 * taken as a string otherwise, or if the schema says that the field holds strings. */
#ifndef GS_NODE_CORE_INDEX_WHERE_H
#define GS_NODE_CORE_INDEX_WHERE_H

#include "node/core/index/find.h"

#include <globalstate/schema.h>

/* The fields of an index, by number. */
struct gs_index_fields {
    uint32_t count;
    const struct gs_path *paths; /* the paths under which the fields are stored */
    /* For each path, the other names of its top-level field if that field was renamed. Otherwise the entry's count is
     * 0. */
    const struct gs_rename *renames;
};

/* True if the indexed field `number` has the same path and the same aliases (from renames) as the schema's `field`. If
 * the aliases differ, the index may lack aggregates that store the field under one of them. */
bool gs_index_is_field(const struct gs_index_fields *fields, uint32_t number, const struct gs_schema_field *field);
bool gs_index_is_path(const struct gs_path *a, const struct gs_path *b);

struct gs_index_params {
    const struct gs_schema *schema; /* the type's schema, or NULL; borrowed, like everything in this struct */
    const struct gs_index_fields *fields;
    const struct gs_slice *where;
    uint32_t where_count;
    struct gs_slice order;  /* the sort order; empty: sort by id */
    struct gs_slice prefix; /* only ids with this prefix match */
    struct gs_slice cursor; /* where the previous page ended; empty for the first page */
};

/* Parses the parameters into a query in the arena. The caller sets its `limit` and `counts`. Returns 0, or
 * GS_ENOTINDEXED, GS_EINDEXING or GS_EINVAL with a problem that names the field or parameter. */
int gs_index_params_read(const struct gs_index_params *params, struct gs_arena *arena, struct gs_index_query *ret_query,
                         struct gs_problem *problem);
/* Returns the cursor of the page that follows `last`, as a NUL-terminated string in the arena, or NULL. */
const char *gs_index_params_cursor(const struct gs_index_params *params, const struct gs_index_query *query,
                                   const struct gs_indexed *last, struct gs_arena *arena);

#endif

/* Questions as clients write them: "/price:lte:100", "-/price".
 *
 * An operator is eq, lt, lte, gt, gte or has. lt and the like find values of the same kind: numbers are no answer to a
 * text. What is compared with is read as JSON where it is a number, true, false, null or a text in quotes, and as a
 * text otherwise, or if the schema says that the field holds texts. */
#ifndef GS_NODE_CORE_INDEX_WHERE_H
#define GS_NODE_CORE_INDEX_WHERE_H

#include "node/core/index/find.h"

#include <globalstate/schema.h>

/* The fields of an index, by number. */
struct gs_index_fields {
    uint32_t count;
    const struct gs_path *paths;     /* as they are stored */
    const struct gs_rename *renames; /* of the paths' first names; count 0: there is none */
};

/* True if the field with this number is the schema's, under the same names. With other names, the index may lack
 * aggregates that hold the field under one of them. */
bool gs_index_is_field(const struct gs_index_fields *fields, uint32_t number, const struct gs_schema_field *field);
bool gs_index_is_path(const struct gs_path *a, const struct gs_path *b);

struct gs_asked {
    const struct gs_schema *schema; /* borrowed, as all here; NULL: there is none */
    const struct gs_index_fields *fields;
    const struct gs_slice *where;
    uint32_t where_count;
    struct gs_slice order;  /* empty: by id */
    struct gs_slice prefix; /* of ids */
    struct gs_slice cursor; /* empty: from the beginning */
};

/* `ret_question` lives in the arena; its limit and whether it counts are the caller's. GS_ENOTINDEXED, GS_EINDEXING,
 * GS_EINVAL, GS_ENOMEM: the problem names the field or the parameter. */
int gs_asked_read(const struct gs_asked *asked, struct gs_arena *arena, struct gs_index_question *ret_question,
                  struct gs_problem *problem);
/* What is the `cursor` of the next page, if `last` is the last one on this; a NUL-terminated text in the arena, or
 * NULL.
 */
const char *gs_asked_cursor(const struct gs_asked *asked, const struct gs_index_question *question,
                            const struct gs_indexed *last, struct gs_arena *arena);

#endif

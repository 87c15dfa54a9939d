/* GS_COMMAND_LIST: returns a page of a type's aggregates, their number, or the list of types. */
#ifndef GS_NODE_MODEL_COMMANDS_LIST_H
#define GS_NODE_MODEL_COMMANDS_LIST_H

#include "node/model/view.h"

enum { GS_TYPES_MAX = 1000 };

struct gs_list_request {
    struct gs_slice type;
    struct gs_slice prefix; /* only ids that begin with it */
    struct gs_slice after;  /* only greater ids; with `where` or `order`, the cursor that the previous page returned */
    uint32_t limit;
    struct gs_view_fields fields;
    const struct gs_slice *where; /* filters and order in the API's syntax (node/core/index/where.h) */
    uint32_t where_count;
    struct gs_slice order;
    bool with_names; /* also return `used_names` */
    bool count_only; /* return `count`; with an empty `type`, of all types except the internal ones */
    bool types_only; /* return `types`, without the internal ones */
};

struct gs_type_count {
    struct gs_slice type;
    uint64_t aggregates;
    bool is_volatile;
};

struct gs_list_result {
    struct gs_view **views; /* the page: one reference for each aggregate */
    uint32_t view_count;
    struct gs_slice *used_names; /* for each view, the JSON of gs_aggregate_write_used_names */
    struct gs_slice next;        /* the `after` of the next page; empty: this is the last page */
    uint64_t count;
    struct gs_type_count *types; /* at most GS_TYPES_MAX */
    uint32_t type_count;
    bool has_more_types;
};

#endif

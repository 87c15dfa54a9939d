/* GS_COMMAND_LIST: returns a page of a type's aggregates, their number, or the list of types. */
#ifndef GS_NODE_MODEL_COMMANDS_LIST_H
#define GS_NODE_MODEL_COMMANDS_LIST_H

#include "node/model/largest.h"
#include "node/model/view.h"

enum { GS_TYPES_MAX = 1000 };

struct gs_list_request {
    struct gs_slice type;
    struct gs_slice prefix; /* lists only the ids that begin with this text */
    /* The page begins after this id. If `where` or `order` is set, it is the cursor that the previous page returned. */
    struct gs_slice after;
    uint32_t limit;
    struct gs_view_fields fields;
    const struct gs_slice *where; /* filters and order in the API's syntax (node/core/index/where.h) */
    uint32_t where_count;
    struct gs_slice order;
    bool with_names;  /* also return each aggregate's used `once` names, in `extras` */
    bool with_states; /* also return `updated`, `fields`, and in `extras` the JSON `Hidden` or the encoded state */
    bool ids_only;    /* return `ids` instead of `views`, and load no state */
    /* return only the number of aggregates; if `type` is empty, count all types except the internal ones */
    bool count_only;
    bool types_only; /* return only the list of aggregate types, without the internal ones */
    /* with `types_only`: also list each type that has a schema, with 0 aggregates, and return `largest` */
    bool is_diagnosis;
};

struct gs_type_count {
    struct gs_slice type;
    uint64_t aggregates;
    bool is_volatile;
};

struct gs_list_result {
    struct gs_view **views; /* a counted reference to the rendered state of each aggregate on the page */
    uint32_t view_count, id_count;
    struct gs_slice *ids;
    struct gs_slice *extras;        /* for each aggregate, what `with_names` or `with_states` asks for */
    gs_hlc *updated;                /* the greatest clock among each aggregate's events; 0 in a volatile type */
    struct gs_schema_field *fields; /* those of the type's schema, with only their paths */
    uint32_t field_count;
    struct gs_slice next; /* the cursor to pass as `after` for the next page, or empty on the last page */
    uint64_t count;
    struct gs_type_count *types; /* at most GS_TYPES_MAX types, each with its number of aggregates */
    uint32_t type_count;
    bool has_more_types;
    struct gs_largest *largest; /* the `bytes` of aggregates that no longer exist are 0 */
};

#endif

/* Describes the types and actions of a schema directory as trees of fields, independently of any language. */
#ifndef GS_NODE_CLI_BACKEND_GENERATE_MODEL_H
#define GS_NODE_CLI_BACKEND_GENERATE_MODEL_H

#include "node/cli/backend/generate/names.h"
#include "node/cli/backend/schema_folder.h"

#include <globalstate/delta.h>

/* Field types that have the same operations and the same JSON form are one kind. */
enum gs_gen_kind {
    GS_GEN_UNDECLARED,
    GS_GEN_MAP,
    GS_GEN_REGISTER, /* also an argument, or a member of a result */
    GS_GEN_MULTI_REGISTER,
    GS_GEN_COUNTER,
    GS_GEN_BOUNDED_COUNTER,
    GS_GEN_MAX,
    GS_GEN_MIN,
    GS_GEN_FLAG,
    GS_GEN_SET,
    GS_GEN_LIST,
    GS_GEN_LOG,
    GS_GEN_LEADERBOARD,
    GS_GEN_ESTIMATE
};

/* The type of a field's value, or of each of its elements. */
enum gs_gen_value {
    GS_GEN_JSON,
    GS_GEN_SCALAR,
    GS_GEN_SCALAR_OR_ARRAY,
    GS_GEN_STRING,
    GS_GEN_STRING_OR_NULL,
    GS_GEN_INTEGER,
    GS_GEN_FLOAT,      /* "value":"number" */
    GS_GEN_ANY_NUMBER, /* a number, without a `value` rule */
    GS_GEN_BOOLEAN,
    GS_GEN_SCORE
};

struct gs_gen_field {
    struct gs_gen_name name; /* of a root: the name of its type or action */
    enum gs_gen_kind kind;
    enum gs_gen_value value;
    bool is_array;         /* the field is read as an array of `value` */
    bool is_required;      /* the node rejects a parent without this field */
    bool fits_double;      /* its limits keep an integer within the exact range of a double */
    const char *type_name; /* the schema's `type`, or NULL */
    const char *former;    /* the literal of the name in `was`, or NULL */
    const char *index;     /* the literal of the field's path if it is indexed, or NULL */
    const char **choices;  /* the literals of the strings in `transitions` */
    uint32_t choice_count;
    struct gs_gen_field *element; /* only of a list in `args` or `result` */

    /* Only maps have the following. */
    const char *suffix; /* makes the names of the map's classes unique within its root: "", "_Bag", "_Bag_item" */
    struct gs_gen_field *members;
    uint32_t member_count;
    bool has_integer_keys;
    struct gs_gen_field *wildcard; /* describes all other members, or is NULL */
};

/* All arrays are sorted by name. `args[i]` and `results[i]` belong to one action, and are maps or undeclared. */
struct gs_gen_model {
    struct gs_gen_field *types, *args, *results;
    struct gs_gen_field *tables; /* each describes a row */
    uint32_t type_count, action_count, table_count;
};

/* Validates the definitions of `folder`, except their Lua code, and builds the model in the folder's arena. On an
 * error, `*ret_failed` is the invalid definition. */
int gs_gen_model_build(struct gs_schema_folder *folder, struct gs_gen_model *ret_model,
                       const struct gs_schema_file **ret_failed, struct gs_problem *problem);

bool gs_gen_has_required(const struct gs_gen_field *map);
/* Visits each map at or below `field`, which may be NULL, before the maps that it contains. */
void gs_gen_visit_maps(const struct gs_gen_field *field,
                       void (*visit)(const void *context, const struct gs_gen_field *map), const void *context);

/* The name of the class that has the operations of a kind. It is the same in the support code of every language. */
const char *gs_gen_field_class(enum gs_gen_kind kind);
/* True if that class takes the field's `value` as a type parameter. */
bool gs_gen_is_generic(enum gs_gen_kind kind);

#endif

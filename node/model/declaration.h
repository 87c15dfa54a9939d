/* The declarations in an action's `args` and `result`. A scalar has the rules of a schema's register. Lists and objects
 * nest through `items` and `members`. As in a schema, the member "*" stands for any name, and `maxSize` limits the
 * number of elements. */
#ifndef GS_NODE_MODEL_DECLARATION_H
#define GS_NODE_MODEL_DECLARATION_H

#include <globalstate/schema.h>

enum {
    GS_ACTION_DECLARATIONS_MAX = 64, /* in `args`, in `result`, and in each `members` */
    GS_ACTION_DECLARATIONS_BYTES_MAX = 8192,
    GS_DECLARATION_DEPTH_MAX = 5 /* of lists and objects in one argument */
};

/* The kinds of collections that a value may be, as bits. Without any, `rule` decides. */
enum { GS_DECLARES_LIST = 1, GS_DECLARES_OBJECT = 2 };

struct gs_declaration {
    struct gs_schema_field rule; /* of a collection: only `declared`, `required` and `max_size` */
    unsigned kinds;
    bool is_closed;                       /* an object may have only `members` */
    uint32_t count;                       /* of `members` */
    const struct gs_declaration *members; /* sorted by name */
    const struct gs_declaration *items;   /* of each element of a list, or each other member of an object; or NULL */
};

/* Parses `map`, the canonical value of the definition's member `name`, as one object. The result is in `arena`, and
 * borrows from `map`. Returns 0, GS_EINVAL or GS_ETOOBIG; the problem points to the offending member. */
int gs_declarations_read(const char *name, struct gs_slice map, struct gs_arena *arena, struct gs_declaration *ret_root,
                         struct gs_problem *problem);

enum gs_declared_use {
    GS_CLIENT_ARGS,
    GS_TIMER_ARGS, /* come from Lua, which has the same {} for an empty list and an empty object */
    GS_LUA_RESULT  /* does too, and is not validated */
};

/* Validates the canonical `*value`; a zeroed `root` accepts anything. If it has an integer argument as a float, or an
 * empty table of Lua as the other kind of collection, `*value` is replaced with a corrected copy in `arena`. Returns 0
 * or GS_EINVAL with the JSON Pointer of the offending value as the problem's field. */
int gs_declarations_apply(const struct gs_declaration *root, enum gs_declared_use use, struct gs_arena *arena,
                          struct gs_slice *value, struct gs_problem *problem);

#endif

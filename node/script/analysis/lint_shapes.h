/* Compares the names that code reads and writes with the catalog (lint_catalog.h).
 *
 * The parser (lint.c) gives each expression a *shape*, which says what part of a state or table it is, or what constant
 * it holds. The functions here derive shapes from each other. Where two origins are possible, the shape is unknown, and
 * nothing is reported. The zeroed shape is the unknown one. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_LINT_SHAPES_H
#define GS_NODE_SCRIPT_ANALYSIS_LINT_SHAPES_H

#include "node/script/analysis/lint_catalog.h"

enum { GS_SHAPE_DEPTH_MAX = 4 /* deeper names are not compared */, GS_SHAPE_ARGUMENTS_MAX = 3 };
enum { GS_SHAPE_LOCAL_RESULT = -1, GS_SHAPE_MEMBER_RESULT = -2 };
enum { GS_SHAPE_WORK_MAX = 500000 /* of one action, in visited items */, GS_SHAPE_FINDING_WORK = 100 };

enum gs_shape_kind {
    GS_SHAPE_UNKNOWN,
    GS_SHAPE_NOTHING,  /* nil, false, or a call that does not return */
    GS_SHAPE_TEXT,     /* the string `name` */
    GS_SHAPE_PREFIX,   /* a string that begins with `name`; `depth` is 1 if a slash follows later */
    GS_SHAPE_STRING,   /* any other string */
    GS_SHAPE_INPUT,    /* an argument of an unknown type */
    GS_SHAPE_LITERAL,  /* the result of a table constructor */
    GS_SHAPE_FUNCTION, /* the function `name` of the library `names[0]`, which is empty for the source itself */
    GS_SHAPE_NUMBER,   /* a constant or a computed number */
    GS_SHAPE_ID,       /* a number that can name something: an argument, or a map's key that may be an integer */
    GS_SHAPE_NAME,     /* a map's key that is certainly a string */
    GS_SHAPE_MEMBER,   /* a leaderboard's member, which is a string too */
    GS_SHAPE_TABLE,    /* the rows of the table `name`, by id */
    GS_SHAPE_OBJECT,   /* an argument that is declared as an object */
    GS_SHAPE_PAGE,     /* by `depth`: the result of ctx.entries, its list of entries, or one of them */
    GS_SHAPE_ROWS,     /* a list of its rows */
    GS_SHAPE_ROW,      /* what is at `names` in one of its rows */
    GS_SHAPE_STATE     /* what is at `names` in a state of the type `name` */
};

/* The slices point into the sources. */
struct gs_shape {
    enum gs_shape_kind kind;
    bool is_iterator; /* the value is `pairs` or `ipairs` of this shape */
    bool has_keys;    /* it is `pairs` */
    int result;       /* of a function: GS_SHAPE_LOCAL_RESULT, or GS_SHAPE_MEMBER_RESULT if a table has it */
    uint32_t depth;
    struct gs_slice name, names[GS_SHAPE_DEPTH_MAX];
    struct gs_shape_literal *literal; /* in the arena */
};

struct gs_shape_item {
    struct gs_shape_item *next;
    struct gs_slice key; /* empty for an element, or if it is computed */
    bool is_element;
    int line;
    struct gs_shape value;
};

struct gs_shape_literal {
    struct gs_shape_item *first, *last;
    bool is_changed; /* after its constructor */
    /* For lint_keys.h: */
    int id_line;         /* of an assignment to a member whose key is an id, or 0 */
    bool has_other_keys; /* or is marked as a list or a map */
    uint32_t visit;      /* the last value of `visits` at which it was examined */
};

struct gs_facts; /* facts.h */

/* A call of a function of `ctx` or of the sandbox. `name` has no table, as in "insert", and is empty for any other. */
struct gs_shape_call {
    struct gs_slice name;
    uint32_t count;
    struct gs_shape arguments[GS_SHAPE_ARGUMENTS_MAX];
    int lines[GS_SHAPE_ARGUMENTS_MAX];
};

/* Counts one unit of work. Returns false beyond the limit. */
bool gs_shape_spend(struct gs_facts *facts);

struct gs_shape gs_shape_function(struct gs_slice library, struct gs_slice name, int result);
/* Returns the text of a constant string, and otherwise an empty slice. */
struct gs_slice gs_shape_text(struct gs_shape shape);
/* Returns the shape of a variable that began with this value. A `nil` is likely to be replaced. */
struct gs_shape gs_shape_stored(struct gs_shape shape);
/* Returns a shape that does not refer to the arena. An empty literal, as in `return {}`, counts as nothing. */
struct gs_shape gs_shape_detach(struct gs_shape shape);
/* Returns the shape of a value that is one of the two. */
struct gs_shape gs_shape_join(struct gs_shape a, struct gs_shape b);
/* Returns the result of the binary operator `sign`. */
struct gs_shape gs_shape_combine(struct gs_facts *facts, struct gs_slice sign, struct gs_shape a, struct gs_shape b);
/* Records the operand of `not`, `or` or `==`, if it is an entry of a state's map. */
void gs_shape_note_test(struct gs_facts *facts, struct gs_shape entry);

/* Reads a member, whose `name` is empty if it is computed, and reports it if it cannot exist. A missing row is reported
 * only if the code `is_indexed` further, because designers may add and remove a row for which the code tests. */
struct gs_shape gs_shape_member(struct gs_facts *facts, struct gs_shape shape, struct gs_slice name, bool is_indexed,
                                int line);
/* Returns the second variable of a `for` loop over `iterator`. */
struct gs_shape gs_shape_element(struct gs_facts *facts, struct gs_shape iterator);

struct gs_shape gs_shape_new_literal(struct gs_facts *facts);
/* Adds an item to a literal. `key` is NULL for an element of the list, and empty if it is computed. */
void gs_shape_add(struct gs_facts *facts, struct gs_shape table, const struct gs_slice *key, struct gs_shape value,
                  int line);
/* Handles an assignment to any member of `table`. */
void gs_shape_store(struct gs_facts *facts, struct gs_shape table, struct gs_shape value);

/* Reports the paths of the call that cannot exist, and returns its result. */
struct gs_shape gs_shape_call(struct gs_facts *facts, const struct gs_shape_call *call);

#endif

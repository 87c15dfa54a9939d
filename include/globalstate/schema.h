/* Schemas: what a type of aggregates says about its fields.
 *
 * It decides what is *created*: without one an op on an absent field creates the type that it implies ("add" a set,
 * "set" a register); a schema may want a remove-wins set there, or a bounded counter with its bound. And it *judges* a
 * change before it is made: what the change leaves at each field that it touches. A field that is there keeps the type
 * that its deltas carry, and no delta is ever refused for a schema, so replicas with different schemas still agree.
 *
 * What was wrong before the schema came stays where it is, and a change that does not make it worse passes. */
#ifndef GLOBALSTATE_SCHEMA_H
#define GLOBALSTATE_SCHEMA_H

#include <globalstate/delta.h>

struct gs_aggregate;

enum {
    GS_SCHEMA_FIELDS_MAX = 256,
    GS_SCHEMA_BYTES_MAX = 65536, /* of the document */
    GS_SCHEMA_GAIN_SECONDS_MAX = 86400,
    GS_SCHEMA_INDEXES_MAX = 16 /* fields by which aggregates can be found */
};

/* What a register or an extremum may hold. */
enum gs_schema_value { GS_SCHEMA_ANY, GS_SCHEMA_STRING, GS_SCHEMA_INTEGER, GS_SCHEMA_NUMBER, GS_SCHEMA_BOOLEAN };

struct gs_schema_field {
    struct gs_path path; /* a name of "*" stands for any name */
    enum gs_type type;
    int64_t bound;   /* bounded_counter: the least value */
    int64_t initial; /* bounded_counter: the value to begin with, >= bound */
    /* bounded_counter: what it begins with counts one time, however many make the field at once: it is granted under
     * the name "initial" (rights.h). A `set` that makes the field gives it the value that it is set to, in the same
     * way; of two values the greater counts. */
    bool once;
    enum gs_schema_value value;
    bool required;               /* whoever creates the aggregate gives it, and it stays */
    bool immutable;              /* once there, it stays as it is */
    uint32_t max_length;         /* of a text, in characters; 0: any */
    uint32_t max_size;           /* elements; 0: any */
    struct gs_slice min;         /* a number, or empty */
    struct gs_slice max;         /* a number, or empty */
    struct gs_slice transitions; /* a map of texts to arrays of texts, or empty; "": the field is not there */
    struct gs_slice alias; /* another name for a field of the root, which is stored under the last one of `path` */
    int64_t gain_by;       /* counters: at most so much more … */
    uint32_t gain_seconds; /* … within so many seconds; 0: any */
    bool index;            /* aggregates are to be found by it; it is for who keeps them to do so */
};

struct gs_schema {
    uint32_t count;
    const struct gs_schema_field *fields; /* borrowed; the first that fits a path decides */
    bool closed;                          /* other fields may not be made */
    bool has_aliases;                     /* some field has one */
};

/* What the schema (which may be NULL) says of `path`, or NULL. */
const struct gs_schema_field *gs_schema_find(const struct gs_schema *schema, const struct gs_path *path);

/* True if every aggregate of the type begins with the field, whoever makes it: it has an `initial` value and a name. */
bool gs_schema_gives(const struct gs_schema_field *field);

/* True if aggregates can be found by such a field: it has a name, and holds one value, or elements that are values. */
bool gs_schema_may_index(const struct gs_schema_field *field);

/* Reads a schema from its document, a canonical value: {"fields":{"/gold":{"type":"bounded_counter","min":0}, …},
 * "closed":true}; other members are the caller's. Exact names go before "*". All of it is in `arena` or borrows from
 * the document. Errors name the member ("/fields/~1gold/min"): GS_EINVAL, GS_ETYPE, GS_EPATH, GS_ETOOBIG, GS_ENOMEM. */
int gs_schema_read(struct gs_slice document, struct gs_arena *arena, struct gs_schema *ret_schema,
                   struct gs_problem *problem);

/* Aliases ("was"): clients may use either name, documents show both, and there is one field. What clients send, as it
 * is stored; `schema` may be NULL. All copies are in `arena`. 0 or GS_ENOMEM. */
int gs_schema_store_path(const struct gs_schema *schema, struct gs_arena *arena, struct gs_path *path);
int gs_schema_store_ops(const struct gs_schema *schema, struct gs_arena *arena, const struct gs_op **ops,
                        uint32_t count);
/* The same of a document, whose writer has read `seen`: of a field that it has under both names, the one that was
 * changed counts. GS_EINVAL if both were, to different values. */
int gs_schema_store_document(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_arena *arena,
                             struct gs_slice *document, struct gs_problem *problem);
/* gs_aggregate_write_json, with the fields that have an alias under both names. */
int gs_schema_write_json(const struct gs_schema *schema, const struct gs_aggregate *aggregate, struct gs_buffer *out);

/* What breaks a schema. */
struct gs_violation {
    const char *rule;    /* the member of the schema that says so: "min", "closed" … */
    struct gs_path path; /* of the field */
    const char *detail;  /* a sentence's end: "is -5; at least 0" */
};

/* Zero-initialise, with the arena that it grows in. */
struct gs_violations {
    struct gs_arena *arena;
    struct gs_violation *items;
    uint32_t count, capacity;
};

/* How much the counter at `path` has gained in the last `field->gain_seconds`. */
typedef int64_t (*gs_gained_fn)(void *context, const struct gs_schema_field *field, const struct gs_path *path);

/* What a change adds to a counter, at most: an increment that counts once may have counted before. 0 for all others. */
int64_t gs_change_gain(const struct gs_change *change);

/* Adds what the delta, applied to the aggregate, would break; `gained` NULL: nobody asks for gains. A delta that takes
 * the whole aggregate away breaks nothing. 0 or GS_ENOMEM. */
int gs_schema_judge(const struct gs_schema *schema, const struct gs_aggregate *aggregate, const struct gs_delta *delta,
                    gs_gained_fn gained, void *context, struct gs_violations *violations);
/* The same for a state as it is: what would be refused if somebody made it now. */
int gs_schema_judge_state(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                          struct gs_violations *violations);

#endif

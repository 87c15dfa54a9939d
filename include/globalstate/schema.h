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
    GS_SCHEMA_INDEXES_MAX = 16, /* fields by which aggregates can be found */
    GS_SCHEMA_NAMES_MAX = 8     /* of one renamed field */
};

/* What a register or an extremum may hold. */
enum gs_schema_value { GS_SCHEMA_ANY, GS_SCHEMA_STRING, GS_SCHEMA_INTEGER, GS_SCHEMA_NUMBER, GS_SCHEMA_BOOLEAN };

/* A renamed field of the root. Clients may use each of its names, documents show all of them, and there is one field.
 */
struct gs_rename {
    uint32_t count;                             /* 2 or more */
    struct gs_slice names[GS_SCHEMA_NAMES_MAX]; /* the schema's own name first */
    struct gs_slice stored;                     /* the one of them under which the field is created: the oldest */
};

struct gs_schema_field {
    struct gs_path path;            /* under the stored name; a name of "*" stands for any name */
    struct gs_slice declared;       /* the first name of the path as the document has it */
    struct gs_slice was;            /* the name in its member "was"; bytes NULL: there is none */
    const struct gs_rename *rename; /* of the first name of the path, or NULL */
    enum gs_type type;
    int64_t bound;   /* bounded_counter: the least value */
    int64_t initial; /* bounded_counter: the value to begin with, >= bound */
    /* bounded_counter: what it begins with counts one time, however many make the field at once: it is granted under
     * the name "initial" (rights.h). A `set` that makes the field gives it the value that it is set to, in the same
     * way; of two values the greater counts. */
    bool once;
    bool has_initial; /* the document gives `initial` */
    enum gs_schema_value value;
    bool required;               /* whoever creates the aggregate gives it, and it stays */
    bool immutable;              /* once there, it stays as it is */
    uint32_t max_length;         /* in characters: of a register, or of each element; 0: any */
    uint32_t max_size;           /* elements; 0: any */
    uint32_t keep;               /* log: the `keep` of every append; 0: none */
    struct gs_slice min;         /* a number, or empty */
    struct gs_slice max;         /* a number, or empty */
    struct gs_slice transitions; /* a map of texts to arrays of texts, or empty; "": the field is not there */
    int64_t gain_by;             /* counters: at most so much more … */
    uint32_t gain_seconds;       /* … within so many seconds; 0: any */
    bool index;                  /* aggregates are to be found by it; it is for who keeps them to do so */
    uint32_t max_bytes;          /* as JSON: of a register, of each element, or of a whole map; 0: any */
    bool first_wins_ties;        /* leaderboard: scores record when they were reached */
    bool has_integer_keys;       /* map: the names of new members must be integers (map_keys.h) */
};

struct gs_schema {
    uint32_t count;
    const struct gs_schema_field *fields; /* borrowed; the first that fits a path decides */
    bool closed;                          /* other fields may not be made */
    bool inherits_names;                  /* some field is stored under a name that the document does not give it */
    uint32_t rename_count;
    const struct gs_rename *renames; /* borrowed */
};

/* What the schema (which may be NULL) says of `path`, under any of its names, or NULL. */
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

/* The links of a schema (which may be NULL): a canonical map in `arena`, from each name of a renamed field to the
 * stored name; empty if there is no such field. 0 or GS_ENOMEM. */
int gs_schema_links(const struct gs_schema *schema, struct gs_arena *arena, struct gs_slice *ret_links);
/* Lets a schema that was read continue the links of earlier ones, which it borrows: a field whose `was`, or else whose
 * own name, has a link keeps the stored name and the names in between, except those that the document gives to another
 * field. 0 or GS_ENOMEM. */
int gs_schema_inherit(struct gs_schema *schema, struct gs_slice links, struct gs_arena *arena);
/* GS_ERENAME if replacing `before` (which may be NULL) by `after` would take a value of the aggregate away from a name,
 * or make one field of two that hold values. `aggregate` NULL: one that has each renamed field under its stored name.
 */
int gs_schema_check_renames(const struct gs_schema *before, const struct gs_schema *after,
                            const struct gs_aggregate *aggregate, struct gs_problem *problem);

/* The renamed field that has this name, or NULL; `schema` may be NULL. */
const struct gs_rename *gs_schema_rename(const struct gs_schema *schema, struct gs_slice name);
bool gs_rename_has(const struct gs_rename *rename, struct gs_slice name);
/* True if the root of the aggregate stores a field under exactly this name. */
bool gs_aggregate_has_name(const struct gs_aggregate *aggregate, struct gs_slice name);
/* The name under which the aggregate stores what clients call `name`: `name` itself if it has a field, else the first
 * of the other names that has one, else (also for a NULL aggregate) the stored name. So a value that was written under
 * a new name before the schema arrived stays reachable. */
struct gs_slice gs_rename_resolve(const struct gs_rename *rename, const struct gs_aggregate *aggregate,
                                  struct gs_slice name);

/* Translates what clients send by gs_rename_resolve; `schema` and `aggregate` may be NULL. All copies are in `arena`.
 * 0 or GS_ENOMEM. */
int gs_schema_resolve_path(const struct gs_schema *schema, const struct gs_aggregate *aggregate, struct gs_arena *arena,
                           struct gs_path *path);
int gs_schema_store_ops(const struct gs_schema *schema, const struct gs_aggregate *aggregate, struct gs_arena *arena,
                        const struct gs_op **ops, uint32_t count);
/* The same of a document, whose writer has read `seen`: of a field that it has under several names, the one that was
 * changed counts. GS_EINVAL if two were, to different values. */
int gs_schema_store_document(const struct gs_schema *schema, const struct gs_aggregate *seen, struct gs_arena *arena,
                             struct gs_slice *document, struct gs_problem *problem);
/* Appends a canonical map with its renamed fields under all their names. 0 or GS_ENOMEM. */
int gs_schema_add_names(const struct gs_schema *schema, struct gs_slice map, struct gs_buffer *out);
/* gs_aggregate_write_json, with renamed fields under all their names. */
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
/* The same for a delta that its writer's replica has accepted. It omits the limits on single values that not every
 * release enforces, so that all releases get the same result. No merge can make a single value exceed them. */
int gs_schema_judge_accepted(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                             const struct gs_delta *delta, gs_gained_fn gained, void *context,
                             struct gs_violations *violations);
/* The same for a state as it is: what would be refused if somebody made it now. */
int gs_schema_judge_state(const struct gs_schema *schema, const struct gs_aggregate *aggregate,
                          struct gs_violations *violations);

#endif

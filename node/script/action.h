/* The Lua function of an action, which is compiled once and run for each call.
 *
 *   function run(ctx, args) … end
 *
 * Actions run in the sandbox of checks (script.h), under the same rules for threads and callbacks. The module has no
 * side effects: every read and write of `ctx` is a callback to the host. A run depends only on its gs_script_call and
 * on the callbacks' results. The replica core calls these functions through gs_script_calls. */
#ifndef GS_NODE_SCRIPT_ACTION_H
#define GS_NODE_SCRIPT_ACTION_H

#include "node/script/script.h"

enum {
    GS_SCRIPT_ACTION_TEXT_MAX = 64 * 1024, /* The bytes of the source and the libraries that it loads, together. */
    GS_SCRIPT_LIBRARIES_MAX = 64,          /* The members of `lib`. */
    GS_SCRIPT_LIBRARY_NAME_MAX = 48,       /* A name consists of letters, digits, `_`, `-`, `.` and `/`. */
    GS_SCRIPT_READS_MAX = 256,             /* The calls of ctx.read and ctx.entries in one run. */
    GS_SCRIPT_RESULT_MAX = 64 * 1024,      /* The bytes of the result as MessagePack. */
    GS_SCRIPT_REASON_MAX = 128,            /* The bytes of a rejection's reason. */
    GS_SCRIPT_OUTPUT_MAX = 4096,           /* The bytes that one run can print. */
    GS_SCRIPT_SEED_BYTES = 32,
    GS_SCRIPT_STRING_MAX = 128 * 1024, /* The bytes of one Lua string, including Lua's header. */
    GS_SCRIPT_TIME_MAX_MS = 50,        /* The processor time of compiling or of one run, on an ordinary server. */
};

/* Enables the time limit of actions, or disables it for NULL. `busy_us` returns the thread's processor time.
 *
 * The step limit ends ordinary scripts first. The time limit is for work inside Lua that steps cannot measure, such as
 * colliding table keys or quadratic parsing. It grows in proportion on a slow machine, so that exceeding it is the
 * fault of the script. It never applies to checks, which all regions must evaluate alike. */
void gs_scripts_set_clock(struct gs_scripts *scripts, uint64_t (*busy_us)(void));

/* Where compiling or running an action failed. */
struct gs_script_location {
    char library[GS_SCRIPT_LIBRARY_NAME_MAX + 1]; /* empty for the action's own source */
    uint32_t line;                                /* 0 if it is unknown */
};

/* The aggregate that a function of `ctx` names. Both members are UTF-8; the host validates them further. */
struct gs_script_target {
    struct gs_slice type, id;
};

/* The arguments of ctx.data. `value` is a canonical scalar, or empty to select the whole table: as a list if there is
 * a `column`, and otherwise by id. */
struct gs_script_selection {
    struct gs_slice table, column, value;
};

/* The implementation of `ctx`. Values are canonical MessagePack. Every slice that a callback receives is allocated in
 * the call's arena, so the host may keep it. Whatever a callback returns must stay valid until the run ends.
 *
 * A callback returns 0, or any other number, which ends the run and which gs_script_run_action returns. It may describe
 * the failure in `problem`, which is never NULL. GS_ECHECK denotes a mistake in the script. */
struct gs_script_host {
    void *context;
    /* Yields the aggregate's state, or NULL if it does not exist. It is called for every ctx.read. The state's
     * callbacks return GS_ETOOBIG for a value that is too large to read. */
    int (*read)(void *context, const struct gs_script_target *target, const struct gs_script_source **ret_state,
                struct gs_problem *problem);
    /* `path` is a JSON Pointer, and `query` is a map. An empty `*ret_value` is nil in the script. */
    int (*entries)(void *context, const struct gs_script_target *target, struct gs_slice path, struct gs_slice query,
                   struct gs_slice *ret_value, struct gs_problem *problem);
    /* `ops` is a nonempty array. Paths that the script gave as lists of names have become JSON Pointers. */
    int (*change)(void *context, const struct gs_script_target *target, struct gs_slice ops,
                  struct gs_problem *problem);
    /* The same under a name, which has 1 to GS_NAME_BYTES_MAX bytes. `ops` may be empty, and is dropped if the name is
     * used. `*ret_was_used` is initially false. */
    int (*change_once)(void *context, const struct gs_script_target *target, struct gs_slice ops, struct gs_slice name,
                       bool *ret_was_used, struct gs_problem *problem);
    int (*find_name)(void *context, const struct gs_script_target *target, struct gs_slice name, bool *ret_is_used,
                     struct gs_problem *problem); /* ctx.used */
    /* `state` is a map. `prefix` is NULL if the script gave none. `*ret_id` is plain text. */
    int (*create)(void *context, struct gs_slice type, struct gs_slice state, const struct gs_slice *prefix,
                  struct gs_slice *ret_id, struct gs_problem *problem);
    int (*remove)(void *context, const struct gs_script_target *target, struct gs_problem *problem); /* ctx.delete */
    /* `args` is a map, and `at_ms` is not negative. */
    int (*schedule)(void *context, const struct gs_script_target *target, struct gs_slice key, struct gs_slice action,
                    struct gs_slice args, int64_t at_ms, struct gs_problem *problem);
    int (*cancel)(void *context, const struct gs_script_target *target, struct gs_slice key,
                  struct gs_problem *problem);
    /* Yields a map from ids to rows, or a list of rows. It is at any path of depth 1 in the source. */
    int (*data)(void *context, const struct gs_script_selection *selection, const struct gs_script_source **ret_source,
                struct gs_problem *problem);
    /* Returns gs_schema_describe_keys for the schema of a type. It may be NULL. */
    unsigned (*describe_keys)(void *context, struct gs_slice type, const struct gs_path *path);
    /* Tests whether the aggregate has a top-level field of this name, or its schema declares one. */
    int (*has_field)(void *context, const struct gs_script_target *target, struct gs_slice field, bool *ret_has,
                     struct gs_problem *problem);
    /* NULL, or a counter to which callbacks, including those of states, add the cost of their work, at about 200
     * machine instructions a step. After each callback, the sandbox charges the count to the run and resets it. The
     * sandbox itself charges for each callback, each operation, and the bytes that pass in either direction. */
    uint64_t *steps;
};

/* A run that has paused. Its owner zeroes it before the first run, and reads only `capacity` and `is_paused`. */
struct gs_script_pause {
    bool is_paused;
    uint8_t *bytes; /* the sandbox's memory, in the call's arena */
    size_t length, capacity, text_longest;
    uint64_t serial, draws;
    int64_t steps_left;
    uint32_t reads;
};

/* The inputs of one run. All members are borrowed. */
struct gs_script_call {
    const struct gs_script_host *host;
    struct gs_arena *arena;                /* receives the callbacks' arguments and the outcome's slices */
    struct gs_slice name;                  /* the action's, for tracebacks */
    struct gs_slice player, actor, region; /* plain text; an empty slice is nil in the script */
    int64_t now_ms;
    struct gs_slice args; /* a canonical map; an empty slice stands for {} */
    uint8_t seed[GS_SCRIPT_SEED_BYTES];
    bool has_integer_keys; /* the script sees the key "7" of every map as 7 */
    bool declares_result;  /* the caller turns an empty table in the result into the declared kind */
    bool warns_of_keys;    /* the run gets a warning if it iterates over such a key as a string */
    /* If it is not NULL, a positive result of a callback pauses the run, unless Lua is inside a C function such as
     * table.sort. The next run of that script with the same pause and arena repeats the callback, and continues. The
     * states and values that earlier callbacks have yielded must still be valid then. */
    struct gs_script_pause *pause;
};

struct gs_script_outcome {
    struct gs_slice result; /* after success: the canonical value, which is nil if the function returned nothing */
    struct gs_slice reason; /* after ctx.reject: 1 to GS_SCRIPT_REASON_MAX bytes of UTF-8 */
    struct gs_script_location location; /* after any failure */
    /* Lines of UTF-8, or empty: what the run has printed, and after an error, the calls that led to it. */
    struct gs_slice output, traceback;
    struct gs_slice warning; /* the likely mistakes, as lines of UTF-8 that begin with their location; or empty */
    /* The cost of the run. It is GS_SCRIPT_STEPS_MAX if the run exceeded the time limit. */
    uint32_t steps;
    bool has_drawn; /* the function has called ctx.random */
    /* Valid in the callbacks of ctx.change. For each operation, the identity of its value if that is a table.copy of a
     * part of a state, and otherwise NULL. The array is NULL if no operation has such a value. */
    const void **copies;
};

/* Compiles `source` and runs its top-level code once. `libraries` is a canonical map from names to sources, or empty; a
 * library is compiled when top-level code requires it. `has_one_key_form` is the definition's member (keys.h).
 * Nothing is borrowed. Free the script with gs_script_free.
 *
 * Returns 0, GS_ENOMEM, GS_ETOOBIG or GS_EINVAL. The problem's field is "/source", "/lib" or "/lib/NAME", and its
 * detail begins with `line 3: ` or `library "NAME", line 3: `. `location` and `problem` may be NULL. */
int gs_script_compile_action(struct gs_scripts *scripts, struct gs_slice source, struct gs_slice libraries,
                             bool has_one_key_form, struct gs_script **ret_script, struct gs_script_location *location,
                             struct gs_problem *problem);

/* Runs a script from gs_script_compile_action, and always fills `outcome`. Returns
 * - 0 if the function returned;
 * - GS_EGUARD if it called ctx.reject;
 * - GS_ECHECK if it raised an error or exceeded a limit;
 * - GS_ENOMEM, or what a callback returned.
 * Except for a rejection, the detail of `problem` (may be NULL) begins with the location, as for compiling. After a
 * failure, the host must discard the changes that it has collected. */
int gs_script_run_action(const struct gs_script *script, const struct gs_script_call *call,
                         struct gs_script_outcome *outcome, struct gs_problem *problem);

#endif

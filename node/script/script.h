/* The Lua `check` of a type, which is compiled once and run for each write.
 *
 *   function check(before, after, event) … end
 *
 * The language is a deterministic subset of Lua 5.4 (rules.md). A run has no clock, files, network or randomness.
 * Every run starts with identical memory, so variables do not persist. It reads the state lazily, through callbacks,
 * and uses at most GS_SCRIPT_STEPS_MAX steps and GS_SCRIPT_MEMORY bytes.
 *
 * The module is not thread-safe, so use one gs_scripts for each thread. A callback must not run a script of the same
 * gs_scripts. The replica core uses only this header: it calls through gs_script_calls, and does not link Lua. */
#ifndef GS_NODE_SCRIPT_SCRIPT_H
#define GS_NODE_SCRIPT_SCRIPT_H

#include <globalstate/codec.h>
#include <globalstate/delta.h>

enum {
    GS_SCRIPT_TEXT_MAX = 16 * 1024, /* The maximum size of a script's source, in bytes. */
    /* The budget of a run. A Lua instruction costs one step, and slower operations cost more. */
    GS_SCRIPT_STEPS_MAX = 100 * 1000,
    GS_SCRIPT_MEMORY = 2 * 1024 * 1024, /* The bytes that a run may allocate, including garbage. */
    GS_SCRIPT_VIOLATIONS_MAX = 32,      /* The most violation messages that a check may return. */
    GS_SCRIPT_VIOLATION_BYTES_MAX = 1024,
};

/* A sandbox for running scripts, with their shared global environment. */
struct gs_scripts;
/* A compiled script. It must be freed before the gs_scripts that compiled it is closed. */
struct gs_script;

enum gs_script_kind {
    GS_SCRIPT_ABSENT, /* there is no value, so the script sees nil */
    GS_SCRIPT_VALUE,  /* `value` holds a whole scalar, list, or object that was written as one value. */
    GS_SCRIPT_MAP,    /* a map, whose members are read one by one on demand */
    GS_SCRIPT_LIST,   /* from `peek` only: a list whose value has not been read */
};

struct gs_script_found {
    enum gs_script_kind kind;
    struct gs_slice value; /* The canonical value, only for GS_SCRIPT_VALUE. */
    bool is_set;           /* A GS_SCRIPT_LIST is a set or a leaderboard, in which an action may look up no string. */
};

/* The callbacks through which a script reads a state. Their results must stay valid, and the state unchanged, until the
 * run ends. They return 0, or an error that ends the run and that gs_script_run returns. `path` is borrowed for the
 * call. Its depth is at least 1 for `find`; for `names`, depth 0 means the whole aggregate. */
struct gs_script_source {
    void *context;
    int (*find)(void *context, const struct gs_path *path, struct gs_script_found *ret_found);
    /* The names of a map's members: a canonical array of str, in the order in which scripts are to see them. */
    int (*names)(void *context, const struct gs_path *path, struct gs_slice *ret_names);
    /* `peek` and `count` are optional, but must be set together. `peek` works like `find`, but may report a list as
     * GS_SCRIPT_LIST without reading it. `count` yields the size of an unread list or of a map, at a path of depth 1 or
     * more. */
    int (*peek)(void *context, const struct gs_path *path, struct gs_script_found *ret_found);
    int (*count)(void *context, const struct gs_path *path, uint32_t *ret_count);
    /* The remaining callbacks are optional, and only actions use them. `values` yields 1 to `limit` consecutive
     * members of a map, like gs_aggregate_small_values. The script looks up those that are omitted. */
    int (*values)(void *context, const struct gs_path *path, struct gs_slice first, uint32_t limit,
                  struct gs_slice *ret_values);
    /* If this is set, the source is a list whose elements are read one by one (gs_script_proxy_push_rows). */
    int (*element)(void *context, uint32_t index, struct gs_slice *ret_value);
};

/* The event to validate, as canonical values. An empty slice is nil in the script. */
struct gs_script_event {
    struct gs_slice actor;
    struct gs_slice event_type; /* the script sees it as event.eventType */
    struct gs_slice type, id;   /* event.aggregateType and event.aggregateId, for the validated aggregate */
    struct gs_slice region;
    struct gs_slice data;
    struct gs_slice time; /* milliseconds since 1970 */
    void *context;
    /* Supplies event.ops on demand, under the contract of gs_script_source. If it is NULL, event.ops is nil. */
    int (*ops)(void *context, struct gs_slice *ret_ops);
    int (*attempts)(void *context, struct gs_slice *ret_attempts); /* the same for event.attempts */
    /* If not NULL, receives a hash of the run's control flow, even if the script fails. This slows the run. */
    uint64_t *trace;
};

/* The violations that a check returned, if any. The texts are UTF-8 and stay valid until the next call with the same
 * gs_scripts. */
struct gs_script_result {
    uint32_t count;
    struct gs_slice violations[GS_SCRIPT_VIOLATIONS_MAX];
    uint32_t steps; /* the cost of the run */
};

/* Tests what the sandbox assumes about Lua's internals. Returns 0, GS_ENOMEM, or GS_EINVAL if no action may run. */
int gs_script_probe_lua(struct gs_problem *problem);

/* Creates a sandbox for Lua scripts. The allocator `memory`, or libc's if it is NULL, is borrowed until
 * gs_scripts_close. Returns 0 or GS_ENOMEM. */
int gs_scripts_open(struct gs_memory *memory, struct gs_scripts **ret_scripts);
void gs_scripts_close(struct gs_scripts *scripts); /* NULL is allowed */

/* Compiles `text` and runs its top-level code once. Returns GS_EINVAL if that fails or defines no function `check`, and
 * GS_ETOOBIG if the text is too long. `problem`, which may be NULL, then has the line, the reason and the field
 * "/check". */
int gs_script_compile(struct gs_scripts *scripts, struct gs_slice text, struct gs_script **ret_script,
                      struct gs_problem *problem);
void gs_script_free(struct gs_script *script); /* NULL is allowed */

/* Validates one event. `before` or `after` is NULL if the aggregate does not exist then. Returns 0 with the violations,
 * a callback's error, or GS_ECHECK if the script raises an error, exceeds a limit, or returns something other than
 * nothing, a string or a list of strings. For GS_ECHECK, `problem` (may be NULL) has the line and the reason. */
int gs_script_run(const struct gs_script *script, const struct gs_script_source *before,
                  const struct gs_script_source *after, const struct gs_script_event *event,
                  struct gs_script_result *ret_result, struct gs_problem *problem);

struct gs_script_call;
struct gs_script_location;
struct gs_script_outcome;

/* Pointers to the functions that compile and run scripts, for callers that must not link Lua. */
struct gs_script_calls {
    int (*open)(struct gs_memory *memory, struct gs_scripts **ret_scripts);
    void (*close)(struct gs_scripts *scripts);
    int (*compile)(struct gs_scripts *scripts, struct gs_slice text, struct gs_script **ret_script,
                   struct gs_problem *problem);
    void (*free)(struct gs_script *script);
    int (*run)(const struct gs_script *script, const struct gs_script_source *before,
               const struct gs_script_source *after, const struct gs_script_event *event,
               struct gs_script_result *ret_result, struct gs_problem *problem);
    /* See action.h. */
    void (*set_clock)(struct gs_scripts *scripts, uint64_t (*busy_us)(void));
    int (*compile_action)(struct gs_scripts *scripts, struct gs_slice source, struct gs_slice libraries,
                          bool has_one_key_form, struct gs_script **ret_script, struct gs_script_location *location,
                          struct gs_problem *problem);
    int (*run_action)(const struct gs_script *script, const struct gs_script_call *call,
                      struct gs_script_outcome *outcome, struct gs_problem *problem);
};
extern const struct gs_script_calls gs_script_calls;

#endif

/* Finds mistakes in a check or an action that would only show at run time, without calling its function.
 *
 * The source is compiled in the sandbox, and each name that it reads is looked up there. A name counts as defined if
 * any code of the source or its libraries assigns it. Where a value's origin is not evident, nothing is reported. The
 * comment "-- strict: accept" suppresses the findings of its line. */
#ifndef GS_NODE_SCRIPT_ANALYSIS_LINT_H
#define GS_NODE_SCRIPT_ANALYSIS_LINT_H

#include "node/script/action.h"
#include "node/script/analysis/lint_catalog.h"

/* Beyond this, a factor of 10,000 makes a 64-bit integer wrap around. */
#define GS_LINT_BOUND_MAX 1e15

struct gs_lint_argument {
    struct gs_slice name;
    struct gs_slice path; /* for messages, such as "players[].kills" */
    double magnitude;     /* the largest absolute value that a player can pass, or 0 to ignore its products */
    enum gs_lint_type type;
    bool is_inspected; /* output: the code tests its type, or uses it as a table */
    bool is_required;  /* it is never nil */
    bool is_closed;    /* it has no other members than these */
    uint32_t count;
    struct gs_lint_argument *members;
    struct gs_lint_argument *items; /* each element of a list, or each other member of an object; or NULL */
};

struct gs_lint_finding {
    struct gs_slice library; /* empty for the source itself */
    int line;
    const char *text; /* a sentence without its period */
    bool is_error;    /* the result is wrong, so the deployment stops; any other finding is advice */
};

/* The analyses of libraries, for further actions that load them. Zero-initialize it, and close its arena. All of its
 * users must have the same callbacks, `context` and `catalog`, and their `libraries` must outlive it. */
struct gs_lint_cache {
    struct gs_arena arena;
    struct gs_lint_pass *passes;
    uint32_t read_count; /* how often a library had to be read; an analysis reads it twice */
};

/* The inputs are borrowed. Zero-initialize the outputs. */
struct gs_lint {
    struct gs_slice source, libraries; /* as for gs_script_compile_action */
    struct gs_lint_cache *cache;       /* required if there are libraries */
    bool is_action;
    enum gs_lint_keys keys;
    struct gs_lint_argument arguments;                             /* the parameter `args` */
    bool (*has_action)(const void *context, struct gs_slice name); /* for the timers that the code sets */
    /* Returns the type of which `name` is probably a misspelling, or NULL. */
    const char *(*correct_type)(const void *context, struct gs_slice name);
    /* With an empty `column`, it tests only for the table. */
    bool (*has_column)(const void *context, struct gs_slice table, struct gs_slice column);
    const void *context;
    const struct gs_lint_catalog *catalog; /* or NULL, which allows every field, row and column */
    struct gs_slice checked_type;          /* the type of a check */
    /* The outputs: */
    bool uses_arguments;
    bool accepts_arguments;           /* the line that defines `run`, or else the first one, accepts its findings */
    bool is_incomplete;               /* the analysis has reached a limit, and the first line does not accept that */
    struct gs_lint_finding *findings; /* valid as long as the arena and the cache */
    uint32_t finding_count;
};

/* Returns 0 or GS_ENOMEM. A source that does not compile has no findings. */
int gs_script_lint(struct gs_scripts *scripts, struct gs_lint *lint, struct gs_arena *arena);

#endif

/* A studio's `check` of a type: compiled once, run for each write.
 *
 *   function check(before, after, event) … end
 *
 * The text is Lua 5.4 without what could make two machines differ or one run remember another: docs/checks.md says what
 * is there. A run has no clock, file, network or randomness, and every run begins with the same memory, byte by byte:
 * what a script leaves in a variable is gone. It reads the state through callbacks, and what it does not look at is
 * neither asked for nor converted. It takes at most GS_SCRIPT_STEPS_MAX steps and GS_SCRIPT_MEMORY bytes, whatever the
 * text says.
 *
 * Not thread-safe: one gs_scripts for each thread. A callback must not run a script of the same gs_scripts. This header
 * is all that the replica core knows of it: it calls through gs_script_calls, and links no Lua. */
#ifndef GS_NODE_SCRIPT_SCRIPT_H
#define GS_NODE_SCRIPT_SCRIPT_H

#include <globalstate/codec.h>
#include <globalstate/delta.h>

enum {
    GS_SCRIPT_TEXT_MAX = 16 * 1024,     /* bytes of a script */
    GS_SCRIPT_STEPS_MAX = 100 * 1000,   /* of a run: an instruction of Lua is one, what takes longer counts more */
    GS_SCRIPT_MEMORY = 2 * 1024 * 1024, /* bytes: all that a run makes counts, also what it no longer needs */
    GS_SCRIPT_VIOLATIONS_MAX = 32,      /* texts that a check may return */
    GS_SCRIPT_VIOLATION_BYTES_MAX = 1024,
};

/* Room for scripts to run in, and the language that they share. */
struct gs_scripts;
/* A compiled script. It belongs to the gs_scripts that compiled it, and is freed before that. */
struct gs_script;

enum gs_script_kind {
    GS_SCRIPT_ABSENT, /* nil */
    GS_SCRIPT_VALUE,  /* `value` is all of it: a scalar, a list, an object that was written as one value */
    GS_SCRIPT_MAP,    /* its members are asked for one by one */
    GS_SCRIPT_LIST,   /* from `peek` only: a list whose value has not been read */
};

struct gs_script_found {
    enum gs_script_kind kind;
    struct gs_slice value; /* canonical; VALUE only */
};

/* A state that a script looks into. What the callbacks yield stays valid, and the state unchanged, until the run is
 * over. They return 0 or an error, which ends the run and is what gs_script_run returns. `path` is borrowed for the
 * call; its depth is at least 1 for `find`, and 0 for `names` means the whole aggregate. */
struct gs_script_source {
    void *context;
    int (*find)(void *context, const struct gs_path *path, struct gs_script_found *ret_found);
    /* The names of a map's members: a canonical array of str, in the order in which scripts are to see them. */
    int (*names)(void *context, const struct gs_path *path, struct gs_slice *ret_names);
    /* Optional, both or neither. `peek` is `find` that may leave a list unread. `count` yields the number of elements
     * of such a list, or of members of a map, at a depth of at least 1. */
    int (*peek)(void *context, const struct gs_path *path, struct gs_script_found *ret_found);
    int (*count)(void *context, const struct gs_path *path, uint32_t *ret_count);
};

/* The event that is judged, as canonical values; an empty slice is nil in the script. */
struct gs_script_event {
    struct gs_slice actor;
    struct gs_slice event_type; /* event.eventType */
    struct gs_slice type, id;   /* event.aggregateType, event.aggregateId: of the aggregate that is judged */
    struct gs_slice region;
    struct gs_slice data;
    void *context;
    /* event.ops, when a script asks for it: as the callbacks of a source. NULL: nil. */
    int (*ops)(void *context, struct gs_slice *ret_ops);
};

/* What a check found wrong: nothing when `count` is 0. The texts are UTF-8 and stay valid until the next call with the
 * same gs_scripts. */
struct gs_script_verdict {
    uint32_t count;
    struct gs_slice violations[GS_SCRIPT_VIOLATIONS_MAX];
};

/* 0 or GS_ENOMEM. `memory` (NULL: libc's) is borrowed until the end. */
int gs_scripts_open(struct gs_memory *memory, struct gs_scripts **ret_scripts);
void gs_scripts_close(struct gs_scripts *scripts); /* NULL is allowed */

/* Compiles `text` and runs what stands outside of `check`, once. GS_EINVAL when that fails or leaves no function
 * `check`, GS_ETOOBIG for a text past its cap: `problem` (may be NULL) has the line and the reason, and the field
 * "/check". */
int gs_script_compile(struct gs_scripts *scripts, struct gs_slice text, struct gs_script **ret_script,
                      struct gs_problem *problem);
void gs_script_free(struct gs_script *script); /* NULL is allowed */

/* Judges one event. `before` or `after` is NULL where the aggregate does not exist. 0 with a verdict; GS_ECHECK when
 * the script fails, by an error of its own, a cap, or a result that is neither nothing, a text, nor a list of texts:
 * `problem` (may be NULL) then has the line and the reason; or the error of a callback. */
int gs_script_run(const struct gs_script *script, const struct gs_script_source *before,
                  const struct gs_script_source *after, const struct gs_script_event *event,
                  struct gs_script_verdict *ret_verdict, struct gs_problem *problem);

/* The same for who must not link Lua. */
struct gs_script_calls {
    int (*open)(struct gs_memory *memory, struct gs_scripts **ret_scripts);
    void (*close)(struct gs_scripts *scripts);
    int (*compile)(struct gs_scripts *scripts, struct gs_slice text, struct gs_script **ret_script,
                   struct gs_problem *problem);
    void (*free)(struct gs_script *script);
    int (*run)(const struct gs_script *script, const struct gs_script_source *before,
               const struct gs_script_source *after, const struct gs_script_event *event,
               struct gs_script_verdict *ret_verdict, struct gs_problem *problem);
};
extern const struct gs_script_calls gs_script_calls;

#endif

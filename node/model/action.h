/* The definition of an action (docs/actions.md): its document and its statistics. */
#ifndef GS_NODE_MODEL_ACTION_H
#define GS_NODE_MODEL_ACTION_H

#include "node/model/declaration.h"

enum {
    GS_ACTIONS_MAX = 1000, /* a region accepts no new action while it has this many */
    GS_ACTION_STORED_IN_MAX = 999,
    GS_ACTION_BYTES_MAX = 512 * 1024 /* of a definition, including libraries that it does not load */
};

#define GS_ONE_KEY_FORM "oneKeyForm"

/* The member `keys`: how the function sees a map's key such as "7". */
enum gs_action_keys { GS_ACTION_KEYS_UNDECLARED, GS_ACTION_KEYS_STRING, GS_ACTION_KEYS_INTEGER };

struct gs_action_definition {
    struct gs_slice source;
    struct gs_slice lib, args, result; /* these members as canonical maps; each is empty if it is absent */
    bool players;                      /* player tokens may call the action */
    bool redraws;                      /* a failed call leaves no seed */
    bool has_one_key_form;             /* `oneKeyForm`, which only stored definitions can lack (script/keys.h) */
    uint32_t stored_in;                /* the least Stored-In of a client's call, or 0 if the member is absent */
    enum gs_action_keys keys;
    struct gs_declaration arguments, results; /* `args` and `result`; each is zeroed if it is absent */
    uint8_t hash[8];                          /* of the whole document */
};

/* `calls` includes the rejections and the failures. A failure is a mistake in the function. */
struct gs_action_stats {
    uint64_t calls, rejections, failures, steps;
    uint64_t last_error_ms;
    struct gs_problem last_error; /* of the latest failure, if there was one */
    uint64_t home_rejections;     /* the rejections with GS_EHOME */
    uint64_t last_home_error_ms;
    struct gs_problem last_home_error;
};

/* An item of GET /actions. The slices are borrowed. */
struct gs_action_summary {
    struct gs_slice name, args, result;
    bool players;
    struct gs_action_stats stats;
};

enum gs_action_change { GS_ACTION_DEFINED, GS_ACTION_CALLED /* only `stats` has changed */, GS_ACTION_DELETED };

/* Returns GS_EINVAL unless `name` is an event type that does not begin with "gs." or "state.". */
int gs_action_check_name(struct gs_slice name, struct gs_problem *problem);

/* Parses the canonical body of PUT /actions/{name}, without compiling it. The result is in `arena`, and borrows from
 * `document`. Returns 0, GS_EINVAL or GS_ETOOBIG; the problem points to the offending member. */
int gs_action_definition_read(struct gs_slice document, struct gs_arena *arena,
                              struct gs_action_definition *ret_definition, struct gs_problem *problem);

/* Turns the map in `document` into a new definition, which always has "oneKeyForm":true. Regions of release 0.8 need
 * that member, and it tells the definition from older ones. Returns 0, or GS_EINVAL if the member has another value. */
int gs_action_definition_complete(struct gs_buffer *document, struct gs_problem *problem);

#endif

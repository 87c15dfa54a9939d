/* Random histories for test_return_law.c. A history is a list of steps, one for each 100 ms, so that connected regions
 * have every step before the next one. The run with suspensions draws the steps, and records what became of each. */
#ifndef GS_TESTS_SIMULATION_RETURN_HISTORY_H
#define GS_TESTS_SIMULATION_RETURN_HISTORY_H

#include "tests/simulation/world.h"

enum { SIM_STEPS_MAX = 256, SIM_STEP_TEXT_MAX = 512 };
enum { SIM_STEPS_MUTE = 8 }; /* the first steps of a cut, which the victim may still receive */
enum { SIM_HEIR, SIM_VOTER, SIM_VICTIM, SIM_REGIONS };

/* The aggregates of a history. Only the first two have writes that a return omits for their own content. */
enum sim_target {
    SIM_MIXED,
    SIM_MIXED_TOO,
    SIM_DOCUMENT,
    SIM_EXPIRING,
    SIM_COMPENSATED,
    SIM_FLAGGED, /* of a personal type */
    SIM_OWNED,
    SIM_TARGETS
};

/* An element of a list has this remainder modulo SIM_SIDES, which tells where it was written. */
enum sim_side { SIM_CONNECTED, SIM_CUT_OFF, SIM_MAJORITY, SIM_SIDES };

struct sim_step {
    enum { SIM_STEP_OPS, SIM_STEP_PUT, SIM_STEP_DELETE, SIM_STEP_ERASE, SIM_STEP_ROLLBACK } kind;
    uint32_t node;
    uint32_t count;
    enum sim_target targets[2];
    char texts[2][SIM_STEP_TEXT_MAX]; /* JSON, with single instead of double quotes */
    uint32_t key;                     /* the number of the first step with its idempotency key */
    uint32_t canceled;                /* the step that a rollback cancels */
    uint64_t duration_ms;             /* in the first run, so that the same steps precede an expiry in both */
    uint64_t delay_ms;                /* how long its node made it wait in the first run, for the same reason */
    bool is_impatient;                /* the rollback does not wait for other regions */
    bool is_applied;                  /* it has written an event that is neither listed nor replaced by a retry */
};

struct sim_history {
    struct sim_rng rng;
    struct sim_step steps[SIM_STEPS_MAX]; /* the first one is unused */
    uint32_t count;
    bool renews_once;              /* each cut has at most one `expire`; only the seeds of regression tests need that */
    bool has_renewed;              /* in the present cut */
    const struct sim_step *script; /* borrowed: SIM_STEPS_MAX steps that replace the random ones; or NULL */
};

const char *sim_target_type(enum sim_target target);
const char *sim_target_id(enum sim_target target);
/* The schema of a type, as the operations that store it. */
const char *sim_target_schema(enum sim_target target);

/* Appends the operations of a random edit of any field type, which may write the number `unique`. The leaderboard is
 * /k. Only with `has_rights` can the field be the bounded counter /b. */
void sim_edit_append(struct sim_rng *rng, bool has_rights, uint32_t unique, char ops[SIM_STEP_TEXT_MAX]);
/* Appends a step that suits the present state of some region. `cut_at` is the first step since the victim was cut off,
 * or 0. */
void sim_history_draw(struct sim_history *history, const struct sim_world *world, uint32_t episode, uint32_t cut_at);
/* Adds "NUMBER NODE TARGET TEXT" to a script of SIM_STEPS_MAX steps, which was zeroed. TEXT is a list of operations,
 * the document of a PUT, or "erase". Returns false if the line is malformed. Each step that a script leaves out
 * increments a counter of SIM_DOCUMENT at the victim. */
bool sim_script_add(struct sim_step *script, const char *line);
/* Returns the command of a step that is no rollback. Its actor is the step's key. */
struct gs_command *sim_step_command(const struct sim_step *step);

#endif

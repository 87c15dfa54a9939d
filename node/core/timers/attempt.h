/* One attempt to fire a timer: it loads the aggregate, calls the action, and acts on the outcome. */
#ifndef GS_NODE_CORE_TIMERS_ATTEMPT_H
#define GS_NODE_CORE_TIMERS_ATTEMPT_H

#include "node/base/work.h"
#include "node/model/command.h"
#include "node/model/meter.h"
#include "node/script/action.h"

struct gs_cell;
struct gs_core;
struct gs_timer_entry;
struct gs_update;

enum {
    GS_TIMER_ATTEMPTS_MAX = 512,
    GS_TIMER_WAITING_MAX = 128, /* beyond this many commands that wait for other regions, attempts do not wait */
    GS_TIMER_COMMANDS_MAX = 8   /* the concurrent commands of one attempt */
};

enum gs_timer_phase {
    GS_TIMER_CALL,     /* the action is to be called */
    GS_TIMER_CATCH_UP, /* it wrote nothing, and may have read stale replicas */
    GS_TIMER_SKIP,     /* it wrote nothing on current states, so the timer is to be removed */
    GS_TIMER_DEFER,    /* it has to wait for another region, and too many attempts already do */
    GS_TIMER_FAIL
};

struct gs_timer_attempt {
    struct gs_timer_attempt *next;
    struct gs_timer_entry *entry; /* NULL once the timer is removed, replaced or queued again */
    enum gs_timer_phase phase;
    struct gs_timer_command {
        struct gs_command *command; /* owned */
        bool has_waited;
    } commands[GS_TIMER_COMMANDS_MAX];
    uint32_t command_count;
    /* The aggregates with other homes that the action has read. The first `reads_started` have been caught up with, or
     * have a command that does so. */
    struct gs_read_key *reads;
    uint32_t read_count, read_capacity, reads_started;
    struct gs_arena arena;         /* holds `reads` */
    const struct gs_cell *loading; /* the aggregate whose load was requested last */
    const struct gs_write *write;  /* that of the unanswered call, or NULL */
    struct gs_slice reason;        /* with GS_TIMER_SKIP; static, or in `arena` */
    struct gs_timer_meter {
        struct gs_meter meter;
        uint64_t busy_us;
    } meter;
    struct gs_timer_identity identity; /* as of the last call */
    uint32_t calls;
    bool is_outage;         /* with GS_TIMER_FAIL: the cause is not the action, but a region or the store */
    bool awaits_deployment; /* see gs_timer_failure */
    bool may_wait;
    uint8_t seed[GS_SCRIPT_SEED_BYTES]; /* all calls of an attempt draw the same random numbers */
    struct gs_problem problem;          /* with GS_TIMER_FAIL */
};

/* Continues an attempt that has an entry and no commands. The attempt is over when it has neither. Returns 0 or an
 * error that is fatal to the core. */
int gs_timer_attempt_advance(struct gs_core *core, struct gs_timer_attempt *attempt, struct gs_update *update);
/* Frees the attempt's commands and memory. */
void gs_timer_attempt_close(struct gs_timer_attempt *attempt);

#endif

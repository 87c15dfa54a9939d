/* The options of a simulation run. Each seed draws them from a random stream of their own, so pinning them changes
 * nothing else in its plan. An option only adds to a plan: a kind of run that needs it has it in any case. */
#ifndef GS_TESTS_SIMULATION_OPTIONS_H
#define GS_TESTS_SIMULATION_OPTIONS_H

#include "tests/simulation/world.h"

enum sim_option {
    /* How the program runs by default. Most seeds have all of these. */
    SIM_OPTION_CATCH_UP = 1 << 0, /* a node accepts calls only when it has caught up (catch_up.h) */
    SIM_OPTION_REDO = 1 << 1,     /* a start leaves states on disk, and applies their deltas when it loads them */
    SIM_OPTION_QUEUES = 1 << 2,   /* calls wait in a queue at their node, so that one step takes several */
    SIM_OPTION_ASIDE = 1 << 3,    /* a node that retention has left behind sets its log aside */
    SIM_OPTION_NEWEST = 1 << 4,   /* nodes declare the newest feature level, unless the run has mixed versions */
    SIM_OPTION_DIALS = 1 << 5,    /* dials cross, and the core is told which ones have failed (dials.h) */
    SIM_OPTIONS_SHIPPED = (1 << 6) - 1,
    /* How the program is deployed. Each of these is drawn by itself. */
    SIM_OPTION_COLD = 1 << 6,      /* the memory budget is too small for all states, so nodes evict some (cold.c) */
    SIM_OPTION_CLOSED = 1 << 7,    /* nodes also dial an address at which nothing listens (dials.h) */
    SIM_OPTION_STANDBYS = 1 << 8,  /* standbys take over in most regions (standbys.h) */
    SIM_OPTION_DRAINS = 1 << 9,    /* an operator drains and recalls regions (drains.h) */
    SIM_OPTION_SHARING = 1 << 10,  /* commits and pushes carry runs of events (beat.h); never drawn */
    SIM_OPTION_STRICT = 1 << 11,   /* never drawn: the run tolerates no expected failure */
    SIM_OPTION_STAGED = 1 << 12,   /* one region is isolated from the start, as in a staged launch (launches.c) */
    SIM_OPTION_DATABASE = 1 << 13, /* never drawn: regions without standbys have a database server too (witness.c) */
    SIM_OPTION_FENCE = 1 << 14,    /* the nodes have GS_FENCE_AFTER (isolation_checks.h) */
    SIM_OPTION_AWAIT = 1 << 15,    /* the default of GS_AWAIT_PEER, unless a member lies; drawn like the first six */
    SIM_OPTIONS_UNDRAWN = SIM_OPTION_SHARING | SIM_OPTION_STRICT | SIM_OPTION_DATABASE,
    /* The options that suit a test with its own faults and operator. */
    SIM_OPTIONS_PASSIVE = SIM_OPTIONS_SHIPPED | SIM_OPTION_COLD | SIM_OPTION_CLOSED
};

enum { SIM_OPTIONS_TEXT_MAX = 96 };

/* Removes `--options LIST` from a program's arguments, and pins these options for all of its runs. LIST is `none`, or
 * names that are separated by commas; `shipped` stands for SIM_OPTIONS_SHIPPED. Returns false, after a message, if a
 * name is unknown. */
bool sim_options_read(int *argc, char **argv);
/* Returns the pinned options, or 0 if each seed draws its own. */
uint32_t sim_options_pinned(void);
/* Adds the seed's options, or the pinned ones, to an otherwise complete plan, and records them in `plan->options`. Only
 * options in the set `offered` are added. */
void sim_options_add(struct sim_plan *plan, uint32_t offered);
/* Returns `reason`, the text of an exemption that names an expected failure, or NULL if the run is strict. */
const char *sim_options_tolerate(const struct sim_plan *plan, const char *reason);
/* Writes the LIST that pins a set of options. */
void sim_options_format(uint32_t options, char ret_text[SIM_OPTIONS_TEXT_MAX]);
/* Prints the plan's seed and options in one line. */
void sim_options_print(const struct sim_plan *plan);

#endif

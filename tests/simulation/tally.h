/* Counts the cases that each check of the simulator validated, and the cases that it exempted, by reason.
 *
 * A simulation run *covers* a check if the check validated at least one case in it, and at least as many as it
 * exempted. A check's *floor* is the share of runs that must cover it. A set of runs is below the floor if its coverage
 * is so low that chance explains it with a probability under 10^-9. A floor therefore applies to any number of seeds,
 * and a single seed is never below it.
 *
 * A tally owns no memory and refers only to string literals, so forked processes can share it. */
#ifndef GS_TESTS_SIMULATION_TALLY_H
#define GS_TESTS_SIMULATION_TALLY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* The kinds of simulation run that `simulate` offers. Each kind has its own minimum coverage for every check. */
enum sim_kind {
    KIND_ANY,
    KIND_FORKS,
    KIND_FOUND,
    KIND_SNAPSHOTS,
    KIND_CLOCKS,
    KIND_VOLATILE,
    KIND_HOMES,
    KIND_VERDICTS,
    KIND_GRANTS,
    KIND_CHAINS,
    KIND_SUSPENSIONS,
    SIM_KINDS
};

/* The invariants that the simulator checks. floors.c has the name and the minimum coverage of each. */
enum sim_check {
    SIM_CHECK_IDENTITY,
    SIM_CHECK_CHAIN,
    SIM_CHECK_DURABLE,
    SIM_CHECK_SHOWN,
    SIM_CHECK_FRESH,
    SIM_CHECK_VERSION,
    SIM_CHECK_AGREEMENT,
    SIM_CHECK_KEPT,
    SIM_CHECK_ONCE,
    SIM_CHECK_REFUSAL,
    SIM_CHECK_RETRY,
    SIM_CHECK_RETRY_WRITES,
    SIM_CHECK_STORED_IN,
    SIM_CHECK_SURVIVES,
    SIM_CHECK_EXACT,
    SIM_CHECK_BOUND,
    SIM_CHECK_CLOCK,
    SIM_CHECK_CLOCK_AHEAD,
    SIM_CHECK_BOUNDED,
    SIM_CHECK_STABLE,
    SIM_CHECK_REMOVED,
    SIM_CHECK_TRUNCATION,
    SIM_CHECK_CHECKPOINT,
    SIM_CHECK_ROWS,
    SIM_CHECK_SNAPSHOT,
    SIM_CHECK_COLD,
    SIM_CHECK_CLOSED,
    SIM_CHECK_RESTART,
    SIM_CHECK_CURRENT,
    SIM_CHECK_FENCED,
    SIM_CHECK_YIELDS,
    SIM_CHECK_ONE_ACTOR,
    SIM_CHECK_IMPORTED,
    SIM_CHECK_FORMS,
    SIM_CHECK_NAMES,
    SIM_CHECK_STEADY,
    SIM_CHECK_MEMBERS,
    SIM_CHECK_MEMORY,
    SIM_CHECK_VERIFY,
    SIM_CHECK_REPAIR,
    SIM_CHECK_QUIET,
    SIM_CHECK_UNAIDED,
    SIM_CHECK_UNWIPED,
    SIM_CHECK_VOLATILE,
    SIM_CHECK_VOLATILE_SAME,
    SIM_CHECK_HOME_LINE,
    SIM_CHECK_HOME_KEPT,
    SIM_CHECK_HOME_SEEN,
    SIM_CHECK_HOME_LAG,
    SIM_CHECK_EXPIRED_UNSEEN,
    SIM_CHECK_EXPIRED_GONE,
    SIM_CHECK_ROLLED_BACK_ONCE,
    SIM_CHECK_VERDICT,
    SIM_CHECK_NO_VERDICT,
    SIM_CHECK_UNDONE,
    SIM_CHECK_RESTORED,
    SIM_CHECK_DRAWN,
    SIM_CHECK_LOCAL_PLAY,
    SIM_CHECK_UNDISTURBED,
    SIM_CHECK_CAUGHT_UP,
    SIM_CHECK_RESUMED,
    SIM_CHECK_RETIRED,
    SIM_CHECK_ACCOUNTED,
    SIM_CHECK_FENCE,
    SIM_CHECK_STOPPED,
    SIM_CHECK_SPARED,
    SIM_CHECK_ONE_SUSPENDED,
    SIM_CHECK_TWO_COPIES,
    SIM_CHECK_MERGED,
    SIM_CHECK_LISTED,
    SIM_CHECK_FIRED_ONCE,
    SIM_CHECK_PAID_ONCE,
    SIM_CHECK_FAILOVER,
    SIM_CHECK_RETURNED,
    SIM_CHECK_ONE_LAUNCH,
    SIM_CHECKS
};

enum { SIM_REASONS_MAX = 8 };

struct sim_floor {
    const char *name;
    /* For each kind of run, the percentage of runs (0 to 99) that must exercise the check. */
    uint8_t percent[SIM_KINDS];
    bool has_own_worlds; /* A separate test program runs the check, and enforces its own minimum coverage. */
    bool needs_mixed_versions;
};

extern const struct sim_floor sim_floors[SIM_CHECKS];

struct sim_counts {
    uint64_t judged;
    uint64_t covered; /* the number of simulation runs that cover the check */
    struct sim_exempted {
        /* The reason why the cases were exempted from the check. If it is NULL, this entry and all later ones are
         * unused. */
        const char *reason;
        uint64_t cases;
    } exempted[SIM_REASONS_MAX];
};

struct sim_tally {
    uint64_t worlds;
    bool has_one_version; /* The options rule out mixed versions, so the checks that need them have no floor. */
    struct sim_counts checks[SIM_CHECKS];
};

/* Counts one case. `exemption` is NULL if the case is validated, or else a string literal with the reason why not.
 * Returns true if the case is validated. Aborts if a check has more than SIM_REASONS_MAX reasons. */
bool sim_tally_case(struct sim_tally *tally, enum sim_check check, const char *exemption);
/* Ends the tally of one simulation run, and records which checks the run covers. */
void sim_tally_end_world(struct sim_tally *tally);
void sim_tally_add(struct sim_tally *sum, const struct sim_tally *part);
/* Returns how many of `worlds` simulation runs must exercise a check whose minimum coverage is `percent`. The result
 * allows for random variation. */
uint64_t sim_tally_required(uint64_t worlds, uint32_t percent);
/* Prints a line of counts for each check that encountered a case or has a minimum coverage. */
void sim_tally_print(const struct sim_tally *tally, enum sim_kind kind, FILE *out);
/* Returns true if every check has reached its minimum coverage. Prints a line that starts with FAILED for each check
 * that has not. */
bool sim_tally_meets_floors(const struct sim_tally *tally, enum sim_kind kind, FILE *out);

#endif

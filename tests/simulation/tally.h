/* Counts the cases that each check of the simulator judged and the cases that it exempted, by reason.
 *
 * A world *covers* a check if the check judged at least one case in it, and at least as many as it exempted. A check's
 * floor is the share of worlds that must cover it. A run is below the floor when so few worlds cover the check that
 * chance explains it less than once in 10^9 runs. A floor therefore applies to any number of seeds, and a single seed
 * is never below it.
 *
 * A tally owns no memory and refers only to string literals, so forked processes can share it. */
#ifndef GS_TESTS_SIMULATION_TALLY_H
#define GS_TESTS_SIMULATION_TALLY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

/* The kinds of world that `simulate` can be asked for. Each has its own floors. */
enum sim_kind { KIND_ANY, KIND_FORKS, KIND_FOUND, KIND_SNAPSHOTS, KIND_CLOCKS, KIND_VOLATILE, KIND_HOMES, SIM_KINDS };

/* Each has a row in floors.c. */
enum sim_check { SIM_CHECK_IDENTITY, SIM_CHECK_CHAIN, SIM_CHECK_EXPIRED_UNSEEN, SIM_CHECK_EXPIRED_GONE, SIM_CHECKS };

enum { SIM_REASONS_MAX = 8 };

struct sim_floor {
    const char *name;
    uint8_t percent[SIM_KINDS]; /* of worlds, at most 99; 0: this kind of world need not cover the check */
};

extern const struct sim_floor sim_floors[SIM_CHECKS];

struct sim_counts {
    uint64_t judged;
    uint64_t covered; /* worlds */
    struct sim_exempted {
        const char *reason; /* NULL: this entry and all later ones are unused */
        uint64_t cases;
    } exempted[SIM_REASONS_MAX];
};

struct sim_tally {
    uint64_t worlds;
    struct sim_counts checks[SIM_CHECKS];
};

/* Counts one case. `exemption` is NULL if the case is judged, or else a string literal that says why it is not.
 * Returns true if the case is judged. Aborts if a check has more than SIM_REASONS_MAX reasons. */
bool sim_tally_case(struct sim_tally *tally, enum sim_check check, const char *exemption);
/* Ends the tally of a single world: records which checks the world covers. */
void sim_tally_end_world(struct sim_tally *tally);
void sim_tally_add(struct sim_tally *sum, const struct sim_tally *part);
/* Returns how many of `worlds` must cover a check whose floor is `percent`. */
uint64_t sim_tally_required(uint64_t worlds, uint32_t percent);
/* Prints a line for each check that had a case or has a floor. */
void sim_tally_print(const struct sim_tally *tally, enum sim_kind kind, FILE *out);
/* Returns false, and prints a line that starts with FAILED for each, if checks are below their floors. */
bool sim_tally_meets_floors(const struct sim_tally *tally, enum sim_kind kind, FILE *out);

#endif

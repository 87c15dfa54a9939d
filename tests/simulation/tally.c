#include "tests/simulation/tally.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

static const double false_alarm_probability = 1e-9;

static void add_exempted(struct sim_counts *counts, const char *reason, uint64_t cases) {
    for (int i = 0; i < SIM_REASONS_MAX; i++) {
        struct sim_exempted *entry = &counts->exempted[i];
        if (entry->reason == NULL || entry->reason == reason || strcmp(entry->reason, reason) == 0) {
            entry->reason = reason;
            entry->cases += cases;
            return;
        }
    }
    (void)fprintf(stderr, "FAILED: a check has more than %d reasons for exemptions: %s\n", SIM_REASONS_MAX, reason);
    abort();
}

static uint64_t count_exempted(const struct sim_counts *counts) {
    uint64_t cases = 0;
    for (int i = 0; i < SIM_REASONS_MAX; i++) {
        cases += counts->exempted[i].cases;
    }
    return cases;
}

bool sim_tally_case(struct sim_tally *tally, enum sim_check check, const char *exemption) {
    if (exemption != NULL) {
        add_exempted(&tally->checks[check], exemption, 1);
        return false;
    }
    tally->checks[check].judged++;
    return true;
}

void sim_tally_end_world(struct sim_tally *tally) {
    tally->worlds = 1;
    for (int i = 0; i < SIM_CHECKS; i++) {
        struct sim_counts *counts = &tally->checks[i];
        counts->covered = counts->judged > 0 && counts->judged >= count_exempted(counts) ? 1 : 0;
    }
}

void sim_tally_add(struct sim_tally *sum, const struct sim_tally *part) {
    sum->worlds += part->worlds;
    for (int i = 0; i < SIM_CHECKS; i++) {
        const struct sim_counts *counts = &part->checks[i];
        sum->checks[i].judged += counts->judged;
        sum->checks[i].covered += counts->covered;
        for (int j = 0; j < SIM_REASONS_MAX && counts->exempted[j].reason != NULL; j++) {
            add_exempted(&sum->checks[i], counts->exempted[j].reason, counts->exempted[j].cases);
        }
    }
}

/* Sums the lower tail of the binomial distribution until it exceeds the probability of a false alarm. */
uint64_t sim_tally_required(uint64_t worlds, uint32_t percent) {
    if (percent == 0) {
        return 0;
    }
    double share = percent / 100.0;
    double log_term = (double)worlds * log(1 - share);
    double tail = exp(log_term);
    uint64_t covered = 0;
    while (covered < worlds && tail <= false_alarm_probability) {
        log_term += log((double)(worlds - covered) / (double)(covered + 1) * share / (1 - share));
        tail += exp(log_term);
        covered++;
    }
    return covered;
}

static uint32_t floor_percent(const struct sim_tally *tally, const struct sim_floor *check, enum sim_kind kind) {
    return check->needs_mixed_versions && tally->has_one_version ? 0 : check->percent[kind];
}

void sim_tally_print(const struct sim_tally *tally, enum sim_kind kind, FILE *out) {
    (void)fprintf(out, "%-14s %10s %9s %7s %8s\n", "check", "judged", "exempted", "worlds", "required");
    for (int i = 0; i < SIM_CHECKS; i++) {
        const struct sim_counts *counts = &tally->checks[i];
        uint32_t percent = floor_percent(tally, &sim_floors[i], kind);
        if (counts->judged == 0 && count_exempted(counts) == 0 && percent == 0) {
            continue;
        }
        (void)fprintf(out, "%-14s %10" PRIu64 " %9" PRIu64 " %7" PRIu64 " %8" PRIu64 "\n", sim_floors[i].name,
                      counts->judged, count_exempted(counts), counts->covered,
                      sim_tally_required(tally->worlds, percent));
        for (int j = 0; j < SIM_REASONS_MAX && counts->exempted[j].reason != NULL; j++) {
            (void)fprintf(out, "%35" PRIu64 "   %s\n", counts->exempted[j].cases, counts->exempted[j].reason);
        }
    }
}

bool sim_tally_meets_floors(const struct sim_tally *tally, enum sim_kind kind, FILE *out) {
    bool meets = true;
    for (int i = 0; i < SIM_CHECKS; i++) {
        uint64_t required = sim_tally_required(tally->worlds, floor_percent(tally, &sim_floors[i], kind));
        if (tally->checks[i].covered < required) {
            (void)fprintf(out,
                          "FAILED floor: %" PRIu64 " of %" PRIu64 " worlds cover the check \"%s\"; %" PRIu64 " must\n",
                          tally->checks[i].covered, tally->worlds, sim_floors[i].name, required);
            meets = false;
        }
    }
    return meets;
}

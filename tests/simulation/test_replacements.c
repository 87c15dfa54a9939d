/* Random histories in which a region loses its disk, and another one fails before the closing (suspensions.h).
 *
 * usage: test_replacements [--first SEED] [--seeds N] [--options LIST] */
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/suspensions.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Progress is promised only with correct clocks and without lost messages. The default delay of a closing outlasts the
 * period of a suspension. */
static struct sim_plan draw_plan(uint64_t seed) {
    struct sim_plan plan;
    sim_plan_draw(seed, 0, &plan);
    sim_suspensions_plan(&plan);
    plan.wrong_clocks = false;
    plan.loss_percent = 0;
    plan.has_default_delays = seed % 4 != 0;
    plan.mixed = seed % 5 == 0;
    plan.tells = getenv("SIM_DUMP") != NULL;
    sim_options_add(&plan, SIM_OPTIONS_PASSIVE);
    return plan;
}

static bool run(uint64_t seed, uint64_t *forced) {
    const struct sim_plan plan = draw_plan(seed);
    struct sim_world *world = calloc(1, sizeof *world);
    if (world == NULL) {
        abort();
    }
    sim_world_open(world, &plan);
    *forced += sim_suspensions_run_replacement(world) ? 1 : 0;
    if (!world->failed) {
        sim_homes_judge(world, &world->nodes[0]);
    }
    const bool has_passed = !world->failed;
    if (!has_passed) {
        printf("FAILED seed %llu at %llu ms: %s\n", (unsigned long long)seed, (unsigned long long)world->now_ms,
               world->failure);
        sim_options_print(&plan);
        sim_suspensions_print(world);
    }
    sim_world_close(world);
    free(world);
    return has_passed;
}

int main(int argc, char **argv) {
    uint64_t first = 1;
    uint64_t seeds = 1;
    uint64_t forced = 0;
    uint64_t failed = 0;
    if (sodium_init() < 0 || !sim_options_read(&argc, argv)) {
        return 2;
    }
    for (int i = 1; i + 1 < argc; i += 2) {
        *(strcmp(argv[i], "--first") == 0 ? &first : &seeds) = strtoull(argv[i + 1], NULL, 10);
    }
    for (uint64_t i = 0; i < seeds; i++) {
        failed += run(first + i, &forced) ? 0 : 1;
    }
    printf("%llu seeds, of which %llu needed an operator's force, and %llu failed\n", (unsigned long long)seeds,
           (unsigned long long)forced, (unsigned long long)failed);
    return failed == 0 ? 0 : 1;
}

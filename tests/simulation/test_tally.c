/* The floors must fail a check that has become vacuous, and must not fail a run by chance. */
#define _POSIX_C_SOURCE 200809L /* fmemopen */
#include "tests/simulation/tally.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <string.h>

enum { TEXT_MAX = 16384 };

/* Every check judges one case in each world, except "chain", which has the given numbers of cases. */
static void add_worlds(struct sim_tally *sum, int worlds, int judged, int exempted) {
    struct sim_tally world = {0};
    for (int check = 0; check < SIM_CHECKS; check++) {
        for (int i = 0; i < (check == SIM_CHECK_CHAIN ? judged : 1); i++) {
            assert_true(sim_tally_case(&world, (enum sim_check)check, NULL));
        }
    }
    for (int i = 0; i < exempted; i++) {
        assert_false(sim_tally_case(&world, SIM_CHECK_CHAIN, i % 2 == 0 ? "even" : "odd"));
    }
    sim_tally_end_world(&world);
    for (int i = 0; i < worlds; i++) {
        sim_tally_add(sum, &world);
    }
}

static bool report(const struct sim_tally *tally, char text[TEXT_MAX]) {
    FILE *out = fmemopen(text, TEXT_MAX, "w");
    assert_non_null(out);
    sim_tally_print(tally, KIND_ANY, out);
    bool meets = sim_tally_meets_floors(tally, KIND_ANY, out);
    assert_int_equal(fclose(out), 0);
    return meets;
}

static void test_a_check_without_cases_fails(void **state) {
    struct sim_tally tally = {0};
    char text[TEXT_MAX];
    (void)state;
    add_worlds(&tally, 1, 0, 0);
    assert_true(report(&tally, text));
    add_worlds(&tally, 14, 0, 0);
    assert_false(report(&tally, text));
    assert_non_null(strstr(text, "FAILED floor: 0 of 15 worlds cover the check \"chain\""));
}

static void test_a_check_that_exempts_most_cases_fails(void **state) {
    struct sim_tally half = {0};
    struct sim_tally most = {0};
    char text[TEXT_MAX];
    (void)state;
    add_worlds(&half, 100, 3, 3);
    assert_true(report(&half, text));
    add_worlds(&most, 99, 3, 4);
    add_worlds(&most, 1, 100000, 0); /* One busy world does not make up for the others. */
    assert_false(report(&most, text));
}

static void test_one_version_lifts_only_the_floors_of_mixed_versions(void **state) {
    struct sim_tally tally = {0};
    char text[TEXT_MAX];
    (void)state;
    add_worlds(&tally, 1000, 1, 0);
    tally.checks[SIM_CHECK_FORMS].covered = tally.checks[SIM_CHECK_NAMES].covered = 0;
    assert_false(report(&tally, text));
    tally.has_one_version = true;
    assert_true(report(&tally, text));
    tally.checks[SIM_CHECK_CHAIN].covered = 0;
    assert_false(report(&tally, text));
}

static void test_jobs_are_summed_by_reason(void **state) {
    struct sim_tally jobs[2] = {{0}, {0}};
    struct sim_tally sum = {0};
    char text[TEXT_MAX];
    (void)state;
    assert_false(sim_tally_case(&jobs[0], SIM_CHECK_CHAIN, "odd"));
    add_worlds(&jobs[0], 2, 5, 1);
    add_worlds(&jobs[1], 10, 7, 3);
    sim_tally_add(&sum, &jobs[0]);
    sim_tally_add(&sum, &jobs[1]);
    assert_int_equal(sum.worlds, 12);
    assert_int_equal(sum.checks[SIM_CHECK_CHAIN].judged, 80);
    assert_int_equal(sum.checks[SIM_CHECK_CHAIN].covered, 12);
    assert_true(report(&sum, text));
    assert_non_null(strstr(text, " 11   odd\n"));
    assert_non_null(strstr(text, " 22   even\n"));
}

/* The expected values are quantiles of the binomial distribution, computed with exact fractions. */
static void test_required_worlds(void **state) {
    (void)state;
    assert_int_equal(sim_tally_required(1, 99), 0);
    assert_int_equal(sim_tally_required(1000, 0), 0);
    assert_int_equal(sim_tally_required(29, 50), 0);
    assert_int_equal(sim_tally_required(30, 50), 1);
    assert_int_equal(sim_tally_required(70, 90), 44);
    assert_int_equal(sim_tally_required(700, 20), 80);
    assert_int_equal(sim_tally_required(2000, 99), 1948);
}

static void test_every_check_has_a_floor(void **state) {
    (void)state;
    for (int check = 0; check < SIM_CHECKS; check++) {
        uint32_t highest = 0;
        for (int kind = 0; kind < SIM_KINDS; kind++) {
            highest = sim_floors[check].percent[kind] > highest ? sim_floors[check].percent[kind] : highest;
        }
        assert_non_null(sim_floors[check].name);
        assert_in_range(highest, sim_floors[check].has_own_worlds ? 0 : 1, 99);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_check_without_cases_fails),
        cmocka_unit_test(test_a_check_that_exempts_most_cases_fails),
        cmocka_unit_test(test_one_version_lifts_only_the_floors_of_mixed_versions),
        cmocka_unit_test(test_jobs_are_summed_by_reason),
        cmocka_unit_test(test_required_worlds),
        cmocka_unit_test(test_every_check_has_a_floor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

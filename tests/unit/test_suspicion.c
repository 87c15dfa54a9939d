/* The decisions about scanning the log and rebuilding the history index, with times that the test chooses. */
#include "node/runtime/recovery/suspicion.h"

#include <globalstate/error.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { T = 1000000, MINUTE = 60000 };

static const struct gs_suspicion_poll quiet = {.has_core = true, .links = 1};
static const struct gs_suspicion_poll in_index = {.has_core = true, .links = 1, .met_index_damage = true};
static const struct gs_suspicion_poll elsewhere = {.has_core = true, .links = 1, .met_other_damage = true};

/* The state after a report, and a scan of one second that ends at T. */
static struct gs_suspicion scanned(struct gs_suspicion_poll report, uint32_t healed, uint32_t left, int error) {
    struct gs_suspicion s = {0};
    assert_false(gs_suspicion_poll(&s, quiet, T - 2000));
    assert_true(gs_suspicion_poll(&s, report, T - 1000));
    gs_suspicion_begin_scan(&s, T - 1000);
    gs_suspicion_end_scan(&s, healed, left, error, 1, T);
    return s;
}

static void test_the_index_is_rebuilt_with_growing_pauses(void **unused) {
    (void)unused;
    struct gs_suspicion s = scanned(in_index, 0, 0, 0);
    assert_true(gs_suspicion_take_reindex(&s, T));
    assert_false(gs_suspicion_take_reindex(&s, T + 4999));
    assert_true(gs_suspicion_take_reindex(&s, T + 5000));
    assert_false(gs_suspicion_take_reindex(&s, T + 14999));
    gs_suspicion_forget(&s);
    assert_false(gs_suspicion_take_reindex(&s, T + MINUTE));
}

static void test_the_index_stays_unless_the_log_is_intact_and_explains_nothing(void **unused) {
    (void)unused;
    struct gs_suspicion cases[] = {scanned(elsewhere, 0, 0, 0),          scanned(in_index, 1, 0, 0),
                                   scanned(in_index, 0, 1, 0),           scanned(in_index, 0, 1, GS_ESTORE),
                                   scanned(in_index, 0, 1, GS_ECORRUPT), scanned(in_index, 0, 0, 0)};
    gs_suspicion_end_scan(&cases[5], 0, 1, 0, 1, T + 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_false(gs_suspicion_take_reindex(&cases[i], T + 1));
    }
}

static void test_damage_beside_the_log_is_scanned_rarely_and_ends_when_quiet(void **unused) {
    (void)unused;
    struct gs_suspicion s = scanned(elsewhere, 0, 0, 0);
    assert_false(gs_suspicion_poll(&s, elsewhere, T + MINUTE - 1));
    assert_true(gs_suspicion_poll(&s, elsewhere, T + MINUTE));
    gs_suspicion_end_scan(&s, 0, 0, 0, 1, T + MINUTE);
    assert_false(gs_suspicion_poll(&s, quiet, T + MINUTE + 29999));
    assert_true(s.findings.is_beside_log);
    assert_false(gs_suspicion_poll(&s, quiet, T + MINUTE + 30000));
    assert_false(s.findings.is_beside_log);
}

static void test_a_damaged_log_is_scanned_again_after_a_pause_or_for_a_new_peer(void **unused) {
    (void)unused;
    struct gs_suspicion s = scanned(elsewhere, 0, 3, 0);
    assert_int_equal(s.records, 3);
    assert_false(gs_suspicion_poll(&s, quiet, T + MINUTE + 19999));
    assert_true(gs_suspicion_poll(&s, quiet, T + MINUTE + 20000));
    s = scanned(elsewhere, 0, 3, 0);
    assert_false(gs_suspicion_poll(&s, (struct gs_suspicion_poll){.has_core = true}, T + 1));
    assert_false(gs_suspicion_poll(&s, (struct gs_suspicion_poll){.links = 1}, T + 2));
    assert_true(gs_suspicion_poll(&s, quiet, T + 3));
}

static void test_a_failed_scan_proves_nothing_and_is_repeated(void **unused) {
    (void)unused;
    struct gs_suspicion s = scanned(elsewhere, 0, 1, GS_ESTORE);
    assert_true(s.records == 0 && !s.findings.is_unreadable && !s.findings.is_beside_log);
    assert_true(gs_suspicion_poll(&s, quiet, T + 2 * MINUTE));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_index_is_rebuilt_with_growing_pauses),
        cmocka_unit_test(test_the_index_stays_unless_the_log_is_intact_and_explains_nothing),
        cmocka_unit_test(test_damage_beside_the_log_is_scanned_rarely_and_ends_when_quiet),
        cmocka_unit_test(test_a_damaged_log_is_scanned_again_after_a_pause_or_for_a_new_peer),
        cmocka_unit_test(test_a_failed_scan_proves_nothing_and_is_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

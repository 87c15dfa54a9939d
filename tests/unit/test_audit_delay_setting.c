/* GS_AUDIT_DELAY_COUNTS=on keeps its released meaning, which excludes PostgreSQL. */
#include "node/runtime/config/config.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool delays(char *mode, char *url) {
    char *arguments[] = {"--dev", "--data-dir", "unused", "--audit-delay-counts", mode, "--database-url", url};
    struct gs_serve_config config = {0};
    struct gs_problem problem = {0};
    const int error = gs_serve_config_read(url != NULL ? 7 : 5, arguments, &config, &problem);
    assert_string_equal(problem.detail, "");
    assert_int_equal(error, 0);
    const bool result = config.delays_audit_counts;
    gs_serve_config_close(&config);
    return result;
}

static void test_postgresql_needs_an_explicit_choice(void **state) {
    (void)state;
    assert_false(delays("off", NULL));
    assert_true(delays("on", NULL));
    assert_true(delays("all", NULL));
    assert_false(delays("on", "postgres://127.0.0.1/game"));
    assert_true(delays("all", "postgres://127.0.0.1/game"));
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_postgresql_needs_an_explicit_choice)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Windows against a plain list of what came when; forecasts against what came next. */
#include "node/insight/forecast.h"
#include "node/insight/rates.h"
#include "node/insight/windows.h"
#include "tests/unit/failing_memory.h"
#include "tests/unit/random.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { EVENTS = 4000, LOOKS = 400 };

#define HOUR_MS UINT64_C(3600000)
#define DAY_MS (24 * HOUR_MS)
#define NOW_MS UINT64_C(1767225700000)

static uint64_t count_changes(const struct gs_windows *windows, enum gs_window window) {
    struct gs_change_tally tally = {0};
    assert_int_equal(gs_windows_gather(windows, window, &tally), 0);
    uint64_t changes = tally.changes;
    gs_change_tally.close(&tally, NULL);
    return changes;
}

/* Time goes on by anything from a millisecond to a day; events are up to two days late. */
static void test_each_event_counts_once(void **state) {
    static uint64_t came[EVENTS];
    struct random random = {.state = 5};
    struct gs_windows windows;
    uint64_t now = NOW_MS;
    (void)state;
    gs_windows_open(&windows, &gs_change_tally, NULL);
    for (uint32_t i = 0; i < EVENTS; i++) {
        uint64_t steps[] = {1, 700, 5000, 61000, 7 * HOUR_MS / 6};
        now += random_below(&random, (uint32_t)steps[random_below(&random, i % 100 == 0 ? 5 : 4)]);
        uint64_t late =
            random_below(&random, 3) == 0 ? random_next(&random) % (DAY_MS >> random_below(&random, 16)) : 0;
        came[i] = now - 2 * late;
        gs_windows_advance(&windows, now);
        struct gs_change_tally *tally = gs_windows_at(&windows, came[i]);
        assert_true((tally != NULL) == (came[i] >= gs_windows_begin(GS_WINDOW_DAY, now)));
        if (tally != NULL) {
            tally->changes++;
        }
        for (int window = 0; i % (EVENTS / LOOKS) == 0 && window < GS_WINDOW_COUNT; window++) {
            uint64_t begin = gs_windows_begin((enum gs_window)window, now);
            uint64_t expected = 0;
            for (uint32_t j = 0; j <= i; j++) {
                expected += came[j] >= begin ? 1 : 0;
            }
            assert_int_equal(count_changes(&windows, (enum gs_window)window), expected);
            assert_in_range(now - begin, gs_window_ms[window], gs_window_ms[window] * 13 / 12);
        }
    }
    gs_windows_advance(&windows, now + 2 * DAY_MS);
    assert_int_equal(count_changes(&windows, GS_WINDOW_DAY), 0);
    gs_windows_close(&windows);
}

static void test_rates(void **state) {
    static struct gs_rates rates;
    struct random random = {.state = 6};
    uint64_t next = 0;
    (void)state;
    uint64_t begin = NOW_MS / HOUR_MS * HOUR_MS;
    for (uint32_t hour = 0; hour < 30; hour++) {
        for (uint32_t i = 0; i <= hour; i++) {
            gs_rates_add(&rates, begin + hour * HOUR_MS + random_below(&random, (uint32_t)HOUR_MS), 2);
        }
    }
    gs_rates_add(&rates, begin + 3 * HOUR_MS, 5); /* late */
    gs_rates_advance(&rates, begin + 30 * HOUR_MS + 1);
    double counts[GS_FORECAST_HISTORY_MAX] = {0};
    assert_int_equal(gs_rates_read(&rates, GS_WINDOW_DAY, begin + 1, counts, &next), 29); /* the first is not whole */
    assert_int_equal(next, begin + 30 * HOUR_MS);
    for (uint32_t i = 0; i < 29; i++) {
        assert_true(counts[i] == 2.0 * (i + 2) + (i == 2 ? 5 : 0));
    }
    gs_rates_advance(&rates, begin + 60 * DAY_MS);
    double later[GS_FORECAST_HISTORY_MAX] = {0};
    assert_int_equal(gs_rates_read(&rates, GS_WINDOW_DAY, 0, later, &next), GS_RATES_LONG - 1);
    for (uint32_t i = 0; i < GS_RATES_LONG; i++) {
        assert_true(later[i] == 0);
    }
}

static double noise(struct random *random) {
    double sum = 0;
    for (int i = 0; i < 12; i++) {
        sum += (double)random_below(random, 1000001) / 1000000;
    }
    return sum - 6; /* nearly normal, of variance 1 */
}

/* What players do: much in the evening, little at night, and a little more each week. */
static double rate_at(uint32_t hour, struct random *random) {
    double mean = (200 + 0.1 * hour) * (1.2 + sin(hour * 2 * M_PI / 24));
    return fmax(0, mean + sqrt(mean) * noise(random));
}

/* Over many starts: the day's shape is known, and nine of ten steps are within the band. */
static void test_forecast_of_days(void **state) {
    double history[400];
    uint32_t within = 0;
    uint32_t told = 0;
    double missed = 0;
    double flat = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct random random = {.state = seed};
        struct gs_forecast forecast;
        uint32_t count = 24 * 7 + (uint32_t)seed;
        for (uint32_t i = 0; i < count + GS_FORECAST_STEPS; i++) {
            history[i] = rate_at(i, &random);
        }
        assert_true(gs_forecast(history, count, 24, &forecast));
        for (uint32_t i = 0; i < GS_FORECAST_STEPS; i++) {
            double came = history[count + i];
            within += came >= forecast.low[i] && came <= forecast.high[i] ? 1 : 0;
            missed += fabs(came - forecast.expected[i]);
            flat += fabs(came - history[count - 1]);
            told++;
        }
        assert_true(forecast.error > 0.01 && forecast.error < 0.15);
    }
    assert_true(missed * 4 < flat); /* "as now" would be four times as wrong */
    assert_in_range(within * 100 / told, 85, 99);
}

static void test_too_little_to_forecast(void **state) {
    double history[GS_FORECAST_HISTORY_MIN] = {0};
    struct gs_forecast forecast;
    (void)state;
    assert_false(gs_forecast(history, 0, 0, &forecast));
    assert_false(gs_forecast(history, GS_FORECAST_HISTORY_MIN, 0, &forecast)); /* nothing ever came */
    for (uint32_t i = 0; i < GS_FORECAST_HISTORY_MIN; i++) {
        history[i] = 7;
    }
    assert_false(gs_forecast(history, GS_FORECAST_HISTORY_MIN - 1, 0, &forecast));
    assert_true(gs_forecast(history, GS_FORECAST_HISTORY_MIN, 24, &forecast));
    for (uint32_t i = 0; i < GS_FORECAST_STEPS; i++) {
        assert_true(fabs(forecast.expected[i] - 7) < 1e-6 && forecast.low[i] >= 0);
    }
    assert_true(forecast.error < 1e-6);
}

/* What there was no memory for is missing as long as a window reaches back to it. */
static void test_windows_without_memory(void **state) {
    struct failing_memory failing = {.fail_at = 2};
    struct gs_memory memory = failing_memory(&failing);
    struct gs_windows windows;
    (void)state;
    gs_windows_open(&windows, &gs_change_tally, &memory);
    assert_non_null(gs_windows_at(&windows, NOW_MS));
    assert_int_equal(windows.lost_ms, 0);
    assert_null(gs_windows_at(&windows, NOW_MS + 6000));
    assert_true(windows.lost_ms > gs_windows_begin(GS_WINDOW_DAY, NOW_MS + DAY_MS));
    assert_true(windows.lost_ms <= gs_windows_begin(GS_WINDOW_DAY, NOW_MS + 2 * DAY_MS));
    gs_windows_close(&windows);
    assert_int_equal(memory.used, 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_event_counts_once),
        cmocka_unit_test(test_windows_without_memory),
        cmocka_unit_test(test_rates),
        cmocka_unit_test(test_forecast_of_days),
        cmocka_unit_test(test_too_little_to_forecast),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "node/insight/forecast.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The smoothing factors for level, trend and season, and the trend's damping factor. */
struct smoothing {
    double level, trend, season, damping;
};

/* Where a run over the history ends. */
struct state {
    double level, trend;
    double seasons[GS_FORECAST_SEASON_MAX];
    uint32_t season; /* 0: none */
};

struct run {
    const double *history;
    uint32_t count, season;
    double *misses; /* The forecast error of each step. */
};

/* Initializes the state from the first season or the first steps. */
static uint32_t begin(const struct run *run, struct state *state) {
    uint32_t first = run->season > 0 ? run->season : GS_FORECAST_HISTORY_MIN / 4;
    double sum = 0;
    for (uint32_t i = 0; i < first; i++) {
        sum += run->history[i];
    }
    state->season = run->season;
    state->trend = 0;
    state->level = sum / first;
    for (uint32_t i = 0; i < run->season; i++) {
        state->seasons[i] = run->history[i] - state->level;
    }
    return first;
}

static double season_at(const struct state *state, uint64_t step) {
    return state->season > 0 ? state->seasons[step % state->season] : 0;
}

/* Returns the mean squared error. */
static double smooth(const struct run *run, const struct smoothing *by, struct state *state) {
    uint32_t first = begin(run, state);
    double squares = 0;
    for (uint32_t i = first; i < run->count; i++) {
        double before = state->level;
        double trend = by->damping * state->trend;
        double season = season_at(state, i);
        double miss = run->history[i] - fmax(0, before + trend + season);
        squares += miss * miss;
        run->misses[i - first] = fabs(miss);
        state->level = by->level * (run->history[i] - season) + (1 - by->level) * (before + trend);
        state->trend = by->trend * (state->level - before) + (1 - by->trend) * trend;
        if (state->season > 0) {
            state->seasons[i % state->season] =
                by->season * (run->history[i] - before - trend) + (1 - by->season) * season;
        }
    }
    return squares / (run->count - first);
}

static struct smoothing choose(const struct run *run, struct state *state) {
    static const double levels[] = {0.05, 0.2, 0.5, 0.9};
    static const double trends[] = {0, 0.1, 0.3};
    static const double seasons[] = {0.05, 0.3};
    struct smoothing best = {0};
    double least = INFINITY;
    for (uint32_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        for (uint32_t j = 0; j < sizeof trends / sizeof trends[0]; j++) {
            for (uint32_t k = 0; k < (run->season > 0 ? sizeof seasons / sizeof seasons[0] : 1); k++) {
                struct smoothing by = {levels[i], trends[j], seasons[k], 0.9};
                double squares = smooth(run, &by, state);
                best = squares < least ? by : best;
                least = squares < least ? squares : least;
            }
        }
    }
    return best;
}

static int compare(const void *a, const void *b) {
    double left = *(const double *)a;
    double right = *(const double *)b;
    return left < right ? -1 : left > right;
}

/* The interval widens with the horizon, as errors of the level and trend accumulate. */
static void look_ahead(const struct run *run, const struct smoothing *by, const struct state *state, double width,
                       struct gs_forecast *ret_forecast) {
    double trend = 0;
    double damping = by->damping;
    double variance = 1;
    for (uint32_t i = 0; i < GS_FORECAST_STEPS; i++) {
        trend += damping * state->trend;
        double expected = fmax(0, state->level + trend + season_at(state, run->count + (uint64_t)i));
        double half = width * sqrt(variance);
        ret_forecast->expected[i] = expected;
        ret_forecast->low[i] = fmax(0, expected - half);
        ret_forecast->high[i] = expected + half;
        double carried = by->level * (1 + by->trend * (i + 1));
        variance += carried * carried;
        damping *= by->damping;
    }
}

bool gs_forecast(const double *history, uint32_t count, uint32_t season, struct gs_forecast *ret_forecast) {
    static const double within = 0.9;
    double misses[GS_FORECAST_HISTORY_MAX];
    struct state state;
    double sum = 0;
    for (uint32_t i = 0; i < count; i++) {
        sum += history[i];
    }
    if (count < GS_FORECAST_HISTORY_MIN || count > GS_FORECAST_HISTORY_MAX || sum <= 0) {
        return false;
    }
    struct run run = {.history = history, .count = count, .misses = misses};
    run.season = season <= GS_FORECAST_SEASON_MAX && count >= 2 * season ? season : 0;
    struct smoothing by = choose(&run, &state);
    (void)smooth(&run, &by, &state);
    uint32_t first = run.season > 0 ? run.season : GS_FORECAST_HISTORY_MIN / 4;
    uint32_t told = count - first;
    double missed = 0;
    double came = 0;
    for (uint32_t i = 0; i < told; i++) {
        missed += misses[i];
        came += history[first + i];
    }
    qsort(misses, told, sizeof misses[0], compare);
    look_ahead(&run, &by, &state, misses[(uint32_t)(within * (told - 1))], ret_forecast);
    ret_forecast->error = came > 0 ? missed / came : 1;
    return true;
}

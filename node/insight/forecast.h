/* What comes next, of what came in equal steps of time: exponential smoothing after Holt and Winters, additive, with a
 * damped trend, and with the time of day where there are two days to learn it from (Hyndman, Athanasopoulos:
 * "Forecasting: principles and practice", chapter 8).
 *
 * The parameters are those of a few that would have told the past best, step by step, each from what was before it.
 * How far these forecasts were off is the `error` that comes with a forecast, and the width of its band: nine out of
 * ten steps were within it. Pure. */
#ifndef GS_NODE_INSIGHT_FORECAST_H
#define GS_NODE_INSIGHT_FORECAST_H

#include <stdbool.h>
#include <stdint.h>

enum {
    GS_FORECAST_HISTORY_MIN = 24, /* steps; with fewer there is no forecast */
    GS_FORECAST_HISTORY_MAX = 864,
    GS_FORECAST_SEASON_MAX = 288,
    GS_FORECAST_STEPS = 12 /* ahead */
};

struct gs_forecast {
    double expected[GS_FORECAST_STEPS];
    double low[GS_FORECAST_STEPS], high[GS_FORECAST_STEPS];
    double error; /* the mean distance between forecast and truth, one step ahead, relative to the mean */
};

/* `history`: `count` steps, the oldest first. `season`: steps of a day; 0: none is looked for. False: there is too
 * little history, or nothing ever came. */
bool gs_forecast(const double *history, uint32_t count, uint32_t season, struct gs_forecast *ret_forecast);

#endif

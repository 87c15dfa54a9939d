/* Forecasts a time series with additive Holt-Winters smoothing and a damped trend. Daily seasonality needs two days of
 * history (Hyndman, Athanasopoulos: "Forecasting: principles and practice", chapter 8).
 *
 * Among a few parameter sets, it selects the one with the best one-step forecasts of the history. Their errors
 * determine `error` and the prediction interval, which contained 90% of the past steps. The function is pure. */
#ifndef GS_NODE_INSIGHT_FORECAST_H
#define GS_NODE_INSIGHT_FORECAST_H

#include <stdbool.h>
#include <stdint.h>

enum {
    GS_FORECAST_HISTORY_MIN = 24, /* The minimum number of past steps for a forecast. */
    GS_FORECAST_HISTORY_MAX = 864,
    GS_FORECAST_SEASON_MAX = 288,
    GS_FORECAST_STEPS = 12 /* The number of predicted steps. */
};

struct gs_forecast {
    double expected[GS_FORECAST_STEPS];
    double low[GS_FORECAST_STEPS], high[GS_FORECAST_STEPS];
    double error; /* the mean absolute error of one-step forecasts, divided by the mean of the series */
};

/* Forecasts from the `count` steps in `history`, oldest first. `season` is the number of steps per day, or 0 for no
 * seasonality. Returns false if the history is too short or all zero. */
bool gs_forecast(const double *history, uint32_t count, uint32_t season, struct gs_forecast *ret_forecast);

#endif

/* Counts per time step, for forecasts: 5-second steps for half an hour, 5-minute steps for three days, and hourly steps
 * for four weeks. They take 8.6 KB in total. */
#ifndef GS_NODE_INSIGHT_RATES_H
#define GS_NODE_INSIGHT_RATES_H

#include "node/insight/windows.h"

enum { GS_RATES_SHORT = 360, GS_RATES_MIDDLE = 864, GS_RATES_LONG = 672 };

/* The time resolution of the forecast for one analytics window (minute, hour or day). */
struct gs_rate_steps {
    uint64_t ms;     /* The length of a step. */
    uint32_t kept;   /* The number of retained steps. */
    uint32_t season; /* The number of steps per day, or 0 if less than a day is retained. */
};
extern const struct gs_rate_steps gs_rate_steps[GS_WINDOW_COUNT];

/* Counts per time step, at the resolution of each analytics window. Zero-initialize it. */
struct gs_rates {
    uint64_t now_ms;
    uint32_t minute[GS_RATES_SHORT], hour[GS_RATES_MIDDLE], day[GS_RATES_LONG];
};

/* Adds `count` to the time step that contains `at_ms`, at each resolution that still retains that step. */
void gs_rates_add(struct gs_rates *rates, uint64_t at_ms, uint32_t count);
/* Advances the current time to `now_ms`, unless it is already later. */
void gs_rates_advance(struct gs_rates *rates, uint64_t now_ms);
/* Adds the count of each complete, retained time step since `begin_ms` to one element of `counts`, oldest first.
 * `window` selects the step length. Returns the number of steps, and sets `*ret_next_ms` to the start of the next one.
 * Several gs_rates can be summed this way if they were advanced to the same time. */
uint32_t gs_rates_read(const struct gs_rates *rates, enum gs_window window, uint64_t begin_ms, double *counts,
                       uint64_t *ret_next_ms);

#endif

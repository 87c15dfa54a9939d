/* How many came in each step of time, for forecasts: steps of 5 seconds for half an hour, of 5 minutes for three days,
 * of an hour for four weeks. A number a step, 8.6 KB in all. */
#ifndef GS_NODE_INSIGHT_RATES_H
#define GS_NODE_INSIGHT_RATES_H

#include "node/insight/windows.h"

enum { GS_RATES_SHORT = 360, GS_RATES_MIDDLE = 864, GS_RATES_LONG = 672 };

/* Of the steps that a window's forecast is in. */
struct gs_rate_steps {
    uint64_t ms;     /* the length of one */
    uint32_t kept;   /* how many are remembered */
    uint32_t season; /* after so many it is the same time of day; 0: that is longer than what is remembered */
};
extern const struct gs_rate_steps gs_rate_steps[GS_WINDOW_COUNT];

/* Zero-initialise. */
struct gs_rates {
    uint64_t now_ms;
    uint32_t minute[GS_RATES_SHORT], hour[GS_RATES_MIDDLE], day[GS_RATES_LONG];
};

/* `count` more came at `at_ms`; what is older than the steps is not counted. */
void gs_rates_add(struct gs_rates *rates, uint64_t at_ms, uint32_t count);
/* It is `now_ms`, or later. */
void gs_rates_turn(struct gs_rates *rates, uint64_t now_ms);
/* Adds the whole steps that are over to `counts`, the oldest first, as many as are remembered and as are whole since
 * `begin_ms`: returns how many, and when the next one begins. Those of several rates that turned to one time agree. */
uint32_t gs_rates_read(const struct gs_rates *rates, enum gs_window window, uint64_t begin_ms, double *counts,
                       uint64_t *ret_next_ms);

#endif

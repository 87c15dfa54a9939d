#include "node/insight/rates.h"

const struct gs_rate_steps gs_rate_steps[GS_WINDOW_COUNT] = {
    {.ms = 5000, .kept = GS_RATES_SHORT},
    {.ms = 300 * 1000, .kept = GS_RATES_MIDDLE, .season = 288},
    {.ms = 3600 * 1000, .kept = GS_RATES_LONG, .season = 24},
};

static const uint32_t *steps_of(const struct gs_rates *rates, enum gs_window window) {
    const uint32_t *const steps[] = {rates->minute, rates->hour, rates->day};
    return steps[window];
}

static uint32_t *step_at(struct gs_rates *rates, int window, uint64_t number) {
    uint32_t *const steps[] = {rates->minute, rates->hour, rates->day};
    return &steps[window][number % gs_rate_steps[window].kept];
}

void gs_rates_advance(struct gs_rates *rates, uint64_t now_ms) {
    if (now_ms <= rates->now_ms) {
        return;
    }
    for (int window = 0; window < GS_WINDOW_COUNT; window++) {
        const struct gs_rate_steps *steps = &gs_rate_steps[window];
        uint64_t from = rates->now_ms / steps->ms + 1;
        uint64_t to = now_ms / steps->ms;
        from = to >= steps->kept && from + steps->kept <= to ? to - steps->kept + 1 : from;
        for (uint64_t number = from; number <= to; number++) {
            *step_at(rates, window, number) = 0;
        }
    }
    rates->now_ms = now_ms;
}

void gs_rates_add(struct gs_rates *rates, uint64_t at_ms, uint32_t count) {
    gs_rates_advance(rates, at_ms);
    for (int window = 0; window < GS_WINDOW_COUNT; window++) {
        const struct gs_rate_steps *steps = &gs_rate_steps[window];
        uint64_t number = at_ms / steps->ms;
        if (number + steps->kept > rates->now_ms / steps->ms) {
            uint32_t *step = step_at(rates, window, number);
            *step += count < UINT32_MAX - *step ? count : UINT32_MAX - *step;
        }
    }
}

uint32_t gs_rates_read(const struct gs_rates *rates, enum gs_window window, uint64_t begin_ms, double *counts,
                       uint64_t *ret_next_ms) {
    const struct gs_rate_steps *steps = &gs_rate_steps[window];
    uint64_t now = rates->now_ms / steps->ms;
    uint64_t first = now >= steps->kept ? now - steps->kept + 1 : 0;
    uint64_t whole = (begin_ms + steps->ms - 1) / steps->ms;
    first = whole > first ? whole : first;
    *ret_next_ms = now * steps->ms;
    for (uint64_t number = first; number < now; number++) {
        counts[number - first] += steps_of(rates, window)[number % steps->kept];
    }
    return first < now ? (uint32_t)(now - first) : 0;
}

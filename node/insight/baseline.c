#include "node/insight/baseline.h"

#include <math.h>
#include <string.h>

#define WEEK_MS (UINT64_C(7) * 24 * 3600 * 1000)

enum {
    RANK = 2,         /* The 0-based rank of the subject whose maximum is the expected value. */
    TIMES = 4,        /* The minimum ratio of the threshold to the expected value. */
    SPREADS = 4,      /* The ratio is exp(SPREADS * spread) if that is greater. */
    CHANGED_MIN = 8,  /* The minimum number of anomalous subjects that indicates a changed game. */
    CHANGED_PART = 10 /* They must also be at least one in this many of all subjects. */
};

/* A greater spread implies infinite variance, which suggests cheaters among the top values. */
static const double spread_max = 0.5;

bool gs_few_add(struct gs_few *few, uint64_t hash) {
    uint64_t bit = UINT64_C(1) << (hash >> 55 & 63);
    bool is_new = (few->bits[hash >> 61] & bit) == 0;
    few->bits[hash >> 61] |= bit;
    return is_new;
}

uint32_t gs_few_count(const struct gs_few *few) {
    static const double bits = 512;
    int set = 0;
    for (int i = 0; i < 8; i++) {
        set += __builtin_popcountll(few->bits[i]);
    }
    return (uint32_t)(-bits * log((bits - (set < 510 ? set : 510.5)) / bits) + 0.5);
}

/* True if one of the greatest has changed. */
static bool keep(struct gs_greatest *greatest, uint64_t subject, double value) {
    uint32_t at = 0;
    if (greatest->count == GS_BASELINE_TOP && greatest->items[GS_BASELINE_TOP - 1].value >= value) {
        return false;
    }
    while (at < greatest->count && greatest->items[at].subject != subject) {
        at++;
    }
    if (at < greatest->count && greatest->items[at].value >= value) {
        return false;
    }
    at -= at == GS_BASELINE_TOP ? 1 : 0;
    greatest->count += at == greatest->count ? 1 : 0;
    for (; at > 0 && greatest->items[at - 1].value < value; at--) {
        greatest->items[at] = greatest->items[at - 1];
    }
    greatest->items[at].value = value;
    greatest->items[at].subject = subject;
    return true;
}

/* The spread is the mean distance, in powers of e, between the greatest values and the least of them: the tail of a
 * Pareto distribution as Hill estimates it (1975). */
static void set_limit(struct gs_baseline *baseline) {
    const struct gs_greatest *top = &baseline->top;
    uint32_t first = top->count > RANK ? RANK : top->count - 1;
    uint32_t others = top->count - first - 1;
    double spread = 0;
    for (uint32_t i = first; i < top->count; i++) {
        spread += log(top->items[i].value / top->items[top->count - 1].value);
    }
    spread /= others > 0 ? others : 1;
    double missing = baseline->count < GS_BASELINE_COUNT_FULL ? (double)GS_BASELINE_COUNT_FULL / baseline->count : 1;
    baseline->expected = top->items[first].value;
    baseline->limit =
        baseline->expected * fmax(TIMES, exp(SPREADS * fmin(spread, spread_max))) * missing + GS_BASELINE_SLACK;
}

static uint64_t subject_of(const struct gs_baseline *baseline, const struct gs_subject *subject) {
    return baseline->by_actor ? subject->actor : subject->aggregate;
}

/* Estimating the number of subjects costs more than all other work. */
void gs_baseline_add_subject(struct gs_baseline *baseline, const struct gs_subject *subject) {
    bool is_new = gs_few_add(&baseline->actors, subject->actor);
    is_new = gs_few_add(&baseline->aggregates, subject->aggregate) || is_new;
    if (is_new && !baseline->by_actor) {
        baseline->by_actor = gs_few_count(&baseline->actors) >= GS_BASELINE_SUBJECTS_MIN;
        baseline->has_subjects = baseline->by_actor || gs_few_count(&baseline->aggregates) >= GS_BASELINE_SUBJECTS_MIN;
    }
}

static void learn(struct gs_baseline *baseline, uint64_t subject, double value) {
    baseline->count += baseline->count < UINT32_MAX ? 1 : 0;
    if (keep(&baseline->top, subject, value) || baseline->count <= GS_BASELINE_COUNT_FULL) {
        set_limit(baseline);
    }
}

/* Removes an anomalous subject's earlier values, which were probably high too and would raise the threshold. */
static void remove_subject(struct gs_baseline *baseline, uint64_t subject) {
    struct gs_greatest *top = &baseline->top;
    uint32_t at = 0;
    while (at < top->count && top->items[at].subject != subject) {
        at++;
    }
    if (at < top->count && top->count > 1) {
        top->count--;
        memmove(&top->items[at], &top->items[at + 1], (top->count - at) * sizeof top->items[0]);
        set_limit(baseline);
    }
}

static void forget_odd(struct gs_baseline *baseline) {
    baseline->odd = (struct gs_greatest){0};
    baseline->odd_ones = (struct gs_few){0};
}

/* True if so many subjects are anomalous that the game itself must have changed. */
static bool has_changed(const struct gs_baseline *baseline) {
    uint32_t all = gs_few_count(baseline->by_actor ? &baseline->actors : &baseline->aggregates);
    uint32_t odd = gs_few_count(&baseline->odd_ones);
    return odd >= CHANGED_MIN && odd >= all / CHANGED_PART;
}

void gs_baseline_learn(struct gs_baseline *baseline, const struct gs_subject *subject, double value) {
    learn(baseline, subject_of(baseline, subject), value);
}

void gs_baseline_learn_anomaly(struct gs_baseline *baseline, const struct gs_subject *subject, double value,
                               uint64_t at_ms) {
    uint64_t who = subject_of(baseline, subject);
    remove_subject(baseline, who);
    if (at_ms > baseline->odd_since_ms + WEEK_MS) {
        forget_odd(baseline);
        baseline->odd_since_ms = at_ms;
    }
    (void)gs_few_add(&baseline->odd_ones, who);
    (void)keep(&baseline->odd, who, value);
    if (has_changed(baseline)) {
        for (uint32_t i = 0; i < baseline->odd.count; i++) {
            learn(baseline, baseline->odd.items[i].subject, baseline->odd.items[i].value);
        }
        forget_odd(baseline);
    }
}

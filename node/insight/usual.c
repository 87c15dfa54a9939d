#include "node/insight/usual.h"

#include <math.h>
#include <string.h>

#define WEEK_MS (UINT64_C(7) * 24 * 3600 * 1000)

enum {
    RANK = 2,         /* of the subject whose greatest value is expected: the third */
    TIMES = 4,        /* past it is odd, … */
    SPREADS = 4,      /* … or past so many times the spread of the greatest values */
    CHANGED_MIN = 8,  /* subjects whose values are odd, and a … */
    CHANGED_PART = 10 /* … of all of them: then they are not */
};

/* Of greater ones not even the variance is finite: then a few who cheat stand among the greatest. */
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
    if (greatest->count == GS_USUAL_TOP && greatest->items[GS_USUAL_TOP - 1].value >= value) {
        return false;
    }
    while (at < greatest->count && greatest->items[at].subject != subject) {
        at++;
    }
    if (at < greatest->count && greatest->items[at].value >= value) {
        return false;
    }
    at -= at == GS_USUAL_TOP ? 1 : 0;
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
static void set_limit(struct gs_usual *usual) {
    const struct gs_greatest *top = &usual->top;
    uint32_t first = top->count > RANK ? RANK : top->count - 1;
    uint32_t others = top->count - first - 1;
    double spread = 0;
    for (uint32_t i = first; i < top->count; i++) {
        spread += log(top->items[i].value / top->items[top->count - 1].value);
    }
    spread /= others > 0 ? others : 1;
    double missing = usual->count < GS_USUAL_COUNT_FULL ? (double)GS_USUAL_COUNT_FULL / usual->count : 1;
    usual->expected = top->items[first].value;
    usual->limit = usual->expected * fmax(TIMES, exp(SPREADS * fmin(spread, spread_max))) * missing + GS_USUAL_SLACK;
}

static uint64_t subject_of(const struct gs_usual *usual, const struct gs_subject *subject) {
    return usual->by_actor ? subject->actor : subject->aggregate;
}

/* Counting them takes longer than all the rest. */
void gs_usual_meet(struct gs_usual *usual, const struct gs_subject *subject) {
    bool is_new = gs_few_add(&usual->actors, subject->actor);
    is_new = gs_few_add(&usual->aggregates, subject->aggregate) || is_new;
    if (is_new && !usual->by_actor) {
        usual->by_actor = gs_few_count(&usual->actors) >= GS_USUAL_SUBJECTS_MIN;
        usual->has_subjects = usual->by_actor || gs_few_count(&usual->aggregates) >= GS_USUAL_SUBJECTS_MIN;
    }
}

static void learn(struct gs_usual *usual, uint64_t subject, double value) {
    usual->count += usual->count < UINT32_MAX ? 1 : 0;
    if (keep(&usual->top, subject, value) || usual->count <= GS_USUAL_COUNT_FULL) {
        set_limit(usual);
    }
}

/* Who has gone that far has come near it before, and a few of these would move the limit. */
static void forget(struct gs_usual *usual, uint64_t subject) {
    struct gs_greatest *top = &usual->top;
    uint32_t at = 0;
    while (at < top->count && top->items[at].subject != subject) {
        at++;
    }
    if (at < top->count && top->count > 1) {
        top->count--;
        memmove(&top->items[at], &top->items[at + 1], (top->count - at) * sizeof top->items[0]);
        set_limit(usual);
    }
}

static void forget_odd(struct gs_usual *usual) {
    usual->odd = (struct gs_greatest){0};
    usual->odd_ones = (struct gs_few){0};
}

/* So many have it that it is what the game does now. */
static bool has_changed(const struct gs_usual *usual) {
    uint32_t all = gs_few_count(usual->by_actor ? &usual->actors : &usual->aggregates);
    uint32_t odd = gs_few_count(&usual->odd_ones);
    return odd >= CHANGED_MIN && odd >= all / CHANGED_PART;
}

void gs_usual_learn(struct gs_usual *usual, const struct gs_subject *subject, double value) {
    learn(usual, subject_of(usual, subject), value);
}

void gs_usual_learn_odd(struct gs_usual *usual, const struct gs_subject *subject, double value, uint64_t at_ms) {
    uint64_t who = subject_of(usual, subject);
    forget(usual, who);
    if (at_ms > usual->odd_since_ms + WEEK_MS) {
        forget_odd(usual);
        usual->odd_since_ms = at_ms;
    }
    (void)gs_few_add(&usual->odd_ones, who);
    (void)keep(&usual->odd, who, value);
    if (has_changed(usual)) {
        for (uint32_t i = 0; i < usual->odd.count; i++) {
            learn(usual, usual->odd.items[i].subject, usual->odd.items[i].value);
        }
        forget_odd(usual);
    }
}

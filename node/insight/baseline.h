/* The baseline of one measure, such as the gold for a won fight or a player's changes in ten seconds.
 *
 * The expected value is the third-highest of the subjects' maximums, so one or two subjects cannot move it. A value is
 * anomalous if it exceeds four times that. The limit is higher if the distribution is heavy-tailed or the history is
 * short, and always includes GS_BASELINE_SLACK, so that small numbers raise no alarm. Anomalous values and their
 * subject's earlier values are excluded, so repeating a cheat does not make it normal. If a tenth of all subjects have
 * such values within a week, the game has changed, and the baseline includes them.
 *
 * The subject is the actor. With fewer than GS_BASELINE_SUBJECTS_MIN actors, as when a game server writes for all
 * players, it is the changed aggregate. The module does no I/O. */
#ifndef GS_NODE_INSIGHT_BASELINE_H
#define GS_NODE_INSIGHT_BASELINE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    GS_BASELINE_COUNT_MIN = 25,    /* The number of samples that a usable baseline needs. */
    GS_BASELINE_SUBJECTS_MIN = 10, /* The number of subjects that a usable baseline needs. */
    GS_BASELINE_COUNT_FULL = 200,  /* With fewer samples than this, the anomaly threshold is raised proportionally. */
    GS_BASELINE_TOP = 12,
    GS_BASELINE_SLACK = 10
};

/* An approximate distinct count, in which each value sets one of 512 bits. */
struct gs_few {
    uint64_t bits[8];
};
/* Adds a hash. Returns false if its bit was already set. */
bool gs_few_add(struct gs_few *few, uint64_t hash);
/* Estimates the number of distinct hashes added. The result is within about 10% up to 1,500, and never exceeds
 * 3,000. */
uint32_t gs_few_count(const struct gs_few *few);

/* The hashes of a sample's actor and aggregate. */
struct gs_subject {
    uint64_t actor, aggregate;
};

/* The subjects (actors or aggregates) with the highest samples, each with its maximum, in descending order. */
struct gs_greatest {
    uint32_t count;
    struct {
        double value;
        uint64_t subject;
    } items[GS_BASELINE_TOP];
};

/* The normal range of one measured quantity, against which anomalies are detected. Zero-initialize it. */
struct gs_baseline {
    uint32_t count;
    bool by_actor, has_subjects; /* Whether the subjects are actors, and whether there are enough subjects. */
    double expected, limit;      /* The current expected value and anomaly threshold. */
    uint64_t odd_since_ms;       /* The start of the period that the recorded anomalous values cover. */
    struct gs_few actors, aggregates, odd_ones;
    struct gs_greatest top, odd;
};

/* True if the baseline has enough samples and subjects to evaluate values. */
static inline bool gs_baseline_is_known(const struct gs_baseline *baseline) {
    return baseline->has_subjects && baseline->count >= GS_BASELINE_COUNT_MIN;
}
/* True if `value` is anomalous. `leeway` multiplies the threshold. */
static inline bool gs_baseline_is_anomaly(const struct gs_baseline *baseline, double value, double leeway) {
    return gs_baseline_is_known(baseline) && value > baseline->limit * leeway;
}
/* Counts an actor and an aggregate toward the distinct subjects that the baseline needs. It adds no sample. */
void gs_baseline_add_subject(struct gs_baseline *baseline, const struct gs_subject *subject);
/* Adds a positive sample to the baseline. Call gs_baseline_add_subject for its subject first. */
void gs_baseline_learn(struct gs_baseline *baseline, const struct gs_subject *subject, double value);
/* Records an anomalous sample. It enters the baseline once many subjects have such samples. */
void gs_baseline_learn_anomaly(struct gs_baseline *baseline, const struct gs_subject *subject, double value,
                               uint64_t at_ms);

#endif

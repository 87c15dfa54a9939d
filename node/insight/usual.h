/* What is usual for one thing that is measured: how much gold a won fight brings, how many changes a player makes in
 * ten seconds, how long a name is.
 *
 * Expected is the most that the third of the subjects with the greatest values has reached: one subject, or two, move
 * nothing. What is odd goes past that four times, and further where the greatest values lie far apart (a few rich
 * players: the tail is heavy), where there is little history, and always by GS_USUAL_SLACK, since one and five are near
 * each other. Odd values are not learned from, nor is what the same subject did before, so that a cheat does not become
 * usual by being repeated; unless a tenth of all subjects have them within a week: then the game has changed.
 *
 * A subject is who acted, or, where fewer than GS_USUAL_SUBJECTS_MIN have (a game server that writes for all players),
 * the aggregate that changed. Pure. */
#ifndef GS_NODE_INSIGHT_USUAL_H
#define GS_NODE_INSIGHT_USUAL_H

#include <stdbool.h>
#include <stdint.h>

enum {
    GS_USUAL_COUNT_MIN = 25,    /* values before any is judged, … */
    GS_USUAL_SUBJECTS_MIN = 10, /* … of so many subjects */
    GS_USUAL_COUNT_FULL = 200,  /* with fewer, the limit is as many times higher as are missing */
    GS_USUAL_TOP = 12,
    GS_USUAL_SLACK = 10
};

/* About how many different ones: 512 bits, of which each sets one. */
struct gs_few {
    uint64_t bits[8];
};
/* False: it, or one that cannot be told from it, was there. */
bool gs_few_add(struct gs_few *few, uint64_t hash);
/* Good to about a tenth up to 1,500; no more than 3,000. */
uint32_t gs_few_count(const struct gs_few *few);

/* Who a value belongs to, as hashes. */
struct gs_subject {
    uint64_t actor, aggregate;
};

/* The greatest value of each of the subjects that have the greatest, in their order. */
struct gs_greatest {
    uint32_t count;
    struct {
        double value;
        uint64_t subject;
    } items[GS_USUAL_TOP];
};

/* Zero-initialise. */
struct gs_usual {
    uint32_t count;
    bool by_actor, has_subjects; /* subjects are those who acted; there are enough of them */
    double expected, limit;      /* of the values so far */
    uint64_t odd_since_ms;       /* of the odd ones that are remembered */
    struct gs_few actors, aggregates, odd_ones;
    struct gs_greatest top, odd;
};

/* May values be judged yet? */
static inline bool gs_usual_is_known(const struct gs_usual *usual) {
    return usual->has_subjects && usual->count >= GS_USUAL_COUNT_MIN;
}
/* Is a value odd? `leeway`: it may be so many times as great. */
static inline bool gs_usual_is_odd(const struct gs_usual *usual, double value, double leeway) {
    return gs_usual_is_known(usual) && value > usual->limit * leeway;
}
/* There is a subject that has values, whether they are learned from yet or not. */
void gs_usual_meet(struct gs_usual *usual, const struct gs_subject *subject);
/* A value greater than 0 of a subject that was met. */
void gs_usual_learn(struct gs_usual *usual, const struct gs_subject *subject, double value);
/* The same of one that is odd, at that time: it is learned from once many have such. */
void gs_usual_learn_odd(struct gs_usual *usual, const struct gs_subject *subject, double value, uint64_t at_ms);

#endif

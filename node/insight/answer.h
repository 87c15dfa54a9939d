/* What both answers have; private to this folder. */
#ifndef GS_NODE_INSIGHT_ANSWER_H
#define GS_NODE_INSIGHT_ANSWER_H

#include "node/insight/series.h"

struct gs_answer {
    struct gs_insight *insight;
    const struct gs_insight_question *question;
    struct gs_buffer *out;
    uint64_t begin_ms; /* of what the counts cover */
    double error;      /* the largest so far */
};

/* Begins the document, with `window`, `scope` and from when on everything is counted. */
struct gs_answer gs_answer_begin(struct gs_insight *insight, const struct gs_insight_question *question,
                                 struct gs_buffer *out);
/* Ends it with the largest error. */
int gs_answer_end(struct gs_answer *answer);

/* Adds what the question covers of a series to `tally`; what there was no memory for goes into the error. */
void gs_answer_gather(struct gs_answer *answer, struct gs_series *series, void *tally);
void gs_answer_note(struct gs_answer *answer, double error);
/* A count for each second that is covered. */
void gs_answer_rate(struct gs_answer *answer, const char *name, uint64_t count);
/* The member "actor", which is hidden if the actor was erased at or after `since_ms`. */
void gs_answer_actor(struct gs_answer *answer, struct gs_slice actor, uint64_t since_ms);
/* The value that `percent` of them do not exceed; null if there are none. */
void gs_answer_quantile(struct gs_answer *answer, const char *name, const struct gs_quantiles *quantiles, int percent);
/* The margin of error of a top list's counts. Occurrences that the list has lost are noted in the answer's error. */
uint64_t gs_answer_margin(struct gs_answer *answer, const struct gs_hottest *names);
/* A name's count. Unless it is exact, the margin is noted in the answer's error. */
uint64_t gs_answer_count(struct gs_answer *answer, const struct gs_hot *hot, uint64_t margin);

/* `forecast`, of the sum of `count` series; its list is called `name`. */
void gs_answer_forecast(struct gs_answer *answer, const char *name, struct gs_series *const *series, uint32_t count);
/* `anomalies` that the question covers. */
void gs_answer_anomalies(struct gs_answer *answer);

#endif

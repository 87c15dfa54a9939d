/* The code that the event and state analytics responses share. It is private to this folder. */
#ifndef GS_NODE_INSIGHT_RESPONSE_H
#define GS_NODE_INSIGHT_RESPONSE_H

#include "node/insight/series.h"

struct gs_insight_response {
    struct gs_insight *insight;
    const struct gs_insight_query *query;
    struct gs_buffer *out;
    uint64_t begin_ms; /* The start of the period that the counts cover. */
    double error;      /* The largest estimation error so far. */
};

/* Begins an analytics response in `out`, with the JSON members `window`, `scope` and the start of the counted
 * period. */
struct gs_insight_response gs_insight_response_begin(struct gs_insight *insight, const struct gs_insight_query *query,
                                                     struct gs_buffer *out);
/* Writes the largest estimation error as the JSON member `error`, and ends the response. Returns the buffer's error, or
 * 0. */
int gs_insight_response_end(struct gs_insight_response *response);

/* Merges the statistics of `series` for the query's time window and regions into `tally`. Data that was dropped for
 * lack of memory increases the response's estimation error. */
void gs_insight_response_gather(struct gs_insight_response *response, struct gs_series *series, void *tally);
void gs_insight_response_note(struct gs_insight_response *response, double error);
/* Writes `count` as a rate per second over the covered period. */
void gs_insight_response_rate(struct gs_insight_response *response, const char *name, uint64_t count);
/* Writes the JSON member "actor". A placeholder replaces the name if the actor was erased at or after `since_ms`. */
void gs_insight_response_actor(struct gs_insight_response *response, struct gs_slice actor, uint64_t since_ms);
/* Writes the given percentile, or null if there are no samples. */
void gs_insight_response_quantile(struct gs_insight_response *response, const char *name,
                                  const struct gs_quantiles *quantiles, int percent);
/* Returns the margin of error of the counts in `names`. If `names` dropped occurrences for lack of memory, this also
 * raises the response's estimation error to 1. */
uint64_t gs_insight_response_margin(struct gs_insight_response *response, const struct gs_hottest *names);
/* Returns `hot->count`. If the count is an estimate, its margin of error, `margin`, is included in the response's
 * estimation error. */
uint64_t gs_insight_response_count(struct gs_insight_response *response, const struct gs_hot *hot, uint64_t margin);

/* Writes the JSON object `forecast` for the sum of `count` series. `name` is the key of its array of predicted
 * rates. */
void gs_insight_response_forecast(struct gs_insight_response *response, const char *name,
                                  struct gs_series *const *series, uint32_t count);
/* Writes the member `anomalies`, with the anomalies that match the query. */
void gs_insight_response_anomalies(struct gs_insight_response *response);

#endif

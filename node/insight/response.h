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

/* Begins the document with `window`, `scope` and the start of the counted period. */
struct gs_insight_response gs_insight_response_begin(struct gs_insight *insight, const struct gs_insight_query *query,
                                                     struct gs_buffer *out);
/* Ends the document with the largest estimation error. */
int gs_insight_response_end(struct gs_insight_response *response);

/* Adds the queried part of a series to `tally`. Data that was dropped for lack of memory increases the reported
 * error. */
void gs_insight_response_gather(struct gs_insight_response *response, struct gs_series *series, void *tally);
void gs_insight_response_note(struct gs_insight_response *response, double error);
/* Writes `count` as a rate per second over the covered period. */
void gs_insight_response_rate(struct gs_insight_response *response, const char *name, uint64_t count);
/* The member "actor", which is hidden if the actor was erased at or after `since_ms`. */
void gs_insight_response_actor(struct gs_insight_response *response, struct gs_slice actor, uint64_t since_ms);
/* Writes the given percentile, or null if there are no samples. */
void gs_insight_response_quantile(struct gs_insight_response *response, const char *name,
                                  const struct gs_quantiles *quantiles, int percent);
/* Returns the margin of error of a top list's counts. Occurrences that the list dropped increase the response's
 * error. */
uint64_t gs_insight_response_margin(struct gs_insight_response *response, const struct gs_hottest *names);
/* Returns a name's count. If it is not exact, the margin is included in the response's error. */
uint64_t gs_insight_response_count(struct gs_insight_response *response, const struct gs_hot *hot, uint64_t margin);

/* Writes the member `forecast` for the sum of `count` series. `name` is the name of its list. */
void gs_insight_response_forecast(struct gs_insight_response *response, const char *name,
                                  struct gs_series *const *series, uint32_t count);
/* Writes the member `anomalies`, with the anomalies that match the query. */
void gs_insight_response_anomalies(struct gs_insight_response *response);

#endif

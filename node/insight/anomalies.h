/* Anomaly detection: finds subjects that gain or change far more than usual.
 *
 * It compares three measures of each change with their baselines (baseline.h):
 * - Size is the effect of one event of a type on a field: a counter's gain or loss (separately), a number, a string's
 *   length, or the number of added elements. An event type that is new to a field uses the baseline of all event types,
 *   once that is a day old.
 * - Sum is a subject's gain or loss in a field per day. Each event counts as a fraction, at most 1, of the usual
 *   maximum for its type. One large event is therefore a size anomaly, and a week of doubled rewards has no effect.
 * - Speed is the number of a subject's changes to aggregates of a type in GS_ANOMALY_SPEED_MS.
 * Trades (paid.h) are evaluated separately with much higher limits, because they only move existing value.
 *
 * All times are event timestamps, so a month can be processed in seconds. An anomaly is retained for a day.
 *
 * An event causes at most one anomaly, for its largest deviation. Anomalies with the same subject, field and event type
 * within an hour are merged, as are those of a daily sum while it stays anomalous. The worst values are reported.
 *
 * The module does no I/O and uses at most 8 MB. It holds GS_ANOMALY_BASELINES baselines, and evicts those unused for an
 * hour, starting with those that have few samples. Beyond GS_ANOMALY_SUMS sums, sums restart and fewer anomalies are
 * found.
 *
 * A player cannot fill these tables. It has one sum for each baseline, however many aggregates it writes, and at most
 * GS_ANOMALY_PLAYER_RETAINED anomalies. It can add GS_ANOMALY_PLAYER_BASELINES baselines that no server uses, and those
 * replace no established baseline that was used in the last week. A baseline needs ten subjects, so others add what it
 * cannot. */
#ifndef GS_NODE_INSIGHT_ANOMALIES_H
#define GS_NODE_INSIGHT_ANOMALIES_H

#include "node/insight/names.h"

enum {
    GS_ANOMALY_BASELINES = 4096,
    GS_ANOMALY_SUMS = 65536,
    GS_ANOMALY_RETAINED = 256,
    GS_ANOMALY_PLAYER_BASELINES = 64,
    GS_ANOMALY_PLAYER_RETAINED = 8,
    GS_ANOMALY_CHANGES_MAX = 256, /* The limit on examined changes per event and aggregate. */
    GS_ANOMALY_PATH_MAX = 256,    /* The maximum length of a reported path, in bytes. */
    GS_ANOMALY_SPEED_MS = 10000
};

enum gs_anomaly_measure { GS_ANOMALY_SIZE, GS_ANOMALY_SUM, GS_ANOMALY_SPEED };

struct gs_anomaly {
    uint64_t since_ms, last_ms;
    uint64_t key; /* A hash of the subject and the measure. */
    enum gs_anomaly_measure measure;
    bool is_ours; /* This region wrote the event. */
    double seen, expected;
    char type[GS_ID_BYTES_MAX + 1], id[GS_ID_BYTES_MAX + 1]; /* The aggregate in which the anomaly was detected. */
    char event_type[GS_ID_BYTES_MAX + 1];
    char actor[GS_ACTOR_BYTES_MAX + 1];
    char path[GS_ANOMALY_PATH_MAX + 1]; /* The field's path, or "" for a speed anomaly. */
};

struct gs_anomalies;

/* Creates an anomaly detector. `secret` is the key for hashing client-chosen names (names.h). Returns NULL when out of
 * memory. */
struct gs_anomalies *gs_anomalies_new(struct gs_memory *memory, const uint8_t secret[GS_SECRET_SIZE]);
void gs_anomalies_free(struct gs_anomalies *anomalies);

/* Evaluates an event, and returns true if it is anomalous. Events may arrive in any order. If an event precedes its
 * subject's latest day or ten-second window, only the sizes of its changes are evaluated, not the daily sum or the
 * write rate. Evaluations are skipped when memory runs out. */
bool gs_anomalies_evaluate(struct gs_anomalies *anomalies, const struct gs_event *event,
                           const struct gs_event_names *names, bool is_ours);

/* Returns the total number of anomalies detected. */
uint64_t gs_anomalies_count(const struct gs_anomalies *anomalies);
/* Returns the anomaly at `index`, newest first, or NULL past the end. */
const struct gs_anomaly *gs_anomalies_at(const struct gs_anomalies *anomalies, uint32_t index);

#endif

/* Who gains or changes far more than is usual, in a form that a designer can act on.
 *
 * Three things are measured of each change, and held against what is usual for them (usual.h):
 *   sizes     what an event of this type does to this field at once: gains and losses of a counter, each for itself,
 *             numbers, the lengths of texts, how many elements a set or list gets; while an event type is new to a
 *             field, against what all of them do to it, once that is known for a day;
 *   sums      what a subject gains or loses in a field in a day. Each event counts as a part of the greatest that is
 *             usual for its type, and never more than that: what is great by itself is a size, and a week in which all
 *             rewards are doubled changes nothing;
 *   speed     how often a subject changes aggregates of a type in GS_ODD_SPEED_MS.
 * What is paid for (paid.h) is judged apart, and far more of it is allowed: it was there before.
 *
 * All of it goes by the clocks of events, so a month may be looked through in seconds. What is odd stays for a day.
 *
 * An event is odd at most once: by what is furthest from usual. The same subject, field and event type within an hour
 * are one oddity, and so is a day's sum as long as it is odd; its numbers are those of the worst.
 *
 * Bounded: GS_ODD_USUALS things that are usual (one that has not come for an hour gives way, those of few values first)
 * and GS_ODD_SUMS sums; past that, sums begin anew and less is seen. 8 MB at most. Pure.
 *
 * A player cannot fill these tables. It has one sum for each baseline, however many aggregates it writes, and at most
 * GS_ODD_PLAYER_KEPT anomalies. It can add GS_ODD_PLAYER_USUALS baselines that no server uses, and those replace no
 * established baseline that was used in the last week. A baseline needs ten subjects, so others add what it cannot. */
#ifndef GS_NODE_INSIGHT_ODDITIES_H
#define GS_NODE_INSIGHT_ODDITIES_H

#include "node/insight/names.h"

enum {
    GS_ODD_USUALS = 4096,
    GS_ODD_SUMS = 65536,
    GS_ODD_KEPT = 256,
    GS_ODD_PLAYER_USUALS = 64,
    GS_ODD_PLAYER_KEPT = 8,
    GS_ODD_CHANGES_MAX = 256, /* of one event to one aggregate that are looked at */
    GS_ODD_PATH_MAX = 256,    /* bytes of a path that are shown */
    GS_ODD_SPEED_MS = 10000
};

enum gs_odd_measure { GS_ODD_SIZE, GS_ODD_SUM, GS_ODD_SPEED };

struct gs_oddity {
    uint64_t since_ms, last_ms;
    uint64_t key; /* of subject and what is measured */
    enum gs_odd_measure measure;
    bool is_ours; /* this region has written it */
    double seen, expected;
    char type[GS_ID_BYTES_MAX + 1], id[GS_ID_BYTES_MAX + 1]; /* the aggregate that it was noticed at */
    char event_type[GS_ID_BYTES_MAX + 1];
    char actor[GS_ACTOR_BYTES_MAX + 1];
    char path[GS_ODD_PATH_MAX + 1]; /* "": speed */
};

struct gs_oddities;

/* `secret`: that of the names. NULL when out of memory. */
struct gs_oddities *gs_oddities_new(struct gs_memory *memory, const uint8_t secret[GS_SECRET_SIZE]);
void gs_oddities_free(struct gs_oddities *oddities);

/* An event that was written. Events may come in any order; of what is older than a subject's newest day or ten seconds
 * only the sizes are judged. True if it is odd. What there is no memory for is not judged. */
bool gs_oddities_see(struct gs_oddities *oddities, const struct gs_event *event, const struct gs_event_names *names,
                     bool is_ours);

/* How many there ever were. */
uint64_t gs_oddities_count(const struct gs_oddities *oddities);
/* The newest first: NULL at the end. */
const struct gs_oddity *gs_oddities_at(const struct gs_oddities *oddities, uint32_t index);

#endif

/* Tracks the recent increases (gains) of counters, for `maxGain` rules.
 *
 * The gains of all applied events, from any region, are held in memory. They are grouped by event time into slots of a
 * sixteenth of the rule's span, so a gain counts for the span and up to a sixteenth more. A start rebuilds them from
 * the log (gains_recall.h).
 *
 * Counters that a server has increased, and those that only players have, are in separate pools of GS_GAINS_MAX. A full
 * pool evicts the least recently increased counter. A counter in the players' pool is charged to the player who
 * increased it last, and gs_gains_admit keeps a player from filling the pool. */
#ifndef GS_NODE_CORE_GAINS_H
#define GS_NODE_CORE_GAINS_H

#include "node/base/table.h"
#include "node/model/claims.h"

#include <globalstate/aggregate.h>

enum { GS_GAINS_MAX = 100000, GS_PLAYER_GAINS_MAX = 1024, GS_GAIN_SLOTS = 17 };

struct gs_gain;

struct gs_gain_list {
    struct gs_gain *oldest, *newest;
    uint32_t count;
};

/* The event that a delta belongs to. Both slices are borrowed. */
struct gs_gain_source {
    struct gs_slice event_type, actor;
};

struct gs_gains {
    struct gs_table table;   /* the tracked counters, by aggregate and path */
    struct gs_table players; /* the players who are charged for a counter, by actor */
    struct gs_gain_list of_servers, of_players;
    struct gs_claims claims;
};

/* Records the gains of an applied delta. `aggregate` is any name by which the caller identifies the aggregate. Returns
 * 0 or GS_ENOMEM. */
int gs_gains_note(struct gs_gains *gains, const struct gs_schema *schema, struct gs_slice aggregate,
                  struct gs_gain_source source, const struct gs_delta *delta);
/* GS_ETOOBIG if the delta would charge a player for more than GS_PLAYER_GAINS_MAX counters whose gains still count.
 * Otherwise 0. */
int gs_gains_admit(const struct gs_gains *gains, const struct gs_schema *schema, struct gs_slice aggregate,
                   struct gs_slice actor, const struct gs_delta *delta, struct gs_problem *problem);
/* What the counter at `path` of the aggregate has gained within the rule's span before `now_ms`. */
int64_t gs_gains_sum(const struct gs_gains *gains, struct gs_slice aggregate, const struct gs_path *path,
                     const struct gs_schema_field *rule, uint64_t now_ms);
void gs_gains_close(struct gs_gains *gains);

#endif

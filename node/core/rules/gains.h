/* Tracks the recent increases (gains) of counters, for `maxGain` rules.
 *
 * The gains of all applied events, from any region, are held in memory. They are grouped by event time into slots of a
 * sixteenth of the rule's span, so a gain counts for the span and up to a sixteenth more. A start rebuilds them from
 * the log (gains_recall.h).
 *
 * Counters that a server has increased, and those that only players have, are in separate pools. A counter is never
 * dropped while one of its gains counts. Instead, gs_gains_admit rejects further counters for a pool of GS_GAINS_MAX,
 * so only the events of other regions can exceed that size. A counter in the players' pool is charged to the player who
 * increased it last, and gs_gains_admit keeps a player from filling the pool. */
#ifndef GS_NODE_CORE_GAINS_H
#define GS_NODE_CORE_GAINS_H

#include "node/base/table.h"
#include "node/model/claims.h"

#include <globalstate/aggregate.h>

enum {
    GS_GAINS_RETAINED = 100000, /* a smaller pool also retains the counters whose gains no longer count */
    GS_GAINS_MAX = 2000000,
    GS_PLAYER_GAINS_MAX = 1024,
    GS_GAIN_SLOTS = 17
};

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
    struct gs_table players; /* for each player, the tracked counters that count toward GS_PLAYER_GAINS_MAX */
    struct gs_gain_list of_servers, of_players;
    struct gs_claims claims;
};

/* Records the counter increases of an applied delta, for `maxGain` rules. `aggregate` is any name by which the caller
 * identifies the aggregate. */
void gs_gains_note(struct gs_gains *gains, const struct gs_schema *schema, struct gs_slice aggregate,
                   struct gs_gain_source source, const struct gs_delta *delta);
/* Limits how many counters the node tracks for `maxGain` rules. Returns GS_ETOOBIG if the delta would give `actor` more
 * than GS_PLAYER_GAINS_MAX counters with increases that still count, GS_EOVERLOADED if it would add a counter to a full
 * pool, and otherwise 0. */
int gs_gains_admit(struct gs_gains *gains, const struct gs_schema *schema, struct gs_slice aggregate,
                   struct gs_slice actor, const struct gs_delta *delta, struct gs_problem *problem);
/* Returns the sum of the increases of the aggregate's counter at `path`, within the `maxGain` rule's time window that
 * ends at `now_ms`. */
int64_t gs_gains_sum(const struct gs_gains *gains, struct gs_slice aggregate, const struct gs_path *path,
                     const struct gs_schema_field *rule, uint64_t now_ms);
void gs_gains_close(struct gs_gains *gains);

#endif

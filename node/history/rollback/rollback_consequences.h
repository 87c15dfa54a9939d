/* Finds the consequences of canceling events (docs/reference/rollback.md, "Dependent events").
 *
 * The search goes through the later events of the affected aggregates in the order of their timestamps. It omits each
 * event that could not have happened, and then includes that event's other aggregates. It reads no other aggregate,
 * writes nothing, and gives the same result after some or all of the events have been canceled. */
#ifndef GS_NODE_HISTORY_ROLLBACK_ROLLBACK_CONSEQUENCES_H
#define GS_NODE_HISTORY_ROLLBACK_ROLLBACK_CONSEQUENCES_H

#include "node/history/rollback/rollback_plan.h"

enum {
    GS_CONSEQUENCES_NAMED_MAX = 150000,
    GS_CONSEQUENCES_EVENTS_MAX = 2000000, /* that one search reads, counted on each of their aggregates */
    GS_CONSEQUENCES_KEPT_TYPES_MAX = 64
};

/* What a search may use. The result does not depend on it, unless `proceed` ends the search. */
struct gs_consequences_resources {
    size_t replay_bytes; /* beyond this memory, the search reads aggregates again instead of keeping their states */
    /* Called between steps, with the estimated bytes that the search holds and those that it is about to allocate. It
     * may begin a new transaction of the reader on the same log. Returns 0, or the error that ends the search. */
    int (*proceed)(void *context, size_t held, size_t wanted);
    void *context;
};

/* All members are borrowed. */
struct gs_consequences_goal {
    const struct gs_rollback_event *events;
    uint32_t event_count;
    const struct gs_slice *kept_types; /* events of these types are never canceled as dependent ones */
    uint32_t kept_type_count;
    /* These describe the rollback. They determine what it leaves behind, but not which events are dependent. */
    bool follows, keeps_timers;
    uint64_t events_max;
    uint64_t now_ms; /* the wall time, which decides what has expired */
    struct gs_consequences_resources resources;
};

/* An event that is in effect, and could not have happened without the named events or earlier dependent ones. */
struct gs_dependent {
    struct gs_rollback_event id;
    gs_hlc clock;
    struct gs_slice event_type, actor;
    struct gs_slice player;         /* its `metadata.player`, or empty */
    struct gs_read_key *aggregates; /* all that it changed */
    uint32_t aggregate_count;
    uint32_t lacking; /* the index of the aggregate that has `lack` */
    struct gs_lack lack;
    const char *kept_because; /* static; NULL if it is to be canceled with the named events */
};

struct gs_broken_rule {
    struct gs_read_key aggregate;
    struct gs_violation violation;
};

/* An aggregate on which the rollback would take a bounded counter below its minimum. */
struct gs_shortfall {
    struct gs_shortfall *next;
    struct gs_read_key aggregate;
    struct gs_problem obstacle;
};

/* A timer that stays, although a named or dependent event has set it. */
struct gs_pending_timer {
    struct gs_read_key aggregate;
    struct gs_slice key, action;
    uint64_t at_ms;
};

/* A place where an item can be lost, halved or doubled (docs/reference/rollback.md, "Uncertain results"). */
struct gs_uncertain_place {
    struct gs_read_key aggregate;
    struct gs_uncertainty at;
    struct gs_slice event_type; /* of a followed deletion; otherwise empty */
};

/* Zero-initialize it, and free it with gs_consequences_close. It owns all that it refers to. */
struct gs_consequences {
    struct gs_arena arena;
    struct gs_shortfall *shortfalls; /* only if the goal `follows` */
    struct gs_dependent *dependents; /* oldest first */
    struct gs_broken_rule *broken_rules;
    struct gs_pending_timer *timers;
    struct gs_uncertain_place *places;
    uint32_t dependent_count, broken_rule_count, timer_count, place_count;
    uint32_t dependent_capacity, broken_rule_capacity, timer_capacity, place_capacity;
    uint64_t overwrites;    /* the events that stay, and have overwritten a canceled value */
    uint32_t other_players; /* whom the rollback affects, besides the authors of the named events */
};

/* Returns GS_ETOOBIG beyond a limit, or GS_ENOTFOUND for an event that never arrived, each with a problem; or an error
 * of gs_rollback_plan_make. After an error, `found` has the consequences up to that point. */
int gs_consequences_find(const struct gs_past *past, const struct gs_consequences_goal *goal,
                         struct gs_consequences *found, struct gs_problem *problem);
void gs_consequences_close(struct gs_consequences *found);

#endif

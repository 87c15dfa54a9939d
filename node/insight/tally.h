/* What is counted in one stretch of time: of the changes to one type of aggregates, and of events. Two that are merged
 * are one of both stretches. */
#ifndef GS_NODE_INSIGHT_TALLY_H
#define GS_NODE_INSIGHT_TALLY_H

#include "node/insight/distinct.h"
#include "node/insight/hottest.h"
#include "node/insight/quantiles.h"

/* A kind of them, for who keeps them by time. */
struct gs_tally_kind {
    size_t size; /* of the struct; zeros are an empty one */
    /* 0 or GS_ENOMEM (then some of it is missing). */
    int (*merge)(void *tally, struct gs_memory *memory, const void *other);
    void (*close)(void *tally, struct gs_memory *memory);
};

/* Changes to aggregates of one type. */
struct gs_change_tally {
    uint64_t changes;
    struct gs_quantiles bytes;    /* that a change takes in the log */
    struct gs_hottest aggregates; /* by their changes */
    struct gs_distinct aggregate_ids;
    struct gs_hottest actors;
    struct gs_distinct actor_names;
};
extern const struct gs_tally_kind gs_change_tally;

enum { GS_TALLY_REGIONS_MAX = 64 };

/* Events, of all types. */
struct gs_event_tally {
    uint64_t events;
    struct gs_hottest types;
    struct gs_hottest regions;    /* that wrote them */
    struct gs_quantiles accepted; /* ms from taking an event of this region to having it on disk */
    uint32_t visible_count;
    struct gs_region_delay {
        uint64_t region;        /* the hash of its name, as in `regions` */
        struct gs_quantiles ms; /* from taking an event there to having it on disk here */
    } * visible;                /* owned; GS_TALLY_REGIONS_MAX at most */
    uint64_t conflicts;
    struct gs_hottest rules;                                 /* that decided them */
    uint64_t cache_hits, cache_misses, far_hits, far_misses; /* of this process's memory; of Redis */
};
extern const struct gs_tally_kind gs_event_tally;

/* The delays from a region; NULL: there is no memory for it. */
struct gs_quantiles *gs_event_tally_visible(struct gs_event_tally *tally, struct gs_memory *memory, uint64_t region);

#endif

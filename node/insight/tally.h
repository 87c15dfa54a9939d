/* A tally holds the statistics of one time interval, for events or for the changes to one aggregate type. Merging two
 * tallies gives the tally of both intervals. */
#ifndef GS_NODE_INSIGHT_TALLY_H
#define GS_NODE_INSIGHT_TALLY_H

#include "node/insight/distinct.h"
#include "node/insight/hottest.h"
#include "node/insight/quantiles.h"

/* The methods with which a sliding window (windows.h) manages one kind of tally, the statistics of a time interval. */
struct gs_tally_kind {
    size_t size; /* The size of the tally's struct. A zeroed struct is an empty tally. */
    /* Adds the statistics in `other` to `tally`. Returns 0, or GS_ENOMEM after a partial merge. */
    int (*merge)(void *tally, struct gs_memory *memory, const void *other);
    void (*close)(void *tally, struct gs_memory *memory);
};

/* The statistics of the changes to aggregates of one type in one time interval. */
struct gs_change_tally {
    uint64_t changes;
    uint64_t log_bytes;           /* The sum of gs_change_log_bytes. */
    struct gs_quantiles bytes;    /* The size of each change in the log. */
    struct gs_hottest aggregates; /* The most frequently changed aggregates. */
    struct gs_distinct aggregate_ids;
    struct gs_hottest actors;
    struct gs_distinct actor_names;
};
extern const struct gs_tally_kind gs_change_tally;

enum { GS_TALLY_REGIONS_MAX = 64 };

/* The statistics of the events of all types in one time interval. */
struct gs_event_tally {
    uint64_t events;
    struct gs_hottest types;
    struct gs_hottest regions;    /* The regions that wrote the events. */
    struct gs_quantiles accepted; /* The milliseconds from accepting a local event to storing it. */
    uint32_t visible_count;
    struct gs_region_delay {
        uint64_t region;        /* the hash of the region's name, as in `regions` */
        struct gs_quantiles ms; /* The time from an event's acceptance in `region` to its storage here. */
    } * visible;                /* the replication delays of at most GS_TALLY_REGIONS_MAX regions; owned */
    uint64_t conflicts;
    struct gs_hottest rules;                                 /* The rules that resolved the conflicts. */
    uint64_t cache_hits, cache_misses, far_hits, far_misses; /* Reads of the in-process cache and of Redis (`far_`). */
};
extern const struct gs_tally_kind gs_event_tally;

/* Returns the sketch of replication delays from a region, or NULL if there is no space for it. */
struct gs_quantiles *gs_event_tally_visible(struct gs_event_tally *tally, struct gs_memory *memory, uint64_t region);

#endif

/* Checks whether every region has all events that any region had when the check began.
 *
 * Version vectors are rarely equal in a running cluster. The check therefore fixes a *target*, the pointwise maximum of
 * all vectors at one moment, which each region can reach regardless of later writes.
 *
 *     gs_convergence_begin(c, regions, count, peers_too)     determines the target
 *     gs_convergence_wait(c, wait_ms)                        polls until all regions have it, or the time is over
 *
 * The check covers either the given regions, or one region and the vectors that its peers have reported to it. Such
 * reports also show what an unreachable region lacks. Retired regions are excluded.
 *
 * Origins are compared by id, because nodes assign a region's name to its next incarnation at different times. */
#ifndef GS_NODE_CLI_CONVERGENCE_H
#define GS_NODE_CLI_CONVERGENCE_H

#include "node/cli/regions.h"

#include <stdio.h>

enum { GS_ORIGIN_ID_SIZE = 80, GS_LACKS_MAX = 256, GS_LACK_WHY_SIZE = 400 };

/* The events of one region that another region lacks. */
struct gs_lack {
    char region[72];
    char of[72];     /* the region that wrote the events; empty if `region` is unreachable */
    uint64_t events; /* the number of missing events, or 0 if it is unknown */
    uint64_t seconds;
    bool has_seconds;
    char why[GS_LACK_WHY_SIZE];
};

struct gs_convergence_target {
    char id[GS_ORIGIN_ID_SIZE];
    char name[72];
    uint64_t seq;
};

struct gs_convergence {
    struct gs_region_view *regions; /* the regions to query; borrowed */
    uint32_t count;
    bool peers_too;
    struct gs_convergence_target *target; /* for each origin, the event that all regions must reach; owned */
    uint32_t target_count, target_capacity;
    struct gs_lack *lacks; /* what the regions lacked at the last poll, up to GS_LACKS_MAX entries; owned */
    uint32_t lack_count;
    uint32_t parties; /* the number of regions that the check covers */
    bool converged;
};

/* Starts a convergence check by querying each of `regions` for the events that it has. There must be at least one
 * region, and all must be open. With `peers_too`, pass exactly one, which also reports its peers' progress. A region
 * that does not respond counts as lacking everything. */
void gs_convergence_begin(struct gs_convergence *convergence, struct gs_region_view *regions, uint32_t count,
                          bool peers_too);
/* Waits until every region has all events that any region had at gs_convergence_begin. Also stops when no reachable
 * region is left to wait for, or after `wait_ms`. */
void gs_convergence_wait(struct gs_convergence *convergence, uint64_t wait_ms);
void gs_convergence_close(struct gs_convergence *convergence);

/* Prints a line that says whether the regions have converged, and a line for each set of events that a region lacks. */
void gs_convergence_print(const struct gs_convergence *convergence);
/* Appends the result of the convergence check to `out`, as the JSON members "converged" and "lacking". */
void gs_convergence_write(const struct gs_convergence *convergence, struct gs_buffer *out);

#endif

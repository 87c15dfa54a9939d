/* Decides whether a standby could take over, and explains why not. README.md lists the conditions. This module does no
 * I/O.
 *
 * A *profile* is the part of a process's configuration that a successor must match, as lines of `NAME VALUE`. The
 * active process stores its profile in the database, where programs of all versions read it and ignore unknown names.
 * It contains no secret. */
#ifndef GS_NODE_RUNTIME_LEASE_FITNESS_H
#define GS_NODE_RUNTIME_LEASE_FITNESS_H

#include "node/core/show/trouble.h"
#include "node/runtime/lease/policy.h"

/* The settings in which a standby must match the active process to take over. All pointers are borrowed. */
struct gs_profile {
    gs_cluster cluster;
    const char *region;
    const char *timeline;      /* empty: the process accepts the timeline of the store */
    struct gs_lineage lineage; /* zeroed: the process accepts the lineage of the store */
    gs_public_key key;
    const struct gs_trust *trust;
};

struct gs_fitness {
    enum gs_lease_fitness level;
    char reason[GS_TROUBLE_DETAIL_MAX]; /* why the standby is unfit to take over; empty if it is fit */
    const char *remedy;                 /* a static text that tells the operator what to do */
};

/* Returns the profile as lines of `NAME VALUE`. The caller frees the text. */
char *gs_profile_format(const struct gs_profile *profile);

/* Decides whether this standby could take over, by comparing its settings (`own_profile`) with the active process's
 * settings in `row`. `rehearsal` and `cause` are the error code and message of the last dry run of a takeover
 * (gs_lease_store_methods.rehearse). */
struct gs_fitness gs_fitness_assess(const char *own_profile, const struct gs_lease_row *row, int rehearsal,
                                    const char *cause);

#endif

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

/* All pointers are borrowed. */
struct gs_profile {
    gs_cluster cluster;
    const char *region;
    const char *timeline; /* empty: the process accepts the timeline of the store */
    gs_public_key key;
    const struct gs_trust *trust;
};

struct gs_fitness {
    enum gs_lease_fitness level;
    char reason[GS_TROUBLE_DETAIL_MAX]; /* empty if the standby is fit */
    const char *remedy;                 /* static */
};

/* The caller frees the text. Returns NULL if there is no memory. */
char *gs_profile_format(const struct gs_profile *profile);

/* `rehearsal` and `cause` are the result and the message of the lease store's last `rehearse`. */
struct gs_fitness gs_fitness_assess(const char *own_profile, const struct gs_lease_row *row, int rehearsal,
                                    const char *cause);

#endif

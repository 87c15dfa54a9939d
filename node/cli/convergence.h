/* Has everybody what anybody had when I asked?
 *
 * A cluster that is written to never has equal vectors, and a moment later even an idle one has not. So convergence is
 * a statement about a cut: the pointwise maximum of all vectors at one moment, which each region then reaches or does
 * not, whatever is written meanwhile.
 *
 *     gs_convergence_begin(c, regions, count, peers_too)     takes the cut
 *     gs_convergence_wait(c, wait_ms)                        looks until each has it, or the time is over
 *
 * The statement is about the regions that are asked; or, of one region, about the cluster as that one hears of it: what
 * its peers say that they have. What a region lacks that does not answer is known from one that does, in the same way.
 * Retired regions are no part of it. Origins are told apart by
 * their ids, since a region's name passes on to its next life at different moments; the names in the vectors of a node
 * that reports no ids (before 0.2) are translated with the ids that the other nodes report. */
#ifndef GS_NODE_CLI_CONVERGENCE_H
#define GS_NODE_CLI_CONVERGENCE_H

#include "node/cli/regions.h"

#include <stdio.h>

enum { GS_ORIGIN_ID_SIZE = 80, GS_LACKS_MAX = 256, GS_LACK_WHY_SIZE = 400 };

/* One region that lacks something of another one. */
struct gs_lack {
    char region[72];
    char of[72];     /* whose events; empty: it cannot be asked */
    uint64_t events; /* 0: not known */
    uint64_t seconds;
    bool has_seconds;
    char why[GS_LACK_WHY_SIZE];
};

struct gs_cut_entry {
    char id[GS_ORIGIN_ID_SIZE];
    char name[72];
    const struct gs_region_view *source; /* the region that uses `name` */
    uint64_t seq;
};

struct gs_convergence {
    struct gs_region_view *regions; /* borrowed */
    uint32_t count;
    bool peers_too;
    struct gs_cut_entry *cut; /* owned */
    uint32_t cut_count, cut_capacity;
    struct gs_lack *lacks; /* owned; those of the last look, GS_LACKS_MAX at most */
    uint32_t lack_count, lack_capacity;
    uint32_t parties; /* regions that the statement is about */
    bool converged;
};

/* `regions` are open, one at least; each is asked anew. `peers_too`: there is one, which speaks for its peers. 0 or
 * GS_ENOMEM; a region that does not answer lacks everything. */
int gs_convergence_begin(struct gs_convergence *convergence, struct gs_region_view *regions, uint32_t count,
                         bool peers_too);
/* Ends as soon as all have the cut, or nobody who can be asked is left to wait for. 0 or GS_ENOMEM. */
int gs_convergence_wait(struct gs_convergence *convergence, uint64_t wait_ms);
void gs_convergence_close(struct gs_convergence *convergence);

/* The verdict: a line, and one for each region that lacks something of another one. */
void gs_convergence_print(const struct gs_convergence *convergence);
/* `"converged":…,"lacking":[…]` */
void gs_convergence_write(const struct gs_convergence *convergence, struct gs_buffer *out);

#endif

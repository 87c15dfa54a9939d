/* Who draws what was granted to bounded counters under names (include/globalstate/rights.h): for each aggregate one
 * member, its *keeper*, and nobody else until the members are others.
 *
 * The members are the present origins of all keys that count (gs_stable_counts), ours included. The keeper is the one
 * of them whose key has the greatest hash with the aggregate's name (rendezvous hashing), so that few change when a
 * member comes or goes. But nodes may see different members for a while. So each declares the set that it sees under a
 * number: an event of its own sets /sees of gs.member/KEY, and its numbers only grow. A node draws if it is the keeper
 * in the set S that it sees, and
 *
 *   1. each member of S, itself included, has declared S under one and the same number n, by the newest declaration of
 *      it that is applied here;
 *   2. all other origins that are known here are closed (node/core/closing), which leaves nothing of them to come.
 *
 * Then of any two who draw from one aggregate, one has seen what the other drew. Let a draw by (n, S), and b by (m, T).
 *
 *   a is in T, and b in S. n = m would mean S = T, since nobody declares two sets under one number, and so one keeper.
 *   Let n < m. b has seen a declare m, and a drew while its newest was n, so before that: b has seen it.
 *
 *   a is not in T. If b knows of a, a is closed, and b has applied all of it that counts. So it is if a knows of b, who
 * is then not in S, else b would have declared a. If neither knows the other, no c is in both sets: it declared one
 * after the other, with what it knew of a or b in the past of that, and whoever saw the later one knew it, too.
 *
 * So it does not hold for sets that have nobody in common: regions that were run apart, with trust files that do not
 * name each other, and are joined later. What both drew of one grant is more than there is; the batch that comes second
 * is held (receive/rights.c).
 *
 * An incarnation that has closed an earlier one on an operator's confirmation (closing/confirm.h) goes by that one's
 * origin in the name of a set. It has applied all that the earlier one drew and declared, so the two are one member in
 * the argument above, and the declaration of a member that is away remains valid.
 *
 * Nothing is declared before something is granted. Until a member that is away has declared the new set, nobody draws:
 * what is drawn already can be spent all the while. */
#ifndef GS_NODE_CORE_KEEPERS_H
#define GS_NODE_CORE_KEEPERS_H

#include <globalstate/aggregate.h>

struct gs_cell;
struct gs_core;
struct gs_origin_state;
struct gs_update;

enum { GS_KEEPERS_LOOK_MS = 500 };

struct gs_keepers {
    bool wanted;           /* something was granted */
    uint64_t agreed;       /* when we last looked, all had declared this number: somebody could draw; 0: not */
    bool left;             /* something was deleted, and has a pool that somebody else was to draw and spend */
    uint64_t look_mono_ms; /* the next look; 0: at once */
};

struct gs_keeper {
    const struct gs_origin_state *origin; /* NULL: a member is not known yet */
    bool draws;                           /* as it is seen from here */
    bool soon;                            /* it does, or whoever it waits for can be heard */
    char why[160];                        /* if it does not: "region X …", for a person */
};

void gs_keeper_find(const struct gs_core *core, struct gs_slice type, struct gs_slice id, struct gs_keeper *ret_keeper);
/* The same for many aggregates within one step. `*keeper` is zero or the previous result: the members' agreement, which
 * is the expensive part and the same for all aggregates, is not checked again. */
void gs_keeper_find_next(const struct gs_core *core, struct gs_slice type, struct gs_slice id,
                         struct gs_keeper *keeper);
/* True if this node may draw from the aggregate's pools now. */
bool gs_keeper_is_self(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
/* An aggregate has changed. */
void gs_keepers_notice(struct gs_core *core, const struct gs_cell *cell, const struct gs_delta *delta);
/* Declares what we see, if it is another set. 0, or a failure of the core. */
int gs_keepers_tick(struct gs_core *core, struct gs_update *update);

#endif

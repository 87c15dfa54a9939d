/* Drains: before a planned stop, a region lends the authority of its origin to another region.
 *
 * The *authority* of an origin is its rights of bounded counters, its homes, and its role as a designated owner
 * (node/core/peers/keepers.h). At any time one origin, its *actor*, may use it. Three fields of gs.origin/ORIGIN
 * determine the actor:
 *
 *   /drain          [number, to, run, since]. The origin itself writes it, and uses no authority from that event on.
 *                   The number is the event's seq.
 *   /drainRecalled  A request to end the drain with this number. Any member may write it. It moves no authority.
 *   /drainEnded     Ends the drain with this number. Only the actor writes it.
 *
 * An open drain is an edge from its origin to `to`. A closed origin without an open drain has an edge to its heir
 * (node/core/closing/closing.h). The actor is the origin at which the path of edges ends.
 *
 * Why two nodes never use the same authority without one having applied what the other did (G6, G11):
 *
 *   1. An origin stops before it lends. The drain is an event in its own log, after everything that it did with any
 *      authority, and it writes no game data until it has applied the end (gs_drain_blocks).
 *   2. The actor stops before it returns. Only the actor ends a drain, by an event in its own log, and from that event
 *      on the path no longer leads to it. Neither a restart, a recall nor a timeout changes the actor.
 *   3. So every change of a path is an event of the origin at its end, or the closing of that origin, which follows all
 *      of its events that count. The next actor finds itself at the end of the path only after it has applied that
 *      event, and with it everything that earlier actors did. A node whose log is behind can name a wrong actor, but
 *      never itself.
 *   4. A disk that was lost, restored or cloned continues under a new origin, which has no authority of the old one
 *      before the closing. The closing includes the drain if any member has it, and the drain's edge has precedence
 *      over the heir's. The heir therefore inherits only after the actor has ended the drain (gs_drain_is_lent). If no
 *      member has the drain, it had no effect anywhere. A crash before the drain is stored is the same case.
 *   5. Concurrent drains can form a cycle, in which every origin has stopped. No event can change a cycle by step 3, so
 *      all nodes that have it agree on it. The drain of its least origin is *void*: paths ignore it, and the resulting
 *      actor ends it.
 *
 * The actor takes rights over within the event that first needs them (gs_stamp.takes_from), so the cost of a drain does
 * not depend on the number of aggregates. What the actor has not taken over is usable by the origin after the end. */
#ifndef GS_NODE_CORE_DRAIN_DRAIN_H
#define GS_NODE_CORE_DRAIN_DRAIN_H

#include "gossip/batch.h"
#include "node/model/command.h"

struct gs_cell;
struct gs_core;
struct gs_origin_state;
struct gs_report;
struct gs_update;

#define GS_DRAIN_FIELD "drain"
#define GS_DRAIN_RECALLED_FIELD "drainRecalled"
#define GS_DRAIN_ENDED_FIELD "drainEnded"

/* The latest drain of one origin. */
struct gs_drain {
    gs_origin of, to;
    uint64_t number;
    uint64_t run, since_ms; /* the process that began it, and when; a later incarnation's renewal has the same */
    uint64_t recalled, ended;
    /* Used by the actor: its own sequence number that the returning region must reach, when that target was set, and
     * how many times. */
    uint64_t aim_seq, aim_mono_ms;
    uint32_t aims;
};

/* records.c */
/* Updates the drains after a change to a cell that may record one. Returns 0 or GS_ENOMEM. */
int gs_drains_follow(struct gs_core *core, const struct gs_cell *cell);
/* Decodes the value of /drain. False if it is malformed. */
bool gs_drain_read(struct gs_slice value, struct gs_drain *ret_drain);
bool gs_drain_is_open(const struct gs_drain *drain);
/* Returns the origin's open drain, or NULL. This result and that of gs_drain_of_region are valid until the next event
 * is applied. */
const struct gs_drain *gs_drain_of_origin(const struct gs_core *core, const gs_origin *origin);
/* An open drain of any incarnation of the region, preferably of the latest; or NULL. Retired keys do not count. */
const struct gs_drain *gs_drain_of_region(const struct gs_core *core, const char *region);
uint32_t gs_drains_count_regions(const struct gs_core *core);
/* True if this node's region is drained. */
bool gs_drain_is_on(const struct gs_core *core);
/* True if a drain forbids this internal write. A drain permits only writes about membership. */
bool gs_drain_blocks(const struct gs_core *core, const struct gs_write *write);
/* 0, or GS_EDRAINING with a problem if this node's region is drained. */
int gs_drain_admit_write(const struct gs_core *core, struct gs_problem *problem);
/* True if the drain is to end once all members are linked. */
bool gs_drain_is_recalled(const struct gs_core *core, const struct gs_drain *drain);
void gs_drains_close(struct gs_core *core);

/* actor.c */
/* The origin that acts for `origin`. Without an open drain on its path that is `origin` itself, even if it is closed.
 * NULL for NULL. */
const struct gs_origin_state *gs_drain_actor(const struct gs_core *core, const struct gs_origin_state *origin);
/* True if an open drain is on the origin's path, so that its heir may not take its rights over yet. */
bool gs_drain_is_lent(const struct gs_core *core, const gs_origin *origin);
/* True if the open drain is void (step 5). */
bool gs_drain_is_void(const struct gs_core *core, const struct gs_drain *drain);
/* True if this node may spend the rights that `holder` has: its own, or those of an origin that it acts for. */
bool gs_drain_may_spend(const struct gs_core *core, const gs_origin *holder);
/* The other origins that this node acts for, in `arena`. 0 or GS_ENOMEM. */
int gs_drain_list_lenders(const struct gs_core *core, struct gs_arena *arena, const gs_origin **ret_origins,
                          uint32_t *ret_count);
/* True if `by` is the actor of `origin` through a drain. */
bool gs_drain_acts_for(const struct gs_core *core, const gs_origin *by, const gs_origin *origin);
/* False if a peer's change begins another origin's drain, or ends one for which its writer is not the actor. */
bool gs_drain_allows(const struct gs_core *core, const struct gs_event_change *change);

/* drive.c */
/* These write an event of this node. 0, GS_EBUSY, GS_EINVAL, or a failure of the core. `actor` is the subject. */
int gs_drain_write_begin(struct gs_core *core, const gs_origin *to, struct gs_slice actor);
int gs_drain_write_recall(struct gs_core *core, const struct gs_drain *drain, struct gs_slice actor);
/* The region of a member that has no working link to this node, or NULL. */
const char *gs_drain_find_unlinked(const struct gs_core *core);
/* Acknowledges, recalls, renews and ends drains. 0 or a failure of the core. */
int gs_drains_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_drains_deadline(const struct gs_core *core);

/* command.c */
/* Carries out one step of an operator's request. 0, with a rejection in `*ret_problem`, or a failure of the core. */
int gs_drain_request(struct gs_core *core, const struct gs_drain_request *request, enum gs_drain_stage *ret_stage,
                     struct gs_problem *ret_problem);
/* The same for GS_COMMAND_DRAIN. */
int gs_drain_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* The drained regions. */
struct gs_drain_reports gs_drains_report(struct gs_report *report);

/* Returns the number of drains that have not ended. */
uint32_t gs_drains_open_count(const struct gs_core *core);

#endif

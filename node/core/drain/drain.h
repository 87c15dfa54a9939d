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
    /* The id of the process run that began the drain, and the time at which it did. Both stay the same if a later
     * incarnation renews the drain. */
    uint64_t run, since_ms;
    uint64_t recalled, ended;
    /* Before it ends a drain, the region that took over waits for the drained region to catch up. `aim_seq` is its own
     * event that the drained region must apply, and `aim_mono_ms` is when it set that target. `aims` counts the targets
     * set so far. */
    uint64_t aim_seq, aim_mono_ms;
    uint32_t aims;
};

/* records.c tracks which origins and regions are drained. */
/* Updates the list of drains if the changed aggregate (`cell`) is a gs.origin aggregate, in which drains are
 * recorded. */
void gs_drains_follow(struct gs_core *core, const struct gs_cell *cell);
/* Decodes the field /drain of a gs.origin aggregate, which records the start of a drain. Returns false if it is
 * malformed. */
bool gs_drain_read(struct gs_slice value, struct gs_drain *ret_drain);
bool gs_drain_is_open(const struct gs_drain *drain);
/* Returns the origin's drain if it has not ended, or NULL. The result is valid until the next event is applied. */
const struct gs_drain *gs_drain_of_origin(const struct gs_core *core, const gs_origin *origin);
/* Returns a drain of the region that has not ended, or NULL. It prefers the drain of the latest incarnation, and
 * ignores incarnations whose key is retired. The result is valid until the next event is applied. */
const struct gs_drain *gs_drain_of_region(const struct gs_core *core, const char *region);
uint32_t gs_drains_count_regions(const struct gs_core *core);
/* True if this node's region is drained. */
bool gs_drain_is_on(const struct gs_core *core);
/* True if this region is drained and must therefore not make this internal write. A drained region may write only
 * cluster bookkeeping, such as membership and fork decisions. */
bool gs_drain_blocks(const struct gs_core *core, const struct gs_write *write);
/* Returns GS_EDRAINING and sets `problem` if this region rejects writes because it is drained. Otherwise returns 0. */
int gs_drain_admit_write(const struct gs_core *core, struct gs_problem *problem);
/* True if the end of the drain has been requested. The drain ends only once all members are connected. */
bool gs_drain_is_recalled(const struct gs_core *core, const struct gs_drain *drain);
void gs_drains_close(struct gs_core *core);

/* actor.c determines which origin may use the rights and homes of a drained origin. */
/* Returns the origin that may use the rights and homes of `origin` as a result of drains and closings, or
 * else `origin` itself. Returns NULL if `origin` is NULL. */
const struct gs_origin_state *gs_drain_actor(const struct gs_core *core, const struct gs_origin_state *origin);
/* True if an ongoing drain has lent the origin's rights, directly or through a successor. The successor of a closed
 * origin may not take its rights over while they are lent. */
bool gs_drain_is_lent(const struct gs_core *core, const gs_origin *origin);
/* True if this ongoing drain is ignored in order to break a cycle, which forms when regions drain to each other
 * concurrently. */
bool gs_drain_is_void(const struct gs_core *core, const struct gs_drain *drain);
/* True if this node may spend the rights of `holder`, because this node's origin is `holder` or its
 * gs_drain_actor. Always false while this region is drained. */
bool gs_drain_may_spend(const struct gs_core *core, const gs_origin *holder);
/* Lists the other origins whose rights this node may spend. The array is allocated in `arena`. The cost grows with the
 * number of closed origins. */
void gs_drain_list_lenders(const struct gs_core *core, struct gs_arena *arena, const gs_origin **ret_origins,
                           uint32_t *ret_count);
/* True if a drain lets `by` use the rights and homes of `origin`. */
bool gs_drain_acts_for(const struct gs_core *core, const gs_origin *by, const gs_origin *origin);
/* Returns whether a change from a peer obeys the rules for drains. Only an origin itself may begin its drain, and only
 * the origin that has taken over for it may end the drain. */
bool gs_drain_allows(const struct gs_core *core, const struct gs_event_change *change);

/* drive.c writes the events of drains, and does their background work. */
/* gs_drain_write_begin writes the event that drains this region to `to`, and gs_drain_write_recall writes a request to
 * end a drain. `actor` is the client identity to record in the event. Both return 0, GS_EBUSY, GS_EINVAL, or an error
 * that is fatal to the core. */
int gs_drain_write_begin(struct gs_core *core, const gs_origin *to, struct gs_slice actor);
int gs_drain_write_recall(struct gs_core *core, const struct gs_drain *drain, struct gs_slice actor);
/* Returns the name of a member region that has no working connection to this node, or NULL. */
const char *gs_drain_find_unlinked(const struct gs_core *core);
/* Does the background work of drains. It acknowledges other regions' drains, renews this region's drain for a new
 * incarnation or requests its end, and ends drains for which this node has taken over. Returns 0 or an error that is
 * fatal to the core. */
int gs_drains_tick(struct gs_core *core, struct gs_update *update);
uint64_t gs_drains_deadline(const struct gs_core *core);

/* command.c handles operators' requests to begin and end drains. */
/* Advances an operator's request to begin or end a drain, and reports its progress in `*ret_stage`. A rejected request
 * sets `*ret_problem` and still returns 0. A nonzero result is fatal to the core. */
int gs_drain_request(struct gs_core *core, const struct gs_drain_request *request, enum gs_drain_stage *ret_stage,
                     struct gs_problem *ret_problem);
/* Handles GS_COMMAND_DRAIN, an operator's request to begin or end a drain, and responds with its progress. If the
 * request writes an event, the response waits until that event is stored. Returns 0 or an error that is fatal to the
 * core. */
int gs_drain_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* Returns a list of the drained regions and the regions that have taken over for them, allocated in the report's
 * arena. */
struct gs_drain_reports gs_drains_report(struct gs_report *report);

/* Returns the number of drains that have not ended. */
uint32_t gs_drains_open_count(const struct gs_core *core);

#endif

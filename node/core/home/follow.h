/* Makes grants follow the player, so that they can be spent in the region where the player is active.
 *
 * An aggregate whose type has no homes can still have a *home record* (home.h). The region that holds the record may
 * draw the aggregate's grants from the pool (node/core/peers/keepers.h). This module moves the record to the region
 * that last created the aggregate or spent from it.
 *
 * Every region tracks the last spender of an aggregate as it applies events. The record's holder, or the aggregate's
 * designated owner if there is no holder, then transfers the record in the same commit. This needs no request, so it
 * also works for events that arrive after a network partition. A record that moved within GS_HOME_BACK_MS stays for
 * that time. A region clears the last spender when it transfers the record, so regions that disagree about the spender
 * cannot pass the record around forever. The holder releases the record of a deleted aggregate.
 *
 * Only aggregates that have a bounded counter, or whose schema declares one, get a record, and only in a cluster of
 * several members. This module is policy: no decision in it affects safety. */
#ifndef GS_NODE_CORE_HOME_FOLLOW_H
#define GS_NODE_CORE_HOME_FOLLOW_H

#include "gossip/trust.h"

#include <globalstate/delta.h>

struct gs_cell;
struct gs_core;
struct gs_keeper;
struct gs_update;

/* follow.c tracks which region last spent from each aggregate, and requests the permission to draw its grants. */
/* True if, for aggregates of this type, the permission to draw grants from the pool moves to the region that last
 * spent. This applies to types that are neither internal nor volatile, and have no homes. */
bool gs_follow_covers(const struct gs_core *core, struct gs_slice type);
/* Records which region last created the aggregate (`cell`) or spent from it. Call it after applying `delta`, but before
 * updating `cell->listed`. */
void gs_follow_notice(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
/* Schedules a check of which region should draw the grants of the aggregate (`cell`). Call it after a change to the
 * aggregate's home record, which names the region that may draw them. */
void gs_follow_record_changed(struct gs_core *core, struct gs_cell *cell);
/* Asks a peer for the aggregate's home record, whose holder may draw grants from the pool. The aggregate need not
 * exist. `keeper` comes from gs_keeper_find, and `since_ms` is the wall-clock arrival time of the client's request.
 * Sends nothing unless `keeper->follows` is set and `keeper->origin` is a connected peer. The caller repeats the call
 * while it waits. */
void gs_follow_ask(struct gs_core *core, struct gs_slice type, struct gs_slice id, const struct gs_keeper *keeper,
                   uint64_t since_ms, struct gs_update *update);
/* Decides how to serve a region that needs grants which are still in the aggregate's pool. True means that the region
 * gets the home record, which lets it draw from the pool itself. False means that it gets only a share of the
 * rights. */
bool gs_follow_may_hand_over(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
void gs_follow_close(struct gs_core *core);

/* follow_step.c moves the permission to draw an aggregate's grants to the region that last spent from it. */
/* Creates, transfers or releases the home records of the aggregates queued for a check, so that the region that last
 * spent from each may draw its grants. Runs after the waiting commands have been retried. Returns 0 or an error that is
 * fatal to the core. */
int gs_follow_step(struct gs_core *core);
uint64_t gs_follow_deadline(const struct gs_core *core);

/* Makes the next gs_follow_step retry the transfers of home records that it had postponed. Call it when the regions
 * have agreed on the cluster's membership. */
void gs_follow_retry_now(struct gs_core *core);

#endif

/* Grants follow the player: moves the home record of an aggregate whose type has no homes to the region that last
 * created the aggregate or spent from it. The holder of the record draws the grants (node/core/peers/keepers.h).
 *
 * Every region notes the last spender of an aggregate as it applies events. The region that holds the record, or the
 * keeper if there is none, then transfers it in the same commit. This needs no request, so it also works for events
 * that arrive after a network partition. A record that moved within GS_HOME_BACK_MS stays for that time. A region
 * clears its note when it transfers the record, so regions that disagree about the last spender cannot pass the record
 * around forever. The holder ends the record of a deleted aggregate.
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

/* follow.c */
/* True if the records of this type follow the spender: it is a client's durable type without homes. */
bool gs_follow_covers(const struct gs_core *core, struct gs_slice type);
/* A delta was applied to the cell, whose `listed` flag is still the old one. 0 or GS_ENOMEM, as for the next two. */
int gs_follow_notice(struct gs_core *core, struct gs_cell *cell, const struct gs_delta *delta);
/* The home record of this cell has changed. */
int gs_follow_record_changed(struct gs_core *core, struct gs_cell *cell);
/* Requests the record for a client that arrived at `since_ms` (wall clock). The aggregate need not exist. It sends
 * nothing unless the following rule is in force and the origin of `keeper`, from gs_keeper_find, is a linked peer. The
 * caller repeats the request while it waits. */
int gs_follow_ask(struct gs_core *core, struct gs_slice type, struct gs_slice id, const struct gs_keeper *keeper,
                  uint64_t since_ms, struct gs_update *update);
/* True if a region that requests undrawn grants should get the record. Otherwise it gets rights. */
bool gs_follow_may_hand_over(const struct gs_core *core, struct gs_slice type, struct gs_slice id);
void gs_follow_close(struct gs_core *core);

/* follow_step.c */
/* Creates, transfers and ends the records of queued aggregates. Runs after the waiting commands. 0 or a failure of the
 * core. */
int gs_follow_step(struct gs_core *core);
uint64_t gs_follow_deadline(const struct gs_core *core);

/* Ends the delay of the postponed aggregates, because the regions have agreed on their members. */
void gs_follow_retry_now(struct gs_core *core);

#endif

/* Keeps a home that is in use out of a region that lags far behind. That region could neither store the write nor
 * return the home in time, so one stray call would lock the player out of the healthy region.
 *
 * A home is *in use* if its aggregate has changed within GS_HOME_IN_USE_MS. A region *lags far behind* if it needs
 * longer than GS_HOME_LAG_MS, plus a round trip, to store what the holder has stored. Distance and the write rate alone
 * therefore never count. Both sides check this:
 *   - The holder transfers at once if the requester has confirmed all but its latest events. Otherwise it asks for a
 *     confirmation first, and *declines* the request if that is late.
 *   - A requester whose own store has a backlog sends no request until that is stored.
 * The write then fails with GS_EOVERLOADED.
 *
 * Homes that a region holds for a drained one, the return of a loan, and an operator's move are exempt. Drains and
 * heirs need no request. This module is policy: no decision in it affects safety. */
#ifndef GS_NODE_CORE_HOME_LAGGARDS_H
#define GS_NODE_CORE_HOME_LAGGARDS_H

#include "node/core/home/home.h"

struct gs_home_ask;

enum {
    GS_HOME_IN_USE_MS = 10000,
    GS_HOME_LAG_MS = 1000,
    GS_HOME_OPERATOR_SINCE_MS = 0 /* the `since_ms` of a request for an operator's move */
};

/* The holder's check of a request. Returns 0 if the home may move, GS_EBUSY while a confirmation is awaited,
 * GS_EOVERLOADED if the request was declined and must be dropped, or GS_ENOMEM. The requester must be reachable. */
int gs_laggard_admit(struct gs_core *core, struct gs_slice type, struct gs_slice id, const struct gs_home_ask *ask,
                     struct gs_update *update);

/* The requester's check. True if the request must wait for this node's store. Marks `need` as declined if that takes
 * too long. */
bool gs_laggard_defers(const struct gs_core *core, struct gs_slice type, struct gs_slice id, struct gs_home_need *need);
/* Tells `holder` how many of its events this node has stored, unless that is known there. Call it before a request,
 * which then needs no second round trip. */
void gs_laggard_confirm(struct gs_core *core, struct gs_peer_state *peer, const gs_origin *holder,
                        struct gs_update *update);
/* Handles the message by which a holder declines a request of this node. */
void gs_laggard_note_declined(struct gs_core *core, const struct gs_home_question *question);
/* True if the command's request for the home `name` was declined recently. */
bool gs_laggard_is_declined(const struct gs_core *core, const struct gs_command *command, uint64_t name);

#endif

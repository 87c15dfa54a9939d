/* An operator confirms that this disk holds all that its region ever wrote, so that the earlier incarnation is closed
 * without the votes of members that are unreachable.
 *
 * A start after a reboot that cannot ask every member begins a new incarnation (identity/start.c). The rights and homes
 * of the earlier one are frozen until it is closed, which takes a vote of every member.
 *
 * No mark of an orderly stop can avoid that. Take an image of the stopped machine, mark included. Start the original,
 * let it spend rights while it is linked to region C only, and destroy it. Start the image while C is down. Its disk,
 * and the answers of all other regions, are exactly what they would be after a plain reboot, and it would spend the
 * rights again. Only C, or a person, knows the difference.
 *
 * Why the confirmation is safe if it is true: a batch is stored before it is sent, so nobody has more of the origin
 * than this disk, and all that the votes would establish is known (gossip/CLOSING.md). The node accepts it only where
 * it has no evidence to the contrary:
 *   - the incarnation ended for no other reason than a missing answer or, with standbys, a restart of the database
 *     server. This excludes a disk that `restore` made, one that is known to be from another machine, and one that any
 *     answer showed to be behind;
 *   - no event of it has arrived since, no linked region reports one, and no other process with the key is reported. */
#ifndef GS_NODE_CORE_CLOSING_CONFIRM_H
#define GS_NODE_CORE_CLOSING_CONFIRM_H

#include "gossip/batch.h"

#include <globalstate/error.h>

#define GS_NOTE_UNCONFIRMED "unconfirmed"
#define GS_CONFIRMED_FIELD "confirmed" /* a field of gs.origin/ORIGIN, set together with /closed */

struct gs_command;
struct gs_core;
struct gs_origin_state;
struct gs_update;

enum { GS_UNCONFIRMED_MAX = 32 /* reboots during one outage; later incarnations wait for the votes */ };

/* Records that the current incarnation is about to end because of a missing response or a database restart. Returns 0
 * or GS_ENOMEM. */
int gs_confirm_remember(struct gs_core *core);
/* Reads the note at a start. One that is malformed is ignored. */
void gs_confirm_recover(struct gs_core *core, struct gs_slice note);
/* The name of an unlinked member whose vote a confirmation would replace; NULL if there is nothing to confirm. */
const char *gs_confirm_awaited(const struct gs_core *core);
/* Applies the operator's confirmation, which is idempotent. Sets `*ret_done` if the rights and homes have passed to
 * this incarnation. Returns 0, or GS_ENOTFOUND, GS_EOLDREGION, GS_ERETIRED or GS_EBUSY with a `problem`. */
int gs_confirm_disk(struct gs_core *core, bool *ret_done, struct gs_problem *problem);
/* Runs gs_confirm_disk for GS_COMMAND_CONFIRM_DISK, and responds at once. */
int gs_confirm_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* True if this node may close the origin on its operator's confirmation. */
bool gs_confirm_covers(const struct gs_core *core, const struct gs_origin_state *origin);
/* The earliest incarnation that `origin` continues through confirmed closings, or `origin` itself. Borrowed. */
const struct gs_origin_state *gs_confirm_first_of(const struct gs_core *core, const struct gs_origin_state *origin);

#endif

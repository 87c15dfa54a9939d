/* Lets an operator confirm that this disk holds everything that its region ever wrote. The region's earlier incarnation
 * can then be closed (permanently ended) without the votes of unreachable members.
 *
 * A node that cannot reach every member after a reboot begins a new incarnation (identity/start.c). The rights and
 * homes of the earlier one are frozen until it is closed, which takes a vote of every member. A node that
 * reaches no member may also be waiting for a peer (identity/catch_up.h), and the confirmation ends that wait.
 *
 * A clean-shutdown marker on disk cannot replace the votes. Take an image of the stopped machine, including the marker.
 * Start the original, let it spend rights while it is linked only to region C, and destroy it. Start the image while C
 * is down. Its disk and the responses of all other regions are exactly as after a plain reboot, so it would spend the
 * rights again. Only C, or a person, knows the difference.
 *
 * A truthful confirmation is safe because a batch is stored before it is sent. No region has more of the origin's
 * events than this disk, so the votes would add no information (gossip/CLOSING.md). The node accepts a confirmation
 * only if it has no evidence to the contrary:
 *   - The incarnation ended only because a member did not respond or, with standbys, because the database server
 *     restarted. This excludes a disk that `restore` made, one that is known to be from another machine, and one that
 *     any response showed to be behind.
 *   - No further event of the incarnation has arrived, no linked region reports one, and no other process with the
 *     region's key is reported. */
#ifndef GS_NODE_CORE_CLOSING_CONFIRM_H
#define GS_NODE_CORE_CLOSING_CONFIRM_H

#include "gossip/batch.h"

#include <globalstate/error.h>

#define GS_NOTE_UNCONFIRMED "unconfirmed"
/* This field of the aggregate gs.origin/ORIGIN records that an operator's confirmation closed the origin. It is set
 * together with /closed. */
#define GS_CONFIRMED_FIELD "confirmed"

struct gs_command;
struct gs_core;
struct gs_origin_state;
struct gs_update;

enum { GS_UNCONFIRMED_MAX = 32 /* the most incarnations that can await confirmation; further ones need votes */ };

/* Records that the current incarnation is ending only because a member did not respond at startup or the database
 * restarted. An operator may then confirm later that this disk has all its events. */
void gs_confirm_remember(struct gs_core *core);
/* Restores, at startup, the list of earlier incarnations whose disk an operator may confirm as complete. `note` is the
 * content of the metadata file GS_NOTE_UNCONFIRMED, and is ignored if it is malformed. */
void gs_confirm_recover(struct gs_core *core, struct gs_slice note);
/* Returns the name of an unreachable member whose vote is needed to close this region's earlier incarnation, if an
 * operator's disk confirmation could replace that vote. Otherwise returns NULL. */
const char *gs_confirm_awaited(const struct gs_core *core);
/* True if gs_confirm_remember has recorded the origin. */
bool gs_confirm_lists(const struct gs_core *core, const gs_origin *origin);
/* True if an operator has confirmed the disk since this process started. */
bool gs_confirm_is_given(const struct gs_core *core);
/* Accepts an operator's confirmation that this disk has all events of the region's earlier incarnations. The call is
 * idempotent. Sets `*ret_done` if their rights and homes have passed to the current incarnation. Returns 0, or
 * GS_ENOTFOUND, GS_ERETIRED or GS_EBUSY with a `problem`. */
int gs_confirm_disk(struct gs_core *core, bool *ret_done, struct gs_problem *problem);
/* Handles GS_COMMAND_CONFIRM_DISK, an operator's confirmation that this disk is complete. Responds at once with the
 * result of gs_confirm_disk, or with an error while the store is unavailable. */
void gs_confirm_command(struct gs_core *core, struct gs_command *command, struct gs_update *update);
/* True if this node may close (permanently end) the origin without the members' votes, because an operator has
 * confirmed that this disk has all of the origin's events. */
bool gs_confirm_covers(const struct gs_core *core, const struct gs_origin_state *origin);
/* Walks back from `origin` through its region's earlier incarnations, as long as each was closed by an operator's disk
 * confirmation. Returns the earliest one, or `origin` itself if there is none. The result is borrowed. */
const struct gs_origin_state *gs_confirm_first_of(const struct gs_core *core, const struct gs_origin_state *origin);

#endif

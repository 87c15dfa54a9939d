/* Gives every region a copy of the writes that suspensions have lost (gossip/FORMAT.md, "Lost writes").
 *
 * The unit is a note of fork_import.h whose merge has ended. Each region offers the notes that it has, and fetches
 * those that it lacks. It stores a *copy* as a listed note of its own, so erasures and backups cover it. The events of
 * a copy are never written again, and do not count as this region's rejected events.
 *
 * A *dismissal* names a note, an origin and a sequence number, which only grows. Dismissals accompany every offer, and
 * outlast their notes, so an outdated copy cannot list a dismissed event again.
 *
 * A single event can also be *settled*. The *marks* of a note's settled events are a small note of their own, so
 * that saving them does not write the records again. They accompany every offer. */
#ifndef GS_NODE_CORE_LOST_LOST_COPIES_H
#define GS_NODE_CORE_LOST_LOST_COPIES_H

#include "node/core/core.h"

#define GS_NOTE_LOST_MARKS "lost-marks-"

/* Takes the contents of a GS_NOTE_LOST_MARKS. */
int gs_lost_copies_recover_marks(struct gs_core *core, struct gs_slice bytes);
/* Applies those marks once all notes are loaded, and deletes the ones whose note is gone. */
void gs_lost_copies_start(struct gs_core *core);
/* Takes the contents of GS_NOTE_LOST_DISMISSALS. */
void gs_lost_copies_recover(struct gs_core *core, struct gs_slice bytes);
int gs_lost_copies_tick(struct gs_core *core, struct gs_update *update);
/* Handles the body of a GS_MESSAGE_LOST. It ignores a malformed one. */
int gs_lost_copies_receive(struct gs_core *core, gs_peer peer, struct gs_slice body, struct gs_update *update);
/* Dismisses the listed events of `origin`, in hexadecimal, up to `last_seq`. Those that a suspension has lost are
 * dismissed in every region. */
void gs_lost_copies_dismiss(struct gs_core *core, struct gs_slice origin, uint64_t last_seq);
/* Settles the event, if it is still listed at that place. The next offer stores and spreads that. */
void gs_lost_copies_settle(struct gs_core *core, const struct gs_lost_place *place);
/* Makes the next tick offer the notes, instead of one within a few seconds. */
void gs_lost_copies_hasten(struct gs_core *core);
/* Saves and offers the settled events now, instead of within a few seconds. */
void gs_lost_copies_save(struct gs_core *core);
void gs_lost_copies_close(struct gs_core *core);

#endif

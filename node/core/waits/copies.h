/* Determines which events of the log several regions have on disk, for workers that must not act on an event that can
 * still be lost. The evidence is that of the header Stored-In (elsewhere.c). In addition, a peer has the events that it
 * has written and sent. The result can shrink, for example after a restart or a vote for a suspension. */
#ifndef GS_NODE_CORE_WAITS_COPIES_H
#define GS_NODE_CORE_WAITS_COPIES_H

#include "gossip/vector.h"

#include <globalstate/codec.h>

#define GS_NOTE_COPIED "copied"

struct gs_core;
struct gs_origins_result;
struct gs_peer_state;
struct gs_update;

/* Fills the empty `ret_vector` with the events that this region and at least `regions` - 1 others have stored. It
 * requires no more others than there are other acting members (acting.h). The caller closes the vector. */
int gs_copies_vector(const struct gs_core *core, uint32_t regions, struct gs_vector *ret_vector);
/* Sets the result's `awaited` and `source`. */
void gs_copies_name_regions(const struct gs_core *core, struct gs_origins_result *result);
/* Call before a link's state is discarded. Its confirmations then still count as a second copy, so that an isolated
 * region delivers what it has acknowledged with `Stored-In: 2`. */
void gs_copies_keep(struct gs_core *core, const struct gs_peer_state *peer);
/* After gs_copies_watch, the others keep the confirmations in the note GS_NOTE_COPIED, for a restart
 * without peers. The tick saves at most once a second, so a crash can make the latest events wait again. */
void gs_copies_watch(struct gs_core *core);
void gs_copies_save(struct gs_core *core, struct gs_update *update);
int gs_copies_tick(struct gs_core *core, struct gs_update *update);
void gs_copies_recover(struct gs_core *core, struct gs_slice bytes);
void gs_copies_close(struct gs_core *core);

#endif

/* From a stored log to a running core. */
#ifndef GS_NODE_CORE_RECOVER_H
#define GS_NODE_CORE_RECOVER_H

#include <globalstate/memory.h>

struct gs_core;
struct gs_head;
struct gs_update;

/* Notes (see gs_core_note): the incarnation that this disk has numbered events for, and behind it the machine on which
 * it did, if that has a name. They are one note, so that neither is there without the other. */
#define GS_NOTE_SELF "self"

/* Hands that note out, if it is due. 0 or GS_ENOMEM. */
int gs_core_note_self(struct gs_core *core, struct gs_update *update);

int gs_core_recover(struct gs_core *core, struct gs_slice record);
int gs_core_start(struct gs_core *core);
int gs_core_note(struct gs_core *core, const char *name, struct gs_slice bytes);
/* If the replay failed at an intact batch of this region that does not fit the states before it: the origin and the
 * first sequence number of that batch. Otherwise zeros. */
struct gs_head gs_core_invalid_batch(const struct gs_core *core);

#endif

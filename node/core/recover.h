/* Recovery: rebuilds the core's state from the stored log, and starts the core. */
#ifndef GS_NODE_CORE_RECOVER_H
#define GS_NODE_CORE_RECOVER_H

#include <globalstate/memory.h>

struct gs_core;
struct gs_head;
struct gs_update;

/* The note (metadata file, see gs_core_note) that names the incarnation which wrote events on this disk, followed by
 * the machine's id if it has one. Both are in one note so that they are written atomically. */
#define GS_NOTE_SELF "self"

/* Adds to `update` a write of GS_NOTE_SELF, the metadata file that names this node's incarnation, if that file is out
 * of date. */
void gs_core_note_self(struct gs_core *core, struct gs_update *update);

int gs_core_recover(struct gs_core *core, struct gs_slice record);
int gs_core_start(struct gs_core *core);
/* Returns 0, GS_ENOMEM, GS_EUNTRUSTED if the note has records of an unknown key, or another error if a required note
 * (node/model/note_kinds.h) is damaged. */
int gs_core_note(struct gs_core *core, const char *name, struct gs_slice bytes);
/* Returns the origin and first sequence number of the batch at which the log replay failed, if this region validly
 * signed that batch but it contradicts the preceding state. Otherwise returns zeros. */
struct gs_head gs_core_invalid_batch(const struct gs_core *core);

#endif

/* Tells the next start which members were already unreachable when the node stopped.
 *
 * The region was serving without these members. If it continues on the same log moments later, its state is as current
 * as if it had never stopped, so the catch-up (catch_up.h) need not wait for them. */
#ifndef GS_NODE_CORE_IDENTITY_ABSENT_H
#define GS_NODE_CORE_IDENTITY_ABSENT_H

#include "node/core/core.h"

#define GS_NOTE_ABSENT "absent"

/* At an orderly stop: writes or removes the note. 0 or GS_ENOMEM. */
int gs_absent_save(const struct gs_core *core, struct gs_update *update);
/* Reads the note. A malformed one names no member. */
void gs_absent_recover(struct gs_core *core, struct gs_slice bytes);
/* True if the note names the member, is recent, and belongs to the log that the node has started with. */
bool gs_absent_has(const struct gs_core *core, const gs_public_key *key);

#endif

/* Saves which members are unreachable when the node stops, so that a quick restart does not wait for them.
 *
 * The region was serving without these members. If it continues on the same log moments later, its state is as current
 * as if it had never stopped, so the catch-up (catch_up.h) does not need them. */
#ifndef GS_NODE_CORE_IDENTITY_ABSENT_H
#define GS_NODE_CORE_IDENTITY_ABSENT_H

#include "node/core/core.h"

#define GS_NOTE_ABSENT "absent"

/* At an orderly stop, saves the list of unreachable members in the metadata file GS_NOTE_ABSENT, or removes that file
 * if there are none. */
void gs_absent_save(const struct gs_core *core, struct gs_update *update);
/* Loads the saved list of members that were unreachable when the node last stopped. Malformed bytes give an empty
 * list. */
void gs_absent_recover(struct gs_core *core, struct gs_slice bytes);
/* True if the member was unreachable when this node last stopped, that stop was recent, and the node has restarted with
 * its complete log. */
bool gs_absent_has(const struct gs_core *core, const gs_public_key *key);

#endif

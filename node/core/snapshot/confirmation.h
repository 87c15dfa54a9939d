/* Reports whether a second region has signed the root of the snapshot that this node has loaded (bootstrap.h). */
#ifndef GS_NODE_CORE_SNAPSHOT_CONFIRMATION_H
#define GS_NODE_CORE_SNAPSHOT_CONFIRMATION_H

struct gs_core;

/* Returns the name of that region, borrowed from the core, or NULL. */
const char *gs_bootstrap_confirmed_by(const struct gs_core *core);

#endif

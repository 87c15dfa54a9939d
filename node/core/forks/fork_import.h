/* Events that a decision took out of the log are written again; see fork.h. */
#ifndef GS_NODE_CORE_FORKS_FORK_IMPORT_H
#define GS_NODE_CORE_FORKS_FORK_IMPORT_H

#include "node/core/forks/fork.h"

struct gs_core;
struct gs_update;

int gs_import_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
int gs_import_tick(struct gs_core *core, struct gs_update *update);
/* Takes the answers to our own command out of the update. */
int gs_import_answered(struct gs_core *core, struct gs_update *update);
/* How many events are still to be written. Events that are only listed, for an operator to repeat, do not count. */
uint32_t gs_import_waiting(const struct gs_import *import);
void gs_import_close(struct gs_core *core);

#endif

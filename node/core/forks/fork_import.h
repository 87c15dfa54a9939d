/* Writes again the events that a fork decision removed from the log; see fork.h. */
#ifndef GS_NODE_CORE_FORKS_FORK_IMPORT_H
#define GS_NODE_CORE_FORKS_FORK_IMPORT_H

#include "node/core/forks/fork.h"

struct gs_command;
struct gs_core;
struct gs_import;
struct gs_core_stats;
struct gs_update;

int gs_import_recover(struct gs_core *core, const char *name, struct gs_slice bytes);
int gs_import_tick(struct gs_core *core, struct gs_update *update);
/* While readiness waits for the import, each batch follows the previous one at once. */
uint64_t gs_import_deadline(const struct gs_core *core);
/* True if the node's condition allows it to import events now. */
bool gs_import_may_write(const struct gs_core *core);
/* True if this node has yet to finish its first attempt at an event, and does not leave that event to its author. */
bool gs_import_has_work(const struct gs_core *core);
/* True if the command, which has at least one write, repeats a request whose events this node is about to write again.
 * The node must not decide that request a second time: it could reject what it then writes. */
bool gs_import_is_pending(const struct gs_core *core, const struct gs_command *command);
/* Removes the responses to the import's own command from the update. */
int gs_import_answered(struct gs_core *core, struct gs_update *update);
/* How many events are still to be written. Events that are only listed, for an operator to repeat, do not count. */
uint32_t gs_import_waiting(const struct gs_import *import);
void gs_import_close(struct gs_core *core);

/* Removes the values of erased aggregates from the records and their notes. 0 or GS_ENOMEM. */
int gs_import_strip(struct gs_core *core);

/* Sets the statistics of the import. */
void gs_import_get_stats(const struct gs_core *core, struct gs_core_stats *ret_stats);
/* Returns the number of events that have been neither imported nor rejected. */
uint32_t gs_import_untried_count(const struct gs_core *core);
/* True while a write command of the import is in progress. */
bool gs_import_is_writing(const struct gs_core *core);

#endif

/* Handles periods in which the store is unavailable. */
#ifndef GS_NODE_CORE_LOG_AWAY_H
#define GS_NODE_CORE_LOG_AWAY_H

#include <stdint.h>

struct gs_command;
struct gs_core;
struct gs_update;

void gs_away_begin(struct gs_core *core, struct gs_update *update);
void gs_away_end(struct gs_core *core);
/* Fails a command that needs the store with GS_ESTORE, or with GS_EUNCERTAIN if some of its writes were executed. */
void gs_away_answer(struct gs_command *command, struct gs_update *update);
/* Responds to the commands that wait for commits up to number `last`, which may still be stored. The outcome of their
 * writes is reported as unknown. */
void gs_away_abandon_commits(struct gs_core *core, uint64_t last, struct gs_update *update);

#endif

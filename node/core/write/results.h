/* Produces the results of a command's writes (write.c), for the gates in path.c. The aggregates must be in memory. */
#ifndef GS_NODE_CORE_WRITE_RESULTS_H
#define GS_NODE_CORE_WRITE_RESULTS_H

#include "node/model/command.h"

struct gs_core;

/* Returns the number of writes whose idempotency keys are recorded, and the index of the first one. */
uint32_t gs_write_count_known(const struct gs_core *core, const struct gs_command *command, uint32_t *ret_first);
/* Call before a wait, so that the rights transfers that the command requested do not fail its preconditions. */
void gs_write_note_versions(const struct gs_core *core, struct gs_command *command);
/* Provides empty results for the remaining writes. */
void gs_write_open_results(const struct gs_core *core, struct gs_command *command);
/* Rehearses an atomic batch. Returns 0, GS_EBUSY if it needs an empty commit, or the error that one result now has. */
int gs_write_validate_batch(struct gs_core *core, struct gs_command *command);
/* Applies, replays or rejects one write, and raises `*group` to the commit that its result depends on. Returns 0,
 * GS_EBUSY if its remaining parts need the next commit, or a fatal error. */
int gs_write_carry_out(struct gs_core *core, struct gs_command *command, uint32_t index, uint64_t *group);
/* Records the rejections of a partly applied batch, and releases unused homes. Returns 0 or a fatal error. */
int gs_write_close_results(struct gs_core *core, struct gs_command *command);
/* Records the final rejections of a finished command under their keys, so that no earlier attempt is applied or merged
 * later. If the commit has no room for that, the command fails with GS_EUNCERTAIN. Returns 0 or a fatal error. */
int gs_write_record_rejection(struct gs_core *core, struct gs_command *command);
/* Writes nothing. Each write with a recorded key gets its earlier result, and any other fails with `error`. */
void gs_write_replay(struct gs_core *core, struct gs_command *command, int error);

#endif

/* Decides when old records may be removed from the log (node/model/truncation.h). */
#ifndef GS_NODE_CORE_LOG_TRUNCATE_H
#define GS_NODE_CORE_LOG_TRUNCATE_H

#include "node/model/truncation.h"

struct gs_core;
struct gs_update;

/* Adds to `update` a request that the store remove old log records, if one is due. */
int gs_truncate_consider(struct gs_core *core, struct gs_update *update);
void gs_truncate_done(struct gs_core *core, int error, const struct gs_truncated *truncated);
uint64_t gs_truncate_deadline(const struct gs_core *core);

/* Returns the log position that the last stored and attested checkpoint covers completely. */
uint64_t gs_truncate_safe_position(const struct gs_core *core);

#endif

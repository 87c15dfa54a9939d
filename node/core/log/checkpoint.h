/* What a start needs besides states, into a keep and back. */
#ifndef GS_NODE_CORE_LOG_CHECKPOINT_H
#define GS_NODE_CORE_LOG_CHECKPOINT_H

#include "node/model/keep.h"

struct gs_core;
struct gs_digest_tree;

/* Into a keep, with the root of `attested` if that is not NULL, and back. Reading: GS_ECORRUPT, GS_EUNTRUSTED,
 * GS_EVERSION, GS_ENOMEM. */
int gs_checkpoint_write(struct gs_core *core, const struct gs_digest_tree *attested, struct gs_keep *keep);
int gs_checkpoint_read(struct gs_core *core, uint64_t low, uint64_t position, struct gs_slice bytes);
int gs_checkpoint_read_journal(struct gs_core *core, enum gs_keep_journal journal, uint64_t first, uint64_t last,
                               struct gs_slice entries);
int gs_checkpoint_read_states(struct gs_core *core, const struct gs_keep_state *states, uint32_t count);

#endif

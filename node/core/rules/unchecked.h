/* Tracks the rollbacks and expiries that may still need a repair (node/verdicts/repair.h), as one range of events for
 * each origin. A metadata file carries the ranges over a restart. */
#ifndef GS_NODE_CORE_RULES_UNCHECKED_H
#define GS_NODE_CORE_RULES_UNCHECKED_H

#include "gossip/batch.h"

struct gs_core;
struct gs_update;
struct gs_verdict_origin;

#define GS_NOTE_ROLLBACKS "rollbacks"

/* Call it for each applied delta of a rollback. */
int gs_unchecked_notice(struct gs_core *core, const struct gs_delta *delta);
/* Call it if the event `seq` of `origin` may have deleted the aggregate of `write`, which is concurrent with it. */
int gs_unchecked_notice_deletion(struct gs_core *core, const struct gs_delta *write, const gs_origin *origin,
                                 uint64_t seq);
/* Reads the contents of the metadata file. */
int gs_unchecked_restore(struct gs_core *core, struct gs_slice bytes);
/* Writes the metadata file. Call it with each checkpoint, because a start does not replay the events before it. */
void gs_unchecked_save(struct gs_core *core, struct gs_update *update);
/* Drops the rollbacks that `checked` covers, and the acknowledged ones of other regions. Then reports those that are
 * due in `origins`, whose other members are set. `checked` may be NULL. */
int gs_unchecked_exchange(struct gs_core *core, const struct gs_vector *checked, struct gs_verdict_origin *origins,
                          struct gs_update *update);

#endif

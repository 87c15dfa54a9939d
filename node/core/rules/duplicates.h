/* Tracks the duplicates that node/verdicts/duplicate.h still has to cancel. A *duplicate* is an event whose request
 * another region has answered later, under the same idempotency key.
 *
 * Every region tracks every duplicate, because it may become the heir of its writer. The event that settles a duplicate
 * has an idempotency key that is derived from it. That key prevents a second such event, and ends the tracking. A
 * metadata file carries the duplicates over a restart. */
#ifndef GS_NODE_CORE_RULES_DUPLICATES_H
#define GS_NODE_CORE_RULES_DUPLICATES_H

#include "node/model/verdicts.h"

struct gs_core;
struct gs_idempotency_entry;
struct gs_update;

#define GS_NOTE_DUPLICATES "duplicates"

enum { GS_DUPLICATES_MAX = 100000 };

/* Call it for an applied event whose key already has the entry `known`. Returns true if the event is to answer the
 * retries from now on. */
bool gs_duplicates_notice(struct gs_core *core, const gs_origin *origin, const struct gs_event *event,
                          const struct gs_idempotency_entry *known);
/* Drops the settled duplicates, and lists those that are due in `exchange`, whose `origins` are set. */
void gs_duplicates_exchange(struct gs_core *core, struct gs_verdict_exchange *exchange);
/* Writes the metadata file. Call it with each checkpoint, because a start does not replay the events before it. */
void gs_duplicates_save(struct gs_core *core, struct gs_update *update);
/* Reads the contents of the metadata file. Returns 0 or a decoding error. */
int gs_duplicates_restore(struct gs_core *core, struct gs_slice bytes);

#endif

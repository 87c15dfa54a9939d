/* Finds a subject's records with the store alone, for a node whose search index (finder/finder.h) is behind.
 *
 * Only PostgreSQL has this index, because only its log outlives a data directory. It takes four bytes for each subject
 * of a record, and lacks the newest few thousand records. A search reads one row for every 4,096 records. */
#ifndef GS_NODE_STORE_LOG_SUBJECTS_H
#define GS_NODE_STORE_LOG_SUBJECTS_H

#include "node/model/actor.h"
#include "node/store/store.h"

/* Both skip some records that have no event of the subject, and return the next position from `position` on that must
 * be read. They return 0 if the index lacks `position` or cannot be read, and the caller must then scan. */
uint64_t gs_store_next_of_subject(struct gs_store *store, const struct gs_actor_id *id, uint64_t position);
uint64_t gs_history_next_of_subject(struct gs_history_reader *reader, const struct gs_actor_id *id, uint64_t position);

#endif

/* Detects damage of the history index, whose rows have no checksums, by comparing it with the checkpointed states and
 * with the log's base. Damage is reported as GS_ECORRUPT, and sets the reader's `index_is_damaged`, so that the node
 * rebuilds the index. All functions also return the reader's errors. */
#ifndef GS_NODE_HISTORY_INDEX_CHECK_H
#define GS_NODE_HISTORY_INDEX_CHECK_H

#include "node/store/history.h"

struct gs_past;

/* Records that the index is damaged, and returns GS_ECORRUPT. */
int gs_index_note_damage(struct gs_history_reader *reader);

/* For a version that has no entry. Returns 0 if the aggregate has not reached that version, if retention may have
 * removed it, or if an operator has dropped a month of events. */
int gs_index_check_gap(struct gs_history_reader *reader, struct gs_slice type, struct gs_slice id, uint64_t version);

/* Checks that the index counts an aggregate's events as its checkpointed states do. This reads up to two states
 * and one record. */
int gs_index_check(const struct gs_past *past, struct gs_slice type, struct gs_slice id);

#endif

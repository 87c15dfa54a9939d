/* Lets a history reader take recent records from the commit feed (node/store/commit_feed.h). It returns only records
 * that the reader's own transaction has, but it does not notice if their copies on disk are damaged. */
#ifndef GS_NODE_HISTORY_FED_READER_H
#define GS_NODE_HISTORY_FED_READER_H

#include "node/store/commit_feed.h"
#include "node/store/history.h"

/* Replaces the reader's methods until its transaction ends, which must happen before it is closed. The feed is used
 * while `*generation` equals the reader's. The call does not block. */
void gs_fed_reader_attach(struct gs_history_reader *reader, struct gs_commit_feed *feed,
                          const _Atomic uint64_t *generation);

#endif

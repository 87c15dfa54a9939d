/* The event search index ("finder"), which locates events by subject, event type, aggregate type and time.
 *
 * It stores the names in each log record, and the time range of every GS_FINDER_BLOCK records. A query skips from one
 * candidate record to the next, however long the log is. The caller must read each candidate to confirm the match.
 * A record's subjects are its actors and the players in `metadata.player`. They are stored as keys (subject_key.h).
 *
 * The index is a separate SQLite database, whatever engine stores the log. It is rebuilt in the background if it is
 * missing, is damaged or belongs to another log. Any thread may call these functions. */
#ifndef GS_NODE_STORE_FINDER_FINDER_H
#define GS_NODE_STORE_FINDER_FINDER_H

#include "node/store/history.h"

#include <globalstate/error.h>

struct gs_finder;

enum {
    GS_FINDER_BLOCK = 512,
    GS_FINDER_SLICE = 4096 /* The number of records indexed in one step. */
};

/* Opens `finder.db` in `directory`, or an in-memory index for NULL. A database that is invalid or has another format is
 * recreated, at a later time if the disk does not allow that now. Errors, which set `problem`: GS_EINVAL, GS_EIO. */
int gs_finder_open(const char *directory, struct gs_finder **ret_finder, struct gs_problem *problem);
/* Closes the event search index. `finder` may be NULL. */
void gs_finder_close(struct gs_finder *finder);

/* Adds up to GS_FINDER_SLICE more log records to the index, and sets `*ret_left` to the number remaining. It considers
 * only records that are already in the history index, as seen by the reader's transaction. If that transaction is older
 * than the search index, a new one replaces it. After a success, the index belongs to the reader's log. Errors:
 * GS_ESTORE (the reader is unusable), GS_EIO (from the log or the search index), GS_ECORRUPT (a damaged record). */
int gs_finder_follow(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t *ret_left);

/* True from when the database is found unusable until a new one has caught up. The call never waits. */
bool gs_finder_is_rebuilding(const struct gs_finder *finder);

/* A search for events. The actor and the two types must match exactly, unless they are empty. If all three are empty,
 * every event that changed something matches. The time range is inclusive. */
struct gs_finder_question {
    struct gs_slice actor, event_type, aggregate_type;
    uint64_t from_ms, to_ms;
};

/* Finds the nearest log record that may match the query, searching forward from `position`, or backward with `back`.
 * The record contains the query's actor and types, though possibly in different events, and may be in its time range.
 * Errors: GS_ENOTFOUND if there is none, GS_EINDEXING while the index is being rebuilt, GS_EIO. */
int gs_finder_next(struct gs_finder *finder, const struct gs_finder_question *question, uint64_t position, bool back,
                   uint64_t *ret_position);

/* Finds the first position from `position` on whose record may have an event of the subject. That includes the first
 * record that is not indexed yet. Errors, after which the caller must scan: GS_ENOTFOUND if `position` itself is not
 * indexed, GS_EIO. Unless it `waits`, the call fails with GS_EBUSY while another thread uses the index. */
int gs_finder_next_of_subject(struct gs_finder *finder, const struct gs_actor_id *id, uint64_t position, bool waits,
                              uint64_t *ret_position);
/* Returns the position and the batch hash of the last indexed record. The index belongs to a log that
 * has this record. Fails with GS_EBUSY while another thread uses the index. */
int gs_finder_last(struct gs_finder *finder, uint64_t *ret_position, gs_hash *ret_hash);
/* Removes the records after `after` from the index, before they are removed from the reader's log. If that fails, the
 * index is later rebuilt. */
void gs_finder_rewind(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t after);
/* Makes these records candidates for every subject. Call it before they are replaced with a peer's copies, which can
 * have data that was missing when they were indexed. */
void gs_finder_doubt(struct gs_finder *finder, const uint64_t *positions, uint32_t count);

#endif

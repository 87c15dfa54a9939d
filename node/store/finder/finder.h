/* Finds events of a region's whole past by who wrote them, what they are, what they changed, and when.
 *
 * It notes which names each record of the log holds: actors, event types, aggregate types; and for every
 * GS_FINDER_BLOCK records between which times their events lie. So a question jumps from one record that may have what
 * is wanted to the next, however long the log is. Whoever asks reads the record itself, which alone is true.
 *
 * It is a SQLite database of its own, whatever engine the log has: made anew where it is missing, damaged or of another
 * log, which takes a while and delays nothing. Any thread may call. */
#ifndef GS_NODE_STORE_FINDER_FINDER_H
#define GS_NODE_STORE_FINDER_FINDER_H

#include "node/store/history.h"

#include <globalstate/error.h>

struct gs_finder;

enum {
    GS_FINDER_BLOCK = 512,
    GS_FINDER_SLICE = 4096 /* records that are noted at a time */
};

/* `finder.db` in the directory; NULL: in memory. A database that is none is made anew. GS_EINVAL, GS_EIO, GS_ENOMEM,
 * with a line in `problem`. */
int gs_finder_open(const char *directory, struct gs_finder **ret_finder, struct gs_problem *problem);
/* NULL is allowed. */
void gs_finder_close(struct gs_finder *finder);

/* Notes the next GS_FINDER_SLICE records of the log in whose cut the reader stands, as far as that is indexed.
 * `*ret_left`: how many are left after that. GS_EIO (the finder's own disk, too), GS_ECORRUPT (a record), GS_ENOMEM. */
int gs_finder_follow(struct gs_finder *finder, struct gs_history_reader *reader, uint64_t *ret_left);

/* Exact names; empty ones are any, and without one it is whatever changed something. Times in milliseconds, both
 * included. */
struct gs_finder_question {
    struct gs_slice actor, event_type, aggregate_type;
    uint64_t from_ms, to_ms;
};

/* The nearest record from `position` on, or back from there, in which each of the names occurs and whose events may be
 * of that time: not always in one event. GS_ENOTFOUND: there is none; GS_EIO, GS_ENOMEM. */
int gs_finder_next(struct gs_finder *finder, const struct gs_finder_question *question, uint64_t position, bool back,
                   uint64_t *ret_position);

#endif

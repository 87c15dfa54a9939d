/* A cache of record summaries: which aggregates each record of the log changed, in order.
 *
 * Live queries scan summaries rather than records, so a record is decoded once for all clients. A summary that is not
 * cached is rebuilt from the log. GS_JOURNAL_RECORDS_MAX and GS_JOURNAL_BYTES_MAX bound the cache, but a single larger
 * summary is still cached. */
#ifndef GS_NODE_STREAM_JOURNAL_H
#define GS_NODE_STREAM_JOURNAL_H

#include "node/history/event_cursor.h"
#include "node/runtime/gateway/cursor.h"
#include "node/service/live/recent.h"

enum { GS_JOURNAL_RECORDS_MAX = 65536, GS_JOURNAL_BYTES_MAX = 16 * 1024 * 1024 };

/* What one event did to one aggregate. */
struct gs_journal_change {
    uint64_t hash, type_hash; /* gs_recent_hash of the aggregate, and of its type alone */
    uint64_t version;         /* the aggregate's version after the change */
    gs_hlc clock;             /* the event's timestamp */
    struct gs_slice type, id; /* both point into the enclosing gs_journal_record */
    uint32_t event;           /* the event's index in the record */
    uint32_t part;            /* the change's index in the event */
    bool is_foreign;          /* the aggregate belongs to another shard, so no live query receives the change */
    /* An ordinary write that leaves the expiry time alone, to an aggregate that only one origin has changed. It cannot
     * be a late write, so the aggregate was not hidden before it (hiding.h). */
    bool is_plain;
};

/* What a change message says about an event. Both names point into the enclosing gs_journal_record. */
struct gs_journal_event {
    struct gs_slice type, actor;
};

struct gs_journal_record {
    uint64_t position;
    gs_origin origin;
    uint64_t first_seq;
    uint32_t prefix, previous_prefix; /* gs_cursor_prefix of this batch, and of its origin's preceding one */
    uint32_t event_count, change_count;
    size_t bytes;                    /* the size of this allocation */
    struct gs_journal_event *events; /* in this allocation, or NULL */
    struct gs_journal_change changes[];
};

/* A copy of a change's type and id, which stays valid when the journal changes. */
struct gs_journal_name {
    struct gs_slice type, id; /* both point into `bytes` */
    uint8_t bytes[2 * GS_ID_BYTES_MAX];
};
void gs_journal_name_copy(const struct gs_journal_change *change, struct gs_journal_name *ret_name);

/* A cache of which aggregates each log record changed. Zero-initialize it. gs_journal_close leaves it empty and
 * reusable. */
struct gs_journal {
    struct gs_journal_record **records; /* by position, modulo GS_JOURNAL_RECORDS_MAX */
    size_t bytes;
    uint32_t hand;   /* the slot at which eviction continues */
    bool has_events; /* some summaries may have `events` */
    uint64_t erased; /* no `events` are older than this gs_erased_generation */
};

void gs_journal_close(struct gs_journal *journal);

/* Evicts the summaries with `events` if the gs_erased_generation has changed, because they may name erased actors. */
void gs_journal_follow_erasures(struct gs_journal *journal, uint64_t generation);

/* Returns the summary of the changes in the log record at `position`, or NULL if it is not cached. The result is
 * borrowed until the next gs_journal_add. */
const struct gs_journal_record *gs_journal_find(const struct gs_journal *journal, uint64_t position);

/* Caches a summary of which aggregates the cursor's record changed, and hashes their names with the key of `recent`.
 * `ret_summary` is borrowed until the next call. Returns 0 or a decoding error if the record's list of versions is
 * damaged. */
int gs_journal_add(struct gs_journal *journal, const struct gs_recent *recent, const struct gs_event_cursor *cursor,
                   bool with_events, const struct gs_journal_record **ret_summary);

#endif

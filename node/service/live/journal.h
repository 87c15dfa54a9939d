/* A cache of record summaries: which aggregates each record of the log changed, in order.
 *
 * Subscriptions scan summaries rather than records, so a record is decoded once for all clients. The log stays the
 * source: a summary that is not cached is built again from its record. Bounded by GS_JOURNAL_RECORDS_MAX and
 * GS_JOURNAL_BYTES_MAX; a single larger summary is still cached. */
#ifndef GS_NODE_STREAM_JOURNAL_H
#define GS_NODE_STREAM_JOURNAL_H

#include "node/history/past.h"
#include "node/service/live/recent.h"

enum { GS_JOURNAL_RECORDS_MAX = 65536, GS_JOURNAL_BYTES_MAX = 16 * 1024 * 1024 };

/* What one event did to one aggregate. */
struct gs_journal_change {
    uint64_t hash, type_hash; /* gs_recent_hash of the aggregate, and of its type alone */
    uint64_t version;         /* of the aggregate after it */
    struct gs_slice type, id; /* in the summary */
    uint32_t event;           /* its index in the record */
    uint32_t part;            /* its index among the changes of the event */
};

struct gs_journal_record {
    uint64_t position;
    gs_origin origin;
    uint64_t first_seq;
    uint32_t event_count, change_count;
    size_t bytes; /* of this allocation */
    struct gs_journal_change changes[];
};

/* A copy of a change's names, for use after the journal was used again. */
struct gs_journal_name {
    struct gs_slice type, id; /* in `bytes` */
    uint8_t bytes[2 * GS_ID_BYTES_MAX];
};
void gs_journal_name_copy(const struct gs_journal_change *change, struct gs_journal_name *ret_name);

/* Zero-initialise; gs_journal_close, after which it is empty and can be used again. */
struct gs_journal {
    struct gs_journal_record **records; /* by position, modulo GS_JOURNAL_RECORDS_MAX */
    size_t bytes;
    uint32_t hand; /* the slot at which eviction continues */
};

void gs_journal_close(struct gs_journal *journal);

/* Borrowed until the next gs_journal_add; NULL: it is not cached. */
const struct gs_journal_record *gs_journal_find(const struct gs_journal *journal, uint64_t position);

/* Caches the summary of `record`, with the hashes of `recent`. `ret_summary` is borrowed until the next call.
 * GS_ENOMEM, or the error of a damaged version list. */
int gs_journal_add(struct gs_journal *journal, const struct gs_recent *recent, const struct gs_past_record *record,
                   const struct gs_journal_record **ret_summary);

#endif

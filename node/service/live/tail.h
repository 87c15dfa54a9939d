/* Follows the region's log, which is the source of the changes that streams send.
 *
 * A read transaction sees a fixed prefix of the log: the part that is indexed or cached. Each step begins a new one and
 * ends it soon (gs_tail_end_read), because an old transaction prevents the store from reclaiming space. One thread owns
 * a tail. */
#ifndef GS_NODE_STREAM_TAIL_H
#define GS_NODE_STREAM_TAIL_H

#include "node/history/event_cursor.h"
#include "node/runtime/gateway/cursor.h"
#include "node/runtime/gateway/gateway.h"

enum { GS_TAIL_RECORDS_MAX = 256, GS_TAIL_CHANGES_MAX = 65536 /* the limits of one gs_tail_read */ };

struct gs_tail {
    struct gs_gateway *gateway;       /* borrowed */
    const char *region;               /* borrowed */
    struct gs_history_reader *reader; /* reads the log through a cache of recent commits (cached_reader.h); owned */
    struct gs_past past; /* the context for reading history; past.reader is NULL between read transactions */
    struct gs_past_records records;
    struct gs_event_cursor cursor; /* reads through `past` and `records` */
    struct gs_command *names;      /* the command that owns past.origins */
    struct gs_cursor_log log;
    uint64_t generation; /* the gs_history_generation for which `position` is valid */
    bool begun;
    struct gs_causal_token stored; /* the events that the node had stored before this transaction */
    uint64_t position;             /* the position of the last record that was read */
    gs_hash hash;                  /* the hash of the record at `position` */
    /* the point up to which records may have been removed from the log, as of this transaction; owned */
    struct gs_base base;
    uint64_t indexed, last;       /* the last indexed record and the last record, in this transaction */
    struct gs_causal_head *heads; /* each origin's last event up to `position`, sorted; owned */
    uint32_t head_count, head_capacity;
};

/* Initializes a reader that follows the log. It borrows `gateway` and `region`. */
void gs_tail_open(struct gs_tail *tail, struct gs_gateway *gateway, const char *region);
/* Begins a read transaction. After an error such as GS_ESTORE, GS_EOVERLOADED or GS_EIO, retry shortly. GS_EWENTBACK
 * means that the log was replaced: earlier positions are invalid, and the tail has restarted at the new log's end. */
int gs_tail_begin_read(struct gs_tail *tail);
void gs_tail_end_read(struct gs_tail *tail);
/* Ends the read transaction before a long idle period. New commits are not cached until the next gs_tail_begin_read. */
void gs_tail_suspend(struct gs_tail *tail);
void gs_tail_close(struct gs_tail *tail);

/* Returns true if the index does not cover `position`: PostgreSQL can lose the newest index rows in a crash or
 * failover, and a tail begins at the end of the log. Until the index has caught up, a missing row does not mean that
 * retention has removed the event. */
static inline bool gs_tail_is_ahead_of_index(const struct gs_tail *tail) {
    return tail->position > tail->indexed;
}

/* Reads a bounded number of records, and calls `read` with `tail->cursor` in each. Returns 0 and sets `ret_more` to
 * whether more can be read now. After an error, including one of `read`, the next call reads the same record again. */
int gs_tail_read(struct gs_tail *tail, int (*read)(void *context), void *context, bool *ret_more);

/* Returns `error`, the result of moving `tail->cursor`. If that is damage, it first requests a repair of the log. */
int gs_tail_check(const struct gs_tail *tail, int error);

/* Appends to `out` a cursor that continues after the last record that was read. */
void gs_tail_write_cursor(const struct gs_tail *tail, struct gs_buffer *out);

#endif

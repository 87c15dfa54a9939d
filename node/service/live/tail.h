/* Follows the region's log: the one source of what streams send.
 *
 * A look is one unchanging cut of the log, as far as it is indexed or cached. It is taken anew for each step, and given
 * back soon (gs_tail_rest), because a store cannot tidy up behind an old cut. One thread owns a tail. */
#ifndef GS_NODE_STREAM_TAIL_H
#define GS_NODE_STREAM_TAIL_H

#include "node/history/past.h"
#include "node/runtime/gateway/cursor.h"
#include "node/runtime/gateway/gateway.h"

enum { GS_TAIL_RECORDS_MAX = 256, GS_TAIL_CHANGES_MAX = 65536 /* of one step */ };

struct gs_tail {
    struct gs_gateway *gateway;       /* borrowed */
    const char *region;               /* borrowed */
    struct gs_history_reader *reader; /* cached_reader.h; owned */
    struct gs_past past;              /* its reader is NULL between looks */
    struct gs_past_records records;
    struct gs_command *names; /* past.origins are in it */
    struct gs_cursor_log log;
    uint64_t generation; /* of the store that `position` is of */
    bool begun;
    uint64_t position;            /* of the last record that was read */
    gs_hash hash;                 /* its own */
    struct gs_base base;          /* of this look: up to its position, records may be gone; owned */
    uint64_t indexed, last;       /* of this look */
    struct gs_causal_head *heads; /* what the log holds up to `position`, sorted; owned */
    uint32_t head_count, head_capacity;
};

/* Borrows the gateway and the region. GS_ENOMEM. */
int gs_tail_open(struct gs_tail *tail, struct gs_gateway *gateway, const char *region);
/* Takes a look. GS_ESTORE, GS_EOVERLOADED, GS_EIO …: try again soon. GS_EWENTBACK: the log is another one than before,
 * and positions of before mean nothing; the tail has begun anew at its end. */
int gs_tail_look(struct gs_tail *tail);
void gs_tail_rest(struct gs_tail *tail);
/* Like gs_tail_rest, for a long time: commits are not cached until the next gs_tail_look. */
void gs_tail_suspend(struct gs_tail *tail);
void gs_tail_close(struct gs_tail *tail);

/* True if the index does not cover `position`: PostgreSQL can lose the newest index rows in a crash or failover, and a
 * tail begins at the end of the log. Until the index has caught up, a missing row does not mean that retention has
 * removed the event. */
static inline bool gs_tail_is_ahead_of_index(const struct gs_tail *tail) {
    return tail->position > tail->indexed;
}

/* Reads on, as far as one step goes, and calls `read` with each record, which is borrowed. 0, and whether there is more
 * to read now; or an error, also of `read`, after which the same record is read again. */
int gs_tail_read(struct gs_tail *tail, int (*read)(void *context, const struct gs_past_record *record), void *context,
                 bool *ret_more);

/* A record of this look: borrowed until the next one is asked for. Errors: gs_past_record_load. */
int gs_tail_record(struct gs_tail *tail, uint64_t position, struct gs_past_record **ret_record);

/* Appends the cursor of `position`. */
void gs_tail_write_cursor(const struct gs_tail *tail, struct gs_buffer *out);

/* How many events an aggregate had in the records before `position`; at most `version`, which it has now. */
int gs_tail_version_at(struct gs_tail *tail, struct gs_slice type, struct gs_slice id, uint64_t position,
                       uint64_t version, uint64_t *ret_version);

#endif

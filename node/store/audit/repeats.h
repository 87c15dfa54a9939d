/* Counts the repeated reads of the audit log in memory.
 *
 * The audit log stores its queue within a second. If thousands of subjects each read once a second, the queue adds
 * up nothing, and every read would update a row of the database. The first read of such a sum still enters the queue.
 * Its later reads are counted here, and are released to the queue in turns. Private to the audit log, whose lock must
 * be held during every call. */
#ifndef GS_NODE_STORE_AUDIT_REPEATS_H
#define GS_NODE_STORE_AUDIT_REPEATS_H

#include "node/base/table.h"
#include "node/store/audit/audit.h"

#include <sys/queue.h>

enum {
    GS_AUDIT_REPEATS_CYCLE = 64,    /* the number of turns in which every sum is released once */
    GS_AUDIT_REPEATS_TURN = 128,    /* a turn visits at least this many sums */
    GS_AUDIT_REPEATS_MAX = 1 << 17, /* further sums are not watched */
    GS_AUDIT_SUM_KEY_MAX = 3 * (GS_AUDIT_TEXT_MAX + 1) + 3 * sizeof(uint64_t)
};

struct gs_audit_repeats {
    struct gs_table sums;
    STAILQ_HEAD(, gs_audit_repeat) order; /* the same sums, in the order of their next visits; owned */
};

/* Receives `count` reads, of which `last` is the newest. The entry and the key are borrowed. */
typedef void gs_audit_release_fn(void *context, const struct gs_audit_entry *last, struct gs_slice key, uint64_t count);

/* Returns the key that all entries of one sum share, in `space`. The entry's texts must not contain NUL. */
struct gs_slice gs_audit_sum_key(const struct gs_audit_entry *entry, uint8_t space[GS_AUDIT_SUM_KEY_MAX]);

/* `repeats` must not move afterward. */
void gs_audit_repeats_open(struct gs_audit_repeats *repeats);
/* Discards the reads that were not released. */
void gs_audit_repeats_close(struct gs_audit_repeats *repeats);

/* Begins to count the reads of a sum that is not watched yet. Does nothing if there is no room. */
void gs_audit_repeats_watch(struct gs_audit_repeats *repeats, struct gs_slice key);
/* Counts the entry, and returns true, if its sum is watched. Otherwise the caller must queue the entry. */
bool gs_audit_repeats_count(struct gs_audit_repeats *repeats, const struct gs_audit_entry *entry, struct gs_slice key);
/* Visits the sums of so many turns, and releases their reads. A sum without new reads is no longer watched. */
void gs_audit_repeats_release(struct gs_audit_repeats *repeats, size_t turns, gs_audit_release_fn *release,
                              void *context);

#endif

/* Which records of a log are on a branch that was decided against, or depend on one that is: a walk over the log, in
 * order. Pure; used by whoever carries a cut out (node/runtime/recovery/cut_log.c, the simulator). */
#ifndef GS_NODE_CORE_CUT_H
#define GS_NODE_CORE_CUT_H

#include "gossip/batch.h"
#include "gossip/sealed.h"
#include "gossip/vector.h"
#include "node/core/forks/fork.h"

/* What a core asks of its store, in gs_update: take the events of `origin` after `seq` out of the log, and all that
 * depends on them. */
struct gs_cut {
    gs_origin origin;
    uint64_t seq;
    char importer[GS_REGION_NAME_MAX + 1]; /* the region that imports them; "": nobody */
    bool found; /* it was on a disk that was thought lost (closing.h): nobody else has any of it, and all of it is ours
                 */
    bool is_suspension; /* with `found`: a suspension has closed the origin (lost_writes.h) */
};

enum gs_cut_fate {
    GS_CUT_KEEPS,  /* it stays in the log */
    GS_CUT_OURS,   /* it is taken out, and this node writes it again */
    GS_CUT_OTHERS, /* it is taken out; somebody else writes it again, or nobody */
};

/* The records that one cut saves in a series of notes. A restored peer can bring removed records back, so a later cut
 * can begin with the same record. Its notes must replace only notes that have exactly the same records. */
struct gs_cut_series {
    gs_hash first;   /* of the first batch */
    uint32_t digest; /* of all batches so far */
    uint32_t notes;  /* that are complete */
    uint32_t count;  /* of the records in the next note */
};

struct gs_cut_walk {
    struct gs_cut cut;
    gs_public_key key;                   /* of this node */
    char region[GS_REGION_NAME_MAX + 1]; /* of this node */
    struct gs_vector gone;               /* first event of each origin that is taken out, in `seq` */
    struct gs_batch_head last;           /* of the last record that was taken out, which it borrows */
    struct gs_cut_series series[2];      /* of GS_CUT_OTHERS, and of GS_CUT_OURS */
    bool begun;                          /* a record was taken out: the log changes from here on */
};

void gs_cut_begin(struct gs_cut_walk *walk, const struct gs_cut *cut, const gs_public_key *key, const char *region);
/* The fate of the log's next record. 0, GS_ECORRUPT. */
int gs_cut_next(struct gs_cut_walk *walk, struct gs_slice record, enum gs_cut_fate *ret_fate);
void gs_cut_close(struct gs_cut_walk *walk);

/* A record that is taken out may hold decisions about forks, which must not be forgotten. If so, this appends to `note`
 * what must be durable before the cut. Returns 0 or what is wrong with the record. */
int gs_cut_decision(struct gs_slice record, char ret_name[81], struct gs_buffer *note, bool *ret_found);

/* The series' next note, whose form is [1, [record, …]]. */
void gs_cut_note_name(const struct gs_cut *cut, bool ours, const struct gs_cut_series *series, char ret_name[81]);
void gs_cut_note_begin(uint32_t count, struct gs_buffer *out);

/* Appends the record without erased data to `out`, or nothing if it has none. */
typedef int (*gs_cut_strip_fn)(void *context, struct gs_slice record, struct gs_buffer *out);
/* Appends a note of saved records after `strip` has been applied to its records. A malformed note counts as
 * unchanged. */
void gs_cut_note_strip(struct gs_slice note, gs_cut_strip_fn strip, void *context, struct gs_buffer *out,
                       bool *ret_changed);

#endif

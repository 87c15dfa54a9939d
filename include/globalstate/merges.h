/* The mapping between events and their copies, which another origin has written with rebased deltas (rebase.h).
 *
 * States and deltas contain the dots of the copies. Clients see the ids of the originals, and may send either. Each
 * parameter `merges` is a borrowed list of the merges that keep entry ids, and may be NULL. This header is not
 * installed. */
#ifndef GLOBALSTATE_MERGES_H
#define GLOBALSTATE_MERGES_H

#include <globalstate/dot.h>
#include <globalstate/error.h>
#include <globalstate/memory.h>

struct gs_aggregate;
struct gs_delta;
struct gs_entries_wanted;
struct gs_op;
struct gs_path;
struct gs_schema;

/* The merging origin's events from `copy_seq` on stand for `count` events of `origin`. */
struct gs_merged_run {
    gs_origin origin;
    uint64_t first_seq, count, copy_seq;
    uint64_t intact; /* how many of them precede the first write that is known to be lost */
};

/* What one origin has merged. All pointers are borrowed. */
struct gs_merged_runs {
    const struct gs_merged_run *items;
    uint32_t count;
    gs_origin origin;
    uint64_t applied_seq; /* of that origin, which may have ended before its last copy; not maintained in a list */
    bool keeps_ids;       /* the mapping also holds for entry ids, cursors and causal tokens */
    /* If the merge has dropped a write that another region repeats: all events that the merging region had then. */
    const struct gs_merged_run *needs;
    uint32_t need_count;
    const struct gs_merged_runs *next; /* in a list of merges */
};

/* Replaces an event of the merging origin with its original, if it has one. Returns its run, or NULL. */
const struct gs_merged_run *gs_merged_runs_to_original(const struct gs_merged_runs *runs, gs_origin *origin,
                                                       uint64_t *seq);
/* Returns the run that has this original, or NULL. */
const struct gs_merged_run *gs_merged_runs_find(const struct gs_merged_runs *runs, const gs_origin *origin,
                                                uint64_t seq);
/* Returns the seq that the runs give the event's copy, whether or not that is applied; or 0. */
uint64_t gs_merged_runs_find_copy(const struct gs_merged_runs *runs, const gs_origin *origin, uint64_t seq);

/* Copies a list into `arena`, with only the first merge of each origin. Returns 0 or GS_ENOMEM. */
int gs_merges_copy(const struct gs_merged_runs *merges, struct gs_arena *arena, const struct gs_merged_runs **ret_copy);
/* Replaces a dot with the id that clients see. Returns its run, or NULL if it belongs to no copy. */
const struct gs_merged_run *gs_merges_show(const struct gs_merged_runs *merges, gs_dot *dot);
/* Replaces an id with the dot of its copy and returns true, if the aggregate has applied one. */
bool gs_merges_resolve(const struct gs_merged_runs *merges, const struct gs_aggregate *aggregate, gs_dot *id);
/* Resolves the entry ids in a client's operations, whose paths have the stored names. `*ops` may be replaced with a
 * copy in `arena`. Returns 0 or GS_ENOMEM. */
int gs_merges_resolve_ops(const struct gs_merged_runs *merges, const struct gs_aggregate *aggregate,
                          struct gs_arena *arena, const struct gs_op **ops, uint32_t count);

/* These are gs_delta_write_json, gs_op_write_json and gs_aggregate_write_entries with the ids that clients see. */
void gs_merges_write_delta(const struct gs_merged_runs *merges, const struct gs_delta *delta, struct gs_buffer *out);
void gs_merges_write_op(const struct gs_merged_runs *merges, const struct gs_op *op, struct gs_buffer *out);
int gs_merges_write_entries(const struct gs_merged_runs *merges, const struct gs_aggregate *aggregate,
                            const struct gs_schema *schema, const struct gs_path *path,
                            const struct gs_entries_wanted *wanted, struct gs_buffer *out, struct gs_problem *problem);

#endif

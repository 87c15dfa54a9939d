/* Lets a start serve requests before it has loaded the aggregates that changed after their last checkpoint.
 *
 * The replay copies the deltas that such a state lacks into the aggregate's *redo list*, and leaves the state evicted.
 * The cell has the newest version at once, and every load applies the list, so no reader sees the outdated state. After
 * the start, the core loads the remaining states in the background.
 *
 * Only deltas before the checkpoint's position are postponed, because the checkpoint has everything else that follows
 * from them. A delta that may change what an evicted cell retains (struct gs_keep_marks) is applied at once. The
 * exception is the leaf in the digest, so digests, checkpoints and log truncation wait until no list is left.
 *
 * The start has compared the checkpoint's rows with their manifest. An attested root can only be compared when the last
 * list has been applied. If that comparison fails, or a state cannot be loaded, the core asks to be replaced by one
 * whose recovery postpones nothing. */
#ifndef GS_NODE_CORE_COLD_REDO_H
#define GS_NODE_CORE_COLD_REDO_H

#include "gossip/batch.h"
#include "node/base/table.h"
#include "node/core/digest/digest_tree.h"

struct gs_cell;
struct gs_core;
struct gs_core_load;
struct gs_redo_list;

enum { GS_REDO_PATIENCE_MS = 10000 /* for which loads may fail while no list is applied */ };

struct gs_redo {
    bool is_allowed, has_failed;
    struct gs_table lists;             /* the lists that are not applied yet, by the name of their aggregate */
    struct gs_redo_list *first, *last; /* owned; the same lists and some applied ones, in the order of their loads */
    uint64_t position;                 /* the log position before the oldest postponed delta */
    uint64_t retry_mono_ms;            /* the earliest time of the next background load, after one has failed */
    uint64_t give_up_mono_ms; /* when failing loads end the core; 0 if none has failed since a list was applied */
    bool verifies_root;       /* `at_checkpoint` must have the attested root once it is complete */
    struct gs_digest_tree at_checkpoint;
};

/* Allows postponing. Call it between restoring a checkpoint and replaying the log. It has no effect unless the
 * checkpoint's rows match its manifest. */
void gs_redo_allow(struct gs_core *core);
/* Adds a replayed delta to the aggregate's list if possible, and says so in `*ret_is_postponed`. Otherwise the caller
 * must load the state and apply the delta. Returns 0 or an error of the encoding. */
int gs_redo_postpone(struct gs_core *core, struct gs_cell *cell, const struct gs_event *event,
                     const struct gs_delta *delta, bool *ret_is_postponed);
/* Calls `load` for each aggregate whose list may remove its last value. Stops at the first error, and returns it. */
int gs_redo_visit_doubtful(struct gs_core *core, int (*load)(struct gs_core *core, struct gs_cell *cell));
/* Postpones the comparison of the flushed digest with the checkpoint's attestation. Some list must be pending. */
void gs_redo_verify_root_later(struct gs_core *core);

/* Sets the version and the time in `load` to those of the stored state. The cell must have a list, as below. */
void gs_redo_describe(const struct gs_core *core, const struct gs_cell *cell, struct gs_core_load *load);
/* Passes each delta of the list to `visit`, and stops at the first result other than 0. Returns that, or GS_ENOMEM. */
int gs_redo_visit(const struct gs_core *core, const struct gs_cell *cell,
                  int (*visit)(void *context, const struct gs_delta *delta), void *context);
/* Applies and removes the list of a cell whose stored state has just been attached. Returns 0 or GS_ECORRUPT. After an
 * error, the core must be reloaded, and has recorded that. */
int gs_redo_apply(struct gs_core *core, struct gs_cell *cell);
/* Records that the load of a cell with a list has failed, and pauses the background loads until `retry_mono_ms`. */
void gs_redo_note_failed_load(struct gs_core *core, const struct gs_cell *cell, uint64_t retry_mono_ms);
/* True if the core must be replaced because it cannot apply a list. */
bool gs_redo_has_failed(const struct gs_core *core);
/* Returns an aggregate with a list whose load has not been requested, or NULL. */
struct gs_cell *gs_redo_next(struct gs_core *core);

/* Returns the number of aggregates that have a list. */
uint64_t gs_redo_count(const struct gs_core *core);
/* Returns the log position from which a start would have to replay if a state changed now. */
uint64_t gs_redo_position(const struct gs_core *core);
void gs_redo_close(struct gs_core *core);

#endif

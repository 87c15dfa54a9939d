/* Carries out what a decision about a fork takes out of a log (node/core/forks/cut.h). */
#ifndef GS_NODE_SERVE_CUT_LOG_H
#define GS_NODE_SERVE_CUT_LOG_H

#include "node/core/core.h"
#include "node/history/subject_pass.h"
#include "node/store/note_place.h"
#include "node/store/store.h"

struct gs_cut_report {
    uint64_t first;                 /* position of the first record that was taken out; 0: there was none */
    uint64_t ours;                  /* records that this node will write again */
    uint64_t others;                /* … that others will, or nobody */
    bool keeps_checkpoint;          /* the next start need not rebuild all states */
    char aside[GS_STORE_ASIDE_MAX]; /* the name of the copy if gs_cut_log has set the log aside; otherwise empty */
};

/* First what is taken out is kept as notes, each batch with what travels beside it, and the note of our own life is
 * forgotten: a start after this is one of a new incarnation. Then the store does its part in one transaction. Ended
 * anywhere, it can be done again, and a start without it only finds out once more that it is to be done. The records
 * from the first that goes are held in memory. Afterwards the store is closed and opened anew. GS_EUNSUPPORTED (the log
 * does not reach back to the point), else as gs_store_methods.cut and gs_note_place_put.
 *
 * The history index and the checkpoint are rewound (node/history/rewind.h), and so are the search index and the note of
 * `pass`, which may be NULL. A checkpoint that cannot be rewound is discarded. If the log is truncated, it is then set
 * aside after a suspension (gs_set_log_aside), and otherwise the result is GS_EUNSUPPORTED.
 *
 * `revoke` must store the entries that revoke the idempotency keys of the removed events (gs_idempotency_revoke). */
int gs_cut_log(const struct gs_note_place *notes, const struct gs_cut *cut, const struct gs_core_config *config,
               const struct gs_subject_pass *pass, int (*revoke)(void *context, struct gs_slice entries), void *context,
               struct gs_cut_report *ret_report, struct gs_problem *problem);

/* Empties the store as gs_store_methods.set_aside does. The next core is a new incarnation, and accepts no writes until
 * it has caught up with a peer. GS_EUNSUPPORTED if the engine cannot do that. */
int gs_set_log_aside(const struct gs_note_place *notes, char ret_where[GS_STORE_ASIDE_MAX]);

/* Removes the batch that begins at `first`, and all batches that depend on it, so that the next core writes their
 * events again. No peer may have applied them. They were built on a damaged state, so the checkpoint is discarded. A
 * truncated log is set aside instead, and `ret_where` names the copy. If
 * `notes` is NULL, the batches are only checked and counted. GS_ENOTFOUND if no batch begins there; GS_EINVAL if the
 * log shows that another region has applied it; otherwise as gs_cut_log. */
int gs_withdraw_batches(struct gs_store *store, const struct gs_note_place *notes, const struct gs_trust *trust,
                        const struct gs_head *first, struct gs_cut_report *ret_report,
                        char ret_where[GS_STORE_ASIDE_MAX]);

#endif

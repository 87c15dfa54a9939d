/* Carries out what a decision about a fork takes out of a log (node/core/forks/cut.h). */
#ifndef GS_NODE_SERVE_CUT_LOG_H
#define GS_NODE_SERVE_CUT_LOG_H

#include "node/core/core.h"
#include "node/history/subject_pass.h"
#include "node/store/note_place.h"
#include "node/store/store.h"

struct gs_cut_report {
    uint64_t first;        /* position of the first record that was taken out; 0: there was none */
    uint64_t ours;         /* records that this node will write again */
    uint64_t others;       /* … that others will, or nobody */
    bool keeps_checkpoint; /* the next start need not rebuild all states */
    bool is_cleared;       /* the log was emptied, so the next core needs a snapshot */
};

/* First what is taken out is kept as notes, each batch with what travels beside it, and the note of our own life is
 * forgotten: a start after this is one of a new incarnation. Then the store does its part in one transaction. Ended
 * anywhere, it can be done again, and a start without it only finds out once more that it is to be done. The records
 * from the first that goes are held in memory. Afterwards the store is closed and opened anew. GS_EUNSUPPORTED (the log
 * does not reach back to the point), else as gs_store_methods.cut and gs_note_place_put.
 *
 * The history index and the checkpoint are rewound (node/history/rewind.h), and so are the search index and the note of
 * `pass`, which may be NULL. A checkpoint that cannot be rewound is discarded. If the log is truncated, it is then
 * emptied after a suspension (gs_clear_log), and otherwise the result is GS_EUNSUPPORTED. Before it is emptied, its
 * other records that follow a head of `unreplicated` (gs_left_behind_find_unreplicated) are saved as listed events.
 *
 * `revoke` must store the entries that revoke the idempotency keys of the removed events (gs_idempotency_revoke). */
int gs_cut_log(const struct gs_note_place *notes, const struct gs_cut *cut, const struct gs_vector *unreplicated,
               const struct gs_core_config *config, const struct gs_subject_pass *pass,
               int (*revoke)(void *context, struct gs_slice entries), void *context, struct gs_cut_report *ret_report,
               struct gs_problem *problem);

/* Empties the store as gs_store_methods.clear does, so each record must be in a peer's log or in a note. The next core
 * is a new incarnation, and accepts no writes until it has caught up with a peer. GS_EUNSUPPORTED if the engine cannot
 * do that. */
int gs_clear_log(const struct gs_note_place *notes);

/* Removes the batch that begins at `first`, and all batches that depend on it, so that the next core writes their
 * events again. No peer may have applied them. They were built on a damaged state, so the checkpoint is discarded. If
 * the log is truncated, the next start replaces the checkpoint with a snapshot (node/runtime/repair/evacuator.h). If
 * `notes` is NULL, the batches are only checked and counted. GS_ENOTFOUND if no batch begins there; GS_EINVAL if the
 * log shows that another region has applied it; otherwise as gs_cut_log. */
int gs_withdraw_batches(struct gs_store *store, const struct gs_note_place *notes, const struct gs_trust *trust,
                        const struct gs_head *first, struct gs_cut_report *ret_report);

#endif

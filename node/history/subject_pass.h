/* One pass over the log that removes the `data` and `metadata` of erased subjects' events, and their actor from derived
 * rows, in short steps. It has the audit log blank their entries, and reports its progress to `erased`.
 *
 * The pass reads only the records that the search index or the store's own (node/store/log_subjects.h) names for its
 * subjects, and scans the rest. It skips damaged records, and then returns to the first one and waits for its repair.
 *
 * A local note records how far each erasure has been carried out, so a later pass omits that work, also after a
 * restart. The note names the record that was the log's last one, and is ignored if the log lacks that record.
 *
 * Before it ends, the pass also scans the notes of discarded fork branches, and the logs that were set aside. */
#ifndef GS_NODE_HISTORY_SUBJECT_PASS_H
#define GS_NODE_HISTORY_SUBJECT_PASS_H

#include "node/store/store.h"

struct gs_audit;
struct gs_finder;

/* The owner zeroes it, and sets the first five members, which are borrowed. One thread may use it at a time. */
struct gs_subject_pass {
    struct gs_erased *erased;
    struct gs_finder *finder; /* NULL: the pass scans */
    struct gs_audit *audit;   /* may be NULL */
    const char *notes_directory;
    const char *database_url;         /* NULL: logs that were set aside are ignored */
    bool is_active;                   /* it has subjects, and has not ended */
    bool awaits_repair;               /* all that remains begins at a damaged record, or in a log that was set aside */
    bool awaits_audit;                /* all that remains is in the audit log */
    struct gs_pass_subject *subjects; /* owned; the first `pending` of them have work left */
    uint32_t count, capacity, pending;
    uint64_t position, end; /* of the log; `end` is 0 before the first step */
    uint64_t indexed;       /* the search index is used up to this position */
    uint64_t stored;        /* after it, the store's index is used up to this one, which a failed lookup lowers */
    uint64_t first_damaged; /* a position, or 0 */
    struct gs_aside_cursor asides;
};

/* Adds a subject with its current cutoff in `erased`, if it has one. Add all erased subjects before the first step. */
void gs_subject_pass_add(struct gs_subject_pass *pass, struct gs_slice id);

/* Runs a step of an active pass, on the store's thread. With `saves`, it also updates the note, as the last step always
 * does. A step that fails can be repeated. Errors: GS_EBUSY (an index, a reader or the audit log is in the way),
 * GS_ECORRUPT (the pass awaits a repair), and those of the store and the note. */
int gs_subject_pass_step(struct gs_subject_pass *pass, struct gs_store *store, bool saves);

/* Adapts the note to a log whose records after `after` are about to be removed or moved. If that fails, later passes
 * repeat their work. */
void gs_subject_pass_rewind(const char *notes_directory, struct gs_store *store, uint64_t after);

/* Ends the pass and frees its subjects. It can then be used again. */
void gs_subject_pass_reset(struct gs_subject_pass *pass);

#endif

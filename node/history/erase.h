/* Erasing what one actor's events carry beside their operations (privacy): their `data` and `metadata`.
 *
 * An event's data enters the signed bytes as a hash only, so the log stays whole without it: chain, signatures and
 * states are as before, and history says `dataErased`. Operations stay: they are the state. Every region erases its own
 * copy (node/runtime/jobs/subject_remover.h). */
#ifndef GS_NODE_HISTORY_ERASE_H
#define GS_NODE_HISTORY_ERASE_H

#include "node/core/forks/cut.h"
#include "node/store/store.h"

struct gs_erase_visitor {
    /* `index` is the event's place in its record. The event is borrowed, and still has its data. */
    void (*visit)(void *context, uint32_t index, const struct gs_event *event);
    void *context;
};

/* If a record has data that `erased` hides as that of an erased subject, appends the same record without it to
 * `ret_record`. `visitor`, which may be NULL, receives each event of such a subject. GS_ECORRUPT. */
int gs_erase_subjects_from_record(struct gs_slice bytes, struct gs_erased *erased,
                                  const struct gs_erase_visitor *visitor, struct gs_buffer *ret_record);

/* The same in place, for `records` that follow one another. It decodes only those that begin at or before `cutoff`, the
 * time of the latest erasure. After an error, `records` is unchanged. */
int gs_erase_subjects_from_records(struct gs_buffer *records, struct gs_erased *erased, gs_hlc cutoff);

/* Applies `strip` to the records in the notes that the core does not hold (GS_NOTE_STRIPPED_BY_REMOVER). Call it on the
 * store's thread. `problem` may be NULL. Returns 0 or an error of node/store/note_place.h. */
int gs_erase_from_notes(struct gs_store *store, gs_cut_strip_fn strip, void *context, struct gs_problem *problem);

#endif

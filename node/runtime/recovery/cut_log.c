#include "node/runtime/recovery/cut_log.h"

#include "node/base/assertion.h"
#include "node/base/clock.h"
#include "node/core/forks/saved_records.h"
#include "node/core/snapshot/left_behind.h"
#include "node/core/state/idempotency.h"
#include "node/history/locate.h"
#include "node/history/rewind.h"
#include "node/store/finder/finder.h"
#include "node/store/index/rewind.h"

#include <string.h>

/* Well below GS_NOTES_BYTES_MAX, with the largest record behind it. */
enum { NOTE_BYTES_FULL = 8 * 1024 * 1024 };

struct cutting {
    struct gs_cut_walk walk;
    const struct gs_note_place *notes;
    const struct gs_core_config *config; /* NULL if the node's key is not available */
    uint64_t after;                      /* position of the last record before the first that goes */
    bool reaches;                        /* the first that goes follows the point */
    struct gs_buffer kept;
    uint32_t kept_count;
    struct gs_buffer piles[2]; /* the records of the next note of each series */
    struct gs_cut_report *report;
    /* As in gs_cut_log, or NULL if the log must not be emptied. */
    const struct gs_vector *unreplicated;
    bool only_lists;                    /* the saved events are listed without a merge */
    bool distrusts_states;              /* the checkpoint is discarded in any case */
    const struct gs_subject_pass *pass; /* NULL, or it has the search index and the note that follow the cut */
    /* NULL if no other history continues the sequence numbers of the removed events */
    int (*revoke)(void *context, struct gs_slice entries);
    void *context;
    struct gs_buffer revocations;
};

static int write_note(struct cutting *cutting, bool ours) {
    struct gs_cut_series *series = &cutting->walk.series[ours];
    struct gs_buffer *pile = &cutting->piles[ours];
    struct gs_buffer note = {0};
    char name[81];
    if (series->count == 0) {
        return 0;
    }
    gs_cut_note_name(&cutting->walk.cut, ours, series, name);
    gs_cut_note_begin(series->count, &note);
    note.bytes[1] = cutting->only_lists ? GS_SAVED_VERSION_LISTED : GS_SAVED_VERSION; /* both take one byte */
    gs_buffer_append(&note, pile->bytes, pile->length);
    if (cutting->config != NULL) {
        gs_saved_records_endorse(&note, cutting->config->trust, &cutting->config->keys);
    }
    int error = gs_note_place_put(cutting->notes, name, gs_slice_make(note.bytes, note.length));
    gs_buffer_close(&note);
    pile->length = 0;
    series->count = 0;
    series->notes++;
    return error;
}

static int put_away(struct cutting *cutting, bool ours, struct gs_slice bytes) {
    struct gs_buffer *pile = &cutting->piles[ours];
    gs_buffer_append(pile, bytes.bytes, bytes.length);
    *(ours ? &cutting->report->ours : &cutting->report->others) += 1;
    return pile->length >= NOTE_BYTES_FULL ? write_note(cutting, ours) : 0;
}

static bool follows_point(const struct gs_cut_walk *walk) {
    return gs_origin_equal(&walk->last.origin, &walk->cut.origin) && walk->last.first_seq == walk->cut.seq + 1;
}

static int keep_decision(const struct cutting *cutting, struct gs_slice record) {
    struct gs_buffer note = {0};
    char name[81];
    bool found = false;
    int error = gs_cut_decision(record, name, &note, &found);
    if (error == 0 && found) {
        error = gs_note_place_put(cutting->notes, name, gs_slice_make(note.bytes, note.length));
    }
    gs_buffer_close(&note);
    return error;
}

static int on_record(void *context, uint64_t position, struct gs_slice record) {
    struct cutting *cutting = context;
    enum gs_cut_fate fate = GS_CUT_KEEPS;
    int error = gs_cut_next(&cutting->walk, record, &fate);
    if (error != 0 || !cutting->walk.begun) {
        return error;
    }
    if (cutting->report->first == 0) {
        cutting->report->first = position;
        cutting->after = position - 1;
        cutting->reaches = follows_point(&cutting->walk);
    }
    if (!cutting->reaches) {
        return GS_EUNSUPPORTED;
    }
    if (fate != GS_CUT_KEEPS) {
        error = keep_decision(cutting, record);
        if (error == 0 && cutting->revoke != NULL) {
            error = gs_idempotency_revoke(record, gs_wall_ms(), &cutting->revocations);
        }
        return error != 0 ? error : put_away(cutting, fate == GS_CUT_OURS, record);
    }
    gs_buffer_append(&cutting->kept, record.bytes, record.length);
    cutting->kept_count++;
    return 0;
}

int gs_clear_log(const struct gs_note_place *notes) {
    struct gs_store *store = notes->store;
    int error = store->methods->clear == NULL ? GS_EUNSUPPORTED : 0;
    error = error != 0 ? error : gs_note_place_put(notes, "self", (struct gs_slice){0});
    error = error != 0 ? error : gs_note_place_put(notes, GS_NOTE_STALE, gs_slice_make("\1", 1));
    return error != 0 ? error : store->methods->clear(store);
}

static void close_cutting(struct cutting *cutting) {
    gs_cut_close(&cutting->walk);
    gs_buffer_close(&cutting->kept);
    gs_buffer_close(&cutting->revocations);
    gs_buffer_close(&cutting->piles[0]);
    gs_buffer_close(&cutting->piles[1]);
}

/* On success, the caller ends with end_reading. */
static int begin_reading(struct gs_store *store, struct gs_history_reader **ret_reader) {
    int error = store->methods->open_history(store, ret_reader);
    if (error == 0 && (error = (*ret_reader)->methods->begin(*ret_reader)) != 0) {
        (*ret_reader)->methods->close(*ret_reader);
    }
    return error;
}

static void end_reading(struct gs_history_reader *reader) {
    reader->methods->end(reader);
    reader->methods->close(reader);
}

/* Visits the records from the first one that the cut removes, if there is one. */
static int replay_from(struct gs_store *store, const struct gs_cut *cut, gs_store_record_fn visit, void *context) {
    struct gs_history_reader *reader = NULL;
    struct gs_located first = {0};
    int error = begin_reading(store, &reader);
    if (error != 0) {
        return error;
    }
    error = gs_locate_event(reader, &cut->origin, cut->seq + 1, &first);
    end_reading(reader);
    return error == 0              ? store->methods->replay_after(store, first.position - 1, visit, context)
           : error == GS_ENOTFOUND ? 0
                                   : error;
}

static int visit_kept(void *context, const struct gs_kept_visitor *visitor) {
    struct gs_store *store = context;
    return store->methods->visit_kept(store, visitor, &(struct gs_problem){0});
}

/* GS_EUNSUPPORTED if the checkpoint cannot follow the cut. */
static int plan_checkpoint(const struct cutting *cutting, struct gs_store *store, struct gs_keep **ret_checkpoint) {
    struct gs_history_reader *reader = NULL;
    int error = cutting->distrusts_states ? GS_EUNSUPPORTED : begin_reading(store, &reader);
    if (error == 0) {
        error = gs_rewind_plan_checkpoint(reader, visit_kept, store, cutting->after, ret_checkpoint);
        end_reading(reader);
    }
    return error;
}

/* Both remain valid if the log is not cut after all. */
static void rewind_local_files(const struct cutting *cutting, struct gs_store *store) {
    const struct gs_subject_pass *pass = cutting->pass;
    struct gs_history_reader *reader = NULL;
    if (pass != NULL && pass->finder != NULL && begin_reading(store, &reader) == 0) {
        gs_finder_rewind(pass->finder, reader, cutting->after);
        end_reading(reader);
    }
    if (pass != NULL && pass->notes_directory != NULL) {
        gs_subject_pass_rewind(pass->notes_directory, store, cutting->after);
    }
}

static int save_removed(struct cutting *cutting) {
    int error = write_note(cutting, false);
    error = error != 0 ? error : write_note(cutting, true);
    if (error == 0 && cutting->revocations.length > 0) {
        error =
            cutting->revoke(cutting->context, gs_slice_make(cutting->revocations.bytes, cutting->revocations.length));
    }
    return error;
}

struct remainder {
    struct cutting cutting;
    const struct gs_vector *gone; /* of the cut, which has saved these records */
};

static int on_remaining_record(void *context, uint64_t position, struct gs_slice bytes) {
    struct remainder *remainder = context;
    const gs_origin *origin = &remainder->cutting.walk.cut.origin;
    const uint64_t gone = gs_vector_seq(remainder->gone, origin);
    struct gs_batch_head head;
    int error = gs_record_parse_head(bytes, NULL, &head);
    const bool remains = error == 0 && gs_origin_equal(&head.origin, origin) && (gone == 0 || head.first_seq < gone);
    return remains ? on_record(&remainder->cutting, position, bytes) : error;
}

/* The cut does not remove all that only this log has: another region may have lost its disk, for example. */
static int save_remainder_and_clear(const struct cutting *cutting, struct gs_store *store) {
    int error = 0;
    for (uint32_t i = 0; error == 0 && i < cutting->unreplicated->count; i++) {
        const struct gs_head *last = &cutting->unreplicated->heads[i];
        const struct gs_cut cut = {.origin = last->origin, .seq = last->seq, .found = true, .is_suspension = true};
        struct remainder remainder = {.cutting = {.walk = {.cut = cut},
                                                  .notes = cutting->notes,
                                                  .config = cutting->config,
                                                  .report = &(struct gs_cut_report){0},
                                                  .only_lists = true},
                                      .gone = &cutting->walk.gone};
        error = replay_from(store, &cut, on_remaining_record, &remainder);
        error = error != 0 ? error : save_removed(&remainder.cutting);
        close_cutting(&remainder.cutting);
    }
    return error != 0 ? error : gs_clear_log(cutting->notes);
}

/* `has_index`: the history index can follow the cut. */
static int remove_tail(struct cutting *cutting, struct gs_store *store, const struct gs_rewind *rewind,
                       bool has_index) {
    GS_ASSERT(cutting->reaches && (has_index || !cutting->report->keeps_checkpoint));
    const bool needs_snapshot = store->log_base.position > 0 && !cutting->report->keeps_checkpoint;
    cutting->report->is_cleared = needs_snapshot && cutting->unreplicated != NULL;
    if (needs_snapshot && !cutting->report->is_cleared && !(cutting->distrusts_states && has_index)) {
        return GS_EUNSUPPORTED;
    }
    int error = save_removed(cutting);
    if (error != 0 || cutting->report->is_cleared) {
        return error != 0 ? error : save_remainder_and_clear(cutting, store);
    }
    rewind_local_files(cutting, store);
    error = gs_note_place_put(cutting->notes, "self", (struct gs_slice){0});
    if (error != 0 || !has_index) {
        return error != 0 ? error : store->methods->cut(store, rewind->after, rewind->kept, rewind->count);
    }
    error = cutting->report->keeps_checkpoint ? 0 : store->methods->forget_kept(store);
    return error != 0 ? error : store->methods->rewind(store, rewind);
}

static int carry_out(struct cutting *cutting, struct gs_store *store) {
    int error = replay_from(store, &cutting->walk.cut, on_record, cutting);
    if (error != 0 || cutting->report->first == 0) {
        return error;
    }
    struct gs_rewind rewind = {.after = cutting->after,
                               .kept = gs_slice_make(cutting->kept.bytes, cutting->kept.length),
                               .count = cutting->kept_count};
    struct gs_keep *checkpoint = NULL;
    error = cutting->after >= store->log_base.position ? gs_rewind_list_aggregates(store, &rewind) : GS_EUNSUPPORTED;
    const bool has_index = error == 0;
    error = error != 0 ? error : plan_checkpoint(cutting, store, &checkpoint);
    rewind.checkpoint = checkpoint;
    cutting->report->keeps_checkpoint = error == 0;
    if (error == 0 || error == GS_EUNSUPPORTED || error == GS_ECORRUPT) {
        error = remove_tail(cutting, store, &rewind, has_index);
    }
    gs_keep_free(checkpoint);
    gs_arena_close(&rewind.arena);
    return error;
}

int gs_cut_log(const struct gs_note_place *notes, const struct gs_cut *cut, const struct gs_vector *unreplicated,
               const struct gs_core_config *config, const struct gs_subject_pass *pass,
               int (*revoke)(void *context, struct gs_slice entries), void *context, struct gs_cut_report *ret_report,
               struct gs_problem *problem) {
    const struct gs_trust_entry *self = gs_trust_find_key(config->trust, &config->keys.public_key);
    struct cutting cutting = {
        .notes = notes, .config = config, .report = ret_report, .pass = pass, .revoke = revoke, .context = context};
    *ret_report = (struct gs_cut_report){0};
    if (self == NULL) {
        return gs_problem_set(problem, GS_EUNTRUSTED, NULL, "%s", gs_error_message(GS_EUNTRUSTED));
    }
    cutting.unreplicated = cut->is_suspension ? unreplicated : NULL;
    gs_cut_begin(&cutting.walk, cut, &config->keys.public_key, self->region);
    int error = carry_out(&cutting, notes->store);
    close_cutting(&cutting);
    if (error == GS_EUNSUPPORTED) {
        return gs_problem_set(problem, error, NULL,
                              "the log begins after the point where the forked histories diverge; restart this region "
                              "with an empty store");
    }
    return error == 0
               ? 0
               : gs_problem_set(problem, error, NULL, "the log cannot be truncated: %s", gs_error_message(error));
}

struct withdrawal {
    struct gs_cut_walk walk;
    const struct gs_trust *trust;
    const char *region; /* of the first batch */
    struct gs_cut_report *report;
};

static int check_withdrawn(void *context, uint64_t position, struct gs_slice bytes) {
    struct withdrawal *withdrawal = context;
    const struct gs_cut *cut = &withdrawal->walk.cut;
    enum gs_cut_fate fate = GS_CUT_KEEPS;
    const struct gs_batch_head *head = &withdrawal->walk.last;
    const int error = gs_cut_next(&withdrawal->walk, bytes, &fate);
    if (error != 0 || fate == GS_CUT_KEEPS) {
        return error;
    }
    const struct gs_trust_entry *author = gs_trust_find_origin(withdrawal->trust, &head->origin, &head->incarnation);
    if (author == NULL) {
        return GS_EUNTRUSTED;
    }
    withdrawal->report->ours++;
    if (withdrawal->region != NULL) {
        return strcmp(author->region, withdrawal->region) == 0 ? 0 : GS_EINVAL;
    }
    withdrawal->region = author->region;
    withdrawal->report->first = position;
    return head->first_seq == cut->seq + 1 ? 0 : GS_ENOTFOUND;
}

int gs_withdraw_batches(struct gs_store *store, const struct gs_note_place *notes, const struct gs_trust *trust,
                        const struct gs_head *first, struct gs_cut_report *ret_report) {
    const struct gs_cut cut = {.origin = first->origin, .seq = first->seq - 1, .found = true};
    struct withdrawal withdrawal = {.walk = {.cut = cut}, .trust = trust, .report = ret_report};
    *ret_report = (struct gs_cut_report){0};
    int error = replay_from(store, &cut, check_withdrawn, &withdrawal);
    gs_cut_close(&withdrawal.walk);
    error = error == 0 && ret_report->first <= store->log_base.position ? GS_ENOTFOUND : error;
    if (error != 0 || notes == NULL) {
        return error;
    }
    struct cutting cutting = {.walk = {.cut = cut}, .notes = notes, .report = ret_report, .distrusts_states = true};
    *ret_report = (struct gs_cut_report){0};
    error = carry_out(&cutting, store);
    close_cutting(&cutting);
    return error;
}

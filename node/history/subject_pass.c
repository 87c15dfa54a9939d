#include "node/history/subject_pass.h"

#include "node/history/erase.h"
#include "node/store/audit/erasure.h"
#include "node/store/engine.h"
#include "node/store/event_actors.h"
#include "node/store/finder/finder.h"
#include "node/store/finder/subject_key.h"
#include "node/store/log/rewrite.h"
#include "node/store/log_subjects.h"
#include "node/store/note_place.h"
#include "node/store/notes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    STEP_RECORDS = 32,          /* commits wait for a step */
    STEP_ROW_BYTES = 16 * 1024, /* of a list of event rows */
    STEP_LOOKUPS = 64,
    STORE_LOOKUP_COST = 8,     /* in lookups of the search index */
    STORE_SUBJECTS_MAX = 1024, /* for more, a scan costs less than their lookups in the store */
    NOTE_ENTRY_BYTES_MAX = 18,
    STEP_IS_FULL = 1
};

#define COMPLETE UINT64_MAX

struct gs_pass_subject {
    struct gs_actor_id id;
    gs_hlc cutoff;
    uint64_t mark;    /* identifies the erasure in the note, which contains no ids */
    uint64_t removed; /* earlier passes have worked up to this position; COMPLETE if one has ended */
    uint64_t next;    /* the result of the last lookup, or 0 */
    bool is_old;      /* a release before 0.9 has completed it, and has left the name and address */
};

void gs_subject_pass_add(struct gs_subject_pass *pass, struct gs_slice id) {
    struct gs_pass_subject subject = {0};
    if (id.length == sizeof subject.id.text) {
        memcpy(subject.id.text, id.bytes, id.length);
        subject.cutoff = gs_erased_cutoff(pass->erased, subject.id);
    }
    if (subject.cutoff == 0) {
        return;
    }
    gs_array_grow(NULL, &pass->subjects, pass->count, &pass->capacity, 16, sizeof subject);
    const struct gs_subject_key key = gs_subject_key(&subject.id);
    memcpy(&subject.mark, key.bytes, sizeof subject.mark);
    subject.mark ^= subject.cutoff ^ (uint64_t)id.bytes[0] << 56; /* a player and a server can have the same key */
    pass->subjects[pass->count++] = subject;
    pass->is_active = true;
}

void gs_subject_pass_reset(struct gs_subject_pass *pass) {
    free(pass->subjects);
    *pass = (struct gs_subject_pass){.erased = pass->erased,
                                     .finder = pass->finder,
                                     .audit = pass->audit,
                                     .notes_directory = pass->notes_directory,
                                     .database_url = pass->database_url};
}

struct wanted_hash {
    uint64_t position;
    gs_hash *hash;
};

static int take_hash(void *context, const struct gs_stored_row *row) {
    const struct wanted_hash *wanted = context;
    struct gs_batch_head head;
    if (row->position == wanted->position && row->intact && gs_record_parse_head(row->record, NULL, &head) == 0) {
        *wanted->hash = head.hash;
    }
    return 0;
}

/* Reads the batch hash of a record. It is zero if the record is missing or damaged. */
static int read_hash(struct gs_store *store, uint64_t position, gs_hash *ret_hash) {
    struct wanted_hash wanted = {.position = position, .hash = ret_hash};
    uint64_t last = 0;
    *ret_hash = (gs_hash){0};
    return position > 0 ? store->methods->inspect(store, position - 1, 1, take_hash, &wanted, &last) : 0;
}

static int has_record(struct gs_store *store, uint64_t position, struct gs_slice hash, bool *ret_has) {
    static const gs_hash none;
    gs_hash found;
    const int error = read_hash(store, position, &found);
    *ret_has = memcmp(&found, &none, sizeof none) != 0 &&
               gs_slice_compare(hash, gs_slice_make(found.bytes, sizeof found.bytes)) == 0;
    return error;
}

/* --- The note: a record's position and hash, and then each erasure's mark and the position that it has reached --- */

/* The marks of releases before 0.9 have no offset. Those of another engine match no erasure. */
static uint64_t mark_offset(const struct gs_store *store) {
    return (uint8_t)store->methods->name[0];
}

static int write_note(const struct gs_subject_pass *pass, struct gs_store *store, uint64_t reached) {
    struct gs_buffer note = {0};
    const uint64_t last = store->stored;
    gs_hash hash;
    int error = read_hash(store, last, &hash);
    gs_write_uint(&note, last);
    gs_write_bin(&note, hash.bytes, sizeof hash.bytes);
    /* The work for an erasure that does not fit is repeated. */
    for (uint32_t i = 0; i < pass->count && note.length <= GS_NOTES_BYTES_MAX - NOTE_ENTRY_BYTES_MAX; i++) {
        gs_write_uint(&note, pass->subjects[i].mark + (pass->subjects[i].is_old ? 0 : mark_offset(store)));
        gs_write_uint(&note, pass->subjects[i].removed > reached ? pass->subjects[i].removed : reached);
    }
    error = error != 0 ? error
                       : gs_notes_put(pass->notes_directory, GS_NOTE_SUBJECTS, gs_slice_make(note.bytes, note.length));
    gs_buffer_close(&note);
    return error;
}

static int compare_marks(const void *left, const void *right) {
    const uint64_t a = ((const struct gs_pass_subject *)left)->mark;
    const uint64_t b = ((const struct gs_pass_subject *)right)->mark;
    return (a > b) - (a < b);
}

static int apply_note(struct gs_subject_pass *pass, struct gs_store *store, struct gs_slice note) {
    struct gs_reader reader;
    bool is_valid = false;
    gs_reader_init(&reader, note.bytes, note.length);
    reader.nodes_left = UINT32_MAX;
    const uint64_t last = gs_read_uint(&reader);
    const struct gs_slice hash = gs_read_bin(&reader, sizeof(gs_hash));
    const int error = reader.error == 0 && last <= INT64_MAX ? has_record(store, last, hash, &is_valid) : 0;
    qsort(pass->subjects, pass->count, sizeof *pass->subjects, compare_marks);
    while (is_valid && reader.error == 0 && reader.at != reader.end) {
        const uint64_t mark = gs_read_uint(&reader);
        const uint64_t removed = gs_read_uint(&reader);
        for (int is_old = 0; reader.error == 0 && is_old <= (removed == COMPLETE); is_old++) {
            const struct gs_pass_subject wanted = {.mark = is_old ? mark : mark - mark_offset(store)};
            struct gs_pass_subject *subject =
                bsearch(&wanted, pass->subjects, pass->count, sizeof wanted, compare_marks);
            if (subject != NULL) {
                subject->removed = removed;
                subject->is_old = is_old;
            }
        }
    }
    return error;
}

/* This code exists only for old data: it reads the note of release 0.5, and runs when a pass finds that note. The
 * note is the sum of the cutoffs that the last pass has completed. */
static int convert_note(struct gs_subject_pass *pass, struct gs_store *store, struct gs_slice note) {
    uint64_t sum = 0;
    for (uint32_t i = 0; i < pass->count; i++) {
        sum += pass->subjects[i].cutoff;
    }
    if (memcmp(note.bytes, &sum, sizeof sum) != 0) {
        return 0;
    }
    for (uint32_t i = 0; i < pass->count; i++) {
        pass->subjects[i].removed = COMPLETE;
        pass->subjects[i].is_old = true;
    }
    return write_note(pass, store, COMPLETE);
}

static int read_note(struct gs_subject_pass *pass, struct gs_store *store) {
    struct gs_buffer note = {0};
    int error = 0;
    if (gs_notes_read(pass->notes_directory, GS_NOTE_SUBJECTS, &note) == 0) { /* without it, the work is repeated */
        const struct gs_slice bytes = gs_slice_make(note.bytes, note.length);
        error = note.length == sizeof(uint64_t) ? convert_note(pass, store, bytes) : apply_note(pass, store, bytes);
    }
    gs_buffer_close(&note);
    return error;
}

void gs_subject_pass_rewind(const char *notes_directory, struct gs_store *store, uint64_t after) {
    struct gs_buffer old = {0};
    struct gs_buffer note = {0};
    struct gs_reader reader;
    gs_hash hash = {0};
    bool is_valid = false;
    int error = store->methods->inspect != NULL ? gs_notes_read(notes_directory, GS_NOTE_SUBJECTS, &old) : GS_ENOTFOUND;
    gs_reader_init(&reader, old.bytes, old.length);
    reader.nodes_left = UINT32_MAX;
    const uint64_t last = gs_read_uint(&reader);
    const struct gs_slice last_hash = gs_read_bin(&reader, sizeof hash);
    if (error == 0 && reader.error == 0 && last > after && last <= INT64_MAX) {
        error = has_record(store, last, last_hash, &is_valid);
        error = error != 0 ? error : read_hash(store, after, &hash);
    }
    gs_write_uint(&note, after);
    gs_write_bin(&note, hash.bytes, sizeof hash.bytes);
    while (is_valid && reader.error == 0 && reader.at != reader.end) {
        gs_write_uint(&note, gs_read_uint(&reader));
        const uint64_t removed = gs_read_uint(&reader);
        gs_write_uint(&note, removed == COMPLETE || removed < after ? removed : after);
    }
    if (error == 0 && is_valid && reader.error == 0) {
        (void)gs_notes_put(notes_directory, GS_NOTE_SUBJECTS,
                           gs_slice_make(note.bytes, note.length)); /* see the header */
    }
    gs_buffer_close(&old);
    gs_buffer_close(&note);
}

/* --- Steps --- */

/* The log may have been truncated or replaced since the search index last compared itself with it. */
static int check_index(struct gs_subject_pass *pass, struct gs_store *store) {
    uint64_t last = 0;
    gs_hash hash = {0};
    bool is_valid = false;
    int error = pass->finder != NULL ? gs_finder_last(pass->finder, &last, &hash) : 0;
    error = error != 0 ? error : has_record(store, last, gs_slice_make(hash.bytes, sizeof hash.bytes), &is_valid);
    pass->indexed = is_valid ? last : 0;
    return error;
}

/* Reports the subjects that are complete, and leaves only the others pending. */
static void settle(struct gs_subject_pass *pass, uint32_t count) {
    pass->pending = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct gs_pass_subject subject = pass->subjects[i];
        if (subject.removed != COMPLETE) {
            pass->subjects[i] = pass->subjects[pass->pending];
            pass->subjects[pass->pending++] = subject;
        } else {
            gs_erased_report_removal(pass->erased, subject.id,
                                     (struct gs_subject_removal){.completed = subject.cutoff,
                                                                 .old = subject.is_old ? subject.cutoff : 0,
                                                                 .position = pass->end,
                                                                 .end = pass->end});
        }
    }
}

/* It precedes the choice of the pass's end, so that the rows of later records never have these actors. */
static int announce(struct gs_subject_pass *pass, struct gs_store *store) {
    struct gs_subject_cutoff *subjects = calloc(pass->pending + 1, sizeof *subjects);
    for (uint32_t i = 0; i < pass->pending; i++) {
        subjects[i] = (struct gs_subject_cutoff){pass->subjects[i].id, pass->subjects[i].cutoff};
    }
    const int error = gs_store_hide_actors(store, subjects, pass->pending);
    if (error == 0 && pass->audit != NULL) {
        gs_audit_erase(pass->audit, subjects, pass->pending);
    }
    free(subjects);
    return error;
}

static int begin(struct gs_subject_pass *pass, struct gs_store *store) {
    int error = store->stored == 0 ? GS_EBUSY : read_note(pass, store);
    settle(pass, pass->count);
    error = error == 0 && pass->pending > 0 ? check_index(pass, store) : error;
    error = error == 0 && pass->pending > 0 ? announce(pass, store) : error;
    pass->stored = pass->pending <= STORE_SUBJECTS_MAX ? store->stored : 0;
    pass->end = error == 0 ? store->stored : 0;
    return error;
}

struct step {
    struct gs_subject_pass *pass;
    uint64_t position; /* the records up to here need no other change than `rewrites` */
    uint64_t full_at;  /* 0, or the position of the last rewrite that fits */
    uint32_t records, lookups, rewrite_count;
    struct gs_buffer record, rewrites;
    struct gs_store *store;
    uint64_t reading;       /* the position of the record that is being read */
    struct gs_buffer rows;  /* whose actor is erased (node/store/event_actors.h) */
    struct gs_buffer found; /* an array of struct found */
};

/* The events of one subject in one record. */
struct found {
    struct gs_actor_id id;
    struct gs_subject_removal counts;
};

/* Finds the next record that may have an event of a pending subject. Returns 0, STEP_IS_FULL or GS_EBUSY. */
static int find_next(struct step *step, struct gs_store *store, uint64_t *ret_next) {
    struct gs_subject_pass *pass = step->pass;
    *ret_next = UINT64_MAX;
    for (uint32_t i = 0; i < pass->pending; i++) {
        struct gs_pass_subject *subject = &pass->subjects[i];
        const uint64_t from = (subject->removed > step->position ? subject->removed : step->position) + 1;
        if (subject->next < from && from <= pass->indexed) {
            const int error = step->lookups++ >= STEP_LOOKUPS
                                  ? STEP_IS_FULL
                                  : gs_finder_next_of_subject(pass->finder, &subject->id, from, false, &subject->next);
            if (error == STEP_IS_FULL || error == GS_EBUSY) {
                return error;
            }
            pass->indexed = error == 0 ? pass->indexed : 0;
        }
        if (subject->next < from && from <= pass->stored) {
            if (step->lookups >= STEP_LOOKUPS) {
                return STEP_IS_FULL;
            }
            step->lookups += STORE_LOOKUP_COST;
            subject->next = gs_store_next_of_subject(store, &subject->id, from);
            pass->stored = subject->next > 0 ? pass->stored : from - 1;
        }
        const uint64_t next = subject->next > from ? subject->next : from;
        *ret_next = next < *ret_next ? next : *ret_next;
    }
    return 0;
}

static void count_event(struct step *step, struct gs_actor_id id, const struct gs_event *event) {
    struct found *all = (void *)step->found.bytes;
    size_t i = step->found.length / sizeof *all;
    while (i > 0 && all[i - 1].counts.position == step->reading && memcmp(&all[i - 1].id, &id, sizeof id) != 0) {
        i--;
    }
    if (i == 0 || all[i - 1].counts.position != step->reading) {
        gs_buffer_append(&step->found, &(struct found){id, {.position = step->reading, .end = step->pass->end}},
                         sizeof *all);
        all = (void *)step->found.bytes;
        i = step->found.length / sizeof *all;
    }
    all[i - 1].counts.events++;
    all[i - 1].counts.erased += event->detached.length > 0;
    all[i - 1].counts.records |= event->detached.length > 0;
}

static void on_event(void *context, uint32_t index, const struct gs_event *event) {
    struct step *step = context;
    struct gs_actor_id id;
    if (gs_erased_hides_actor(step->pass->erased, event->actor, event->clock)) {
        gs_store_list_event_rows(step->store, step->reading, index, event, &step->rows);
        count_event(step, gs_actor_id(event->actor), event);
    } else if (gs_actor_find_player(event->detached, &id)) {
        count_event(step, id, event);
    }
}

static int on_row(void *context, const struct gs_stored_row *row) {
    struct step *step = context;
    struct gs_subject_pass *pass = step->pass;
    step->record.length = 0;
    step->records++;
    if (!row->intact && !pass->awaits_repair) {
        pass->first_damaged = pass->first_damaged > 0 ? pass->first_damaged : row->position;
        return 0;
    }
    const struct gs_erase_visitor visitor = {on_event, step};
    step->reading = row->position;
    const int error =
        row->intact ? gs_erase_subjects_from_record(row->record, pass->erased, &visitor, &step->record) : GS_ECORRUPT;
    step->full_at = step->rows.length >= STEP_ROW_BYTES ? row->position : 0;
    if (error == 0 && step->record.length > 0) {
        gs_store_rewrite_add(&step->rewrites, row->position, gs_slice_make(step->record.bytes, step->record.length));
        step->full_at = ++step->rewrite_count == GS_REWRITES_AT_ONCE ? row->position : step->full_at;
    }
    return error != 0 ? error : step->full_at > 0 ? STEP_IS_FULL : 0;
}

/* Collects the step's rewrites. `*ret_is_busy` tells that the search index has ended the step early. */
static int read_records(struct step *step, struct gs_store *store, bool *ret_is_busy) {
    const struct gs_subject_pass *pass = step->pass;
    int error = 0;
    while (error == 0 && step->position < pass->end && step->records < STEP_RECORDS) {
        uint64_t next = 0;
        const int stop = find_next(step, store, &next);
        if (stop != 0) {
            *ret_is_busy = stop == GS_EBUSY;
            break;
        }
        uint64_t last = 0;
        if (next <= pass->end) {
            const uint32_t count = next <= pass->indexed || next <= pass->stored ? 1 : STEP_RECORDS - step->records;
            error = store->methods->inspect(store, next - 1, count, on_row, step, &last);
        }
        step->position = step->full_at > 0 ? step->full_at : last >= next ? last : pass->end;
    }
    return error == STEP_IS_FULL ? 0 : error;
}

/* The results of the lookups are valid only for later positions. */
static void go_back(struct gs_subject_pass *pass, uint64_t position) {
    pass->position = position;
    for (uint32_t i = 0; i < pass->pending; i++) {
        pass->subjects[i].next = 0;
    }
}

/* The events do not count if an earlier pass has found them, or if the pass for a newer erasure is going to. */
static void report_found(const struct gs_subject_pass *pass, const struct found *found) {
    for (const struct gs_pass_subject *each = pass->subjects; each < pass->subjects + pass->pending; each++) {
        if (memcmp(&each->id, &found->id, sizeof each->id) == 0 && found->counts.position > each->removed &&
            each->cutoff == gs_erased_cutoff(pass->erased, each->id)) {
            gs_erased_report_removal(pass->erased, each->id, found->counts);
        }
    }
}

static int advance(struct gs_subject_pass *pass, struct gs_store *store, bool *ret_is_busy) {
    struct step step = {.pass = pass, .position = pass->position, .store = store};
    int error = read_records(&step, store, ret_is_busy);
    const struct gs_slice rewrites = gs_slice_make(step.rewrites.bytes, step.rewrites.length);
    error = error != 0 ? error : gs_store_blank_actors(store, &step.rows);
    error = error == 0 && rewrites.length > 0 ? gs_store_rewrite_all(store, rewrites) : error;
    if (error == 0) {
        pass->position = step.position;
        const struct found *found = (const void *)step.found.bytes;
        for (size_t i = 0; i < step.found.length / sizeof *found; i++) {
            report_found(pass, &found[i]);
        }
    } else {
        go_back(pass, pass->position);
    }
    gs_buffer_close(&step.rows);
    gs_buffer_close(&step.found);
    gs_buffer_close(&step.record);
    gs_buffer_close(&step.rewrites);
    return error;
}

static int strip_record(void *erased, struct gs_slice record, struct gs_buffer *out) {
    return gs_erase_subjects_from_record(record, erased, NULL, out);
}

/* Does one step. A copy that cannot be changed must not delay later erasures, so the pass then awaits a repair. */
static int strip_asides(struct gs_subject_pass *pass, struct gs_store *store, bool *ret_is_done) {
    const char *url = pass->database_url;
    const struct gs_store_engine *engine = url != NULL ? gs_store_engine_of(url, NULL) : NULL;
    const struct gs_aside_removal removal = {.strip = strip_record, .context = pass->erased};
    struct gs_problem problem = {0};
    const int error = engine != NULL && engine->strip_asides != NULL
                          ? engine->strip_asides(gs_store_location(engine, url), &removal, &pass->asides, &problem)
                          : GS_ENOTFOUND;
    *ret_is_done = error == GS_ENOTFOUND;
    if (error != 0 && !*ret_is_done) {
        pass->awaits_repair = true;
        (void)snprintf(store->trouble, sizeof store->trouble, "%s", problem.detail);
    }
    return *ret_is_done ? 0 : error;
}

/* Completes the subjects that the audit log has finished. An erasure's completion is reported only once it is saved. */
static int follow_audit(struct gs_subject_pass *pass, struct gs_store *store) {
    bool saves = !pass->awaits_audit;
    for (struct gs_pass_subject *each = pass->subjects; each < pass->subjects + pass->pending; each++) {
        struct gs_subject_removal removal;
        (void)gs_erased_subject_status(pass->erased, each->id, &removal);
        const bool is_done = pass->audit == NULL || removal.audited >= each->cutoff;
        each->removed = is_done ? COMPLETE : pass->end;
        saves = saves || is_done;
    }
    pass->awaits_audit = true;
    int error = saves && store->methods->inspect != NULL ? write_note(pass, store, 0) : 0;
    if (error != 0) {
        return error;
    }
    settle(pass, pass->pending);
    pass->is_active = pass->pending > 0;
    error = pass->is_active ? gs_audit_erasure_error(pass->audit) : 0;
    if (error != 0) {
        (void)snprintf(store->trouble, sizeof store->trouble, "the audit log cannot be changed");
    }
    return error == 0 && pass->is_active ? GS_EBUSY : error;
}

int gs_subject_pass_step(struct gs_subject_pass *pass, struct gs_store *store, bool saves) {
    bool is_busy = false;
    if (store->methods->inspect == NULL && !pass->awaits_audit) { /* only the audit log is on disk */
        settle(pass, pass->count);
        pass->awaits_audit = announce(pass, store) == 0;
    }
    if (pass->awaits_audit) {
        return follow_audit(pass, store);
    }
    int error = pass->end == 0 ? begin(pass, store) : 0;
    if (error != 0 || pass->pending == 0) {
        pass->is_active = error != 0;
        return error;
    }
    error = advance(pass, store, &is_busy);
    bool is_last = pass->position >= pass->end;
    const bool has_skipped = pass->first_damaged > 0 && !pass->awaits_repair;
    error = error == 0 && is_last ? gs_erase_from_notes(store, strip_record, pass->erased, NULL) : error;
    error = error == 0 && is_last ? store->methods->scrub(store) : error;
    error = error == 0 && is_last && !has_skipped ? strip_asides(pass, store, &is_last) : error;
    if (error == 0 && is_last && !has_skipped) {
        return follow_audit(pass, store);
    }
    if (error == 0 && (saves || is_last)) {
        const bool is_past_damage = has_skipped && pass->first_damaged <= pass->position;
        error = write_note(pass, store, is_past_damage ? pass->first_damaged - 1 : pass->position);
    }
    if (error == 0 && is_last) {
        go_back(pass, pass->first_damaged - 1);
        pass->awaits_repair = true;
    }
    return error == 0 && is_busy ? GS_EBUSY : error;
}

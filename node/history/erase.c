#include "node/history/erase.h"

#include "gossip/sealed.h"
#include "node/model/actor.h"
#include "node/store/note_place.h"

#include <stdlib.h>
#include <string.h>

enum { ONE_READ = 1 };

struct run {
    const struct gs_erasure *erasure;
    struct gs_erasure_report *report;
    uint64_t *positions; /* of records that hold data of the actor; owned */
    uint32_t count, capacity;
    struct gs_buffer record;   /* the one being rewritten */
    struct gs_erasable erased; /* of it */
};

static int decode(struct gs_slice bytes, struct gs_arena *arena, struct gs_record *ret_record,
                  struct gs_batch_head *ret_head, struct gs_event **ret_events) {
    int error = gs_record_parse(bytes, ret_record);
    if (error == 0) {
        error = gs_batch_parse_head(ret_record->batch.bytes, ret_record->batch.length, ret_head);
    }
    if (error == 0) {
        error = gs_batch_decode(ret_head, arena, ret_events);
    }
    if (error == 0) {
        error = gs_record_attach(ret_record, *ret_events, ret_head->count);
    }
    return error == 0 || error == GS_ENOMEM ? error : GS_ECORRUPT;
}

static int erase(struct gs_slice bytes, struct gs_slice actor, struct gs_erased *erased, struct gs_buffer *ret_record,
                 struct gs_erasable *ret_found) {
    struct gs_arena arena = {0};
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    struct gs_erasable found = {0};
    int error = decode(bytes, &arena, &record, &head, &events);
    bool *owned = error == 0 ? gs_arena_alloc(&arena, (head.count + 1) * sizeof *owned) : NULL;
    error = error == 0 && owned == NULL ? GS_ENOMEM : error;
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        owned[i] = erased == NULL ? gs_actor_owns_event(events[i].actor, events[i].detached, actor)
                                  : gs_erased_hides_actor(erased, events[i].actor, events[i].clock) ||
                                        gs_erased_hides_data(erased, events[i].detached, events[i].clock);
        found.events += owned[i] ? 1 : 0;
        found.with_data += owned[i] && events[i].detached.length > 0 ? 1 : 0;
    }
    if (error == 0 && ret_record != NULL && found.with_data > 0) {
        bool changed = false;
        error = gs_record_strip(bytes, &(struct gs_strip){.events = owned}, ret_record, &changed);
    }
    gs_arena_close(&arena);
    if (error == 0) {
        *ret_found = found;
    }
    return error;
}

int gs_erase_from_record(struct gs_slice bytes, struct gs_slice actor, struct gs_buffer *ret_record,
                         struct gs_erasable *ret_found) {
    return erase(bytes, actor, NULL, ret_record, ret_found);
}

int gs_erase_subjects_from_record(struct gs_slice bytes, struct gs_erased *erased, struct gs_buffer *ret_record) {
    return erase(bytes, (struct gs_slice){0}, erased, ret_record, &(struct gs_erasable){0});
}

static bool begins_by(struct gs_slice bytes, gs_hlc cutoff) {
    struct gs_record record;
    struct gs_batch_head head;
    return gs_record_parse(bytes, &record) == 0 &&
           gs_batch_read_head(record.batch.bytes, record.batch.length, &head) == 0 && head.clock_first <= cutoff;
}

int gs_erase_subjects_from_records(struct gs_buffer *records, struct gs_erased *erased, gs_hlc cutoff) {
    struct gs_buffer stripped = {0};
    struct gs_buffer result = {0};
    struct gs_reader reader;
    const uint8_t *pending = records->bytes; /* `result` stands for the bytes before this one */
    int error = 0;
    gs_reader_init(&reader, records->bytes, records->length);
    while (error == 0 && reader.error == 0 && reader.at != reader.end) {
        const struct gs_slice bytes = gs_read_value(&reader);
        stripped.length = 0;
        error = begins_by(bytes, cutoff) ? gs_erase_subjects_from_record(bytes, erased, &stripped) : 0;
        if (stripped.length > 0) {
            gs_buffer_append(&result, pending, (size_t)(bytes.bytes - pending));
            gs_buffer_append(&result, stripped.bytes, stripped.length);
            pending = reader.at;
        }
    }
    if (pending != records->bytes) {
        gs_buffer_append(&result, pending, records->length - (size_t)(pending - records->bytes));
        error = error != 0 ? error : result.failed;
    }
    if (error == 0 && result.length > 0) {
        gs_buffer_close(records);
        *records = result;
    } else {
        gs_buffer_close(&result);
    }
    gs_buffer_close(&stripped);
    return error;
}

static int note(struct run *run, uint64_t position) {
    if (gs_array_grow(NULL, &run->positions, run->count, &run->capacity, 64, sizeof *run->positions) != 0) {
        return GS_ENOMEM;
    }
    run->positions[run->count++] = position;
    return 0;
}

static int look(void *context, uint64_t position, struct gs_slice bytes) {
    struct run *run = context;
    struct gs_erasable found;
    int error = gs_erase_from_record(bytes, run->erasure->actor, NULL, &found);
    if (error == 0) {
        run->report->events += found.events;
        error = found.with_data > 0 ? note(run, position) : 0;
    }
    run->erasure->progress(run->erasure->context, position);
    return error;
}

static int rewrite(void *context, uint64_t position, struct gs_slice bytes) {
    struct run *run = context;
    (void)position;
    run->record.length = 0;
    int error = gs_erase_from_record(bytes, run->erasure->actor, &run->record, &run->erased);
    return error != 0 ? error : ONE_READ;
}

/* A stopped node may have left its index behind its log. */
static int project_all(struct gs_store *store) {
    bool more = true;
    int error = 0;
    while (error == 0 && more) {
        error = store->methods->project(store, UINT32_MAX, &more);
    }
    return error;
}

struct stripping {
    struct gs_store *store;
    gs_cut_strip_fn strip;
    void *context;
};

/* The note of a quarantined batch has three numbers and the record (node/core/receive/held.c). */
static int strip_held(struct gs_slice note, const struct stripping *stripping, struct gs_buffer *out,
                      bool *ret_changed) {
    struct gs_reader reader;
    struct gs_buffer record = {0};
    gs_reader_init(&reader, note.bytes, note.length);
    for (uint32_t left = gs_read_array(&reader, 4); left > 1; left--) {
        (void)gs_read_value(&reader);
    }
    gs_buffer_append(out, note.bytes, (size_t)(reader.at - note.bytes));
    const int error = stripping->strip(stripping->context, gs_read_bin(&reader, SIZE_MAX), &record);
    gs_write_bin(out, record.bytes, record.length);
    *ret_changed = record.length > 0;
    gs_buffer_close(&record);
    return error == GS_ENOMEM ? error : out->failed;
}

static int strip_note(void *context, const char *name, struct gs_slice bytes) {
    const struct stripping *stripping = context;
    struct gs_buffer stripped = {0};
    bool changed = false;
    int error = strcmp(gs_note_kind_of(name)->name, "held-") == 0
                    ? strip_held(bytes, stripping, &stripped, &changed)
                    : gs_cut_note_strip(bytes, stripping->strip, stripping->context, &stripped, &changed);
    if (error == 0 && changed) {
        error = gs_note_place_put(&(struct gs_note_place){.store = stripping->store}, name,
                                  gs_slice_make(stripped.bytes, stripped.length));
    }
    gs_buffer_close(&stripped);
    return error;
}

static int strip_notes(struct stripping stripping, enum gs_note_erasure which, struct gs_problem *problem) {
    int error = 0;
    for (size_t i = 0; error == 0 && i < gs_note_kind_count; i++) {
        if (gs_note_kinds[i].erasure == which) {
            error = gs_note_rows_visit(stripping.store, gs_note_kinds[i].name, strip_note, &stripping, problem);
        }
    }
    return error;
}

int gs_erase_from_notes(struct gs_store *store, gs_cut_strip_fn strip, void *context, struct gs_problem *problem) {
    return strip_notes((struct stripping){store, strip, context}, GS_NOTE_STRIPPED_BY_REMOVER, problem);
}

static int strip_actor(void *actor, struct gs_slice record, struct gs_buffer *out) {
    return gs_erase_from_record(record, *(const struct gs_slice *)actor, out, &(struct gs_erasable){0});
}

int gs_erase_actor_finish(struct gs_store *store, struct gs_slice actor) {
    const int error = gs_erase_from_notes(store, strip_actor, &actor, NULL);
    return error != 0 ? error : store->methods->scrub(store);
}

int gs_erase_actor(struct gs_store *store, const struct gs_erasure *erasure, struct gs_erasure_report *ret_report) {
    struct run run = {.erasure = erasure, .report = ret_report};
    int error = store->methods->replay(store, look, &run);
    if (error == 0 && run.count > 0) {
        error = project_all(store);
    }
    for (size_t i = 0; error == 0 && i < run.count; i++) {
        error = store->methods->replay_after(store, run.positions[i] - 1, rewrite, &run);
        if (error == ONE_READ) {
            error =
                store->methods->rewrite(store, run.positions[i], gs_slice_make(run.record.bytes, run.record.length));
            ret_report->records += error == 0 ? 1 : 0;
            ret_report->erased += error == 0 ? run.erased.with_data : 0;
        }
    }
    struct gs_slice actor = erasure->actor;
    const struct stripping stripping = {store, strip_actor, &actor};
    error = error == 0 ? strip_notes(stripping, GS_NOTE_STRIPPED_BY_CORE, NULL) : error;
    error = error == 0 ? gs_erase_actor_finish(store, actor) : error;
    gs_buffer_close(&run.record);
    free(run.positions);
    return error;
}

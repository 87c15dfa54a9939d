#include "node/history/erase.h"

#include "gossip/sealed.h"
#include "node/model/actor.h"
#include "node/store/log/row.h"
#include "node/store/note_place.h"

int gs_erase_subjects_from_record(struct gs_slice bytes, struct gs_erased *erased,
                                  const struct gs_erase_visitor *visitor, struct gs_buffer *ret_record) {
    struct gs_arena arena = {0};
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_event *events = NULL;
    bool has_data = false;
    int error = gs_log_decode(bytes, &arena, &record, &head, &events);
    error = error == 0 && gs_record_attach(&record, events, head.count) == 0 ? 0 : GS_ECORRUPT;
    bool *owned = error == 0 ? gs_arena_alloc(&arena, (head.count + 1) * sizeof *owned) : NULL;
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        owned[i] = gs_erased_hides_actor(erased, events[i].actor, events[i].clock) ||
                   gs_erased_hides_data(erased, events[i].detached, events[i].clock);
        has_data = has_data || (owned[i] && events[i].detached.length > 0);
        if (owned[i] && visitor != NULL) {
            visitor->visit(visitor->context, i, &events[i]);
        }
    }
    if (error == 0 && has_data) {
        bool changed = false;
        error = gs_record_strip(bytes, &(struct gs_strip){.events = owned}, ret_record, &changed);
    }
    gs_arena_close(&arena);
    return error;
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
        error = begins_by(bytes, cutoff) ? gs_erase_subjects_from_record(bytes, erased, NULL, &stripped) : 0;
        if (stripped.length > 0) {
            gs_buffer_append(&result, pending, (size_t)(bytes.bytes - pending));
            gs_buffer_append(&result, stripped.bytes, stripped.length);
            pending = reader.at;
        }
    }
    if (pending != records->bytes) {
        gs_buffer_append(&result, pending, records->length - (size_t)(pending - records->bytes));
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

struct stripping {
    struct gs_store *store;
    gs_cut_strip_fn strip;
    void *context;
};

static int strip_note(void *context, const char *name, struct gs_slice bytes) {
    const struct stripping *stripping = context;
    struct gs_buffer stripped = {0};
    bool changed = false;
    gs_cut_note_strip(bytes, stripping->strip, stripping->context, &stripped, &changed);
    int error = 0;
    if (changed) {
        error = gs_note_place_put(&(struct gs_note_place){.store = stripping->store}, name,
                                  gs_slice_make(stripped.bytes, stripped.length));
    }
    gs_buffer_close(&stripped);
    return error;
}

int gs_erase_from_notes(struct gs_store *store, gs_cut_strip_fn strip, void *context, struct gs_problem *problem) {
    struct stripping stripping = {store, strip, context};
    int error = 0;
    for (size_t i = 0; error == 0 && i < gs_note_kind_count; i++) {
        if (gs_note_kinds[i].erasure == GS_NOTE_STRIPPED_BY_REMOVER) {
            error = gs_note_rows_visit(stripping.store, gs_note_kinds[i].name, strip_note, &stripping, problem);
        }
    }
    return error;
}

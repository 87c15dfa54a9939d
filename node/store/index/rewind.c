#include "node/store/index/rewind.h"

#include "node/base/assertion.h"
#include "node/store/log/row.h"

#include <sodium.h>

enum { SLICE_EVENTS = 4096 };

struct listing {
    struct gs_rewind *rewind;
    struct gs_history_reader *reader;
    struct gs_table listed;
};

/* A change, with its aggregate's version and vector clock after it. */
struct indexed_change {
    const gs_origin *origin;
    const struct gs_event_change *change;
    uint64_t version;
    struct gs_version_vector vector;
};

typedef int (*change_fn)(void *context, struct indexed_change *change);

static int visit_changes(struct gs_history_reader *reader, uint64_t position, change_fn visit, void *context) {
    struct gs_buffer bytes = {0};
    struct gs_buffer versions = {0};
    struct gs_arena arena = {0};
    struct gs_record record;
    struct gs_batch_head head = {0};
    struct gs_event *events = NULL;
    int error = reader->methods->record(reader, position, &bytes);
    error = error != 0 ? error : reader->methods->versions(reader, position, &versions);
    error =
        error != 0 ? error : gs_log_decode(gs_slice_make(bytes.bytes, bytes.length), &arena, &record, &head, &events);
    error = error != 0 ? error : gs_record_attach_sealed(&record, events, head.count);
    struct gs_slice list = gs_slice_make(versions.bytes, versions.length);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
            struct indexed_change change = {.origin = &head.origin, .change = &events[i].changes[j]};
            error = gs_version_number_read(&list, &change.version);
            error = error != 0 ? error : gs_version_vector_read(&list, &change.vector);
            error = error != 0 ? error : visit(context, &change);
            gs_version_vector_close(&change.vector);
        }
    }
    gs_arena_close(&arena);
    gs_buffer_close(&versions);
    gs_buffer_close(&bytes);
    return error;
}

static int take_preceding(void *context, struct indexed_change *other) {
    struct indexed_change *later = context;
    if (other->version + 1 == later->version &&
        gs_slice_compare(other->change->aggregate_type, later->change->aggregate_type) == 0 &&
        gs_slice_compare(other->change->aggregate_id, later->change->aggregate_id) == 0) {
        gs_version_vector_close(&later->vector);
        later->vector = other->vector;
        other->vector = (struct gs_version_vector){0};
    }
    return 0;
}

/* Takes the change out of its vector clock. A delta names its origin's preceding event, unless it is erased or erases.
 */
static int undo(struct gs_history_reader *reader, struct indexed_change *indexed) {
    GS_ASSERT(indexed->version > 0);
    const struct gs_event_change *change = indexed->change;
    const struct gs_history_range before = {.first = indexed->version - 1, .last = indexed->version - 1};
    struct gs_history_entry entry;
    uint32_t count = 0;
    int error =
        change->delta.previous == 0 && before.first > 0
            ? reader->methods->entries(reader, change->aggregate_type, change->aggregate_id, &before, &entry, 1, &count)
            : 0;
    if (count > 0) {
        return visit_changes(reader, entry.position, take_preceding, indexed);
    }
    for (uint32_t i = 0; error == 0 && i < indexed->vector.count; i++) {
        struct gs_version_pair pair = indexed->vector.pairs[i];
        gs_origin origin;
        error = reader->methods->origin(reader, pair.origin, &origin);
        pair.seq = error == 0 && gs_origin_equal(&origin, indexed->origin) ? change->delta.previous : pair.seq;
        indexed->vector.pairs[count] = pair;
        count += pair.seq > 0 ? 1 : 0;
    }
    indexed->vector.count = count;
    return error;
}

static int list_if_first(void *context, struct indexed_change *indexed) {
    struct listing *listing = context;
    const struct gs_slice type = indexed->change->aggregate_type;
    const struct gs_slice id = indexed->change->aggregate_id;
    struct gs_buffer text = {0}; /* "type/id", and then the vector */
    gs_buffer_append(&text, type.bytes, type.length);
    gs_buffer_byte(&text, '/');
    gs_buffer_append(&text, id.bytes, id.length);
    const size_t length = text.length;
    int error = indexed->version == 0 ? GS_ECORRUPT : 0;
    if (error != 0 || gs_table_find(&listing->listed, gs_slice_make(text.bytes, length)) != NULL) {
        gs_buffer_close(&text);
        return error;
    }
    error = undo(listing->reader, indexed);
    gs_version_vector_write(&indexed->vector, &text);
    struct gs_rewound_aggregate *aggregate = gs_arena_alloc(&listing->rewind->arena, sizeof *aggregate);
    const uint8_t *copy = gs_arena_copy(&listing->rewind->arena, text.bytes, text.length);
    if (error == 0) {
        *aggregate = (struct gs_rewound_aggregate){.entry = {.key = gs_slice_make(copy, length)},
                                                   .next = listing->rewind->aggregates,
                                                   .type = gs_slice_make(copy, type.length),
                                                   .id = gs_slice_make(copy + type.length + 1, id.length),
                                                   .version = indexed->version - 1,
                                                   .vector = gs_slice_make(copy + length, text.length - length)};
        listing->rewind->aggregates = aggregate;
        gs_table_insert(&listing->listed, &aggregate->entry);
    }
    gs_buffer_close(&text);
    return error;
}

int gs_rewind_list_aggregates(struct gs_store *store, struct gs_rewind *rewind) {
    GS_ASSERT(rewind->aggregates == NULL && rewind->after >= store->log_base.position);
    struct listing listing = {.rewind = rewind};
    uint64_t last = 0;
    uint64_t indexed = 0;
    int error = 0;
    for (bool more = true; error == 0 && more;) {
        error = store->methods->project(store, SLICE_EVENTS, &more);
    }
    error = error != 0 ? error : store->methods->open_history(store, &listing.reader);
    if (error != 0) {
        return error;
    }
    struct gs_history_reader *reader = listing.reader;
    randombytes_buf(listing.listed.secret, sizeof listing.listed.secret);
    error = reader->methods->begin(reader);
    error = error != 0 ? error : reader->methods->extent(reader, &last, &indexed);
    for (uint64_t position = rewind->after + 1; error == 0 && position <= last; position++) {
        error = visit_changes(reader, position, list_if_first, &listing);
    }
    reader->methods->end(reader);
    reader->methods->close(reader);
    gs_table_close(&listing.listed);
    return error == GS_ENOTFOUND || error == GS_EFORMAT ? GS_ECORRUPT : error;
}

#include "tests/simulation/log_reader.h"

#include <stdlib.h>

struct indexed_aggregate {
    struct gs_slice type, id;
    struct gs_history_entry *entries; /* all that it ever had */
    uint32_t count, capacity;
};

struct reader {
    struct gs_history_reader base;
    const struct sim_disk *disk;
    struct gs_arena arena;
    uint32_t indexed; /* records */
    struct indexed_aggregate *aggregates;
    uint32_t count, capacity;
};

struct gs_event *sim_record_decode(const struct sim_record *record, struct gs_arena *arena,
                                   struct gs_batch_head *ret_head) {
    struct gs_record parts;
    struct gs_event *events = NULL;
    if (gs_record_parse(gs_slice_make(record->bytes, record->length), &parts) != 0 ||
        gs_batch_read_head(parts.batch.bytes, parts.batch.length, ret_head) != 0 ||
        gs_batch_decode(ret_head, arena, &events) != 0 || gs_record_attach(&parts, events, ret_head->count) != 0) {
        abort(); /* the check "chain" has parsed every record of a disk */
    }
    return events;
}

static const struct sim_disk *disk_of(const struct gs_history_reader *base) {
    return ((const struct reader *)base)->disk;
}

static struct indexed_aggregate *find(const struct gs_history_reader *base, struct gs_slice type, struct gs_slice id) {
    const struct reader *reader = (const struct reader *)base;
    for (uint32_t i = 0; i < reader->count; i++) {
        struct indexed_aggregate *aggregate = &reader->aggregates[i];
        if (gs_slice_compare(aggregate->id, id) == 0 && gs_slice_compare(aggregate->type, type) == 0) {
            return aggregate;
        }
    }
    return NULL;
}

static struct gs_slice copy(struct gs_arena *arena, struct gs_slice name) {
    return gs_slice_make(gs_arena_copy(arena, name.bytes, name.length), name.length);
}

static int add_entry(struct reader *reader, const struct gs_event_change *change, uint32_t event) {
    struct gs_arena *arena = &reader->arena;
    struct indexed_aggregate *aggregate = find(&reader->base, change->aggregate_type, change->aggregate_id);
    if (aggregate == NULL) {
        if (gs_arena_grow(arena, &reader->aggregates, reader->count, &reader->capacity, 16, sizeof *aggregate) != 0) {
            return GS_ENOMEM;
        }
        aggregate = &reader->aggregates[reader->count++];
        *aggregate = (struct indexed_aggregate){.type = copy(arena, change->aggregate_type),
                                                .id = copy(arena, change->aggregate_id)};
    }
    int error = gs_arena_grow(arena, &aggregate->entries, aggregate->count, &aggregate->capacity, 2,
                              sizeof *aggregate->entries);
    if (error == 0) {
        aggregate->entries[aggregate->count] = (struct gs_history_entry){.version = aggregate->count + 1,
                                                                         .position = reader->indexed + 1,
                                                                         .event = event,
                                                                         .clock = change->delta.clock};
        aggregate->count++;
    }
    return error;
}

static int begin(struct gs_history_reader *base) {
    struct reader *reader = (struct reader *)base;
    int error = 0;
    for (; error == 0 && reader->indexed < reader->disk->count; reader->indexed++) {
        struct gs_arena arena = {0};
        struct gs_batch_head head;
        const struct gs_event *events = sim_record_decode(&reader->disk->records[reader->indexed], &arena, &head);
        for (uint32_t i = 0; i < head.count; i++) {
            for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
                error = add_entry(reader, &events[i].changes[j], i);
            }
        }
        gs_arena_close(&arena);
    }
    return error;
}

static int extent(struct gs_history_reader *base, uint64_t *ret_last, uint64_t *ret_indexed) {
    *ret_last = disk_of(base)->count;
    *ret_indexed = ((const struct reader *)base)->indexed;
    return 0;
}

static int log_base(struct gs_history_reader *base, struct gs_base *ret_base) {
    gs_base_copy(ret_base, &disk_of(base)->base);
    return 0;
}

static int record(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_record) {
    const struct sim_disk *disk = disk_of(base);
    if (position == 0 || position > disk->count || disk->records[position - 1].gone) {
        return GS_ENOTFOUND;
    }
    gs_buffer_append(ret_record, disk->records[position - 1].bytes, disk->records[position - 1].length);
    return ret_record->failed;
}

/* An origin's number is the position of its first record. */
static int origin_of(struct gs_history_reader *base, uint32_t number, gs_origin *ret_origin) {
    *ret_origin = disk_of(base)->records[number - 1].head.origin;
    return 0;
}

static int write_version(const struct gs_history_reader *base, const struct gs_event_change *change, uint64_t position,
                         uint32_t event, struct gs_buffer *list) {
    const struct indexed_aggregate *aggregate = find(base, change->aggregate_type, change->aggregate_id);
    const struct sim_record *records = disk_of(base)->records;
    struct gs_version_vector vector = {0};
    uint32_t count = 0;
    int error = 0;
    for (bool is_last = false; error == 0 && !is_last; count++) {
        const struct gs_history_entry *entry = &aggregate->entries[count];
        const struct sim_record *source = &records[entry->position - 1];
        struct gs_record parts;
        struct gs_batch_head head;
        uint32_t number = 1;
        while (!gs_origin_equal(&records[number - 1].head.origin, &source->head.origin)) {
            number++;
        }
        error = gs_record_parse(gs_slice_make(source->bytes, source->length), &parts);
        error = error != 0 ? error : gs_batch_read_head(parts.batch.bytes, parts.batch.length, &head);
        if (error == 0) {
            gs_version_vector_set(&vector, number, head.first_seq + entry->event);
        }
        is_last = entry->position == position && entry->event == event;
    }
    gs_version_number_write(count, list);
    gs_version_vector_write(&vector, list);
    gs_version_vector_close(&vector);
    return error;
}

static int versions(struct gs_history_reader *base, uint64_t position, struct gs_buffer *ret_list) {
    if (position > ((const struct reader *)base)->indexed) {
        return GS_ENOTFOUND;
    }
    struct gs_arena arena = {0};
    struct gs_batch_head head;
    const struct gs_event *events = sim_record_decode(&disk_of(base)->records[position - 1], &arena, &head);
    int error = 0;
    for (uint32_t i = 0; i < head.count; i++) {
        for (uint32_t j = 0; error == 0 && j < events[i].change_count; j++) {
            error = write_version(base, &events[i].changes[j], position, i, ret_list);
        }
    }
    gs_arena_close(&arena);
    return error;
}

static int version(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t *ret_version) {
    const struct indexed_aggregate *aggregate = find(base, type, id);
    *ret_version = aggregate != NULL ? aggregate->count : 0;
    return 0;
}

/* How many of the aggregate's first events are no longer in the index. */
static uint64_t count_removed(const struct sim_disk *disk, const struct indexed_aggregate *aggregate) {
    uint64_t floor = gs_base_floor(&disk->base, aggregate->type);
    uint64_t count = 0;
    while (count < aggregate->count && aggregate->entries[count].position <= floor) {
        count++;
    }
    return count;
}

static int entries(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id,
                   const struct gs_history_range *range, struct gs_history_entry *ret_entries, uint32_t max,
                   uint32_t *ret_count) {
    const struct indexed_aggregate *aggregate = find(base, type, id);
    *ret_count = 0;
    if (aggregate == NULL) {
        return 0;
    }
    uint64_t removed = count_removed(disk_of(base), aggregate);
    uint64_t first = range->first > removed ? range->first : removed + 1;
    uint64_t last = range->last < aggregate->count ? range->last : aggregate->count;
    for (uint64_t i = 0; *ret_count < max && first + i <= last; i++) {
        ret_entries[(*ret_count)++] = aggregate->entries[(range->descending ? last - i : first + i) - 1];
    }
    return 0;
}

static int origin_record(struct gs_history_reader *base, const gs_origin *origin, uint64_t seq,
                         struct gs_buffer *ret_record, uint64_t *ret_position) {
    const struct sim_disk *disk = disk_of(base);
    for (uint32_t i = 0; i < disk->count; i++) {
        const struct sim_record *found = &disk->records[i];
        if (!found->gone && found->head.seq >= seq && gs_origin_equal(&found->head.origin, origin)) {
            if (ret_position != NULL) {
                *ret_position = i + 1;
            }
            return record(base, i + 1, ret_record);
        }
    }
    return GS_ENOTFOUND;
}

static int state(struct gs_history_reader *base, struct gs_slice type, struct gs_slice id, uint64_t version_max,
                 struct gs_kept_state *ret_state) {
    const struct sim_disk *disk = disk_of(base);
    const struct indexed_aggregate *aggregate = find(base, type, id);
    uint64_t removed = aggregate != NULL ? count_removed(disk, aggregate) : 0;
    for (uint32_t i = disk->keep_count; i-- > 0;) {
        for (uint32_t j = 0; j < disk->keeps[i]->count; j++) {
            const struct gs_keep_state *stored = &disk->keeps[i]->states[j];
            if (stored->version <= version_max && stored->version >= removed && gs_slice_compare(stored->id, id) == 0 &&
                gs_slice_compare(stored->type, type) == 0) {
                ret_state->version = stored->version;
                ret_state->position = stored->position;
                ret_state->updated = stored->updated;
                ret_state->state.length = 0;
                gs_buffer_append(&ret_state->state, stored->state.bytes, stored->state.length);
                return ret_state->state.failed;
            }
        }
    }
    return GS_ENOTFOUND;
}

static void close_reader(struct gs_history_reader *base) {
    gs_arena_close(&((struct reader *)base)->arena);
    free(base);
}

/* The methods that the judge calls. */
static const struct gs_history_methods methods = {.begin = begin,
                                                  .extent = extent,
                                                  .base = log_base,
                                                  .record = record,
                                                  .versions = versions,
                                                  .origin = origin_of,
                                                  .version = version,
                                                  .entries = entries,
                                                  .origin_record = origin_record,
                                                  .state = state,
                                                  .close = close_reader};

struct gs_history_reader *sim_log_reader_new(const struct sim_disk *disk) {
    struct reader *reader = calloc(1, sizeof *reader);
    if (reader == NULL) {
        abort();
    }
    reader->base.methods = &methods;
    reader->disk = disk;
    return &reader->base;
}

#include "gossip/peek.h"
#include "gossip/sealed_impl.h"

#include <string.h>

enum { PAIRS_MAX = 2 * GS_RECORD_PARTS_MAX };

void gs_detached_hash(struct gs_slice detached, gs_hash *ret_hash) {
    gs_hash_bytes("gs-data-v1", detached.bytes, detached.length, ret_hash);
}

/* Members come sorted, so each name can occur once and only in this order. */
int gs_detached_check(struct gs_slice detached) {
    struct gs_reader reader;
    if (detached.length > GS_DETACHED_BYTES_MAX) {
        return GS_ETOOBIG;
    }
    gs_reader_init(&reader, detached.bytes, detached.length);
    reader.nodes_left = (uint32_t)detached.length;
    const struct gs_slice names[] = {gs_slice_make("data", 4), gs_slice_make("metadata", 8)};
    size_t next = 0;
    uint32_t count = gs_read_map(&reader, 2);
    for (uint32_t i = 0; i < count && reader.error == 0; i++) {
        struct gs_slice name = gs_read_str(&reader, names[1].length);
        while (next < 2 && gs_slice_compare(name, names[next]) != 0) {
            next++;
        }
        if (next++ >= 2) {
            return GS_EFORMAT;
        }
        (void)gs_read_value(&reader);
    }
    int error = gs_reader_finish(&reader);
    return error != 0 || count == 0 ? GS_EFORMAT : 0;
}

int gs_record_read(struct gs_reader *reader, struct gs_record *ret_record) {
    struct gs_record record = {0};
    const uint8_t *start = reader->at;
    gs_read_array_exact(reader, 2);
    record.batch = gs_read_bin(reader, GS_BATCH_BYTES_MAX);
    record.detached.bytes = reader->at;
    uint32_t count = gs_read_array(reader, PAIRS_MAX);
    if (count % 2 != 0) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    for (uint32_t i = 0; i < count && reader->error == 0; i += 2) {
        (void)gs_read_u32(reader, GS_BATCH_EVENTS_MAX - 1);
        (void)gs_read_bin(reader, GS_PART_BYTES_MAX);
    }
    if (reader->error != 0) {
        return reader->error;
    }
    if ((size_t)(reader->at - start) > GS_RECORD_BYTES_MAX) {
        return gs_reader_fail(reader, GS_ETOOBIG);
    }
    record.detached.length = (size_t)(reader->at - record.detached.bytes);
    *ret_record = record;
    return 0;
}

int gs_record_parse(struct gs_slice bytes, struct gs_record *ret_record) {
    struct gs_reader reader;
    struct gs_record record;
    if (bytes.length > GS_RECORD_BYTES_MAX) {
        return GS_ETOOBIG;
    }
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    int error = gs_record_read(&reader, &record);
    if (error == 0) {
        error = gs_reader_finish(&reader);
    }
    if (error != 0) {
        return error;
    }
    *ret_record = record;
    return 0;
}

int gs_record_parse_head(struct gs_slice bytes, struct gs_record *ret_record, struct gs_batch_head *ret_head) {
    struct gs_record record;
    int error = gs_record_parse(bytes, &record);
    error = error != 0 ? error : gs_batch_parse_head(record.batch.bytes, record.batch.length, ret_head);
    if (error == 0 && ret_record != NULL) {
        *ret_record = record;
    }
    return error;
}

static int attach_detached(struct gs_event *event, struct gs_slice detached) {
    if (detached.length > GS_DETACHED_BYTES_MAX) {
        return GS_ETOOBIG;
    }
    if (!event->has_detached) {
        return GS_EFORMAT;
    }
    gs_hash hash;
    gs_detached_hash(detached, &hash);
    if (memcmp(hash.bytes, event->detached_hash.bytes, GS_HASH_SIZE) != 0) {
        return GS_ESIGNATURE;
    }
    /* The origin itself signed the hash of something else: as good as erased, so that everybody applies the event, with
     * these bytes or without. */
    if (gs_detached_check(detached) == 0) {
        event->detached = detached;
    }
    return 0;
}

/* The progress of gs_record_attach: the current event, and the progress through its parts. */
struct attaching {
    struct gs_event *events;
    uint32_t index;
    uint32_t first, end; /* the events that are wanted */
    struct gs_attaching parts;
};

/* Finishes the events before `index`. */
static int advance(struct attaching *at, uint32_t index) {
    int error = 0;
    for (; error == 0 && at->index < index; at->index++) {
        const bool is_wanted = at->first <= at->index && at->index < at->end;
        error = is_wanted && at->events[at->index].sealed != NULL ? gs_sealed_finish(&at->events[at->index], &at->parts)
                                                                  : 0;
        at->parts = (struct gs_attaching){0};
    }
    return error;
}

/* One [index, bin] pair. */
static int attach_one(struct gs_reader *reader, struct attaching *at, uint32_t count) {
    uint32_t index = gs_read_u32(reader, GS_BATCH_EVENTS_MAX - 1);
    struct gs_slice part = gs_read_bin(reader, GS_PART_BYTES_MAX);
    if (reader->error != 0) {
        return reader->error;
    }
    int error = index < at->index || index >= count ? GS_EFORMAT : advance(at, index);
    if (error != 0 || index < at->first || index >= at->end) {
        return error;
    }
    if (at->events[index].sealed != NULL) {
        return gs_sealed_attach(&at->events[index], part, &at->parts);
    }
    return at->parts.next_slot++ == 0 ? attach_detached(&at->events[index], part) : GS_EFORMAT;
}

static int attach(const struct gs_record *record, struct attaching at, uint32_t count) {
    struct gs_reader reader;
    gs_reader_init(&reader, record->detached.bytes, record->detached.length);
    uint32_t pairs = gs_read_array(&reader, PAIRS_MAX);
    int error = pairs % 2 != 0 ? GS_EFORMAT : 0;
    for (uint32_t i = 0; error == 0 && i < pairs; i += 2) {
        error = attach_one(&reader, &at, count);
    }
    error = error != 0 ? error : gs_reader_finish(&reader);
    return error != 0 ? error : advance(&at, count);
}

int gs_record_peek_detached(const struct gs_record *record, struct gs_event *events, uint32_t count) {
    struct gs_reader reader;
    gs_reader_init(&reader, record->detached.bytes, record->detached.length);
    const uint32_t pairs = gs_read_array(&reader, PAIRS_MAX);
    for (uint32_t i = 0; i < pairs; i += 2) {
        const uint32_t index = gs_read_u32(&reader, GS_BATCH_EVENTS_MAX - 1);
        const struct gs_slice part = gs_read_bin(&reader, GS_PART_BYTES_MAX);
        if (reader.error != 0 || index >= count) {
            return GS_EFORMAT;
        }
        struct gs_joint joint;
        if (events[index].sealed == NULL) {
            events[index].detached = part;
        } else if (gs_event_is_joint(&events[index]) && gs_joint_parse(part, &joint)) {
            events[index].detached = joint.data.length > 0 ? joint.data : (struct gs_slice){0};
        } else if (gs_part_slot(part) == GS_SLOT_DATA) {
            events[index].detached = gs_slice_make(part.bytes + GS_PART_HEAD_SIZE, part.length - GS_PART_HEAD_SIZE);
        }
    }
    return reader.error != 0 ? GS_EFORMAT : 0;
}

int gs_record_attach(const struct gs_record *record, struct gs_event *events, uint32_t count) {
    return attach(record, (struct attaching){.events = events, .end = count}, count);
}

int gs_record_attach_event(const struct gs_record *record, struct gs_event *events, uint32_t count, uint32_t number) {
    return attach(record, (struct attaching){.events = events, .first = number, .end = number + 1}, count);
}

int gs_record_attach_sealed(const struct gs_record *record, struct gs_event *events, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (events[i].sealed != NULL) {
            return gs_record_attach(record, events, count);
        }
    }
    return 0;
}

#include "gossip/sealed_impl.h"

/* Returns whether it has the request hash, which is otherwise in a joint part. */
static bool read_idempotency(struct gs_reader *reader, struct gs_idempotency *ret_idempotency) {
    if (gs_peek_kind(reader) == GS_KIND_NIL) {
        gs_read_nil(reader);
        return false;
    }
    ret_idempotency->present = true;
    const uint32_t members = gs_read_array(reader, UINT32_MAX);
    if (members != 2 && members != 3) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    gs_read_bin_exact(reader, ret_idempotency->key, sizeof ret_idempotency->key);
    ret_idempotency->item = gs_read_u32(reader, UINT32_MAX);
    if (members == 3) {
        gs_read_bin_exact(reader, ret_idempotency->request, sizeof ret_idempotency->request);
    }
    return members == 3;
}

/* Returns whether the event has a joint part. */
static bool read_detached_hash(struct gs_reader *reader, struct gs_event *event) {
    const enum gs_kind kind = gs_peek_kind(reader);
    if (kind == GS_KIND_NIL) {
        gs_read_nil(reader);
    } else if (kind == GS_KIND_BOOL) {
        event->has_detached = gs_read_bool(reader);
    } else {
        event->has_detached = true;
        gs_read_bin_exact(reader, event->detached_hash.bytes, sizeof event->detached_hash.bytes);
    }
    return kind == GS_KIND_BOOL;
}

/* Reads the hash that stands for a delta. gs_record_attach decodes the delta itself. */
static int read_sealed(struct gs_reader *reader, const struct gs_origin_table *table, struct gs_arena *arena,
                       struct gs_event *event, struct gs_event_change *change) {
    const struct gs_slice hash = gs_read_bin(reader, GS_HASH_SIZE);
    if (hash.length != GS_HASH_SIZE) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    change->seal = GS_SEAL_CLOSED;
    change->sealed = hash.bytes;
    if (event->sealed == NULL) {
        const struct gs_sealed_source source = {.table = *table, .arena = arena};
        event->sealed = gs_arena_copy(arena, &source, sizeof source);
    }
    return 0;
}

static int read_changes(struct gs_reader *reader, const struct gs_batch_head *head, const struct gs_origin_table *table,
                        struct gs_arena *arena, struct gs_event *event) {
    uint32_t count = gs_read_array(reader, GS_EVENT_AGGREGATES_MAX);
    if (reader->error != 0 || count == 0) {
        return reader->error;
    }
    struct gs_event_change *changes = gs_arena_alloc(arena, count * sizeof *changes);
    for (uint32_t i = 0; i < count; i++) {
        changes[i] = (struct gs_event_change){0};
        gs_read_array_exact(reader, 3);
        changes[i].aggregate_type = gs_read_str(reader, GS_ID_BYTES_MAX);
        changes[i].aggregate_id = gs_read_str(reader, GS_ID_BYTES_MAX);
        if (reader->error != 0) {
            return reader->error;
        }
        changes[i].delta.origin = head->origin;
        changes[i].delta.seq = event->seq;
        changes[i].delta.clock = event->clock;
        const uint8_t *begin = reader->at;
        int error = gs_peek_kind(reader) == GS_KIND_BIN ? read_sealed(reader, table, arena, event, &changes[i])
                                                        : gs_delta_decode(reader, table, arena, &changes[i].delta);
        if (error != 0) {
            return error;
        }
        changes[i].bytes = changes[i].seal == GS_SEAL_NONE ? (uint32_t)(reader->at - begin) : 0;
    }
    event->changes = changes;
    event->change_count = count;
    return 0;
}

static int read_event(struct gs_reader *reader, const struct gs_batch_head *head, uint64_t seq,
                      const struct gs_origin_table *table, struct gs_arena *arena, struct gs_event *ret_event) {
    struct gs_event event = {.seq = seq};
    const uint32_t members = gs_read_array(reader, UINT32_MAX);
    uint64_t after = gs_read_uint(reader);
    if (members < 6 || members > 7 || after > UINT64_MAX - head->clock_first) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    event.clock = head->clock_first + after;
    event.event_type = gs_read_str(reader, GS_ID_BYTES_MAX);
    event.actor = gs_read_str(reader, GS_ACTOR_BYTES_MAX);
    const bool has_request = read_idempotency(reader, &event.idempotency);
    const bool is_joint = read_detached_hash(reader, &event);
    const uint64_t flags = members == 7 ? gs_read_uint(reader) : 0;
    if ((members == 7 && (flags == 0 || flags > UINT8_MAX)) || (event.idempotency.present && has_request == is_joint)) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    event.flags = (uint8_t)flags;
    int error = read_changes(reader, head, table, arena, &event);
    if (error == 0 && is_joint) {
        if (event.sealed == NULL || event.change_count != 1) {
            return gs_reader_fail(reader, GS_EFORMAT);
        }
        ((struct gs_sealed_source *)event.sealed)->is_joint = true; /* read_sealed allocated it */
    }
    if (error == 0) {
        error = gs_event_check(&event, &head->origin);
    }
    if (error != 0) {
        return error;
    }
    *ret_event = event;
    return 0;
}

int gs_event_decode(struct gs_reader *reader, const struct gs_batch_head *head, uint64_t seq,
                    const struct gs_origin_table *table, struct gs_arena *arena, struct gs_event *ret_event) {
    /* No count in an event may promise more than an event holds, however long the rest of the batch is. */
    const uint8_t *end = reader->end;
    if (end - reader->at > GS_EVENT_BYTES_MAX) {
        reader->end = reader->at + GS_EVENT_BYTES_MAX;
    }
    int error = read_event(reader, head, seq, table, arena, ret_event);
    reader->end = end;
    return error;
}

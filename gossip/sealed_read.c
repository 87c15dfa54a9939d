/* Verifies the parts of a sealed event against the signed hashes, and decodes them. */
#include "gossip/sealed_impl.h"

#include <string.h>

static bool has_hash(struct gs_slice part, const uint8_t *expected, size_t length) {
    gs_hash hash;
    gs_part_hash(part, &hash);
    return memcmp(hash.bytes, expected, length) == 0;
}

static struct gs_slice content_of(struct gs_slice part) {
    return gs_slice_make(part.bytes + GS_PART_HEAD_SIZE, part.length - GS_PART_HEAD_SIZE);
}

static int attach_data(struct gs_event *event, struct gs_slice part) {
    if (!event->has_detached) {
        return GS_EFORMAT;
    }
    if (!has_hash(part, event->detached_hash.bytes, GS_HASH_SIZE)) {
        return GS_ESIGNATURE;
    }
    if (gs_detached_check(content_of(part)) == 0) { /* otherwise it counts as erased, as in other events */
        event->detached = content_of(part);
    }
    return 0;
}

static int attach_request(struct gs_event *event, struct gs_slice part) {
    struct gs_idempotency *idempotency = &event->idempotency;
    if (!idempotency->present || content_of(part).length != sizeof idempotency->request) {
        return GS_EFORMAT;
    }
    if (!has_hash(part, idempotency->request, sizeof idempotency->request)) {
        return GS_ESIGNATURE;
    }
    memcpy(idempotency->request, content_of(part).bytes, sizeof idempotency->request);
    return 0;
}

/* If the origin signed bytes that are not a delta, the sender is not at fault: the change becomes GS_SEAL_INVALID. */
static void attach_delta(const struct gs_sealed_source *source, struct gs_event_change *change,
                         struct gs_slice content) {
    struct gs_delta delta = change->delta;
    struct gs_reader reader;
    gs_reader_init(&reader, content.bytes, content.length);
    reader.nodes_left = (uint32_t)content.length;
    int error = gs_delta_decode(&reader, &source->table, source->arena, &delta);
    error = error != 0 ? error : gs_reader_finish(&reader);
    change->seal = error == 0 ? GS_SEAL_OPEN : GS_SEAL_INVALID;
    change->delta = error == 0 ? delta : change->delta;
    change->bytes = (uint32_t)content.length;
}

static int attach_proof(struct gs_event_change *change, struct gs_slice part) {
    if (part.length != GS_PART_PROOF_SIZE) {
        return GS_EFORMAT;
    }
    change->seal = GS_SEAL_REMOVED;
    change->sealed = part.bytes + GS_PART_SLOT_SIZE;
    change->delta.erases = true;
    return 0;
}

/* gs_batch_decode allocated the changes, so they are writable. */
static struct gs_event_change *changes_of(const struct gs_event *event) {
    return (struct gs_event_change *)event->changes;
}

static int attach_joint(struct gs_event *event, struct gs_slice part, struct gs_attaching *at) {
    struct gs_event_change *change = changes_of(event);
    struct gs_joint joint;
    gs_hash hash;
    if (change->seal != GS_SEAL_CLOSED || !gs_joint_parse(part, &joint) ||
        event->idempotency.present != (joint.request.length > 0) ||
        event->has_detached != (joint.data.length + joint.data_hash.length > 0)) {
        return GS_EFORMAT;
    }
    gs_joint_hash(&joint, &hash);
    if (memcmp(hash.bytes, change->sealed, GS_HASH_SIZE) != 0) {
        return GS_ESIGNATURE;
    }
    at->has_request = event->idempotency.present;
    memcpy(event->idempotency.request, joint.request.bytes, joint.request.length);
    if (joint.data.length > 0 && gs_detached_check(joint.data) == 0) {
        event->detached = joint.data;
    }
    attach_delta(event->sealed, change, joint.delta);
    return 0;
}

int gs_sealed_attach(struct gs_event *event, struct gs_slice part, struct gs_attaching *at) {
    const uint32_t marked = gs_part_slot(part);
    if (gs_event_is_joint(event) && marked != (GS_SLOT_CHANGE | GS_SLOT_PROOF)) {
        return attach_joint(event, part, at);
    }
    const uint32_t slot = marked & ~(uint32_t)GS_SLOT_PROOF;
    if (slot < at->next_slot || slot >= GS_SLOT_CHANGE + event->change_count) {
        return GS_EFORMAT;
    }
    at->next_slot = slot + 1;
    at->has_request = at->has_request || slot == GS_SLOT_REQUEST;
    if (slot < GS_SLOT_CHANGE) {
        return marked == GS_SLOT_DATA      ? attach_data(event, part)
               : marked == GS_SLOT_REQUEST ? attach_request(event, part)
                                           : GS_EFORMAT;
    }
    struct gs_event_change *change = &changes_of(event)[slot - GS_SLOT_CHANGE];
    if (change->seal != GS_SEAL_CLOSED) {
        return GS_EFORMAT;
    }
    if (marked != slot) {
        return attach_proof(change, part);
    }
    if (!has_hash(part, change->sealed, GS_HASH_SIZE)) {
        return GS_ESIGNATURE;
    }
    attach_delta(event->sealed, change, content_of(part));
    return 0;
}

int gs_sealed_finish(struct gs_event *event, const struct gs_attaching *at) {
    struct gs_event_change *changes = changes_of(event);
    bool has_proof = false;
    size_t bytes = 0;
    for (uint32_t i = 0; i < event->change_count; i++) {
        if (changes[i].seal == GS_SEAL_CLOSED) {
            return GS_ESIGNATURE;
        }
        has_proof = has_proof || changes[i].seal == GS_SEAL_REMOVED;
        bytes += changes[i].bytes;
    }
    if (event->idempotency.present && !at->has_request && !has_proof) {
        return GS_ESIGNATURE;
    }
    if (bytes <= GS_EVENT_BYTES_MAX && gs_event_check(event, &changes[0].delta.origin) == 0) {
        return 0;
    }
    for (uint32_t i = 0; i < event->change_count; i++) {
        if (changes[i].seal == GS_SEAL_OPEN) {
            changes[i].seal = GS_SEAL_INVALID;
            changes[i].delta =
                (struct gs_delta){.origin = changes[i].delta.origin, .seq = event->seq, .clock = event->clock};
        }
    }
    return 0;
}

bool gs_events_are_readable(const struct gs_event *events, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; events[i].sealed != NULL && j < events[i].change_count; j++) {
            if (events[i].changes[j].seal == GS_SEAL_CLOSED || events[i].changes[j].seal == GS_SEAL_INVALID) {
                return false;
            }
        }
    }
    return true;
}

/* Writes a sealed event: its parts with their salts, and the event with their hashes. */
#include "gossip/bytes.h"
#include "gossip/sealed_impl.h"

#include <sodium.h>
#include <string.h>

/* Each part has its own salt, because the other parts of an event remain readable after an erasure. */
static void take_salt(struct gs_salts *salts, uint8_t ret_salt[GS_PART_SALT_SIZE]) {
    if (salts->left == 0) {
        uint8_t nonce[crypto_stream_chacha20_NONCEBYTES];
        gs_put_be(nonce, salts->refills++, sizeof nonce);
        (void)crypto_stream_chacha20(salts->bytes, sizeof salts->bytes, nonce, salts->key.bytes); /* cannot fail */
        salts->left = sizeof salts->bytes;
    }
    salts->left -= GS_PART_SALT_SIZE;
    memcpy(ret_salt, salts->bytes + salts->left, GS_PART_SALT_SIZE);
}

static void begin_part(struct gs_batch_writer *writer, uint32_t slot) {
    writer->part.length = 0;
    uint8_t *head = gs_buffer_reserve(&writer->part, GS_PART_HEAD_SIZE);
    gs_put_be(head, slot, GS_PART_SLOT_SIZE);
    take_salt(&writer->salts, head + GS_PART_SLOT_SIZE);
}

static void add_part(struct gs_batch_writer *writer) {
    gs_write_uint(&writer->detached, writer->count);
    gs_write_bin(&writer->detached, writer->part.bytes, writer->part.length);
    writer->detached_count++;
}

static void end_part(struct gs_batch_writer *writer, gs_hash *ret_hash) {
    gs_part_hash(gs_slice_make(writer->part.bytes, writer->part.length), ret_hash);
    add_part(writer);
}

static void add_bytes(struct gs_batch_writer *writer, uint32_t slot, struct gs_slice bytes, gs_hash *ret_hash) {
    begin_part(writer, slot);
    gs_buffer_append(&writer->part, bytes.bytes, bytes.length);
    end_part(writer, ret_hash);
}

/* Adds the bytes of the delta to `*bytes`. */
static int add_change(struct gs_batch_writer *writer, const struct gs_event *event, uint32_t index, size_t *bytes) {
    gs_hash hash;
    begin_part(writer, GS_SLOT_CHANGE + index);
    int error = gs_delta_encode(&event->changes[index].delta, &writer->origins, &writer->part);
    if (error != 0) {
        return error;
    }
    end_part(writer, &hash);
    *bytes += writer->part.length - GS_PART_HEAD_SIZE;
    writer->reserved += writer->part.length < GS_PART_PROOF_SIZE ? GS_PART_PROOF_SIZE - writer->part.length : 0;
    gs_write_bin(&writer->events, hash.bytes, sizeof hash.bytes);
    return 0;
}

static int append_joint(struct gs_batch_writer *writer, const struct gs_event *event, gs_hlc clock_first,
                        size_t *bytes) {
    uint8_t salt[GS_JOINT_SALT_SIZE];
    gs_hash hash;
    struct gs_buffer *part = &writer->part;
    struct gs_joint joint = {
        .salt = gs_slice_make(salt, sizeof salt),
        .request = gs_slice_make(event->idempotency.request, event->idempotency.present ? GS_JOINT_REQUEST_SIZE : 0),
        .data = event->has_detached ? event->detached : (struct gs_slice){}};
    take_salt(&writer->salts, salt);
    part->length = 0;
    gs_joint_write(&joint, part); /* without the delta, which comes last */
    const size_t delta_at = part->length;
    const int error = gs_delta_encode(&event->changes[0].delta, &writer->origins, part);
    if (error != 0) {
        return error;
    }
    joint.delta = gs_slice_make(part->bytes + delta_at, part->length - delta_at);
    *bytes = joint.delta.length;
    gs_joint_hash(&joint, &hash);
    gs_event_encode_head(event, clock_first, NULL, true, &writer->events);
    gs_event_encode_names(&event->changes[0], &writer->events);
    gs_write_bin(&writer->events, hash.bytes, sizeof hash.bytes);
    writer->reserved +=
        part->length + GS_HASH_SIZE < GS_PART_PROOF_SIZE ? GS_PART_PROOF_SIZE - part->length : GS_HASH_SIZE;
    add_part(writer);
    return 0;
}

static int append_parts(struct gs_batch_writer *writer, const struct gs_event *event, gs_hlc clock_first,
                        size_t *bytes) {
    struct gs_event signed_event = *event;
    int error = 0;
    if (event->has_detached && event->detached.length > 0) {
        add_bytes(writer, GS_SLOT_DATA, event->detached, &signed_event.detached_hash);
    }
    if (event->idempotency.present) {
        gs_hash hash = {{0}};
        const struct gs_slice request = gs_slice_make(event->idempotency.request, sizeof event->idempotency.request);
        add_bytes(writer, GS_SLOT_REQUEST, request, &hash);
        memcpy(signed_event.idempotency.request, hash.bytes, sizeof signed_event.idempotency.request);
    }
    gs_event_encode_head(&signed_event, clock_first, event->has_detached ? &signed_event.detached_hash : NULL, false,
                         &writer->events);
    for (uint32_t i = 0; error == 0 && i < event->change_count; i++) {
        const struct gs_event_change *change = &event->changes[i];
        gs_event_encode_names(change, &writer->events);
        error = change->seal != GS_SEAL_NONE ? add_change(writer, event, i, bytes)
                                             : gs_delta_encode(&change->delta, &writer->origins, &writer->events);
    }
    return error;
}

/* Only members of feature level 35 read an event with flags, and all of them read joint parts. */
int gs_sealed_append(struct gs_batch_writer *writer, const struct gs_event *event, gs_hlc clock_first) {
    const size_t begin = writer->events.length;
    const bool is_joint =
        event->flags != 0 && event->change_count == 1 && (!event->has_detached || event->detached.length > 0);
    size_t sealed_bytes = 0;
    int error = (is_joint ? append_joint : append_parts)(writer, event, clock_first, &sealed_bytes);
    return error == 0 && writer->events.length - begin + sealed_bytes > GS_EVENT_BYTES_MAX ? GS_ETOOBIG : error;
}

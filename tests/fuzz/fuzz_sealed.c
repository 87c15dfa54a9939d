/* Sealed events. A fuzzer cannot guess a hash, so this target signs the input: it is a part (a slot, a salt and the
 * contents, or a joint part) whose hash stands in a batch with one sealed change. A change that is accepted must be
 * written and read as the same delta. Whatever the part holds, a removal must leave a record that is accepted, as an
 * erasure. */
#include "tests/fuzz/fuzz.h"

#include "gossip/sealed_impl.h"

#include <string.h>

enum { FACTOR = 64 };

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static void write_record(struct gs_slice part, struct gs_buffer *out) {
    static const uint8_t signature[GS_SIGNATURE_SIZE];
    static const uint8_t other[GS_ORIGIN_SIZE] = {9};
    struct gs_event event = {.event_type = gs_slice_make("e", 1), .change_count = 1};
    struct gs_buffer body = {0};
    struct gs_buffer batch = {0};
    gs_hash hash;
    struct gs_joint joint;
    const bool is_joint = gs_joint_parse(part, &joint);
    if (is_joint) {
        gs_joint_hash(&joint, &hash);
        event.flags = GS_EVENT_DESCRIBED;
        event.idempotency.present = joint.request.length > 0;
        event.has_detached = joint.data.length + joint.data_hash.length > 0;
    } else {
        gs_part_hash(part, &hash);
    }
    gs_write_array(&body, 2);
    gs_write_array(&body, 1);
    gs_write_bin(&body, other, sizeof other);
    gs_write_array(&body, 1);
    gs_event_encode_head(&event, 0, &hash, is_joint, &body);
    gs_event_encode_names(
        &(struct gs_event_change){.aggregate_type = event.event_type, .aggregate_id = event.event_type}, &body);
    gs_write_bin(&body, hash.bytes, sizeof hash.bytes);
    gs_batch_head_write(
        &(struct gs_batch_head){.first_seq = 100, .count = 1, .prev_hash = {{1}}, .body = slice_of(&body)}, &batch);
    gs_buffer_append(&batch, body.bytes, body.length);
    gs_buffer_append(&batch, signature, sizeof signature);
    gs_write_array(out, 2);
    gs_write_bin(out, batch.bytes, batch.length);
    gs_write_array(out, 2);
    gs_write_uint(out, 0);
    gs_write_bin(out, part.bytes, part.length);
    gs_buffer_close(&body);
    gs_buffer_close(&batch);
}

static int read_record(struct gs_slice bytes, struct gs_arena *arena, struct gs_event **ret_event) {
    struct gs_record record;
    struct gs_batch_head head;
    FUZZ_REQUIRE(gs_record_parse(bytes, &record) == 0);
    FUZZ_REQUIRE(gs_batch_read_head(record.batch.bytes, record.batch.length, &head) == 0);
    FUZZ_REQUIRE(gs_batch_decode(&head, arena, ret_event) == 0);
    FUZZ_REQUIRE(!gs_events_are_readable(*ret_event, 1));
    return gs_record_attach(&record, *ret_event, 1);
}

static void require_written_the_same(const struct gs_event *event, struct gs_slice part) {
    struct gs_batch_writer writer = {0};
    gs_batch_writer_begin(&writer, &event->changes[0].delta.origin, event->seq);
    FUZZ_REQUIRE(gs_batch_writer_add(&writer, event) == 0);
    /* The delta ends both kinds of parts, and a joint part whose data is erased is written as separate parts. */
    const size_t length = gs_event_is_joint(event) ? event->changes[0].bytes : part.length - GS_PART_HEAD_SIZE;
    FUZZ_REQUIRE(gs_event_is_joint(event) ? writer.part.length > length : writer.part.length == part.length);
    FUZZ_REQUIRE(memcmp(writer.part.bytes + writer.part.length - length, part.bytes + part.length - length, length) ==
                 0);
    gs_batch_writer_close(&writer);
}

static const struct gs_removal *find(void *context, const struct gs_event_change *change) {
    (void)change;
    return context;
}

static void require_removable(struct gs_slice record, bool was_accepted) {
    struct gs_removal removal = {.proof.key = {{1}}};
    struct gs_buffer stripped = {0};
    struct gs_arena arena = {0};
    struct gs_event *event = NULL;
    bool changed = false;
    FUZZ_REQUIRE(gs_record_strip(record, &(struct gs_strip){.find = find, .context = &removal}, &stripped, &changed) ==
                 0);
    const struct gs_slice result = changed ? slice_of(&stripped) : record;
    FUZZ_REQUIRE(gs_record_is_stripped_from(record, result));
    const int error = read_record(result, &arena, &event);
    FUZZ_REQUIRE(!was_accepted || (error == 0 && event->changes[0].delta.erases && gs_events_are_readable(event, 1)));
    gs_arena_close(&arena);
    gs_buffer_close(&stripped);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct fuzz_count count;
    struct gs_memory memory = fuzz_memory(&count);
    struct gs_arena arena = {.memory = &memory};
    struct gs_buffer record = {0};
    struct gs_event *event = NULL;
    if (size > GS_EVENT_BYTES_MAX / 2) {
        return 0;
    }
    write_record(gs_slice_make(data, size), &record);
    const int error = read_record(slice_of(&record), &arena, &event);
    fuzz_require_within(&count, record.length, FACTOR);
    if (error == 0 && event->changes[0].seal == GS_SEAL_OPEN) {
        require_written_the_same(event, gs_slice_make(data, size));
    }
    require_removable(slice_of(&record), error == 0);
    gs_arena_close(&arena);
    gs_buffer_close(&record);
    FUZZ_REQUIRE(count.now == 0);
    return 0;
}

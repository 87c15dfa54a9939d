/* Sealed events: what the signed bytes reveal, which records a reader accepts, and what a removal leaves. */
#include "gossip/joint.h"
#include "gossip/peek.h"
#include "gossip/sealed.h"
#include "log_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { CHANGES = 3, PARTS = 4 /* data, request and two sealed changes */ };

static const char name[] = "\xa9RealName1";
static const char other[] = "\xa9RealName2";
static const char plain[] = "\xa5Guild";
static const char data[] = "\x81\xa4"
                           "data\xa7"
                           "address";
[[gnu::nonstring]] static const uint8_t request[16] = "the request hash";

struct sample {
    struct region region;
    struct gs_batch_writer writer;
    struct gs_slice path;
    struct gs_change ops[CHANGES];
    struct gs_event_change changes[CHANGES];
    struct gs_event event;
    struct gs_buffer record;
    struct gs_removal removal; /* of hero/a */
    struct gs_arena arena;     /* of what was read last */
    struct gs_batch_head head;
    struct gs_event *events;
};

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static bool contains(struct gs_slice bytes, const void *wanted, size_t length) {
    for (size_t i = 0; i + length <= bytes.length; i++) {
        if (memcmp(bytes.bytes + i, wanted, length) == 0) {
            return true;
        }
    }
    return false;
}

static void sign(struct sample *sample, struct gs_buffer *out) {
    const struct gs_batch_seal_input input = {
        .cluster = sample->region.cluster, .incarnation = sample->region.incarnation, .keys = &sample->region.keys};
    gs_hash hash;
    gs_batch_writer_begin(&sample->writer, &sample->region.origin, 1);
    assert_int_equal(gs_batch_writer_add(&sample->writer, &sample->event), 0);
    assert_int_equal(gs_batch_seal(&sample->writer, &input, out, &hash), 0);
}

/* One event that changes hero/a and hero/b, which are sealed, and guild/g, which is not. */
static int set_up(void **state) {
    static const char *const names[CHANGES][3] = {{"hero", "a", name}, {"guild", "g", plain}, {"hero", "b", other}};
    struct sample *sample = calloc(1, sizeof *sample);
    assert_non_null(sample);
    sample->region = fixture_region(0);
    sample->path = fixture_text("name");
    for (uint32_t i = 0; i < CHANGES; i++) {
        sample->ops[i] = (struct gs_change){.kind = GS_OP_SET,
                                            .index = i,
                                            .path = {.depth = 1, .names = &sample->path},
                                            .value = fixture_text(names[i][2])};
        sample->changes[i] = (struct gs_event_change){.aggregate_type = fixture_text(names[i][0]),
                                                      .aggregate_id = fixture_text(names[i][1]),
                                                      .seal = i == 1 ? GS_SEAL_NONE : GS_SEAL_OPEN,
                                                      .delta = {.origin = sample->region.origin,
                                                                .seq = 1,
                                                                .clock = FIXTURE_CLOCK,
                                                                .count = 1,
                                                                .changes = &sample->ops[i]}};
    }
    sample->event = (struct gs_event){.seq = 1,
                                      .clock = FIXTURE_CLOCK,
                                      .event_type = fixture_text("joined"),
                                      .actor = fixture_text("game"),
                                      .idempotency.present = true,
                                      .has_detached = true,
                                      .detached = fixture_text(data),
                                      .change_count = CHANGES,
                                      .changes = sample->changes};
    memcpy(sample->event.idempotency.request, request, sizeof request);
    sign(sample, &sample->record);
    sample->removal =
        gs_removal_sign(&sample->region.keys, &sample->region.cluster, fixture_text("hero"), fixture_text("a"));
    *state = sample;
    return 0;
}

/* The same event with only its change of hero/a, which gets a joint part. */
static int set_up_joint(void **state) {
    const int error = set_up(state);
    struct sample *sample = *state;
    sample->event.flags = GS_EVENT_DESCRIBED;
    sample->event.change_count = 1;
    sample->record.length = 0;
    sign(sample, &sample->record);
    return error;
}

static int tear_down(void **state) {
    struct sample *sample = *state;
    gs_batch_writer_close(&sample->writer);
    gs_buffer_close(&sample->record);
    gs_arena_close(&sample->arena);
    free(sample);
    return 0;
}

/* Reads a record as a peer does, up to the removal proofs. */
static int receive(struct sample *sample, struct gs_slice bytes) {
    struct gs_record record;
    gs_arena_close(&sample->arena);
    int error = gs_record_parse(bytes, &record);
    error = error != 0 ? error : gs_batch_parse_head(record.batch.bytes, record.batch.length, &sample->head);
    error = error != 0 ? error : gs_batch_verify(&sample->head, &sample->region.keys.public_key);
    error = error != 0 ? error : gs_batch_decode(&sample->head, &sample->arena, &sample->events);
    error = error != 0 ? error : gs_record_attach(&record, sample->events, sample->head.count);
    return error != 0 ? error : gs_removals_verify(NULL, &sample->head, sample->events);
}

static const struct gs_removal *find(void *context, const struct gs_event_change *change) {
    const struct gs_removal *removal = context;
    return gs_slice_compare(change->aggregate_id, removal->id) == 0 ? removal : NULL;
}

static bool strip(struct gs_slice record, struct gs_removal *removal, struct gs_buffer *out) {
    bool changed = false;
    assert_int_equal(gs_record_strip(record, &(struct gs_strip){.find = find, .context = removal}, out, &changed), 0);
    return changed;
}

static void the_signed_bytes_hold_only_salted_hashes(void **state) {
    struct sample *sample = *state;
    struct gs_buffer again = {0};
    gs_hash unsalted;
    assert_int_equal(receive(sample, slice_of(&sample->record)), 0);
    const struct gs_slice signed_bytes = sample->head.signed_bytes;
    gs_detached_hash(fixture_text(data), &unsalted);
    assert_false(contains(signed_bytes, "RealName", 8));
    assert_false(contains(signed_bytes, request, sizeof request));
    assert_false(contains(signed_bytes, unsalted.bytes, sizeof unsalted.bytes));
    assert_true(contains(signed_bytes, "Guild", 5));

    const struct gs_event *event = &sample->events[0];
    assert_true(gs_events_are_readable(event, 1));
    assert_memory_equal(event->changes[0].delta.changes[0].value.bytes, name, strlen(name));
    assert_memory_equal(event->changes[2].delta.changes[0].value.bytes, other, strlen(other));
    assert_memory_equal(event->detached.bytes, data, strlen(data));
    assert_memory_equal(event->idempotency.request, request, sizeof request);

    sign(sample, &again); /* the same event has other salts */
    assert_false(contains(slice_of(&again), event->changes[0].sealed, GS_HASH_SIZE));
    assert_false(contains(slice_of(&again), event->detached_hash.bytes, GS_HASH_SIZE));
    gs_buffer_close(&again);
}

static void one_event_is_attached_without_the_others(void **state) {
    struct sample *sample = *state;
    const struct gs_batch_seal_input input = {
        .cluster = sample->region.cluster, .incarnation = sample->region.incarnation, .keys = &sample->region.keys};
    struct gs_record record;
    gs_hash hash;
    gs_batch_writer_begin(&sample->writer, &sample->region.origin, 1);
    for (uint32_t seq = 1; seq <= 3; seq++) {
        sample->event.seq = sample->changes[0].delta.seq = seq;
        sample->event.clock = sample->changes[0].delta.clock = FIXTURE_CLOCK + seq;
        assert_int_equal(gs_batch_writer_add(&sample->writer, &sample->event), 0);
    }
    sample->record.length = 0;
    assert_int_equal(gs_batch_seal(&sample->writer, &input, &sample->record, &hash), 0);
    assert_int_equal(gs_record_parse(slice_of(&sample->record), &record), 0);
    assert_int_equal(gs_batch_parse_head(record.batch.bytes, record.batch.length, &sample->head), 0);
    for (uint32_t wanted = 0; wanted < 3; wanted++) {
        assert_int_equal(gs_batch_decode(&sample->head, &sample->arena, &sample->events), 0);
        assert_int_equal(gs_record_attach_event(&record, sample->events, 3, wanted), 0);
        for (uint32_t i = 0; i < 3; i++) {
            assert_int_equal(gs_events_are_readable(&sample->events[i], 1), i == wanted);
        }
        assert_memory_equal(sample->events[wanted].changes->delta.changes->value.bytes, name, strlen(name));
    }
}

static void a_removal_leaves_the_other_changes_and_the_signature(void **state) {
    struct sample *sample = *state;
    struct gs_buffer stripped = {0};
    struct gs_buffer twice = {0};
    assert_true(strip(slice_of(&sample->record), &sample->removal, &stripped));
    assert_false(contains(slice_of(&stripped), "RealName1", 9));
    assert_false(contains(slice_of(&stripped), "address", 7));
    assert_false(contains(slice_of(&stripped), request, sizeof request));
    assert_int_equal(receive(sample, slice_of(&stripped)), 0);
    const struct gs_event_change *changes = sample->events[0].changes;
    assert_true(changes[0].seal == GS_SEAL_REMOVED && changes[0].delta.erases);
    assert_true(changes[1].delta.count == 1 && changes[2].delta.count == 1 && !changes[2].delta.erases);
    assert_true(gs_record_is_stripped_from(slice_of(&sample->record), slice_of(&stripped)));
    assert_false(gs_record_is_stripped_from(slice_of(&stripped), slice_of(&sample->record)));
    assert_false(strip(slice_of(&stripped), &sample->removal, &twice));
    assert_int_equal(twice.length, 0);

    struct gs_trust_entry entry = {.key = fixture_region(1).keys.public_key};
    const struct gs_trust trust = {.entries = &entry, .count = 1};
    assert_int_equal(gs_removals_verify(&trust, &sample->head, sample->events), GS_EUNTRUSTED);
    entry.key = sample->region.keys.public_key;
    assert_int_equal(gs_removals_verify(&trust, &sample->head, sample->events), 0);
    gs_buffer_close(&stripped);
}

static void a_proof_counts_for_one_aggregate_of_one_cluster(void **state) {
    struct sample *sample = *state;
    const gs_cluster elsewhere = gs_cluster_from_name("elsewhere");
    struct gs_removal wrong[] = {
        sample->removal, gs_removal_sign(&sample->region.keys, &elsewhere, sample->removal.type, sample->removal.id)};
    wrong[0].id = fixture_text("b");
    for (int i = 0; i < 2; i++) {
        struct gs_buffer stripped = {0};
        assert_true(strip(slice_of(&sample->record), &wrong[i], &stripped));
        assert_int_equal(receive(sample, slice_of(&stripped)), GS_ESIGNATURE);
        gs_buffer_close(&stripped);
    }
}

static void only_the_data_may_be_missing_without_a_proof(void **state) {
    struct sample *sample = *state;
    struct gs_record record;
    assert_int_equal(gs_record_parse(slice_of(&sample->record), &record), 0);
    for (int missing = 0; missing < PARTS; missing++) {
        struct gs_buffer out = {0};
        struct gs_reader reader;
        gs_reader_init(&reader, record.detached.bytes, record.detached.length);
        gs_read_array_exact(&reader, 2 * PARTS);
        gs_write_array(&out, 2);
        gs_write_bin(&out, record.batch.bytes, record.batch.length);
        gs_write_array(&out, 2 * (PARTS - 1));
        for (int i = 0; i < PARTS; i++) {
            const uint8_t *begin = reader.at;
            (void)gs_read_uint(&reader);
            (void)gs_read_bin(&reader, SIZE_MAX);
            gs_buffer_append(&out, begin, i == missing ? 0 : (size_t)(reader.at - begin));
        }
        assert_int_equal(receive(sample, slice_of(&out)), missing == 0 ? 0 : GS_ESIGNATURE);
        gs_buffer_close(&out);
    }
}

static void no_byte_of_a_part_or_proof_can_be_changed(void **state) {
    struct sample *sample = *state;
    struct gs_buffer stripped = {0};
    struct gs_buffer *records[] = {&sample->record, &stripped};
    assert_true(strip(slice_of(&sample->record), &sample->removal, &stripped));
    for (int i = 0; i < 2; i++) {
        struct gs_record record;
        assert_int_equal(gs_record_parse(slice_of(records[i]), &record), 0);
        for (size_t at = records[i]->length - record.detached.length; at < records[i]->length; at++) {
            records[i]->bytes[at] ^= 1;
            assert_int_not_equal(receive(sample, slice_of(records[i])), 0);
            records[i]->bytes[at] ^= 1;
        }
    }
    gs_buffer_close(&stripped);
}

static void the_data_of_an_actor_goes_without_the_changes(void **state) {
    struct sample *sample = *state;
    struct gs_buffer stripped = {0};
    bool changed = false;
    const struct gs_strip what = {.events = (const bool[]){true}};
    assert_int_equal(gs_record_strip(slice_of(&sample->record), &what, &stripped, &changed), 0);
    assert_int_equal(receive(sample, slice_of(&stripped)), 0);
    assert_true(sample->events[0].has_detached && sample->events[0].detached.length == 0);
    assert_int_equal(sample->events[0].changes[0].seal, GS_SEAL_OPEN);
    gs_buffer_close(&stripped);
}

static void sealed_changes_count_toward_the_size_of_an_event(void **state) {
    struct sample *sample = *state;
    struct gs_buffer value = {0};
    char *text = malloc(GS_EVENT_BYTES_MAX / 2);
    assert_non_null(text);
    memset(text, 'x', GS_EVENT_BYTES_MAX / 2);
    gs_write_str(&value, text, GS_EVENT_BYTES_MAX / 2);
    free(text);
    sample->ops[0].value = sample->ops[2].value = slice_of(&value);
    gs_batch_writer_begin(&sample->writer, &sample->region.origin, 1);
    assert_int_equal(gs_batch_writer_add(&sample->writer, &sample->event), GS_ETOOBIG);
    assert_int_equal(gs_batch_writer_detached_bytes(&sample->writer), 0);
    assert_int_equal(sample->writer.detached_count, 0);
    gs_buffer_close(&value);
}

static void a_joint_part_adds_one_salt(void **state) {
    struct sample *sample = *state;
    struct gs_buffer unsealed = {0};
    assert_int_equal(receive(sample, slice_of(&sample->record)), 0);
    const struct gs_event *event = &sample->events[0];
    assert_false(contains(sample->head.signed_bytes, "RealName", 8));
    assert_false(contains(sample->head.signed_bytes, request, sizeof request));
    assert_memory_equal(event->changes[0].delta.changes[0].value.bytes, name, strlen(name));
    assert_int_equal(gs_slice_compare(event->detached, fixture_text(data)), 0);
    assert_memory_equal(event->idempotency.request, request, sizeof request);
    sample->changes[0].seal = GS_SEAL_NONE;
    sign(sample, &unsealed);
    assert_in_range(sample->record.length - unsealed.length, GS_JOINT_SALT_SIZE, GS_JOINT_SALT_SIZE + 5);
    gs_buffer_close(&unsealed);
}

static void a_joint_part_loses_its_data_and_then_everything(void **state) {
    struct sample *sample = *state;
    struct gs_buffer without_data = {0};
    struct gs_buffer stripped = {0};
    struct gs_record record;
    bool changed = false;
    const struct gs_strip what = {.events = (const bool[]){true}};
    assert_int_equal(gs_record_parse(slice_of(&sample->record), &record), 0);
    const uint8_t *salt = record.detached.bytes + 6; /* after the list's header, the index and two headers of bytes */
    assert_memory_equal(salt - 2, "\xc4\x10", 2);
    assert_int_equal(gs_record_strip(slice_of(&sample->record), &what, &without_data, &changed), 0);
    assert_false(contains(slice_of(&without_data), "address", 7));
    assert_false(contains(slice_of(&without_data), salt, GS_JOINT_SALT_SIZE));
    assert_int_equal(receive(sample, slice_of(&without_data)), 0);
    assert_memory_equal(sample->events[0].idempotency.request, request, sizeof request);
    assert_true(gs_record_is_stripped_from(slice_of(&sample->record), slice_of(&without_data)));
    assert_false(gs_record_is_stripped_from(slice_of(&without_data), slice_of(&sample->record)));
    assert_int_equal(gs_record_strip(slice_of(&without_data), &what, &stripped, &changed), 0);
    assert_false(changed);

    assert_true(strip(slice_of(&without_data), &sample->removal, &stripped));
    assert_false(contains(slice_of(&stripped), "RealName", 8));
    assert_false(contains(slice_of(&stripped), request, sizeof request));
    assert_int_equal(receive(sample, slice_of(&stripped)), 0);
    assert_true(sample->events[0].has_detached && sample->events[0].changes[0].delta.erases);
    assert_true(gs_record_is_stripped_from(slice_of(&sample->record), slice_of(&stripped)));
    gs_buffer_close(&without_data);
    gs_buffer_close(&stripped);
}

static void a_joint_part_must_not_be_missing(void **state) {
    struct sample *sample = *state;
    struct gs_record record;
    assert_int_equal(gs_record_parse(slice_of(&sample->record), &record), 0);
    sample->record.length -= record.detached.length;
    gs_write_array(&sample->record, 0);
    assert_int_equal(receive(sample, slice_of(&sample->record)), GS_ESIGNATURE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_signed_bytes_hold_only_salted_hashes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_removal_leaves_the_other_changes_and_the_signature, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_proof_counts_for_one_aggregate_of_one_cluster, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_the_data_may_be_missing_without_a_proof, set_up, tear_down),
        cmocka_unit_test_setup_teardown(no_byte_of_a_part_or_proof_can_be_changed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_data_of_an_actor_goes_without_the_changes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(sealed_changes_count_toward_the_size_of_an_event, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_joint_part_adds_one_salt, set_up_joint, tear_down),
        cmocka_unit_test_setup_teardown(a_joint_part_loses_its_data_and_then_everything, set_up_joint, tear_down),
        cmocka_unit_test_setup_teardown(a_joint_part_must_not_be_missing, set_up_joint, tear_down),
        cmocka_unit_test_setup_teardown(no_byte_of_a_part_or_proof_can_be_changed, set_up_joint, tear_down),
        cmocka_unit_test_setup_teardown(the_data_of_an_actor_goes_without_the_changes, set_up_joint, tear_down),
        cmocka_unit_test_setup_teardown(one_event_is_attached_without_the_others, set_up_joint, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

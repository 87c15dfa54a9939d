/* Segments return the rows that were put into them, omit what can be computed, and notice all damage. */
#include "gossip/sealed.h"
#include "node/store/log/segment.h"
#include "tests/support/batches.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { AUTHORS = 3, LAST = 5000, DATA_BYTES = 20 };
enum kind { DATA, PERSONAL, JOINT, ERASED, BARE, ODD, KINDS };

static struct test_author authors[AUTHORS];
static struct gs_segment rows;

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static int setup(void **state) {
    (void)state;
    for (uint32_t i = 0; i < AUTHORS; i++) {
        test_author_init(&authors[i], i);
    }
    return 0;
}

static int teardown(void **state) {
    (void)state;
    gs_segment_close(&rows);
    return 0;
}

static const struct gs_removal *find_removal(void *removal, const struct gs_event_change *change) {
    (void)change;
    return removal;
}

static void make_record(uint32_t number, enum kind kind, struct gs_buffer *record) {
    static const char data[] = "\x81\xa4"
                               "data\x01";
    struct test_author *author = &authors[number % AUTHORS];
    const struct gs_head dep = test_author_head(&authors[(number + 1) % AUTHORS]);
    const gs_hlc clock = author->clock + 70000 * (1 + number % AUTHORS);
    const struct gs_event_change change = {.delta = {.origin = author->origin, .seq = author->next_seq, .clock = clock},
                                           .aggregate_type = gs_slice_make("player", 6),
                                           .aggregate_id = gs_slice_make("p", 1),
                                           .seal = kind == DATA ? GS_SEAL_NONE : GS_SEAL_OPEN};
    const struct gs_event event = {.seq = author->next_seq,
                                   .clock = clock,
                                   .event_type = gs_slice_make("bought", 6),
                                   .actor = gs_slice_make("ada", 3),
                                   .idempotency.present = kind != DATA,
                                   .flags = kind == JOINT ? GS_EVENT_DESCRIBED : 0,
                                   .has_detached = true,
                                   .detached = gs_slice_make(data, sizeof data - 1),
                                   .change_count = 1,
                                   .changes = &change};
    if (kind == BARE || kind == ODD) {
        test_author_batch(author, 1 + number % 4, number % 2 * DATA_BYTES, record);
        return;
    }
    test_author_seal(author, &event, 1, &dep, dep.seq > 0 ? 1 : 0, record);
    if (kind == ERASED) {
        struct gs_removal removal =
            gs_removal_sign(&author->keys, &author->cluster, change.aggregate_type, change.aggregate_id);
        struct gs_buffer stripped = {0};
        bool is_changed = false;
        assert_int_equal(gs_record_strip(slice_of(record),
                                         &(struct gs_strip){.find = find_removal, .context = &removal}, &stripped,
                                         &is_changed),
                         0);
        assert_true(is_changed);
        gs_buffer_close(record);
        *record = stripped;
    }
}

/* An odd row has a changed byte, a shortened record, or columns that contradict the record. */
static void add(uint32_t number, uint64_t position, enum kind kind) {
    struct gs_buffer record = {0};
    struct gs_log_row row;
    make_record(number, kind, &record);
    assert_int_equal(gs_log_row_of(position, slice_of(&record), &row), 0);
    if (kind == ODD && number % 4 < 2) {
        record.bytes[number * 7 % record.length] ^= 0x11;
    }
    row.record.length = kind == ODD && number % 4 == 2 ? number % 3 * 20 : row.record.length;
    row.last_seq += kind == ODD && number % 4 == 3 ? 9 : 0;
    row.record.bytes = gs_arena_copy(&rows.arena, record.bytes, row.record.length);
    gs_segment_add(&rows, &row);
    gs_buffer_close(&record);
}

static void assert_rows(const struct gs_segment *decoded, uint32_t count) {
    assert_int_equal(decoded->count, count);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t expected[GS_LOG_CHECKSUM_SIZE], found[GS_LOG_CHECKSUM_SIZE];
        gs_log_row_checksum(&rows.rows[i], expected);
        gs_log_row_checksum(&decoded->rows[i], found);
        assert_memory_equal(expected, found, sizeof found);
    }
}

static void test_any_records_return(void **state) {
    struct gs_buffer bytes = {0};
    struct gs_segment decoded = {0};
    (void)state;
    for (uint32_t i = 0; i < GS_SEGMENT_ROWS_MAX; i++) {
        add(i, 3 * i + 1 + i % 2, (enum kind)(i % KINDS));
        rows.count -= i % 17 == 5 ? 1 : 0; /* as after retention */
    }
    assert_int_equal(gs_segment_encode_records(&rows, LAST, &bytes), 0);
    assert_int_equal(gs_segment_decode_records(slice_of(&bytes), LAST, LAST, &decoded), 0);
    assert_rows(&decoded, rows.count);
    assert_int_equal(gs_segment_decode_records(slice_of(&bytes), LAST, rows.rows[40].position, &decoded), 0);
    assert_rows(&decoded, 41);
    gs_buffer_close(&bytes);
    gs_segment_close(&decoded);
}

/* Such a record has the hashes of its predecessor, of a dependency and of its data. */
static void test_hashes_are_not_stored(void **state) {
    struct gs_buffer bytes = {0};
    (void)state;
    for (uint32_t i = 0; i < 200; i++) {
        add(i, i + 1, DATA);
    }
    assert_int_equal(gs_segment_encode_records(&rows, LAST, &bytes), 0);
    assert_in_range(bytes.length / 200, GS_SIGNATURE_SIZE, GS_SIGNATURE_SIZE + 8);
    gs_buffer_close(&bytes);
    gs_segment_close(&rows);
    for (uint32_t i = 0; i < 200; i++) { /* three salts, and half of the request's hash */
        add(i, i + 1, PERSONAL);
    }
    assert_int_equal(gs_segment_encode_records(&rows, LAST, &bytes), 0);
    assert_in_range(bytes.length / 200, GS_SIGNATURE_SIZE, GS_SIGNATURE_SIZE + 4 * 16 + 24);
    gs_buffer_close(&bytes);
    gs_segment_close(&rows);
    for (uint32_t i = 0; i < 200; i++) { /* one salt, and the key and the request's hash */
        add(i, i + 1, JOINT);
    }
    assert_int_equal(gs_segment_encode_records(&rows, LAST, &bytes), 0);
    assert_in_range(bytes.length / 200, GS_SIGNATURE_SIZE, GS_SIGNATURE_SIZE + 3 * 16 + 8);
    gs_buffer_close(&bytes);
}

static void test_damage_is_noticed(void **state) {
    struct gs_buffer bytes = {0};
    struct gs_segment decoded = {0};
    (void)state;
    for (uint32_t i = 0; i < 10; i++) {
        add(i, i + 1, (enum kind)(i % KINDS));
    }
    assert_int_equal(gs_segment_encode_records(&rows, LAST, &bytes), 0);
    assert_int_equal(gs_segment_decode_records(slice_of(&bytes), LAST + 1, LAST, &decoded), GS_ECORRUPT);
    for (size_t at = 0; at < bytes.length; at++) {
        assert_int_equal(gs_segment_decode_records(gs_slice_make(bytes.bytes, at), LAST, LAST, &decoded), GS_ECORRUPT);
        bytes.bytes[at] ^= 1;
        assert_int_equal(gs_segment_decode_records(slice_of(&bytes), LAST, LAST, &decoded), GS_ECORRUPT);
        assert_int_equal(decoded.count, 0);
        bytes.bytes[at] ^= 1;
    }
    gs_buffer_close(&bytes);
}

/* The streams of a few rows are too short to be compressed, so the changes reach the decoder. */
static void test_damage_with_a_matching_checksum_is_harmless(void **state) {
    static const uint8_t last[8] = {0, 0, 0, 0, 0, 0, LAST >> 8, LAST & 0xff};
    struct gs_buffer bytes = {0};
    struct gs_segment decoded = {0};
    uint32_t accepted = 0;
    (void)state;
    for (uint32_t i = 0; i < 5; i++) {
        add(i, i + 1, (enum kind)i);
    }
    assert_int_equal(gs_segment_encode_records(&rows, LAST, &bytes), 0);
    for (size_t bit = 8 * GS_LOG_CHECKSUM_SIZE; bit < 8 * bytes.length; bit++) {
        bytes.bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
        gs_hash16("gs-segment-v1", last, sizeof last, bytes.bytes + GS_LOG_CHECKSUM_SIZE,
                  bytes.length - GS_LOG_CHECKSUM_SIZE, bytes.bytes);
        const int error = gs_segment_decode_records(slice_of(&bytes), LAST, LAST, &decoded);
        assert_true(error == 0 || error == GS_ECORRUPT);
        accepted += error == 0 ? 1 : 0;
        bytes.bytes[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    assert_true(accepted > 0);
    gs_buffer_close(&bytes);
    gs_segment_close(&decoded);
}

static void test_lists_return(void **state) {
    static const uint8_t list[] = {0x28, 0xb5, 0x2f, 0xfd, 1, 2}; /* it begins like a zstd frame */
    struct gs_buffer bytes = {0};
    struct gs_segment decoded = {0};
    (void)state;
    for (uint32_t count = 0; count < 20; count++) {
        assert_int_equal(gs_segment_encode_lists(&rows, LAST, &bytes), 0);
        assert_int_equal(gs_segment_decode_lists(slice_of(&bytes), LAST, &decoded), 0);
        assert_rows(&decoded, count);
        const struct gs_log_row row = {.position = 2 * count + 1, .record = gs_slice_make(list, 6 - count % 7)};
        gs_segment_add(&rows, &row);
        gs_buffer_close(&bytes);
    }
    gs_segment_close(&decoded);
}

static void test_bytes_that_look_like_headers_return(void **state) {
    static const uint8_t alphabet[] = {0xc4, 0xd9, 0x10, 0x20, 0x21, 0, 1};
    struct gs_buffer bytes = {0};
    struct gs_segment decoded = {0};
    uint32_t random = 1;
    (void)state;
    for (uint32_t i = 0; i < GS_SEGMENT_ROWS_MAX; i++) {
        const size_t length = i % 200;
        uint8_t *text = gs_arena_alloc(&rows.arena, length + 1);
        for (size_t at = 0; at < length; at++) {
            random = random * 1664525 + 1013904223;
            text[at] = at / 40 % 2 == 0 || at % 40 > 35 ? alphabet[(random >> 16) % sizeof alphabet] : 'a';
        }
        gs_segment_add(&rows, &(struct gs_log_row){.position = i + 1, .record = gs_slice_make(text, length)});
    }
    assert_int_equal(gs_segment_encode_records(&rows, LAST, &bytes), 0);
    assert_int_equal(gs_segment_decode_records(slice_of(&bytes), LAST, LAST, &decoded), 0);
    assert_rows(&decoded, rows.count);
    gs_buffer_close(&bytes);
    gs_segment_close(&decoded);
}

static void test_an_outline_names_the_records(void **state) {
    struct gs_buffer bytes = {0};
    struct gs_log_row named = {0};
    (void)state;
    for (uint32_t i = 0; i < 60; i++) {
        add(i, 100 * i + 1, i % 2 == 0 ? DATA : BARE);
        rows.count -= i % 7 == 3 ? 1 : 0;
    }
    gs_segment_outline(&rows, &authors[1].origin, &bytes);
    struct gs_slice outline = slice_of(&bytes);
    for (const struct gs_log_row *row = rows.rows; row < rows.rows + rows.count; row++) {
        if (gs_origin_equal(&row->origin, &authors[1].origin)) {
            assert_true(gs_segment_outline_next(&outline, &named));
            assert_true(named.position == row->position && named.first_seq == row->first_seq &&
                        named.last_seq == row->last_seq);
        }
    }
    assert_false(gs_segment_outline_next(&outline, &named));
    gs_buffer_close(&bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_any_records_return, setup, teardown),
        cmocka_unit_test_setup_teardown(test_hashes_are_not_stored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damage_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_damage_with_a_matching_checksum_is_harmless, setup, teardown),
        cmocka_unit_test_setup_teardown(test_lists_return, setup, teardown),
        cmocka_unit_test_setup_teardown(test_bytes_that_look_like_headers_return, setup, teardown),
        cmocka_unit_test_setup_teardown(test_an_outline_names_the_records, setup, teardown),
    };
    return cmocka_run_group_tests_name("segment", tests, NULL, NULL);
}

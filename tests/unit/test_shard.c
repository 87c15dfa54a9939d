/* The placement of aggregates on shards, against tests/data/placement.json, and the notation "I/N". */
#include "node/base/shard.h"

#include <globalstate/codec.h>
#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { FILE_MAX = 16384, ITEMS_MAX = 1000 };

static const char *vectors_path;

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static uint32_t enter_array(struct gs_slice map, const char *name, struct gs_reader *reader) {
    const struct gs_slice array = gs_map_get(map, name);
    gs_reader_init(reader, array.bytes, array.length);
    return gs_read_array(reader, ITEMS_MAX);
}

static void check_vector(struct gs_slice document, struct gs_slice vector) {
    const struct gs_slice id = gs_map_text(vector, "id");
    struct gs_reader counts;
    struct gs_reader shards;
    const uint32_t length = enter_array(document, "counts", &counts);
    assert_true(length > 0);
    assert_int_equal(enter_array(vector, "shards", &shards), length);
    assert_int_equal(gs_slice_compare(gs_shard_tag(id), gs_map_text(vector, "tag")), 0);
    for (uint32_t i = 0; i < length; i++) {
        assert_int_equal(gs_shard_of(id, (uint32_t)gs_read_uint(&counts)), gs_read_uint(&shards));
    }
    assert_int_equal(gs_shard_of(id, 0), 0);
}

static void test_placement_matches_the_vectors(void **state) {
    static char json[FILE_MAX];
    struct gs_buffer value = {0};
    struct gs_reader vectors;
    (void)state;
    FILE *file = fopen(vectors_path, "rb");
    assert_non_null(file);
    const size_t length = fread(json, 1, sizeof json, file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(gs_json_parse(json, length, 8, &value, NULL), 0);
    const struct gs_slice document = gs_slice_make(value.bytes, value.length);
    const uint32_t count = enter_array(document, "vectors", &vectors);
    assert_true(count >= 30);
    for (uint32_t i = 0; i < count; i++) {
        check_vector(document, gs_skip_value(&vectors));
    }
    gs_buffer_close(&value);
}

static void test_every_shard_is_written_and_parsed(void **state) {
    char written[GS_SHARD_TEXT_SIZE];
    (void)state;
    for (uint32_t count = 1; count <= GS_SHARDS_MAX; count++) {
        for (uint32_t index = 0; index < count; index++) {
            const struct gs_shard shard = {.index = index, .count = count};
            struct gs_shard parsed = {0};
            gs_shard_format(shard, written);
            assert_true(gs_shard_parse(text(written), &parsed));
            assert_true(gs_shard_equal(parsed, shard));
        }
    }
    assert_string_equal(written, "63/64");
    gs_shard_format((struct gs_shard){0}, written);
    assert_string_equal(written, "");
}

static void test_malformed_text_is_rejected(void **state) {
    static const char *const shards[] = {"",     "/",    "1",    "1/",    "/3",   "3/3",  "0/0",  "0/65", "64/64",
                                         "01/3", "1/03", "-1/3", "1/3/4", " 1/3", "1/3 ", "+1/3", "a/b",  "0/100"};
    static const char *const numbers[] = {"", "64", "00", "01", "-0", "1/3", "1 ", "x", "4294967296"};
    struct gs_shard shard = {.index = 7, .count = 9};
    uint32_t index = 7;
    (void)state;
    for (size_t i = 0; i < sizeof shards / sizeof shards[0]; i++) {
        assert_false(gs_shard_parse(text(shards[i]), &shard));
    }
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        assert_false(gs_shard_parse_index(text(numbers[i]), &index));
    }
    assert_true(shard.index == 7 && shard.count == 9 && index == 7);
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_placement_matches_the_vectors),
        cmocka_unit_test(test_every_shard_is_written_and_parsed),
        cmocka_unit_test(test_malformed_text_is_rejected),
    };
    if (argc != 2) {
        return 2;
    }
    vectors_path = argv[1];
    return cmocka_run_group_tests(tests, NULL, NULL);
}

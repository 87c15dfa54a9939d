/* Cursors as text: what a node writes it reads again, and nothing else. */
#include "node/runtime/gateway/cursor.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct gs_slice text(const char *bytes) {
    return gs_slice_make(bytes, strlen(bytes));
}

static void test_round_trip(void **state) {
    (void)state;
    const struct gs_causal_head heads[] = {{.origin.bytes = {1}, .seq = 7}, {.origin.bytes = {2}, .seq = 300}};
    const struct gs_cursor_log log = {.id = {0xca, 0xfe, 0, 1}};
    const struct gs_cursor_log other = {.id = {0xca, 0xfe, 0, 2}};
    static struct gs_cursor cursor;
    char token[GS_CAUSAL_TOKEN_MAX + 1];
    struct gs_buffer out = {0};
    gs_causal_token_write(heads, 2, true, token);
    gs_cursor_write(12, 3, &log, text(token), &out);
    assert_memory_equal(out.bytes, "12.3.cafe0001.", 14);
    assert_true(gs_cursor_parse(gs_slice_make(out.bytes, out.length), &cursor));
    assert_true(cursor.position == 12 && cursor.event == 3 && cursor.has_cut);
    assert_true(gs_causal_token_seq(&cursor.cut, &heads[1].origin) == 300);
    assert_true(gs_causal_token_seq(&cursor.cut, &(gs_origin){.bytes = {3}}) == 0);
    assert_true(gs_cursor_is_of(&cursor, &log));
    assert_false(gs_cursor_is_of(&cursor, &other));
    gs_buffer_close(&out);
}

/* `lineage` is NULL for a node that has not opened its store. */
static bool is_foreign_to(struct gs_slice cursor, struct gs_shard own, const struct gs_lineage *lineage) {
    struct gs_causal_gate *gate = gs_causal_gate_new();
    assert_non_null(gate);
    gs_causal_gate_set_shard(gate, own);
    if (lineage != NULL) {
        gs_causal_gate_set_lineage(gate, lineage);
    }
    const bool result = gs_cursor_is_foreign(cursor, gate);
    gs_causal_gate_free(gate);
    return result;
}

static bool is_foreign(struct gs_slice cursor, struct gs_shard own) {
    return is_foreign_to(cursor, own, &(struct gs_lineage){0});
}

/* Two shards were split into 4, and then into 64. */
static void test_a_successor_accepts_only_its_ancestors(void **state) {
    (void)state;
    static struct gs_cursor cursor;
    static const uint32_t counts[] = {2, 4, GS_SHARDS_MAX};
    for (size_t level = 0; level < 3; level++) {
        for (uint32_t index = 0; index < counts[level]; index++) {
            const struct gs_cursor_log log = {.shard = {index, counts[level]}, .is_successor = level > 0};
            struct gs_buffer out = {0};
            gs_cursor_write(12, 3, &log, text("AQ"), &out);
            const struct gs_slice written = gs_slice_make(out.bytes, out.length);
            assert_true(gs_cursor_parse(written, &cursor));
            assert_true(is_foreign(written, (struct gs_shard){0}));
            for (struct gs_shard own = {0, GS_SHARDS_MAX}; own.index < own.count; own.index++) {
                const struct gs_lineage lineage = {.name = "second", .root = {own.index % 2, 2}};
                const bool is_ancestor = own.index % counts[level] == index;
                assert_int_equal(is_foreign_to(written, own, &lineage), !is_ancestor);
                assert_false(is_ancestor && is_foreign_to(written, own, NULL));
            }
            gs_buffer_close(&out);
        }
    }
}

static void test_a_cursor_names_its_shard(void **state) {
    (void)state;
    static struct gs_cursor cursor;
    const struct gs_causal_head head = {.origin.bytes = {1}, .seq = 7};
    char token[GS_CAUSAL_TOKEN_MAX + 1];
    gs_causal_token_write(&head, 1, true, token);
    for (uint32_t index = 0; index < GS_SHARDS_MAX; index++) {
        const struct gs_cursor_log log = {.shard = {.index = index, .count = GS_SHARDS_MAX}};
        struct gs_buffer out = {0};
        gs_cursor_write(12, 3, &log, text(token), &out);
        const struct gs_slice written = gs_slice_make(out.bytes, out.length);
        assert_true(gs_cursor_parse(written, &cursor));
        assert_int_equal(gs_causal_token_seq(&cursor.cut, &head.origin), 7);
        assert_true(is_foreign(written, (struct gs_shard){0}));
        for (uint32_t reader = 0; reader < GS_SHARDS_MAX; reader++) {
            const struct gs_shard own = {.index = reader, .count = GS_SHARDS_MAX};
            assert_int_equal(is_foreign(written, own), reader != index);
        }
        gs_buffer_close(&out);
    }
    assert_false(is_foreign(text("5.0"), (struct gs_shard){.count = 2}));
    assert_false(is_foreign((struct gs_slice){0}, (struct gs_shard){.count = 2}));
}

/* An annex comes back as it was, and stands for no event. */
static void test_annex(void **state) {
    (void)state;
    static struct gs_cursor cursor;
    static struct gs_causal_token token;
    static uint8_t annex[GS_CURSOR_ANNEX_MAX + 1];
    static const size_t lengths[] = {0, 1, 14, 15, GS_CURSOR_ANNEX_MAX};
    const struct gs_cursor_log log = {.id = {1}};
    char written[GS_CAUSAL_TOKEN_MAX + 1];
    for (size_t i = 0; i < sizeof annex; i++) {
        annex[i] = (uint8_t)(251 - i);
    }
    for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++) {
        for (uint32_t origins = 1; origins <= GS_CAUSAL_ORIGINS_MAX; origins += GS_CAUSAL_ORIGINS_MAX - 1) {
            struct gs_buffer out = {0};
            token.count = 0;
            for (uint32_t n = 0; n < origins; n++) {
                gs_causal_token_raise(&token, &(gs_origin){.bytes = {(uint8_t)n, 0xff}}, INT64_MAX, n + 1);
            }
            assert_int_equal(gs_cursor_add_annex(&token, gs_slice_make(annex, lengths[i])), 0);
            gs_causal_token_text(&token, written);
            gs_cursor_write(1, 0, &log, text(written), &out);
            assert_true(gs_cursor_parse(gs_slice_make(out.bytes, out.length), &cursor));
            assert_int_equal(cursor.annex_length, lengths[i]);
            assert_memory_equal(cursor.annex, annex, lengths[i]);
            assert_in_range(cursor.cut.count, 1, origins);
            assert_true(cursor.cut.heads[cursor.cut.count - 1].seq == INT64_MAX);
            gs_buffer_close(&out);
        }
    }
    assert_int_equal(gs_cursor_add_annex(&token, gs_slice_make(annex, sizeof annex)), GS_ETOOBIG);
}

/* Each prefix returns to its origin, also after an entry that covers no event. A token without room has none. */
static void test_prefixes(void **state) {
    (void)state;
    static struct gs_cursor cursor;
    static struct gs_causal_head heads[200];
    const struct gs_cursor_log log = {.id = {1}};
    char written[GS_CAUSAL_TOKEN_MAX + 1];
    for (uint32_t i = 0; i < 200; i++) {
        heads[i] = (struct gs_causal_head){
            .origin.bytes = {(uint8_t)i}, .seq = i == 1 ? 0 : INT64_MAX, .prefix = i % 11 > 4 ? 0 : 0xfedcba - i};
    }
    for (uint32_t count = 2; count <= 200; count++) {
        struct gs_buffer out = {0};
        gs_causal_token_write(heads, count, true, written);
        gs_cursor_write(1, 0, &log, text(written), &out);
        assert_true(gs_cursor_parse(gs_slice_make(out.bytes, out.length), &cursor));
        assert_int_equal(cursor.cut.count, count - 1);
        assert_int_equal(cursor.annex_length, 0);
        for (uint32_t i = 0; i < cursor.cut.count; i++) {
            assert_int_equal(cursor.cut.heads[i].prefix, count > 184 ? 0 : heads[i > 0 ? i + 1 : 0].prefix);
        }
        gs_buffer_close(&out);
    }
}

/* Cursors without a token are of the region that is asked: earlier versions gave them out. */
static void test_plain(void **state) {
    (void)state;
    static struct gs_cursor cursor;
    const struct gs_cursor_log any = {.id = {9}};
    assert_true(gs_cursor_parse(text("5.0"), &cursor));
    assert_false(cursor.has_cut);
    assert_true(gs_cursor_is_of(&cursor, &any));
}

static void test_refused(void **state) {
    (void)state;
    static const char *const wrong[] = {"",
                                        "now",
                                        "5",
                                        "5.",
                                        "0.0",
                                        "-1.0",
                                        "5.0.",
                                        "5.0.cafe0001",
                                        "5.0.cafe0001.",
                                        "5.0.cafe001.AQ",
                                        "5.0.CAFE0001.AQ",
                                        "5.0.cafe0001.A!",
                                        "5.0.cafe0001.AQ.AQ",
                                        "1111111111111111111.0"};
    static struct gs_cursor cursor;
    assert_true(gs_cursor_parse(text("5.0.cafe0001.AQ"), &cursor));
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        if (gs_cursor_parse(text(wrong[i]), &cursor)) {
            fail_msg("taken: %s", wrong[i]);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_round_trip),
        cmocka_unit_test(test_a_cursor_names_its_shard),
        cmocka_unit_test(test_a_successor_accepts_only_its_ancestors),
        cmocka_unit_test(test_annex),
        cmocka_unit_test(test_prefixes),
        cmocka_unit_test(test_plain),
        cmocka_unit_test(test_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

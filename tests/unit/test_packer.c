/* A packed aggregate must behave exactly like an unpacked one with the same events, in less memory. */
#include "crdt/packed/pages.h"
#include "crdt/packed/template.h"
#include "tests/unit/failing_memory.h"
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include <globalstate/entries.h>
#include <globalstate/fields.h>
#include <globalstate/packer.h>
#include <globalstate/parts.h>
#include <globalstate/rights.h>
#include <globalstate/workload.h>

#define ITEM "{'op':'increment','path':'/bag/i#/count','by':2},{'op':'set','path':'/bag/i#/level','value':#}"

/* The same events are applied to `plain` and `packed`. */
struct pair {
    struct gs_packer packer;
    struct gs_aggregate *plain, *packed;
    struct gs_arena arena;
    uint64_t seq;
};

static struct pair open_pair(const struct gs_memory *memory) {
    return (struct pair){.plain = gs_aggregate_new(NULL), .packed = gs_aggregate_new(memory)};
}

static void close_pair(struct pair *pair) {
    gs_aggregate_free(pair->plain);
    gs_aggregate_free(pair->packed);
    gs_arena_close(&pair->arena);
    assert_int_equal(pair->packer.count, 0);
}

static size_t pack(struct pair *pair) {
    size_t spent = 0;
    gs_packer_add(&pair->packer, pair->packed, pair);
    while (pair->packer.count > 0) {
        assert_ptr_equal(gs_packer_pack_oldest(&pair->packer, &spent), pair);
    }
    return spent;
}

/* What each side makes of the same ops. */
struct prepared {
    struct gs_delta plain, packed;
    int error;
};

/* Each # in `ops` stands for the number. */
static struct prepared prepare(struct pair *pair, int origin, const char *ops, unsigned number) {
    struct gs_buffer json = {0};
    struct prepared result = {0};
    struct gs_problem problem;
    gs_buffer_byte(&json, '[');
    for (; *ops; ops++) {
        *ops == '#' ? gs_buffer_number(&json, number) : gs_buffer_byte(&json, (uint8_t)*ops);
    }
    gs_buffer_append(&json, "]", 2);
    struct replica writer = {.state = pair->plain, .origin = origin_of(origin), .seq = pair->seq++};
    result.error = replica_prepare(&writer, pair->seq, (const char *)json.bytes, &pair->arena, &result.plain, &problem);
    writer.state = pair->packed;
    assert_int_equal(
        replica_prepare(&writer, pair->seq, (const char *)json.bytes, &pair->arena, &result.packed, &problem),
        result.error);
    gs_buffer_close(&json);
    return result;
}

static void apply(struct pair *pair, struct prepared prepared) {
    if (prepared.error == 0) {
        assert_int_equal(gs_aggregate_apply(pair->plain, &prepared.plain), 0);
        assert_int_equal(gs_packer_apply(&pair->packer, pair->packed, &prepared.packed, pair), 0);
    }
}

static void fill(struct pair *pair, unsigned items) {
    for (unsigned i = 0; i < items; i++) {
        apply(pair, prepare(pair, 9, ITEM, i));
    }
}

static int list_conflict(void *out, const struct gs_conflict *conflict) {
    gs_path_write(&conflict->path, out);
    return 0;
}

static int list_rights(void *out, const struct gs_rights *rights) {
    gs_path_write(&rights->path, out);
    return 0;
}

/* What a node computes from a whole aggregate for responses, pages, a PUT of `document`, digests and checkpoints. */
static struct gs_buffer describe(const struct gs_aggregate *aggregate, struct gs_slice document) {
    struct gs_arena arena = {0};
    struct gs_problem problem;
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    const struct gs_slice bag = gs_slice_make("bag", 3);
    struct gs_buffer out = {0};
    gs_buffer_number(&out, gs_aggregate_exists(aggregate));
    gs_buffer_number(&out, gs_aggregate_count_entries(aggregate, &(struct gs_path){.depth = 1, .names = &bag}));
    assert_int_equal(gs_aggregate_write_json(aggregate, &out), 0);
    assert_int_equal(gs_aggregate_visit_conflicts(aggregate, list_conflict, &out), 0);
    assert_int_equal(gs_aggregate_visit_rights(aggregate, list_rights, &out), 0);
    assert_int_equal(gs_aggregate_fingerprint(aggregate, &out), 0);
    assert_int_equal(gs_aggregate_encode(aggregate, GS_ENCODE_FULL, &out), 0);
    const struct gs_path path = {.depth = 1, .names = &bag};
    const struct gs_entries_wanted page = {.from = 3, .limit = 40};
    assert_int_equal(gs_aggregate_write_entries(aggregate, NULL, &path, &page, &out, &problem), 0);
    gs_aggregate_names(aggregate, &path, &out);
    gs_aggregate_small_values(aggregate, &path, (struct gs_slice){0}, 40, &out);
    assert_int_equal(gs_aggregate_diff(aggregate, document, &arena, &ops, &count, &problem), 0);
    gs_buffer_number(&out, count);
    gs_aggregate_free(gs_aggregate_clone(aggregate, NULL));
    gs_arena_close(&arena);
    return out;
}

static void assert_alike(const struct pair *pair) {
    struct gs_buffer value = {0};
    assert_int_equal(gs_aggregate_write_value(pair->plain, &value), 0);
    struct gs_buffer plain = describe(pair->plain, gs_slice_make(value.bytes, value.length));
    struct gs_buffer packed = describe(pair->packed, gs_slice_make(value.bytes, value.length));
    gs_buffer_close(&value);
    assert_int_equal(pair->packer.error, 0);
    assert_int_equal(
        gs_slice_compare(gs_slice_make(plain.bytes, plain.length), gs_slice_make(packed.bytes, packed.length)), 0);
    gs_buffer_close(&plain);
    gs_buffer_close(&packed);
}

static const char *draw_ops(struct random *random) {
    static const char *const ops[] = {
        ITEM,
        ITEM,
        "{'op':'unset','path':'/bag/i#'}",
        "{'op':'unset','path':'/bag/i#/count'},{'op':'unset','path':'/r#'}",
        "{'op':'set','path':'/bag/i#','value':{}}",
        "{'op':'set','path':'/bag/i#/x','value':'a\\n'}",
        "{'op':'add','path':'/bag/i#/x','value':#}",
        "{'op':'insert','path':'/bag/i#/list','index':0,'value':1}",
        "{'op':'insert','path':'/bag/i#/a/list','index':0,'values':['#',{'b':null},1.5]}",
        "{'op':'delete','path':'/bag/i#/a/list','index':1}",
        "{'op':'create','path':'/bag/i#/list','type':'list'}",
        "{'op':'append','path':'/bag/i#/a/log','value':#,'keep':2}",
        "{'op':'append','path':'/mail','value':'a letter that makes the log long enough to be cached: #','keep':5}",
        "{'op':'delete','path':'/mail','index':0}",
        "{'op':'unset','path':'/mail'}",
        "{'op':'create','path':'/bag/i#/stock','type':'bounded_counter'}",
        "{'op':'increment','path':'/bag/i#/count','by':1,'once':'gift-#'}",
        "{'op':'max','path':'/bag/i#-\\'with-a-name-of-more-than-thirty-two-bytes','value':#}",
        "{'op':'set','path':'/r#','value':true}",
        "{'op':'increment','path':'/r#','by':1}",
        "{'op':'expire','inSeconds':1#}",
    };
    return ops[random_below(random, sizeof ops / sizeof *ops)];
}

/* Replaces the packed side as a node does that loads an evicted state. */
static void reload(struct pair *pair) {
    struct gs_buffer bytes = encode_of(pair->packed, GS_ENCODE_FULL);
    gs_aggregate_free(pair->packed);
    assert_int_equal(gs_aggregate_decode(bytes.bytes, bytes.length, NULL, &pair->packed), 0);
    gs_aggregate_pack(pair->packed);
    gs_packer_add(&pair->packer, pair->packed, pair);
    assert_true(pair->packer.is_eager || pair->packer.count == 0);
    gs_buffer_close(&bytes);
}

/* In each round, two origins write to the same names concurrently. Later origins sort before the earlier ones. */
static void run_history(unsigned items, int rounds, int check_every) {
    struct random random = {.state = items};
    struct pair pair = open_pair(NULL);
    fill(&pair, items);
    for (int round = 0; round < rounds; round++) {
        unsigned number = (unsigned)random_below(&random, items + 20);
        struct prepared first = prepare(&pair, 9, draw_ops(&random), number);
        struct prepared second = prepare(&pair, 8 - 4 * round / rounds, draw_ops(&random), number);
        pair.packer.is_eager = round % 7 == 0;
        pack(&pair);
        apply(&pair, first);
        apply(&pair, second);
        pack(&pair);
        if (round % 40 == 39) {
            reload(&pair);
        }
        if (round % 50 == 49) {
            const struct gs_stability all = {.stable = gs_aggregate_context(pair.plain), .keep_places = true};
            assert_int_equal(gs_aggregate_compact(pair.plain, &all), 0);
            while (gs_aggregate_compact_parts(pair.packed, true, SIZE_MAX, &(size_t){0}) == GS_EBUSY) {
                pack(&pair);
            }
        }
        assert_int_equal(gs_aggregate_refresh(pair.packed, SIZE_MAX, &(size_t){0}), 0);
        if (round % check_every == 0) {
            assert_alike(&pair);
        }
    }
    close_pair(&pair);
}

static void test_random_histories(void **state) {
    (void)state;
    run_history(10, 600, 1);
    run_history(150, 600, 1);
}

/* Returns ops that create a bag, with random ops before and after them. */
static const char *draw_creation(struct random *random, unsigned items, struct gs_buffer *out) {
    static const char *const values[] = {"1", "{}", "{'count':2,'x':[1]}", "{'a':{'b':'text'}}"};
    out->length = 0;
    if (random_below(random, 4) == 0) {
        gs_buffer_printf(out, "%s,", draw_ops(random));
    }
    gs_buffer_text(out, "{'op':'set','path':'','value':{'a':{'b':1},'bag':{'first':0");
    for (unsigned i = 0; i < items; i++) {
        gs_buffer_printf(out, ",'i%u':%s", i, values[random_below(random, sizeof values / sizeof *values)]);
    }
    gs_buffer_printf(out, "}}}");
    for (uint32_t left = random_below(random, 3); left > 0; left--) {
        gs_buffer_printf(out, ",%s", draw_ops(random));
    }
    return (const char *)out->bytes;
}

static void test_random_creations(void **state) {
    (void)state;
    enum { ROUNDS = 400 };
    struct random random = {1};
    struct gs_buffer ops = {0};
    unsigned packed_at_once = 0;
    for (unsigned round = 0; round < ROUNDS; round++) {
        struct pair pair = open_pair(NULL);
        pair.packer.is_eager = round % 2 == 0;
        const struct prepared creation = prepare(&pair, 9, draw_creation(&random, round / 4, &ops), round % 7);
        apply(&pair, creation);
        packed_at_once += gs_aggregate_bytes(pair.packed) < gs_aggregate_bytes(pair.plain) / 2;
        apply(&pair, prepare(&pair, 9, "{'op':'set','path':'/bag/i#','value':#}", round % 9));
        assert_alike(&pair);
        pack(&pair);
        assert_alike(&pair);
        close_pair(&pair);
    }
    gs_buffer_close(&ops);
    assert_in_range(packed_at_once, ROUNDS / 8, ROUNDS - ROUNDS / 8);
}

static void test_creation_without_memory_can_be_repeated(void **state) {
    (void)state;
    struct gs_buffer ops = {0};
    gs_buffer_printf(&ops, "{'op':'set','path':'/bag/last','value':{'count':1}}");
    for (unsigned i = 0; i < 70; i++) {
        gs_buffer_printf(&ops, ",{'op':'set','path':'/bag/i%u','value':'%*s'}", i, i == 5 ? 2000 : 1, "");
    }
    bool has_failed = true;
    for (uint64_t nth = 1; has_failed; nth++) {
        struct failing_memory failing = {0};
        const struct gs_memory memory = failing_memory(&failing);
        struct pair pair = open_pair(&memory);
        const struct prepared creation = prepare(&pair, 9, (const char *)ops.bytes, 0);
        failing.fail_at = failing.count + nth;
        const int error = gs_packer_apply(&pair.packer, pair.packed, &creation.packed, &pair);
        has_failed = failing.count >= failing.fail_at;
        failing.fail_at = 0;
        assert_int_equal(gs_aggregate_exists(pair.packed), error == 0);
        apply(&pair, creation);
        assert_alike(&pair);
        close_pair(&pair);
        assert_int_equal(failing.live, 0);
    }
    gs_buffer_close(&ops);
}

static void test_random_history_with_parts(void **state) {
    (void)state;
    run_history(GS_PARTS_ENTRIES / 2 + 50, 200, 10);
}

/* Short set elements take so little memory when packed that the size no longer bounds the number of entries. */
static void test_packing_keeps_the_kind_of_hash(void **state) {
    (void)state;
    struct pair pair = open_pair(NULL);
    for (unsigned i = 0; i <= GS_PARTS_ENTRIES / 4; i++) {
        assert_false(gs_aggregate_has_fingerprint(pair.packed));
        apply(&pair, prepare(&pair, 9,
                             "{'op':'add','path':'/#','value':1},{'op':'add','path':'/#','value':2},"
                             "{'op':'add','path':'/#','value':3},{'op':'add','path':'/#','value':4}",
                             i));
        pack(&pair);
    }
    assert_true(gs_aggregate_bytes(pair.packed) < GS_PARTS_BYTES_MIN);
    assert_true(gs_aggregate_has_fingerprint(pair.packed));
    assert_alike(&pair);
    close_pair(&pair);
}

static void test_writes_and_responses_leave_the_rest_packed(void **state) {
    (void)state;
    enum { ITEMS = 1000, WRITES = 150 };
    struct pair pair = open_pair(NULL);
    size_t spent = 0;
    fill(&pair, ITEMS);
    pack(&pair);
    for (unsigned i = 0; i < WRITES; i++) {
        apply(&pair, prepare(&pair, 9, ITEM, i * 37 % ITEMS));
        assert_int_equal(gs_aggregate_compact_parts(pair.packed, true, SIZE_MAX, &spent), 0);
        assert_alike(&pair);
        assert_in_range(gs_aggregate_bytes(pair.packed), 1, gs_aggregate_bytes(pair.plain) / 3);
        spent += pack(&pair);
    }
    assert_in_range(spent / WRITES, 1, 4096);
    close_pair(&pair);
}

/* Pages that grow leave holes in the heap, so a node's resident memory would rise for as long as players are new. */
static void test_a_scan_costs_at_most_as_much_as_without_packing(void **state) {
    enum { ITEMS = 200 };
    (void)state;
    struct pair pair = open_pair(NULL);
    const struct gs_slice bag = gs_slice_make("bag", 3);
    const struct gs_path path = {.depth = 1, .names = &bag};
    fill(&pair, ITEMS);
    (void)pack(&pair);
    assert_in_range(gs_workload_of_map_scan(pair.packed, &path), 1, ITEMS / 2);
    for (unsigned i = 1; i < ITEMS; i++) { /* Each write unpacks its item, so one remains packed. */
        apply(&pair, prepare(&pair, 9, ITEM, i));
    }
    assert_true(gs_aggregate_is_packed(pair.packed));
    assert_int_equal(gs_workload_of_map_scan(pair.packed, &path), gs_workload_of_map_scan(pair.plain, &path));
    close_pair(&pair);
}

static void test_first_changes_need_no_more_memory(void **state) {
    (void)state;
    enum { ITEMS = 200 };
    static const char purchase[] = "{'op':'increment','path':'/bag/i#/count','by':1}";
    struct pair pair = open_pair(NULL);
    struct gs_buffer creation = {0};
    size_t bytes = 0;
    for (unsigned i = 0; i < ITEMS; i++) {
        gs_buffer_printf(&creation, "%s{'op':'increment','path':'/bag/i%u/count','by':1}", i > 0 ? "," : "", i);
    }
    gs_buffer_byte(&creation, 0);
    apply(&pair, prepare(&pair, 9, (const char *)creation.bytes, 0));
    pack(&pair);
    for (unsigned i = 0; i < ITEMS; i++) {
        pair.seq += 10000;
        apply(&pair, prepare(&pair, 9, purchase, i));
        pack(&pair);
        bytes = i == 0 ? gs_aggregate_bytes(pair.packed) : bytes;
        assert_int_equal(gs_aggregate_bytes(pair.packed), bytes);
    }
    assert_alike(&pair);
    gs_buffer_close(&creation);
    close_pair(&pair);
}

static void test_items_with_short_lists_and_logs_stay_packed(void **state) {
    (void)state;
    enum { ITEMS = 100 };
    static const char *const additions[] = {"{'op':'insert','path':'/bag/i#/gems','index':0,'values':['ruby',#]}",
                                            "{'op':'insert','path':'/bag/i#/gems','index':1,'value':'jade'}",
                                            "{'op':'append','path':'/bag/i#/owners','value':'Ada'}"};
    struct pair pair = open_pair(NULL);
    fill(&pair, ITEMS);
    for (unsigned i = 0; i < ITEMS * (sizeof additions / sizeof *additions); i++) {
        apply(&pair, prepare(&pair, 9, additions[i / ITEMS], i % ITEMS));
        pack(&pair);
    }
    assert_alike(&pair);
    const size_t bytes = gs_aggregate_bytes(pair.plain);
    assert_in_range(gs_aggregate_bytes(pair.packed), 1, bytes / 4);
    assert_in_range(gs_aggregate_unpacked_bytes(pair.packed), bytes * 2 / 3, bytes * 4 / 3);
    close_pair(&pair);
}

static size_t count_rendered_bytes(const struct pair *pair) {
    assert_alike(pair);
    return gs_aggregate_bytes(pair->packed);
}

static void test_cached_json_follows_its_field(void **state) {
    (void)state;
    enum { LETTERS = 100, LETTER_BYTES = 20 };
    struct pair pair = open_pair(NULL);
    for (unsigned i = 0; i < LETTERS; i++) {
        apply(&pair, prepare(&pair, 9, "{'op':'append','path':'/a/mail','value':'the letter number #'}", i));
    }
    fill(&pair, 1);
    pack(&pair);
    const size_t bytes = gs_aggregate_bytes(pair.packed);
    const size_t unpacked_bytes = gs_aggregate_unpacked_bytes(pair.packed);
    const size_t cached_bytes = count_rendered_bytes(&pair);
    assert_in_range(cached_bytes - bytes, LETTERS * LETTER_BYTES, 2 * LETTERS * LETTER_BYTES);
    assert_int_equal(count_rendered_bytes(&pair), cached_bytes);
    assert_int_equal(gs_aggregate_unpacked_bytes(pair.packed), unpacked_bytes);

    const struct prepared joined = prepare(&pair, 9, "{'op':'append','path':'/a/mail','value':#}", 1);
    join_delta(pair.plain, &joined.plain);
    join_delta(pair.packed, &joined.packed);
    assert_in_range(count_rendered_bytes(&pair), cached_bytes, cached_bytes + LETTERS * LETTER_BYTES);
    apply(&pair, prepare(&pair, 9, "{'op':'unset','path':'/a'},{'op':'set','path':'/bag','value':{}}", 0));
    assert_in_range(count_rendered_bytes(&pair), 1, LETTERS * LETTER_BYTES);
    close_pair(&pair);
}

static void test_an_unset_alone_is_compacted(void **state) {
    (void)state;
    struct pair pair = open_pair(NULL);
    fill(&pair, 20);
    pack(&pair);
    apply(&pair, prepare(&pair, 9, "{'op':'unset','path':'/bag/i#'}", 7));
    size_t before = gs_aggregate_bytes(pair.packed);
    assert_int_equal(gs_aggregate_compact_parts(pair.packed, true, SIZE_MAX, &(size_t){0}), 0);
    assert_true(gs_aggregate_bytes(pair.packed) < before);
    close_pair(&pair);
}

static uint32_t count_violations(struct pair *pair, const char *json) {
    struct gs_schema schema;
    struct gs_problem problem;
    struct gs_violations plain = {.arena = &pair->arena};
    struct gs_violations packed = plain;
    assert_int_equal(gs_schema_read(value_of(&pair->arena, json), &pair->arena, &schema, &problem), 0);
    assert_int_equal(gs_schema_judge_state(&schema, pair->plain, &plain), 0);
    assert_int_equal(gs_schema_judge_state(&schema, pair->packed, &packed), 0);
    assert_int_equal(packed.count, plain.count);
    return packed.count;
}

static void test_a_schema_unpacks_only_what_it_names(void **state) {
    (void)state;
    struct pair pair = open_pair(NULL);
    fill(&pair, 100);
    pack(&pair);
    assert_int_equal(count_violations(&pair, "{'fields':{'/bag/i7/count':{'type':'counter','max':1}}}"), 1);
    assert_int_equal(count_violations(&pair, "{'closed':true,'fields':{'/bag/*/count':{'type':'counter'},"
                                             "'/bag/*/level':{'type':'register','max':97}}}"),
                     2);
    assert_int_equal(pair.packer.count, 0);
    assert_int_equal(count_violations(&pair, "{'fields':{'/bag/*/level':{'type':'register','max':96}}}"), 3);
    close_pair(&pair);
}

static void test_packing_without_memory_loses_nothing(void **state) {
    (void)state;
    bool has_failed = true;
    for (uint64_t nth = 1; has_failed; nth++) {
        struct failing_memory failing = {0};
        const struct gs_memory memory = failing_memory(&failing);
        struct pair pair = open_pair(&memory);
        fill(&pair, 40);
        pack(&pair);
        for (unsigned i = 30; i < 70; i++) {
            apply(&pair, prepare(&pair, 9, ITEM, i));
        }
        failing.fail_at = failing.count + nth;
        pack(&pair);
        has_failed = failing.count >= failing.fail_at;
        failing.fail_at = 0;
        assert_alike(&pair);
        close_pair(&pair);
        assert_int_equal(failing.live, 0);
    }
}

static void test_unpacking_without_memory_is_reported(void **state) {
    (void)state;
    uint64_t nth = 1;
    for (bool has_failed = true; has_failed; nth++) {
        struct failing_memory failing = {0};
        const struct gs_memory memory = failing_memory(&failing);
        struct pair pair = open_pair(&memory);
        struct gs_buffer value = {0};
        fill(&pair, 20);
        pack(&pair);
        failing.fail_at = failing.count + nth;
        assert_int_equal(gs_aggregate_write_value(pair.packed, &value), 0);
        has_failed = failing.count >= failing.fail_at;
        assert_int_equal(pair.packer.error, has_failed ? GS_ENOMEM : 0);
        gs_buffer_close(&value);
        close_pair(&pair);
        assert_int_equal(failing.live, 0);
    }
    assert_true(nth > 20);
}

/* The bytes are the example with random replacements, insertions and deletions. Returns the length of their tokens. */
static size_t compress_variant(struct random *random, struct gs_slice example, uint32_t edit_percent) {
    const struct gs_template base = gs_template_make(example);
    struct gs_buffer bytes = {0};
    struct gs_buffer tokens = {0};
    struct gs_buffer expanded = {0};
    gs_buffer_byte(&bytes, example.bytes[0]);
    for (size_t i = 1; i < example.length; i++) {
        bool is_edited = random_below(random, 100) < edit_percent;
        for (uint32_t count = is_edited ? random_below(random, 3) : 1; count > 0; count--) {
            gs_buffer_byte(&bytes, is_edited ? (uint8_t)random_below(random, 256) : example.bytes[i]);
        }
    }
    gs_template_compress(&base, gs_slice_make(bytes.bytes, bytes.length), &tokens);
    const size_t length = tokens.length;
    assert_in_range(length, 1, bytes.length + bytes.length / 14 + 1);
    (void)gs_buffer_reserve(&tokens, GS_TEMPLATE_PADDING);
    uint8_t *out = gs_buffer_reserve(&expanded, bytes.length + GS_TEMPLATE_PADDING);
    assert_int_equal(gs_template_expand(&base, gs_slice_make(tokens.bytes, length), out), bytes.length);
    assert_memory_equal(out, bytes.bytes, bytes.length);
    gs_buffer_close(&bytes);
    gs_buffer_close(&tokens);
    gs_buffer_close(&expanded);
    return length;
}

static void test_templates_restore_any_bytes(void **state) {
    (void)state;
    struct random random = {1};
    uint8_t example[400];
    size_t similar = 0;
    for (uint32_t round = 0; round < 2000; round++) {
        for (size_t i = 0; i < sizeof example; i++) {
            example[i] = (uint8_t)random_below(&random, 2 + round % 255);
        }
        compress_variant(&random, gs_slice_make(example, 1 + round % sizeof example), round % 101);
        similar += compress_variant(&random, gs_slice_make(example, 100), 5);
    }
    assert_in_range(similar / 2000, 1, 25);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_templates_restore_any_bytes),
        cmocka_unit_test(test_random_histories),
        cmocka_unit_test(test_random_creations),
        cmocka_unit_test(test_creation_without_memory_can_be_repeated),
        cmocka_unit_test(test_random_history_with_parts),
        cmocka_unit_test(test_packing_keeps_the_kind_of_hash),
        cmocka_unit_test(test_writes_and_responses_leave_the_rest_packed),
        cmocka_unit_test(test_a_scan_costs_at_most_as_much_as_without_packing),
        cmocka_unit_test(test_first_changes_need_no_more_memory),
        cmocka_unit_test(test_items_with_short_lists_and_logs_stay_packed),
        cmocka_unit_test(test_cached_json_follows_its_field),
        cmocka_unit_test(test_an_unset_alone_is_compacted),
        cmocka_unit_test(test_a_schema_unpacks_only_what_it_names),
        cmocka_unit_test(test_packing_without_memory_loses_nothing),
        cmocka_unit_test(test_unpacking_without_memory_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Grants, rules and conditions on large fields give the results of the full computation, and allocate no more than on
 * small ones. */
#include "tests/unit/replica_fixture.h"

#include "crdt/types/once.h"
#include "tests/unit/failing_memory.h"

#include <globalstate/fields.h>
#include <globalstate/once.h>
#include <globalstate/rights.h>
#include <globalstate/schema.h>

#include <stdio.h>

static uint32_t draw(uint32_t below) {
    static uint64_t seed = 1;
    seed = seed * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(seed >> 33) % below;
}

/* Appends an op to a JSON array that is still open; each # in it becomes the number. */
static void append_op(struct gs_buffer *ops, const char *form, uint32_t number) {
    gs_buffer_text(ops, ops->length > 0 ? "," : "[");
    for (; *form; form++) {
        if (*form == '#') {
            gs_buffer_printf(ops, "%u", (unsigned)number);
        } else {
            gs_buffer_byte(ops, (uint8_t)*form);
        }
    }
}

static const char *finish_ops(struct gs_buffer *ops) {
    gs_buffer_append(ops, "]", 2);
    ops->length = 0;
    return (const char *)ops->bytes;
}

static void fill(struct replica *replica, const char *form, uint32_t count) {
    struct gs_buffer ops = {0};
    for (uint32_t i = 0; i < count; i++) {
        append_op(&ops, form, 2 * i);
        if (i % 500 == 499 || i + 1 == count) {
            struct gs_arena arena = {0};
            (void)replica_write(replica, replica->seq + 1, finish_ops(&ops), &arena);
            gs_arena_close(&arena);
        }
    }
    gs_buffer_close(&ops);
}

static void test_joins_keep_steps_and_sum(void **state) {
    (void)state;
    enum { PLACES = 60 };
    struct gs_step places[PLACES + 1] = {0};
    struct gs_once once = {0};
    const gs_origin id = {{7}};
    for (int round = 0; round < 3000; round++) {
        uint32_t first = draw(PLACES);
        uint32_t last = first + 1 + draw(PLACES - first < 4 ? PLACES - first : 4);
        struct gs_step steps[2] = {
            {.to.seq = first}, {.to.seq = last, .turn = 1 + draw(2) + (uint32_t)round / 100, .amount = draw(2) + 1}};
        const struct gs_line line = {.id = id, .series = true, .count = first > 0 ? 2 : 1, .steps = &steps[first == 0]};
        assert_int_equal(gs_once_join_line(&once, NULL, &line), 0);
        int64_t sum = 0;
        bool any = false;
        for (uint32_t i = 1; i <= PLACES; i++) {
            bool wins = steps[1].turn > places[i].turn ||
                        (steps[1].turn == places[i].turn && steps[1].amount > places[i].amount);
            places[i] = i > first && i <= last && wins ? steps[1] : places[i];
            const struct gs_step step = gs_line_step(once.lines, (gs_point){.seq = i});
            assert_int_equal(step.turn, places[i].turn);
            assert_int_equal(step.amount, places[i].amount);
            sum += gs_step_is_used(places[i]) ? places[i].amount : 0;
            any = any || gs_step_is_used(places[i]);
        }
        for (uint32_t i = 1; i < once.lines->count; i++) { /* equal neighbours are one step */
            const struct gs_step step = gs_line_at(once.lines, i), before = gs_line_at(once.lines, i - 1);
            assert_true(step.turn != before.turn || step.amount != before.amount);
        }
        bool on = false;
        assert_true(once.is_summed && gs_once_added(&once, &on) == sum && on == any);
    }
    gs_once_close(&once, NULL);
}

static uint32_t count_shown(const struct gs_buffer *value, int type) {
    struct gs_reader reader;
    gs_reader_init(&reader, value->bytes, value->length);
    bool is_array = type == GS_TYPE_LIST || type == GS_TYPE_SET || type == GS_TYPE_LEADERBOARD;
    return type == GS_TYPE_MAP ? gs_read_map(&reader, UINT32_MAX) : is_array ? gs_read_array(&reader, UINT32_MAX) : 0;
}

static void assert_preview(const struct gs_aggregate *before, const struct gs_delta *delta,
                           const struct gs_aggregate *after, struct gs_arena *arena) {
    static const char *const paths[] = {"/m",   "/m/k0", "/m/k1", "/m/k2", "/m/k1/x", "/m/s", "/m/l",
                                        "/m/b", "/m/n",  "/s",    "/l",    "/b",      "/n",   "/g"};
    struct gs_preview *preview = gs_preview_new(before, delta);
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
        struct gs_path path;
        struct gs_buffer values[2] = {{0}};
        uint32_t count = 0;
        assert_int_equal(gs_path_parse(gs_slice_make(paths[i], strlen(paths[i])), arena, &path), 0);
        int type = gs_aggregate_field(after, &path, &values[0]);
        assert_int_equal(gs_preview_field(preview, &path, NULL), type);
        assert_int_equal(gs_preview_count_entries(preview, &path, &count), 0);
        assert_int_equal(count, count_shown(&values[0], type));
        assert_int_equal(gs_aggregate_count_entries(after, &path), count);
        assert_int_equal(gs_preview_field(preview, &path, &values[1]), type);
        assert_int_equal(values[0].length, values[1].length);
        assert_true(type == 0 || memcmp(values[0].bytes, values[1].bytes, values[0].length) == 0);
        gs_buffer_close(&values[0]);
        gs_buffer_close(&values[1]);
    }
    gs_preview_free(preview);
}

/* Two writers that meet now and then, so that names also hold two types. Each has a twin that lags by one delta. */
static void test_previews_of_random_writes(void **state) {
    (void)state;
    static const char *const forms[] = {
        "{'op':'set','path':'/m/k#','value':1}",
        "{'op':'set','path':'/m/k#/x','value':2}",
        "{'op':'increment','path':'/m/k#','by':1}",
        "{'op':'unset','path':'/m/k#'}",
        "{'op':'unset','path':'/m/k#/x'}",
        "{'op':'add','path':'/m/k#','value':1}",
        "{'op':'add','path':'/m/s','value':#}",
        "{'op':'remove','path':'/m/s','value':#}",
        "{'op':'add','path':'/s','value':#}",
        "{'op':'remove','path':'/s','value':#}",
        "{'op':'insert','path':'/l','index':#,'values':[1,2]}",
        "{'op':'delete','path':'/l','index':#,'count':2}",
        "{'op':'insert','path':'/m/l','index':#,'value':1}",
        "{'op':'delete','path':'/m/l','index':#}",
        "{'op':'score','path':'/b','member':'p#','to':#}",
        "{'op':'score','path':'/m/b','member':'p#','by':1}",
        "{'op':'remove','path':'/b','value':'p#'}",
        "{'op':'remove','path':'/m/b','value':'p#'}",
        "{'op':'increment','path':'/n','by':3,'once':'a#x'}",
        "{'op':'increment','path':'/n','by':-2,'once':'new#'}",
        "{'op':'increment','path':'/m/n','by':1}",
        "{'op':'increment','path':'/g','by':5,'once':'a#x'}",
        "{'op':'increment','path':'/g','by':-1}",
    };
    static const char *const rare[] = {
        "{'op':'unset','path':'/m'}", "{'op':'set','path':'/m','value':{}}", "{'op':'reset','path':'/b','season':#}",
        "{'op':'unset','path':'/n'}", "{'op':'unset','path':'/s'}",          "{'op':'set','path':'/l','value':[]}"};
    struct replica writers[2] = {replica_new(1), replica_new(2)};
    struct gs_aggregate *twins[2] = {gs_aggregate_new(NULL), gs_aggregate_new(NULL)};
    struct gs_buffer ops = {0};
    uint32_t written = 0;
    fill(&writers[0], "{'op':'create','path':'/g','type':'bounded_counter','bound':0,'initial':900}", 1);
    fill(&writers[0], "{'op':'increment','path':'/g','by':1,'once':'a#x'}", 12);
    fill(&writers[0], "{'op':'increment','path':'/n','by':1,'once':'a#x'}", 12);
    assert_int_equal(gs_aggregate_join(twins[0], writers[0].state), 0);
    for (uint32_t round = 0; round < 4000; round++) {
        struct gs_arena arena = {0};
        struct gs_delta delta;
        uint32_t who = draw(2);
        for (uint32_t left = draw(2) ? 1 : 1 + draw(4); left > 0; left--) {
            bool is_rare = draw(25) == 0;
            append_op(&ops, is_rare ? rare[draw(6)] : forms[draw(sizeof(forms) / sizeof(*forms))],
                      is_rare ? round : draw(4));
        }
        if (replica_prepare(&writers[who], 100 + round, finish_ops(&ops), &arena, &delta, NULL) == 0) {
            assert_int_equal(gs_aggregate_apply(writers[who].state, &delta), 0);
            assert_preview(twins[who], &delta, writers[who].state, &arena);
            assert_int_equal(gs_aggregate_apply(twins[who], &delta), 0);
            writers[who].seq++;
            written++;
        }
        if (draw(20) == 0) {
            assert_int_equal(gs_aggregate_join(writers[who].state, writers[!who].state), 0);
            assert_int_equal(gs_aggregate_join(twins[who], writers[!who].state), 0);
        }
        gs_arena_close(&arena);
    }
    assert_true(written > 2000);
    for (int i = 0; i < 2; i++) {
        gs_aggregate_free(writers[i].state);
        gs_aggregate_free(twins[i]);
    }
    gs_buffer_close(&ops);
}

struct story {
    const char *first; /* an op that makes the field, or NULL */
    const char *form;
    const char *write;
    const char *fields; /* of the schema */
    uint32_t violations;
};

/* The allocations for preparing, judging, verifying and applying the write. */
static uint64_t count_allocations(const struct story *story, uint32_t size) {
    struct failing_memory counting = {0};
    struct gs_memory memory = failing_memory(&counting);
    struct replica replica = {.state = gs_aggregate_new(&memory), .origin = origin_of(1)};
    struct gs_arena arena = {0};
    struct gs_schema schema;
    struct gs_violations violations = {.arena = &arena};
    struct gs_delta delta;
    const struct gs_delta *deltas[] = {&delta};
    char text[200];
    snprintf(text, sizeof(text), "{'fields':{%s}}", story->fields);
    assert_int_equal(gs_schema_read(value_of(&arena, text), &arena, &schema, NULL), 0);
    fill(&replica, story->first, story->first != NULL);
    fill(&replica, story->form, size);
    uint64_t before = counting.count;
    assert_int_equal(replica_prepare(&replica, 1000, story->write, &arena, &delta, NULL), 0);
    assert_int_equal(gs_schema_judge(&schema, replica.state, &delta, NULL, NULL, &violations), 0);
    assert_int_equal(gs_aggregate_check_rights(replica.state, deltas, 1), 0);
    assert_int_equal(gs_aggregate_apply(replica.state, &delta), 0);
    assert_int_equal(violations.count, story->violations);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
    assert_int_equal(counting.live, 0);
    return counting.count - before;
}

static void test_allocations_do_not_grow(void **state) {
    (void)state;
    static const char grant[] = "{'op':'increment','path':'/c','by':1,'once':'order-#x'}";
    static const char grants[] = "[{'op':'increment','path':'/c','by':1,'once':'order-2x'},"
                                 "{'op':'increment','path':'/c','by':1,'once':'new'}]";
    static const char key[] = "{'op':'set','path':'/c/e#','value':1}";
    static const struct story stories[] = {
        {NULL, grant, grants, "'/c':{'type':'counter','max':50}", 1},
        {"{'op':'create','path':'/c','type':'bounded_counter','bound':0,'initial':5}", grant, grants,
         "'/c':{'type':'bounded_counter','min':0,'max':50}", 1},
        {NULL, key, "[{'op':'set','path':'/c/new','value':1}]", "'/c':{'type':'map','maxSize':50}", 1},
        {NULL, key, "[{'op':'set','path':'/c/e2','value':2}]", "'/c':{'type':'map','maxSize':50}", 0},
        {NULL, key, "[{'op':'set','path':'/c/e2','value':9}]", "'/c/*':{'type':'register','max':5}", 1},
        {NULL, "{'op':'add','path':'/c','value':#}", "[{'op':'add','path':'/c','value':1}]",
         "'/c':{'type':'set','maxSize':50}", 1},
        {NULL, "{'op':'score','path':'/c','member':'p#','to':#}", "[{'op':'score','path':'/c','member':'q','to':1}]",
         "'/c':{'type':'leaderboard','maxSize':50}", 1},
        {NULL, "{'op':'insert','path':'/c','index':0,'value':'element-#'}",
         "[{'op':'insert','path':'/c','index':7,'value':1}]", "'/c':{'type':'list','maxSize':50}", 1},
    };
    for (size_t i = 0; i < sizeof(stories) / sizeof(*stories); i++) {
        assert_in_range(count_allocations(&stories[i], 3000), 0, count_allocations(&stories[i], 100) + 5);
    }
}

/* The allocations for preparing, judging and applying the last of `count` named changes. */
static uint64_t count_named_allocations(uint32_t count) {
    static const char reward[] = "[{'op':'increment','path':'/c','by':1},{'op':'add','path':'/s','value':1}]";
    struct failing_memory counting = {0};
    struct gs_memory memory = failing_memory(&counting);
    struct gs_aggregate *aggregate = gs_aggregate_new(&memory);
    struct gs_arena arena = {0};
    struct gs_violations violations = {.arena = &arena};
    struct gs_schema schema;
    struct gs_op *ops = NULL;
    uint32_t op_count = 0;
    uint64_t before = 0;
    const struct gs_slice document =
        value_of(&arena, "{'fields':{'/*':{'type':'counter','min':0},'/s':{'type':'set'}}}");
    assert_int_equal(gs_schema_read(document, &arena, &schema, NULL), 0);
    assert_int_equal(gs_ops_parse(value_of(&arena, reward), "", &arena, &ops, &op_count, NULL), 0);
    for (uint32_t seq = 1; seq <= count; seq++) {
        char name[32];
        const size_t length = (size_t)snprintf(name, sizeof(name), "order-%ux", (unsigned)seq);
        const struct gs_stamp stamp = {.origin = origin_of(1), .seq = seq, .once = gs_slice_make(name, length)};
        struct gs_delta delta;
        before = counting.count;
        assert_int_equal(gs_aggregate_prepare(aggregate, ops, op_count, &stamp, "", &arena, &delta, NULL), 0);
        assert_int_equal(gs_schema_judge(&schema, aggregate, &delta, NULL, NULL, &violations), 0);
        assert_int_equal(gs_aggregate_apply(aggregate, &delta), 0);
    }
    assert_int_equal(violations.count, 0);
    assert_true(gs_aggregate_has_applied(aggregate, gs_slice_make("order-7x", 8)));
    gs_aggregate_free(aggregate);
    gs_arena_close(&arena);
    return counting.count - before;
}

static void test_allocations_of_named_changes_do_not_grow(void **state) {
    (void)state;
    assert_in_range(count_named_allocations(3000), 1, count_named_allocations(100) + 5);
}

static void test_old_names_count_once_among_many(void **state) {
    (void)state;
    struct replica replica = replica_new(1);
    struct gs_arena arena = {0};
    fill(&replica, "{'op':'increment','path':'/c','by':1,'once':'order-#x'}", 100);
    const struct gs_delta delta = replica_write(
        &replica, 9,
        "[{'op':'increment','path':'/c','by':7,'once':'order-2x'},{'op':'increment','path':'/c','by':5,'once':'new'},"
        "{'op':'increment','path':'/c','by':5,'once':'new'},{'op':'require','path':'/c','equals':105}]",
        &arena);
    assert_int_equal(delta.count, 1);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

static void test_conditions_on_a_list_see_earlier_ops(void **state) {
    (void)state;
#define HAS(value) "{'op':'require','path':'/l','contains':" value "}"
#define DELETE(index) "{'op':'delete','path':'/l','index':" index "}"
    static const struct {
        const char *ops;
        int error;
    } cases[] = {
        {"[" HAS("'a'") "," HAS("2.0") "," HAS("{'x':[1.0]}") "," HAS("'a'") "]", 0},
        {"[" HAS("'a'") "," HAS("'b'") "]", GS_EGUARD},
        {"[" HAS("'a'") "," DELETE("1") "," HAS("2") "]", GS_EGUARD},
        {"[" HAS("2") "," DELETE("0") "," HAS("'a'") "]", 0},
        {"[" HAS("2") ",{'op':'insert','path':'/l','index':0,'value':'b'}," HAS("'b'") "]", 0},
    };
    struct replica replica = replica_new(1);
    struct gs_arena arena = {0};
    struct gs_delta delta;
    fill(&replica, "{'op':'insert','path':'/l','index':0,'values':['a',2,{'x':[1]},'a']}", 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_int_equal(replica_prepare(&replica, 9, cases[i].ops, &arena, &delta, NULL), cases[i].error);
    }
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

/* The memory in which validation lists the fields of a write that clears and refills a map `times` times. */
static size_t measure_clearing(const char *clear, uint32_t times) {
    struct replica replica = replica_new(1);
    struct gs_memory memory = {0};
    struct gs_arena arena = {0};
    struct gs_arena listed = {.memory = &memory};
    struct gs_violations violations = {.arena = &listed};
    struct gs_buffer ops = {0};
    struct gs_schema schema;
    struct gs_delta delta;
    const char *fields =
        "{'fields':{'/m/g/*':{'type':'register','max':5},'/m/g/e8':{'type':'register','required':true}}}";
    assert_int_equal(gs_schema_read(value_of(&arena, fields), &arena, &schema, NULL), 0);
    fill(&replica, "{'op':'set','path':'/m/g/e#','value':1}", 2000);
    for (uint32_t i = 0; i < times; i++) {
        append_op(&ops, clear, i);
        append_op(&ops, "{'op':'set','path':'/m/g/new','value':1}", i);
    }
    assert_int_equal(replica_prepare(&replica, 1000, finish_ops(&ops), &arena, &delta, NULL), 0);
    assert_int_equal(gs_schema_judge(&schema, replica.state, &delta, NULL, NULL, &violations), 0);
    assert_int_equal(violations.count, 1);
    assert_string_equal(violations.items[0].rule, "required");
    const size_t used = memory.used;
    gs_aggregate_free(replica.state);
    gs_arena_close(&listed);
    gs_arena_close(&arena);
    gs_buffer_close(&ops);
    return used;
}

static void test_a_removed_field_is_validated_once(void **state) {
    (void)state;
    static const char *const clears[] = {
        "{'op':'unset','path':'/m'}", "{'op':'unset','path':''}",
        "{'op':'unset','path':'/m/g'},{'op':'set','path':'/m/a','value':1},{'op':'unset','path':'/m'}"};
    const size_t once = measure_clearing(clears[0], 1);
    for (size_t i = 0; i < sizeof(clears) / sizeof(*clears); i++) {
        assert_in_range(measure_clearing(clears[i], 50), once / 2, once * 3 / 2);
    }
}

static int prepare_within(struct replica *replica, const char *form, uint32_t times, struct gs_searches *searches) {
    struct gs_arena arena = {0};
    struct gs_buffer ops = {0};
    struct gs_delta delta;
    for (uint32_t i = 0; i < times; i++) {
        append_op(&ops, form, i);
    }
    struct gs_op *parsed = NULL;
    uint32_t count = 0;
    assert_int_equal(gs_ops_parse(value_of(&arena, finish_ops(&ops)), "/ops", &arena, &parsed, &count, NULL), 0);
    const struct gs_stamp stamp = {
        .origin = replica->origin, .seq = replica->seq + 1, .clock = 1000, .searches = searches};
    const int error = gs_aggregate_prepare(replica->state, parsed, count, &stamp, "/ops", &arena, &delta, NULL);
    gs_buffer_close(&ops);
    gs_arena_close(&arena);
    return error;
}

static int prepare_repeated(struct replica *replica, const char *form, uint32_t times) {
    return prepare_within(replica, form, times, &(struct gs_searches){0});
}

/* Each field has about 100 KB. */
static void test_conditions_search_a_limited_amount(void **state) {
    (void)state;
#define TEXT "0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789"
    struct replica replica = replica_new(1);
    struct gs_buffer array = {0};
    fill(&replica, "{'op':'append','path':'/log','value':'" TEXT "'}", 1000);
    fill(&replica, "{'op':'insert','path':'/list','index':0,'value':'#" TEXT "'}", 1000);
    gs_buffer_text(&array, "{'op':'set','path':'/array','value':[1");
    for (uint32_t i = 0; i < 1000; i++) {
        gs_buffer_text(&array, ",'" TEXT "'");
    }
    gs_buffer_append(&array, "]}", 3);
    fill(&replica, (const char *)array.bytes, 1);
    static const char *const searches[] = {
        "{'op':'require','path':'/log','contains':'" TEXT "'}", "{'op':'require','path':'/array','contains':1}",
        "{'op':'require','path':'/array/900','exists':true}",
        "{'op':'insert','path':'/list','index':1000,'value':#},{'op':'require','path':'/list','contains':#}"};
    for (size_t i = 0; i < sizeof(searches) / sizeof(*searches); i++) {
        assert_int_equal(prepare_repeated(&replica, searches[i], 100), 0);
        assert_int_equal(prepare_repeated(&replica, searches[i], 400), GS_ETOOBIG);
    }
    assert_int_equal(prepare_within(&replica, searches[0], 400, NULL), 0);
    struct gs_searches shared = {0};
    uint32_t changes = 0;
    while (changes < 400 && prepare_within(&replica, searches[0], 1, &shared) == 0) {
        changes++;
    }
    assert_in_range(changes, 100, 200);
    assert_int_equal(prepare_repeated(&replica, "{'op':'require','path':'/list','contains':'0" TEXT "'}", 1000), 0);
    assert_int_equal(prepare_repeated(&replica, "{'op':'require','path':'/log/#','exists':true}", 1000), 0);
    assert_int_equal(prepare_repeated(&replica, "{'op':'require','path':'/array','exists':true}", 1000), 0);
    gs_buffer_close(&array);
    gs_aggregate_free(replica.state);
}

/* A removed counter leaves a tombstone, which each further removal of its map passes over. */
static void test_clearing_passes_over_a_limited_amount(void **state) {
    (void)state;
    static const char *const clears[] = {"{'op':'unset','path':'/m'},{'op':'set','path':'/m/a','value':#}",
                                         "{'op':'unset','path':''},{'op':'set','path':'/m/a','value':#}",
                                         "{'op':'set','path':'/m','value':{'a':#}}"};
    struct replica counters = replica_new(1);
    struct replica registers = replica_new(1);
    fill(&counters, "{'op':'increment','path':'/m/e#','by':1}", 2000);
    fill(&registers, "{'op':'set','path':'/m/e#','value':1}", 2000);
    for (size_t i = 0; i < sizeof(clears) / sizeof(*clears); i++) {
        assert_int_equal(prepare_repeated(&counters, clears[i], 100), 0);
        assert_int_equal(prepare_repeated(&counters, clears[i], 400), GS_ETOOBIG);
        assert_int_equal(prepare_repeated(&registers, clears[i], 400), 0);
    }
    gs_aggregate_free(counters.state);
    gs_aggregate_free(registers.state);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_joins_keep_steps_and_sum),
        cmocka_unit_test(test_previews_of_random_writes),
        cmocka_unit_test(test_allocations_do_not_grow),
        cmocka_unit_test(test_allocations_of_named_changes_do_not_grow),
        cmocka_unit_test(test_old_names_count_once_among_many),
        cmocka_unit_test(test_conditions_on_a_list_see_earlier_ops),
        cmocka_unit_test(test_a_removed_field_is_validated_once),
        cmocka_unit_test(test_conditions_search_a_limited_amount),
        cmocka_unit_test(test_clearing_passes_over_a_limited_amount),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Renamed fields over a sequence of schemas: which names a field has, and which changes are refused. */
#include "tests/unit/replica_fixture.h"

#include <globalstate/schema.h>

#include <stdio.h>

#define PLAIN(name) "'/" name "':{'type':'register'}"
#define WAS(name, old) "'/" name "':{'type':'register','was':'/" old "'}"

enum { SCHEMAS_MAX = 4 };

struct story {
    const char *state;                /* as it is stored */
    const char *schemas[SCHEMAS_MAX]; /* their fields; each inherits from the one before */
    const char *shown;                /* under the last schema; NULL: that schema is refused */
};

static const struct story stories[] = {
    {"{'gold':5}", {WAS("coins", "gold"), WAS("gems", "coins")}, "{'coins':5,'gems':5,'gold':5}"},
    {"{'gold':5}",
     {WAS("coins", "gold"), WAS("gems", "coins"), WAS("ore", "gems"), PLAIN("ore")},
     "{'coins':5,'gems':5,'gold':5,'ore':5}"},
    {"{'gold':5}", {WAS("coins", "gold"), PLAIN("coins"), PLAIN("coins")}, "{'coins':5,'gold':5}"},
    {"{'gold':5}", {WAS("coins", "gold"), WAS("gold", "coins")}, "{'coins':5,'gold':5}"},
    {"{'gold':5}", {WAS("coins", "gold"), WAS("gems", "gold")}, "{'gems':5,'gold':5}"},
    {"{'gold':5}", {WAS("coins", "gold"), PLAIN("gold"), PLAIN("gold") "," PLAIN("coins")}, "{'gold':5}"},
    {"{'bag':{'a':1}}", {"'/inv':{'type':'map','was':'/bag'}", PLAIN("inv/*")}, "{'bag':{'a':1},'inv':{'a':1}}"},
    {"{'coins':5}", {WAS("coins", "gold"), WAS("gems", "coins")}, "{'coins':5,'gems':5,'gold':5}"},
    {"{'silver':1}", {WAS("coins", "gold"), WAS("coins", "silver")}, "{'coins':1,'silver':1}"},
    {"{'name':1}", {WAS("coins", "gold"), PLAIN("name")}, "{'name':1}"},
    {"{'coins':5,'gold':6}", {WAS("coins", "gold")}, NULL},
    {"{'gems':5,'gold':6}", {WAS("coins", "gold"), WAS("gems", "coins")}, NULL},
    {"{'gold':5}", {WAS("coins", "gold"), WAS("coins", "silver")}, NULL},
    {"{'gold':5}", {WAS("coins", "gold"), PLAIN("coins") "," PLAIN("gold")}, NULL},
    {"{'gold':5}", {WAS("coins", "gold"), WAS("gems", "coins") "," PLAIN("gold")}, NULL},
    {"{'gold':5}", {WAS("coins", "gold"), WAS("gems", "gold") "," PLAIN("coins")}, NULL},
    {"{'gold':5}", {WAS("coins", "gold"), PLAIN("name")}, NULL},
    {"{'coins':5}", {WAS("coins", "gold"), PLAIN("gold")}, NULL},
    {"{'x':1,'y':2}", {WAS("a", "x") "," WAS("b", "y"), WAS("a", "y") "," WAS("b", "x")}, NULL},
};

static struct gs_schema read_schema(const char *fields, struct gs_slice links, struct gs_arena *arena) {
    struct gs_schema schema = {0};
    struct gs_problem problem = {0};
    char json[400];
    (void)snprintf(json, sizeof json, "{'fields':{%s}}", fields);
    assert_int_equal(gs_schema_read(value_of(arena, json), arena, &schema, &problem), 0);
    assert_int_equal(gs_schema_inherit(&schema, links, arena), 0);
    return schema;
}

static struct replica make_state(const char *state, struct gs_arena *arena) {
    struct replica replica = replica_new(1);
    char ops[200];
    (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'','value':%s}]", state);
    replica_write(&replica, 1, ops, arena);
    return replica;
}

static void assert_shows(const struct gs_schema *schema, const struct replica *replica, const char *expected,
                         struct gs_arena *arena) {
    struct gs_buffer json[2] = {{0}, {0}};
    assert_int_equal(gs_schema_write_json(schema, replica->state, &json[0]), 0);
    gs_json_write(value_of(arena, expected), &json[1]);
    gs_buffer_byte(&json[0], '\0');
    gs_buffer_byte(&json[1], '\0');
    assert_string_equal((const char *)json[0].bytes, (const char *)json[1].bytes);
    gs_buffer_close(&json[0]);
    gs_buffer_close(&json[1]);
}

static void test_a_value_keeps_its_name_or_the_schema_is_refused(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof stories / sizeof stories[0]; i++) {
        const struct story *story = &stories[i];
        struct gs_arena arena = {0};
        struct replica replica = make_state(story->state, &arena);
        struct gs_schema current = {0};
        struct gs_slice links = {0};
        int error = 0;
        for (int j = 0; j < SCHEMAS_MAX && story->schemas[j] != NULL; j++) {
            assert_int_equal(error, 0);
            const struct gs_schema proposed = read_schema(story->schemas[j], links, &arena);
            error = gs_schema_check_renames(&current, &proposed, replica.state, NULL);
            assert_int_equal(gs_schema_links(&proposed, &arena, &links), 0);
            current = read_schema(story->schemas[j], links, &arena); /* as each region reads it from the log */
        }
        if (error != (story->shown != NULL ? 0 : GS_ERENAME)) {
            fail_msg("story %zu: %s", i, gs_error_name(error));
        }
        if (story->shown != NULL) {
            assert_shows(&current, &replica, story->shown, &arena);
        }
        gs_aggregate_free(replica.state);
        gs_arena_close(&arena);
    }
}

static void test_links_of_concurrent_schemas(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica replica = make_state("{'gold':5}", &arena);
    struct gs_schema schema =
        read_schema(WAS("gems", "coins"), value_of(&arena, "{'coins':'gold','gems':'coins'}"), &arena);
    assert_shows(&schema, &replica, "{'coins':5,'gems':5,'gold':5}", &arena);
    schema = read_schema(WAS("coins", "gold"), value_of(&arena, "{'coins':'gold','gold':'coins','x':7}"), &arena);
    assert_shows(&schema, &replica, "{'coins':5,'gold':5}", &arena);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

static void test_the_number_of_names_is_bounded(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct gs_schema schema = {0};
    struct gs_slice links = {0};
    char fields[100];
    for (int i = 0; i < 2 * GS_SCHEMA_NAMES_MAX; i++) {
        (void)snprintf(fields, sizeof fields, WAS("n%d", "n%d"), i + 1, i);
        schema = read_schema(fields, links, &arena);
        assert_int_equal(gs_schema_links(&schema, &arena, &links), 0);
    }
    assert_int_equal(schema.rename_count, 1);
    assert_int_equal(schema.renames[0].count, GS_SCHEMA_NAMES_MAX);
    assert_true(gs_slice_is(schema.renames[0].names[1], "n15"));
    assert_true(gs_slice_is(schema.renames[0].stored, "n0"));
    assert_true(gs_rename_has(&schema.renames[0], schema.renames[0].stored));
    gs_arena_close(&arena);
}

static void test_calls_without_an_aggregate_use_the_stored_name(void **state) {
    struct gs_arena arena = {0};
    const struct gs_schema schema = read_schema(WAS("coins", "gold"), (struct gs_slice){0}, &arena);
    const struct gs_slice coins = gs_slice_make("coins", 5);
    struct gs_path path = {.depth = 1, .names = &coins};
    const struct gs_op op = {.path = path};
    const struct gs_op *ops = &op;
    (void)state;
    assert_int_equal(gs_schema_store_ops(&schema, NULL, &arena, &ops, 1), 0);
    assert_int_equal(gs_schema_resolve_path(&schema, NULL, &arena, &path), 0);
    assert_true(gs_slice_is(ops->path.names[0], "gold"));
    assert_true(gs_slice_is(path.names[0], "gold"));
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_value_keeps_its_name_or_the_schema_is_refused),
        cmocka_unit_test(test_links_of_concurrent_schemas),
        cmocka_unit_test(test_the_number_of_names_is_bounded),
        cmocka_unit_test(test_calls_without_an_aggregate_use_the_stored_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

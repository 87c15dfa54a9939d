/* A preview has the names and values that the aggregate has once the delta is applied. */
#include "tests/unit/replica_fixture.h"

#include <globalstate/fields.h>

/* Names of the aggregate and of one map in it, and the value of each name of the root. */
static struct gs_buffer describe(const struct gs_aggregate *aggregate, struct gs_preview *preview) {
    struct gs_slice bag = gs_slice_make("bag", 3);
    struct gs_buffer out = {0};
    struct gs_buffer names = {0};
    const struct gs_path paths[] = {{.depth = 1, .names = &bag}, {0}};
    for (size_t i = 0; i < 2; i++) {
        names.length = 0;
        if (preview != NULL) {
            assert_int_equal(gs_preview_names(preview, &paths[i], &names), 0);
        } else {
            gs_aggregate_names(aggregate, &paths[i], &names);
        }
        gs_buffer_append(&out, names.bytes, names.length);
    }
    struct gs_reader reader;
    gs_reader_init(&reader, names.bytes, names.length);
    for (uint32_t left = gs_read_array(&reader, UINT32_MAX); left > 0; left--) {
        struct gs_slice name = gs_read_str(&reader, SIZE_MAX);
        const struct gs_path path = {.depth = 1, .names = &name};
        int type =
            preview != NULL ? gs_preview_field(preview, &path, &out) : gs_aggregate_field(aggregate, &path, &out);
        assert_true(type > 0);
    }
    gs_buffer_close(&names);
    return out;
}

static void test_preview_is_what_comes(void **state) {
    (void)state;
    static const char *const writes[] = {
        "[{'op':'set','path':'/name','value':'Ada'},{'op':'set','path':'/bag/rope','value':1}]",
        "[{'op':'increment','path':'/gold','by':5},{'op':'unset','path':'/name'},{'op':'set','path':'/bag/"
        "axe','value':2}]",
        "[{'op':'add','path':'/items','value':'bow'},{'op':'unset','path':'/bag/rope'},{'op':'unset','path':'/bag/"
        "axe'}]",
        "[{'op':'unset','path':''},{'op':'set','path':'/new','value':[1]}]",
        "[{'op':'unset','path':''}]",
        "[{'op':'set','path':'/again','value':true}]",
    };
    struct gs_arena arena = {0};
    struct replica replica = replica_new(1);
    for (size_t i = 0; i < sizeof(writes) / sizeof(*writes); i++) {
        struct gs_delta delta;
        struct gs_problem problem = {0};
        assert_int_equal(replica_prepare(&replica, i + 1, writes[i], &arena, &delta, &problem), 0);
        struct gs_preview *preview = gs_preview_new(replica.state, &delta);
        struct gs_buffer before = describe(replica.state, NULL);
        struct gs_buffer coming = describe(replica.state, preview);
        gs_preview_free(preview);
        (void)replica_write(&replica, i + 1, writes[i], &arena);
        struct gs_buffer after = describe(replica.state, NULL);
        assert_int_equal(coming.length, after.length);
        assert_memory_equal(coming.bytes, after.bytes, after.length);
        assert_true(before.length != after.length || memcmp(before.bytes, after.bytes, after.length) != 0);
        gs_buffer_close(&before);
        gs_buffer_close(&coming);
        gs_buffer_close(&after);
    }
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

static struct gs_buffer write_json(const struct gs_aggregate *aggregate) {
    struct gs_buffer json = {0};
    assert_int_equal(gs_aggregate_write_json(aggregate, &json), 0);
    gs_buffer_byte(&json, '\0');
    return json;
}

/* Only what was picked is looked at: the rest may be as large as it likes. */
static void test_picked_fields(void **state) {
    (void)state;
    static const struct {
        const char *paths[4];
        const char *json;
    } cases[] = {
        {{"/name"}, "{\"name\":\"Ada\"}"},
        {{"/nobody", "/name/first"}, "{\"name\":\"Ada\"}"}, /* no map: it is shown whole */
        {{"/bag/rope", "/name", "/bag/box/coin"}, "{\"bag\":{\"box\":{\"coin\":3},\"rope\":1},\"name\":\"Ada\"}"},
        {{"/bag/box", "/bag/box/coin", "/bag/rope"}, "{\"bag\":{\"box\":{\"coin\":3,\"gem\":4},\"rope\":1}}"},
        {{"/bag/nothing"}, "{\"bag\":{}}"},
        {{NULL}, "{}"},
    };
    struct gs_arena arena = {0};
    struct replica replica = replica_new(1);
    (void)replica_write(&replica, 1,
                        "[{'op':'set','path':'','value':{'name':'Ada','other':1,'bag':{'rope':1,'axe':2,"
                        "'box':{'coin':3,'gem':4}}}},{'op':'score','path':'/board','member':'ada','to':1}]",
                        &arena);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        struct gs_path paths[4];
        uint32_t count = 0;
        for (; count < 4 && cases[i].paths[count]; count++) {
            const char *text = cases[i].paths[count];
            assert_int_equal(gs_path_parse(gs_slice_make(text, strlen(text)), &arena, &paths[count]), 0);
        }
        struct gs_buffer json = write_json(gs_aggregate_pick(replica.state, paths, count, &arena));
        assert_string_equal((const char *)json.bytes, cases[i].json);
        gs_buffer_close(&json);
    }
    const struct gs_path all = {0};
    assert_ptr_equal(gs_aggregate_pick(replica.state, &all, 1, &arena), replica.state);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_preview_is_what_comes),
                                       cmocka_unit_test(test_picked_fields)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

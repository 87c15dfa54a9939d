/* Walking through documents: the parts put together again are the whole. */
#include "node/service/request/json_walk.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static void copy(struct gs_slice json, struct gs_buffer *out) {
    bool map = json.bytes[0] == '{';
    if (!map && json.bytes[0] != '[') {
        gs_buffer_append(out, json.bytes, json.length);
        return;
    }
    struct gs_json_walk walk = gs_json_walk_into(json);
    const char *before = "";
    gs_buffer_byte(out, json.bytes[0]);
    for (; gs_json_walk_next(&walk); before = ",") {
        gs_buffer_text(out, before);
        gs_buffer_append(out, walk.name.bytes, walk.name.length);
        gs_buffer_text(out, map ? ":" : "");
        copy(gs_json_walk_value(&walk), out);
    }
    gs_buffer_byte(out, map ? '}' : ']');
}

static void test_parts_make_the_whole(void **state) {
    static const char *const texts[] = {
        "{}",
        "[]",
        "7",
        "\"a\"",
        "[1,-2.5e3,null,true,\"\"]",
        "[[],{},[[1],[2,{\"a\":[]}]],\"]\"]",
        "{\"a\":1,\"\":{\"b\":[1,2],\"c\":{}},\"x\\\"}\\\\\":\"{\\\\\",\"y\":\"\\\\\\\"\",\"z\":[\"a\",\"b:\"]}",
    };
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        struct gs_buffer out = {0};
        copy(gs_slice_make(texts[i], strlen(texts[i])), &out);
        gs_buffer_byte(&out, '\0');
        assert_string_equal((const char *)out.bytes, texts[i]);
        gs_buffer_close(&out);
    }
}

static void test_members(void **state) {
    static const char text[] = "{\"a\":{\"state\":1},\"b\":\"state\",\"states\":2,\"state\":[3]}";
    struct gs_slice json = gs_slice_make(text, sizeof text - 1);
    (void)state;
    assert_true(gs_slice_is(gs_json_member(json, "state"), "[3]"));
    assert_true(gs_slice_is(gs_json_member(json, "b"), "\"state\""));
    assert_null(gs_json_member(json, "stat").bytes);
    assert_null(gs_json_member(gs_slice_make("7", 1), "state").bytes);
    assert_null(gs_json_member(gs_slice_make("[{\"state\":1}]", 13), "state").bytes);
}

/* Whoever looks into a value does not need to know where it ends. */
static void test_open_values(void **state) {
    static const char text[] = "{\"a\":{\"b\":[1,\"]\",{\"c\":2}],\"d\":3},\"b\":4}";
    struct gs_slice a = gs_json_open_member(gs_slice_make(text, sizeof text - 1), gs_slice_make("\"a\"", 3));
    struct gs_json_walk walk = gs_json_walk_into(gs_json_open_member(a, gs_slice_make("\"b\"", 3)));
    uint32_t count = 0;
    (void)state;
    while (gs_json_walk_next(&walk)) {
        count++;
    }
    assert_int_equal(count, 3);
    assert_true(gs_slice_is(gs_json_member(a, "d"), "3"));
    assert_null(gs_json_member(a, "e").bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_parts_make_the_whole),
        cmocka_unit_test(test_members),
        cmocka_unit_test(test_open_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

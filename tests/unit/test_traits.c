/* The table entries of all field types, including future ones, are consistent with their traits. */
#include "crdt/types/type.h"

#include <globalstate/json.h>
#include <globalstate/schema.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static void test_traits_agree_with_the_entry(void **state) {
    (void)state;
    for (int type = 1; type < GS_TYPE_COUNT; type++) {
        assert_true(gs_type_has(type, UINT32_MAX));
        assert_int_equal(gs_type_has(type, GS_TRAIT_COLLECTION), gs_type_find(type)->entries != NULL);
        assert_true(!gs_type_has(type, GS_TRAIT_INTEGER | GS_TRAIT_GAIN_RULE) || gs_type_has(type, GS_TRAIT_NUMERIC));
        assert_true(!gs_type_has(type, GS_TRAIT_LIMIT_RULES) ||
                    gs_type_has(type, GS_TRAIT_NUMERIC | GS_TRAIT_ANY_VALUE));
    }
    assert_false(gs_type_has(0, UINT32_MAX));
    assert_false(gs_type_has(-1, UINT32_MAX));
    assert_false(gs_type_has(GS_TYPE_COUNT, UINT32_MAX));
}

static int read_schema(const char *type, const char *member, struct gs_problem *problem) {
    char json[200];
    struct gs_buffer value = {0};
    struct gs_arena arena = {0};
    struct gs_schema schema;
    (void)snprintf(json, sizeof json, "{\"fields\":{\"/a\":{\"type\":\"%s\",%s}}}", type, member);
    assert_int_equal(gs_json_parse(json, strlen(json), 16, &value, problem), 0);
    int error = gs_schema_read(gs_slice_make(value.bytes, value.length), &arena, &schema, problem);
    gs_arena_close(&arena);
    gs_buffer_close(&value);
    return error;
}

/* The lists are what released versions accept. */
static void test_schema_members_by_type(void **state) {
    static const struct {
        const char *member, *types;
    } cases[] = {
        {"\"value\":\"integer\"", " max min mvregister register"},
        {"\"max\":5", " bounded_counter counter max min register"},
        {"\"maxGain\":{\"by\":1,\"perSeconds\":1}", " bounded_counter counter"},
        {"\"maxSize\":5", " map list set set_rw leaderboard mvregister"},
        {"\"index\":true",
         " list set set_rw bounded_counter counter max min flag_ew flag_dw hyperloglog mvregister register"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gs_buffer accepted = {0};
        for (int type = 1; type <= GS_TYPE_REGISTER; type++) {
            struct gs_problem problem = {0};
            if (read_schema(gs_type_name(type), cases[i].member, &problem) == 0) {
                gs_buffer_printf(&accepted, " %s", gs_type_name(type));
            }
        }
        gs_buffer_byte(&accepted, 0);
        assert_string_equal((const char *)accepted.bytes, cases[i].types);
        gs_buffer_close(&accepted);
    }
}

static void test_an_unknown_type_lists_all_types(void **state) {
    struct gs_problem problem = {0};
    (void)state;
    assert_int_equal(read_schema("nothing", "\"index\":false", &problem), GS_EINVAL);
    assert_non_null(strstr(problem.detail, "must be map, list, set, "));
    assert_string_equal(strstr(problem.detail, " or ") + strlen(" or "), gs_type_name(GS_TYPE_COUNT - 1));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_traits_agree_with_the_entry),
        cmocka_unit_test(test_schema_members_by_type),
        cmocka_unit_test(test_an_unknown_type_lists_all_types),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Query parameters against a route's table: every form, what is missing, unknown, and there twice. */
#include "node/service/context.h"
#include "node/service/request/query.h"
#include "node/service/request/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

const char *const gs_route_patterns[] = {"^v[1-9][0-9]{0,17}$", "^(now|[0-9]{1,3})?$", NULL};

static const struct gs_query_parameter parameters[] = {
    {.name = "limit", .form = GS_QUERY_INTEGER, .min = 1, .max = 1000, .absent = 100},
    {.name = "order", .form = GS_QUERY_WORD, .wanted = "asc desc"},
    {.name = "cursor", .form = GS_QUERY_PATTERN, .pattern = 0, .wanted = "`next`"},
    {.name = "since", .form = GS_QUERY_PATTERN, .pattern = 1, .wanted = "`next`"},
    {.name = "at", .form = GS_QUERY_TIME},
    {.name = "from", .form = GS_QUERY_VERSION_OR_TIME},
    {.name = "type", .repeatable = true},
    {.name = "key", .required = true},
};
static const struct gs_route route = {.parameters = parameters,
                                      .parameter_count = sizeof parameters / sizeof parameters[0]};

struct fixture {
    struct gs_service context;
    struct gs_request request;
};

static int check(struct fixture *fixture, const char *query, const char **ret_field) {
    static struct gs_fault fault;
    fault = (struct gs_fault){0};
    gs_arena_close(&fixture->request.arena);
    fixture->request = (struct gs_request){.service = &fixture->context, .route = &route};
    assert_int_equal(gs_target_parse("/x", query, &fixture->request.arena, &fixture->request.target, &fault), 0);
    int error = gs_query_check(&fixture->request, &fault);
    assert_int_equal(error, fault.problem.code);
    *ret_field = fault.problem.field;
    return error;
}

static void test_good(void **state) {
    struct fixture *fixture = *state;
    const struct gs_request *request = &fixture->request;
    const char *field = NULL;
    assert_int_equal(check(fixture, "key=&type=a+%2B&type=b&order=desc&cursor=v7&since=&from=12&at=10000", &field), 0);
    assert_int_equal(gs_query_uint(request, "limit"), 100);
    assert_true(gs_query_is(request, "order", "desc"));
    assert_false(gs_query_is(request, "order", "des"));
    assert_true(gs_slice_is(gs_query_text(request, "type"), "a +"));
    assert_null(gs_query_text(request, "colour").bytes);
    assert_int_equal(gs_query_time(request, "at", 5), 10000);
    assert_int_equal(check(fixture, "key=k&limit=1000&from=1970-01-01T00:00:01Z&since=now", &field), 0);
    assert_int_equal(gs_query_uint(request, "limit"), 1000);
    assert_int_equal(gs_query_time(request, "from", 5), 1000);
    assert_int_equal(gs_query_time(request, "at", 5), 5);
    assert_int_equal(check(fixture, "key=k&at=1970-01-01T02:00:01+02:00&from=1970-01-01T02:00:01%2B02:00", &field), 0);
    assert_int_equal(gs_query_time(request, "at", 5), 1000);
    assert_int_equal(gs_query_time(request, "from", 5), 1000);
}

static void test_bad(void **state) {
    static const struct {
        const char *query, *field;
        int error;
    } cases[] = {
        {"key=k&limit=0", "limit", GS_EINVAL},
        {"key=k&limit=1001", "limit", GS_EINVAL},
        {"key=k&limit=1x", "limit", GS_EINVAL},
        {"key=k&limit", "limit", GS_EINVAL},
        {"key=k&limit=-1", "limit", GS_EINVAL},
        {"key=k&limit=0000000000000000001", "limit", GS_EINVAL},
        {"key=k&order=as", "order", GS_EINVAL},
        {"key=k&order=asc%20desc", "order", GS_EINVAL},
        {"key=k&order=", "order", GS_EINVAL},
        {"key=k&cursor=v0", "cursor", GS_EINVAL},
        {"key=k&cursor=v1%0A", "cursor", GS_EINVAL},
        {"key=k&cursor=", "cursor", GS_EINVAL},
        {"key=k&since=1234", "since", GS_EINVAL},
        {"key=k&at=noon", "at", GS_EINVAL},
        {"key=k&from=v1", "from", GS_EINVAL},
        {"key=k&colour=red", "", GS_EINVAL},
        {"key=k&limit=1&limit=1", "", GS_EREQUEST},
        {"limit=1", "key", GS_EINVAL},
        {"", "key", GS_EINVAL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const char *field = NULL;
        assert_int_equal(check(*state, cases[i].query, &field), cases[i].error);
        assert_string_equal(field, cases[i].field);
    }
}

static int set_up(void **state) {
    static struct fixture fixture;
    struct gs_problem problem = {0};
    *state = &fixture;
    return gs_query_patterns_open(&fixture.context.query_patterns, &problem);
}

static int tear_down(void **state) {
    struct fixture *fixture = *state;
    gs_arena_close(&fixture->request.arena);
    gs_query_patterns_close(&fixture->context.query_patterns);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_good),
        cmocka_unit_test(test_bad),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}

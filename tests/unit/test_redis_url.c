#include "node/cache/redis_url.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct gs_redis_url parsed(const char *text) {
    struct gs_redis_url url;
    struct gs_problem problem = {0};
    if (gs_redis_url_parse(text, &url, &problem) != 0) {
        fail_msg("%s: %s", text, problem.detail);
    }
    return url;
}

static void test_tcp(void **state) {
    (void)state;
    struct gs_redis_url url = parsed("redis://cache.example");
    assert_string_equal(url.host, "cache.example");
    assert_int_equal(url.port, 6379);
    assert_int_equal(url.database, 0);
    assert_string_equal(url.user, "");
    assert_string_equal(url.password, "");
    url = parsed("redis://:secret@127.0.0.1:7000/3");
    assert_string_equal(url.host, "127.0.0.1");
    assert_int_equal(url.port, 7000);
    assert_int_equal(url.database, 3);
    assert_string_equal(url.user, "");
    assert_string_equal(url.password, "secret");
    url = parsed("redis://node:a%40b%2Fc:d@e@[::1]:65535/");
    assert_string_equal(url.host, "::1");
    assert_int_equal(url.port, 65535);
    assert_string_equal(url.user, "node");
    assert_string_equal(url.password, "a@b/c:d@e");
    assert_int_equal(parsed("redis://[fe80::1]").port, 6379);
    assert_string_equal(parsed("redis://:%C3%a9@h").password, "\xc3\xa9");
}

static void test_unix_socket(void **state) {
    (void)state;
    struct gs_redis_url url = parsed("unix:///run/redis/redis.sock");
    assert_string_equal(url.host, "");
    assert_string_equal(url.path, "/run/redis/redis.sock");
    assert_int_equal(url.database, 0);
    url = parsed("unix://:secret@/run/a%20b?db=15");
    assert_string_equal(url.path, "/run/a b");
    assert_string_equal(url.password, "secret");
    assert_int_equal(url.database, 15);
}

static void test_refuses(void **state) {
    (void)state;
    char long_host[400] = "redis://";
    memset(long_host + 8, 'h', 300);
    char long_path[200] = "unix:///";
    memset(long_path + 8, 'p', 103);
    const char *const bad[] = {"",
                               "redis",
                               "redis:",
                               "redis:/h",
                               "redis://",
                               "redis:///1",
                               "redis://:1",
                               "redis://h:",
                               "redis://h:0",
                               "redis://h:65536",
                               "redis://h:6379x",
                               "redis://h:-1",
                               "redis://h: 1",
                               "redis://h/x",
                               "redis://h/1/2",
                               "redis://h/65536",
                               "redis://h/99999999999999999999",
                               "redis://h/1?db=2",
                               "redis://::1",
                               "redis://[::1",
                               "redis://[::1]6379",
                               "redis://[]:1",
                               "redis://user@h",
                               "redis://user:@h",
                               "redis://:hunter2%@h",
                               "redis://:hunter2%4@h",
                               "redis://:hunter2%zz@h",
                               "redis://:hunter2%00@h",
                               "redis://:hunter2@",
                               "rediss://:hunter2@h",
                               "http://:hunter2@h",
                               "unix://",
                               "unix://run/redis",
                               "unix:///run/redis?",
                               "unix:///run/redis?db=",
                               "unix:///run/redis?db=x",
                               "unix:///run/redis?password=hunter2",
                               long_host,
                               long_path};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        struct gs_redis_url url = {.port = 7};
        struct gs_problem problem = {0};
        if (gs_redis_url_parse(bad[i], &url, &problem) != GS_EINVAL) {
            fail_msg("\"%s\" is taken", bad[i]);
        }
        assert_int_equal(url.port, 7);
        assert_non_null(strstr(problem.detail, "redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]"));
        assert_non_null(strstr(problem.detail, "[?db=DATABASE]")); /* nothing is cut off */
        assert_null(strstr(problem.detail, "hunter2"));
        assert_null(strchr(problem.detail, '\n'));
    }
}

static void test_names_the_cause(void **state) {
    static const char *const cases[][2] = {{"rediss://h", "HAProxy"},
                                           {"valkeys://h", "HAProxy"},
                                           {"redis-sentinel://h", "Sentinel"},
                                           {"redis://hunter2@h", "a colon"},
                                           {"redis://:@h", "password is empty"},
                                           {"redis://:hunter/2@h", "%2F"},
                                           {"redis://h:6379?ssl=true", "after a ?"},
                                           {"redis://:hunter2@h/0?timeout=5", "after a ?"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct gs_redis_url url;
        struct gs_problem problem = {0};
        assert_int_equal(gs_redis_url_parse(cases[i][0], &url, &problem), GS_EINVAL);
        assert_non_null(strstr(problem.detail, cases[i][1]));
    }
    assert_string_equal(parsed("valkey://:what?@h:1/2").password, "what?");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tcp),
        cmocka_unit_test(test_unix_socket),
        cmocka_unit_test(test_refuses),
        cmocka_unit_test(test_names_the_cause),
    };
    return cmocka_run_group_tests_name("redis_url", tests, NULL, NULL);
}

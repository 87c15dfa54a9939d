/* Tests the parts of the asynchronous client that the conformance suite does not reach. test_c_async.py prepares the
 * node and runs this program: async_checks URL STREAM TOKEN HTTPS_URL CA_FILE MOCK_URL. */
#include <globalstate/client_async.h>
#include <globalstate/client_patch.h>

#include <math.h>
#include <netdb.h>
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

struct result {
    int calls, error;
    long status;
    char json[4096], code[64], detail[256];
};

static const char *regions[3], *streams[2], *token, *secure[2], *ca_file, *mock[2];
static struct gs_async *client;

/* This replaces the resolver for libcurl, which does not call it for the node's numeric address. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **ret_list) {
    (void)name;
    (void)service;
    (void)hints;
    (void)ret_list;
    sleep(3600);
    return EAI_AGAIN;
}

static void on_done(void *context, int error, const struct gs_reply *reply) {
    struct result *result = context;
    result->calls++;
    result->error = error;
    result->status = reply->status;
    snprintf(result->json, sizeof result->json, "%s", reply->json);
    snprintf(result->code, sizeof result->code, "%s", reply->code);
    snprintf(result->detail, sizeof result->detail, "%s", reply->detail);
}

static void frame(void) {
    gs_async_wait(client, 100);
    gs_async_poll(client);
}

/* Waits for the task's only callback, and resets the count. */
static int finish(int64_t task, struct result *result) {
    assert_true(task > 0);
    assert_int_equal(result->calls, 0);
    while (result->calls == 0) {
        frame();
    }
    assert_int_equal(result->calls--, 1);
    return result->error;
}

static int open_client(void **state) {
    (void)state;
    client = gs_async_new(
        &(struct gs_async_options){.regions = regions, .streams = streams, .token = token, .timeout_ms = 120000});
    return client == NULL;
}

static int close_client(void **state) {
    (void)state;
    gs_async_free(client);
    return 0;
}

static void assert_json(const char *json, const char *pointer, const char *expected) {
    size_t length = 0;
    const char *found = gs_json_find(json, pointer, &length);
    if (found == NULL || length != strlen(expected) || memcmp(found, expected, length) != 0) {
        fail_msg("%s is not %s in %s", pointer, expected, json);
    }
}

static void test_the_node_accepts_every_builder(void **state) {
    (void)state;
    struct result result = {0};
    struct gs_patch *patch = gs_patch_new();
    gs_patch_set(patch, "/name", gs_of_text("a\"\\\n\xc3\xa9"));
    gs_patch_set(patch, "/speed", gs_of_number(-1.5));
    gs_patch_set(patch, "/old", gs_of_bool(true));
    gs_patch_unset(patch, "/old");
    gs_patch_increment(patch, "/gold", INT64_MAX - 5);
    gs_patch_increment_once(patch, "/gems", 2, "day-1");
    gs_patch_add(patch, "/items", gs_of_text("axe"));
    gs_patch_add(patch, "/items", gs_of_json(" \"b\\u006fw\" "));
    gs_patch_remove(patch, "/items", gs_of_text("bow"));
    gs_patch_set(patch, "/nested", gs_of_json("{\"a\": [1e2, null, {}]}"));
    gs_patch_observe(patch, "/visitors", gs_of_integer(7));
    gs_patch_max(patch, "/best", gs_of_integer(9));
    gs_patch_min(patch, "/lap", gs_of_number(0.25));
    gs_patch_enable(patch, "/on");
    gs_patch_enable(patch, "/off");
    gs_patch_disable(patch, "/off");
    gs_patch_score(patch, "/board", "ada", GS_SCORE_MAX, 12);
    gs_patch_reset(patch, "/weekly", 2);
    gs_patch_append(patch, "/chat", gs_of_text("one"), 0);
    gs_patch_append(patch, "/chat", gs_of_text("two"), 1);
    gs_patch_insert(patch, "/queue", 0, gs_of_integer(1));
    gs_patch_insert(patch, "/queue", 1, gs_of_integer(2));
    gs_patch_delete(patch, "/queue", 0, 1);
    gs_patch_create(patch, "/kills", "counter");
    gs_patch_require(patch, "/gems", GS_AT_LEAST, gs_of_integer(2), NULL);
    gs_patch_expire(patch, 3600);
    gs_patch_member(patch, "eventType", gs_of_text("built"));
    finish(gs_async_patch_state(client, "hero", "all", gs_patch_json(patch), on_done, &result), &result);
    gs_patch_free(patch);
    static const char *const expected[][2] = {{"/state/name", "\"a\\\"\\\\\\n\xc3\xa9\""},
                                              {"/state/speed", "-1.5"},
                                              {"/state/gold", "9223372036854775802"},
                                              {"/state/items", "[\"axe\"]"},
                                              {"/state/visitors", "1"},
                                              {"/state/best", "9"},
                                              {"/state/lap", "0.25"},
                                              {"/state/on", "true"},
                                              {"/state/chat", "[\"two\"]"},
                                              {"/state/queue", "[2]"},
                                              {"/state/kills", "0"}};
    for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++) {
        assert_json(result.json, expected[i][0], expected[i][1]);
    }
    patch = gs_patch_new();
    gs_patch_require(patch, "/gems", GS_AT_MOST, gs_of_integer(1), "too_rich");
    gs_patch_increment(patch, "/gems", 1);
    assert_int_equal(
        finish(gs_async_patch_state(client, "hero", "all", gs_patch_json(patch), on_done, &result), &result),
        GS_EGUARD);
    assert_json(result.json, "/reason", "\"too_rich\"");
    gs_patch_free(patch);
}

static void test_bad_input_is_reported(void **state) {
    (void)state;
    const struct gs_operand operands[] = {gs_of_number(NAN),  gs_of_json("1,\"x\":2"), gs_of_json("[1,]"),
                                          gs_of_json("01"),   gs_of_json("\"\xff\""),  gs_of_json("{\"a\"}"),
                                          gs_of_json("\"\\"), gs_of_json(""),          gs_of_json(NULL)};
    for (size_t i = 0; i < sizeof operands / sizeof operands[0]; i++) {
        struct gs_patch *patch = gs_patch_new();
        gs_patch_set(patch, "/a", operands[i]);
        assert_int_equal(gs_async_patch_state(client, "hero", "bad", gs_patch_json(patch), NULL, NULL), GS_EINVAL);
        gs_patch_free(patch);
    }
    const char *headers[] = {"Wait: 1\r\nOther: 2", NULL};
    assert_int_equal(gs_async_send(client, &(struct gs_request){"GET", "/cluster", NULL, NULL, headers}, NULL, NULL),
                     GS_EINVAL);
    assert_int_equal(gs_async_set_token(client, "a\nb"), GS_EINVAL);
    struct result result = {0};
    assert_int_equal(finish(gs_async_put_state(client, "hero", "bad", "{\"a\":", on_done, &result), &result), GS_EJSON);
    assert_int_equal(finish(gs_async_put_state(client, "hero", "bad", "{\"a\":1,\"a\":2}", on_done, &result), &result),
                     GS_EDUPKEY);
    const struct gs_watch_options watch = {
        .aggregates = &(struct gs_selector){.type = "hero"}, .aggregate_count = 1, .content = "everything"};
    assert_int_equal(finish(gs_async_watch(client, &watch, on_done, &result), &result), GS_EINVAL);
    assert_string_equal(gs_client_strerror(GS_ENOTFOUND), "the resource was not found");
    assert_string_equal(gs_client_strerror(GS_ECANCELED), "the task was canceled");
}

static void test_a_full_client_is_busy_until_tasks_end(void **state) {
    (void)state;
    struct result result = {0};
    for (int i = 0; i < GS_ASYNC_TASKS_MAX; i++) {
        int64_t task = gs_async_get_state(client, "hero", "none", on_done, &result);
        assert_true(task > 0);
        gs_async_cancel(client, task);
    }
    assert_int_equal(gs_async_get_state(client, "hero", "none", NULL, NULL), GS_EBUSY);
    assert_int_equal(result.calls, 0);
    while (result.calls < GS_ASYNC_TASKS_MAX) {
        frame();
    }
    assert_int_equal(result.error, GS_ECANCELED);
    result.calls = 0;
    assert_int_equal(finish(gs_async_create_state(client, "hero", "{\"a\":1}", on_done, &result), &result), 0);
    assert_int_equal(result.status, 201);
}

static int64_t position(int64_t query, const char *pointer) {
    const char *json = gs_async_state(client, query, "position", "ada");
    return json != NULL ? gs_json_find_integer(json, pointer, 0) : -1;
}

static void test_presence_is_refreshed_updated_and_deleted(void **state) {
    (void)state;
    struct result result = {0};
    const struct gs_watch_options watch = {.aggregates = &(struct gs_selector){.type = "position", .prefix = "a"},
                                           .aggregate_count = 1};
    int64_t query = gs_async_watch(client, &watch, NULL, NULL);
    int64_t presence = gs_async_presence(client, "position", "ada", "{\"x\":1}", 20, on_done, &result);
    while (position(query, "/state/x") != 1) {
        frame();
    }
    assert_int_equal(finish(gs_async_delete_state(client, "position", "ada", on_done, &result), &result), 0);
    while (finish(gs_async_get_state(client, "position", "ada", on_done, &result), &result) != 0) {
        frame(); /* until the next periodic write */
    }
    assert_int_equal(gs_async_set_presence(client, presence, "{\"x\":2}"), 0);
    while (position(query, "/state/x") != 2) {
        frame();
    }
    gs_async_cancel(client, presence);
    assert_int_equal(finish(presence, &result), GS_ECANCELED);
    while (position(query, "/state/x") != -1) {
        frame();
    }
    assert_int_equal(gs_async_set_presence(client, presence, "{}"), GS_ENOTFOUND);
}

static int handled;

static enum gs_work_result handle_later(void *context, const char *event) {
    (void)context;
    assert_int_equal(gs_json_find_integer(event, "/data/n", 0), ++handled);
    return GS_WORK_PENDING;
}

static void test_a_worker_pauses_for_a_pending_event(void **state) {
    (void)state;
    struct result result = {0};
    const struct gs_work_options options = {.subscription = "jobs", .handle = handle_later};
    int64_t worker = gs_async_work(client, &options, on_done, &result);
    for (int n = 1; n <= 2; n++) {
        while (handled < n) {
            frame();
        }
        assert_int_equal(finish(gs_async_get_state(client, "job", "none", on_done, &result), &result), GS_ENOTFOUND);
        assert_int_equal(handled, n);
        assert_int_equal(gs_async_finish_event(client, worker, true), 0);
        assert_int_equal(gs_async_finish_event(client, worker, true), GS_ENOTFOUND);
    }
    gs_async_cancel(client, worker);
    assert_int_equal(finish(worker, &result), GS_ECANCELED);
    finish(
        gs_async_send(client, &(struct gs_request){.method = "GET", .path = "/subscriptions/jobs"}, on_done, &result),
        &result);
    assert_json(result.json, "/leased", "0");
}

static bool promise_token(void *context, struct gs_async *asking) {
    (void)asking;
    ++*(int *)context;
    return true;
}

static void test_requests_wait_for_a_promised_token(void **state) {
    (void)state;
    int asked = 0;
    struct result result = {0};
    client = gs_async_new(&(struct gs_async_options){.regions = regions,
                                                     .streams = streams,
                                                     .token = "expired",
                                                     .renew_token = promise_token,
                                                     .context = &asked,
                                                     .timeout_ms = 120000});
    int64_t task = gs_async_put_state(client, "hero", "renewed", "{\"a\":1}", on_done, &result);
    while (asked == 0) {
        frame();
    }
    assert_int_equal(gs_async_set_token(client, token), 0);
    assert_int_equal(finish(task, &result), 0);
    assert_int_equal(asked, 1);
}

static void test_a_hanging_dns_lookup_blocks_neither_failover_nor_free(void **state) {
    (void)state;
    struct result result = {0};
    const char *both[] = {"http://hanging.invalid", regions[0], NULL};
    client = gs_async_new(
        &(struct gs_async_options){.regions = both, .token = token, .timeout_ms = 120000, .http_only = true});
    assert_int_equal(finish(gs_async_put_state(client, "hero", "dns", "{\"a\":1}", on_done, &result), &result), 0);
}

static void test_https_and_wss(void **state) {
    (void)state;
    static char big[50000]; /* several TLS records */
    snprintf(big, sizeof big, "{\"text\":\"%0*d\"}", (int)sizeof big - 20, 0);
    for (int http_only = 0; http_only < 2; http_only++) {
        struct result result = {0};
        const char *id = http_only ? "https" : "wss";
        client = gs_async_new(&(struct gs_async_options){.regions = secure,
                                                         .streams = secure,
                                                         .token = token,
                                                         .timeout_ms = 120000,
                                                         .http_only = http_only,
                                                         .ca_file = ca_file});
        const struct gs_watch_options watch = {.aggregates = &(struct gs_selector){.type = "secret", .id = id},
                                               .aggregate_count = 1};
        int64_t query = gs_async_watch(client, &watch, NULL, NULL);
        assert_int_equal(finish(gs_async_put_state(client, "secret", id, big, on_done, &result), &result), 0);
        while (gs_async_state(client, query, "secret", id) == NULL) {
            frame();
        }
        assert_json(gs_async_state(client, query, "secret", id), "/state", big);
        while (!gs_async_try_free(client)) {
            poll(NULL, 0, 1);
        }
    }
}

static void test_an_untrusted_certificate_is_rejected(void **state) {
    (void)state;
    struct result result = {0};
    struct gs_async_options options = {.regions = secure, .streams = secure, .token = token, .timeout_ms = 300};
    const struct gs_watch_options watch = {.aggregates = &(struct gs_selector){.type = "secret"}, .aggregate_count = 1};
    int64_t query;
    for (;; options.timeout_ms *= 2) { /* on a slow machine, the call may time out before the handshake fails */
        client = gs_async_new(&options);
        query = gs_async_watch(client, &watch, NULL, NULL);
        assert_int_not_equal(finish(gs_async_get_state(client, "secret", "wss", on_done, &result), &result), 0);
        assert_int_equal(result.status, 0);
        if (strstr(result.detail, "certificate") != NULL) {
            break;
        }
        gs_async_free(client);
    }
    assert_int_equal(result.error, GS_ENOANSWER);
    assert_null(gs_async_state(client, query, "secret", "wss"));
}

/* The mock follows each invalid handshake response with a snapshot, and then rejects the last handshake. */
static void fail_on_update(void *context, const struct gs_update *update) {
    (void)context;
    (void)update;
    fail_msg("the client accepted an invalid Sec-WebSocket-Accept");
}

static void test_an_invalid_handshake_is_rejected(void **state) {
    (void)state;
    struct result result = {0};
    client = gs_async_new(&(struct gs_async_options){.regions = mock, .streams = mock, .http_only = true});
    const struct gs_watch_options watch = {
        .aggregates = &(struct gs_selector){.type = "hero"}, .aggregate_count = 1, .update = fail_on_update};
    finish(gs_async_watch(client, &watch, on_done, &result), &result);
    assert_int_equal(result.status, 403);
}

static void test_shard_clients(void **state) {
    (void)state;
    struct result result = {0};
    assert_null(gs_async_new(&(struct gs_async_options){.regions = regions, .shards = GS_CLIENT_SHARDS_MAX + 1}));
    client = gs_async_new(&(struct gs_async_options){.regions = mock, .http_only = true, .shards = 3});
    assert_null(gs_async_shard(client, 3));
    gs_async_free(gs_async_shard(client, 1));
    const char *const malformed[] = {"plain", "3:a", "1:a,", "1:", "-1:a"};
    for (size_t i = 0; i < sizeof malformed / sizeof malformed[0]; i++) {
        assert_int_equal(gs_async_add_causal_token(client, malformed[i]), GS_EINVAL);
    }
    assert_string_equal(gs_async_causal_token(client), "");
    finish(gs_async_send(client, &(struct gs_request){.method = "GET", .path = "/state/hero"}, on_done, &result),
           &result);
    assert_string_equal(result.code, "shard_required");
}

/* The mock responds in shard 0 only after it has received a request for shard 1. */
static void test_a_stalled_shard_leaves_connections_for_the_others(void **state) {
    (void)state;
    enum { STALLED = 200 };
    struct result stalled = {0}, result = {0};
    const char *headers[] = {"Wait: 10000", NULL};
    const struct gs_request request = {.method = "GET", .path = "/stall", .headers = headers};
    client =
        gs_async_new(&(struct gs_async_options){.regions = mock, .timeout_ms = 120000, .http_only = true, .shards = 2});
    int64_t last = 0;
    for (int i = 0; i < STALLED; i++) {
        last = gs_async_send(gs_async_shard(client, 0), &request, on_done, &stalled);
    }
    gs_async_cancel(client, last);
    assert_int_equal(finish(last, &stalled), GS_ECANCELED);
    assert_int_equal(finish(gs_async_send(gs_async_shard(client, 1), &request, on_done, &result), &result), 0);
    assert_in_range(gs_json_find_integer(result.json, "/stalled", -1), 0, 64);
    while (stalled.calls < STALLED - 1) {
        frame();
    }
    assert_int_equal(stalled.error, 0);
}

int main(int count, char **arguments) {
    if (count != 7) {
        return 2;
    }
    regions[0] = arguments[1];
    streams[0] = arguments[2];
    token = arguments[3];
    secure[0] = arguments[4];
    ca_file = arguments[5];
    mock[0] = arguments[6];
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_node_accepts_every_builder, open_client, close_client),
        cmocka_unit_test_setup_teardown(test_bad_input_is_reported, open_client, close_client),
        cmocka_unit_test_setup_teardown(test_a_full_client_is_busy_until_tasks_end, open_client, close_client),
        cmocka_unit_test_setup_teardown(test_presence_is_refreshed_updated_and_deleted, open_client, close_client),
        cmocka_unit_test_setup_teardown(test_a_worker_pauses_for_a_pending_event, open_client, close_client),
        cmocka_unit_test_teardown(test_requests_wait_for_a_promised_token, close_client),
        cmocka_unit_test_teardown(test_a_hanging_dns_lookup_blocks_neither_failover_nor_free, close_client),
        cmocka_unit_test(test_https_and_wss),
        cmocka_unit_test_teardown(test_an_untrusted_certificate_is_rejected, close_client),
        cmocka_unit_test_teardown(test_an_invalid_handshake_is_rejected, close_client),
        cmocka_unit_test_teardown(test_shard_clients, close_client),
        cmocka_unit_test_teardown(test_a_stalled_shard_leaves_connections_for_the_others, close_client),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

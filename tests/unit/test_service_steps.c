/* The service without a front, driven from one thread as an event loop would drive it: suspension, cancellation,
 * deadlines, the disk pool and shutdown. */
#include "node/base/clock.h"
#include "node/service/service.h"
#include "node/store/audit/audit.h"
#include "tests/support/fake_gateway.h"

#include <dirent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { MANY = 300, TOKEN_SIZE = GS_CAUSAL_TOKEN_MAX + 1 };

struct call {
    struct fixture *fixture;
    struct gs_header headers[4];
    const char *body;
    struct gs_request request;
    enum gs_request_status status;
    uint32_t wakes;       /* not yet followed by a resume; under the fixture's lock */
    bool woken_elsewhere; /* by another thread than the test's */
    bool asked_for_body;
    uint32_t parts; /* of a stream */
    char target[96];
};

struct fixture {
    struct gs_gateway *gateway;
    struct gs_audit *audit;
    struct gs_service *service;
    struct gs_caller caller;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t woken;
    char future[TOKEN_SIZE]; /* a causal token that the node has not reached */
    struct call calls[MANY + 1];
};

static void wake(void *context) {
    struct call *call = context;
    struct fixture *fixture = call->fixture;
    pthread_mutex_lock(&fixture->lock);
    call->wakes++;
    call->woken_elsewhere = call->woken_elsewhere || !pthread_equal(pthread_self(), fixture->thread);
    pthread_cond_signal(&fixture->woken);
    pthread_mutex_unlock(&fixture->lock);
}

/* The number of wakes that are due. With `waits`, there is at least one. */
static uint32_t take_wakes(struct call *call, bool waits) {
    pthread_mutex_lock(&call->fixture->lock);
    while (waits && call->wakes == 0) {
        pthread_cond_wait(&call->fixture->woken, &call->fixture->lock);
    }
    uint32_t wakes = call->wakes;
    call->wakes = 0;
    pthread_mutex_unlock(&call->fixture->lock);
    return wakes;
}

/* Resumes the request until it is done, or waits for something that only the test can bring about. */
static void drive(struct call *call) {
    for (; call->status != GS_REQUEST_DONE; call->status = gs_service_resume(&call->request)) {
        if (call->status == GS_REQUEST_NEEDS_BODY) {
            call->asked_for_body = true;
            call->request.body = gs_slice_make(call->body, strlen(call->body));
        } else if (call->status == GS_REQUEST_HAS_OUTPUT) {
            call->parts++;
        } else {
            bool is_due = !gs_service_is_cancellable(&call->request) && fake_gateway_held(call->fixture->gateway) == 0;
            uint32_t wakes = take_wakes(call, is_due);
            if (wakes == 0) {
                return;
            }
            assert_int_equal(wakes, 1);
        }
    }
}

/* `line` is "METHOD TARGET"; `name`, unless NULL, is a further header. */
static struct call *start(struct fixture *fixture, int index, const char *line, const char *name, const char *value,
                          const char *body) {
    struct call *call = &fixture->calls[index];
    *call = (struct call){.fixture = fixture,
                          .headers = {{"Host", "localhost"},
                                      {"Content-Type", "application/json"},
                                      {"Causal-Wait", "10000"},
                                      {name, value}},
                          .body = body};
    snprintf(call->target, sizeof call->target, "%s", line);
    char *path = strchr(call->target, ' ');
    char *query = strchr(call->target, '?');
    *path++ = '\0';
    if (query != NULL) {
        *query++ = '\0';
    }
    const struct gs_request_head head = {.method = call->target,
                                         .path = path,
                                         .query = query,
                                         .headers = call->headers,
                                         .header_count = name != NULL ? 4 : 3};
    gs_request_init(&call->request, &head, NULL);
    call->status = gs_service_submit(fixture->service, &fixture->caller, &call->request,
                                     (struct gs_completion){.wake = wake, .context = call});
    drive(call);
    return call;
}

static void expect_suspended(struct call *call) {
    drive(call);
    if (call->status != GS_REQUEST_SUSPENDED) {
        fail_msg("%s ended with %d: %s", call->request.head.path, call->request.response.status,
                 call->request.fault.problem.detail);
    }
}

static void expect_status(struct call *call, int status) {
    drive(call);
    assert_int_equal(call->status, GS_REQUEST_DONE);
    assert_int_equal(take_wakes(call, false), 0);
    assert_int_equal(call->request.response.status, status);
    gs_service_release(&call->request);
}

static void write_event(struct fixture *fixture) {
    static const char body[] = "{\"ops\":[{\"op\":\"increment\",\"path\":\"/gold\",\"by\":1}]}";
    expect_status(start(fixture, MANY, "PATCH /state/player/ada", NULL, NULL, body), 200);
}

static void read_token(struct fixture *fixture, struct gs_causal_token *ret_token) {
    struct gs_buffer text = {0};
    gs_causal_gate_write_token(gs_gateway_causal_gate(fixture->gateway), &text);
    assert_int_equal(gs_causal_token_parse(gs_slice_make(text.bytes, text.length), ret_token), 0);
    gs_buffer_close(&text);
}

/* Sets `future` to the token that the node will have after `ahead` more events. */
static void predict_token(struct fixture *fixture, uint64_t ahead) {
    static struct gs_causal_token before, after;
    struct gs_causal_head own = {0};
    write_event(fixture);
    read_token(fixture, &before);
    write_event(fixture);
    read_token(fixture, &after);
    for (uint32_t i = 0; i < after.count; i++) {
        if (after.heads[i].seq != before.heads[i].seq) {
            own = (struct gs_causal_head){.origin = after.heads[i].origin, .seq = after.heads[i].seq + ahead};
        }
    }
    assert_int_not_equal(own.seq, 0);
    gs_causal_token_write(&own, 1, false, fixture->future);
}

static struct call *start_causal_read(struct fixture *fixture, int index) {
    return start(fixture, index, "GET /state/player/ada", "Causal-Token", fixture->future, "");
}

/* It may include threads of an earlier test that are still exiting. */
static int count_threads(void) {
    DIR *folder = opendir("/proc/self/task");
    int count = 0;
    assert_non_null(folder);
    while (readdir(folder) != NULL) {
        count++;
    }
    closedir(folder);
    return count;
}

static void test_waiting_requests_hold_no_thread(void **state) {
    struct fixture *fixture = *state;
    int threads = count_threads();
    for (int i = 0; i < MANY; i++) {
        expect_suspended(start_causal_read(fixture, i));
    }
    assert_in_range(count_threads(), 1, threads);
    expect_status(start_causal_read(fixture, MANY), 503); /* one more than may wait */
    write_event(fixture);
    for (int i = 0; i < MANY; i++) {
        expect_status(&fixture->calls[i], 200);
        assert_false(fixture->calls[i].woken_elsewhere);
    }
}

static int count_audited_creations(struct fixture *fixture) {
    const struct gs_audit_query query = {.kind = GS_AUDIT_WRITE, .until_ms = UINT64_MAX, .limit = 2 * MANY};
    struct gs_buffer entries = {0};
    uint64_t next = 0;
    int count = 0;
    assert_int_equal(gs_audit_query(fixture->audit, &query, &entries, &next), 0);
    gs_buffer_byte(&entries, 0);
    for (const char *at = (const char *)entries.bytes; (at = strstr(at, "\"status\":201")) != NULL; at++) {
        count++;
    }
    gs_buffer_close(&entries);
    return count;
}

static void test_cancelled_writes_complete_and_are_audited(void **state) {
    struct fixture *fixture = *state;
    int threads = count_threads();
    fake_gateway_hold(fixture->gateway);
    for (int i = 0; i < MANY; i++) {
        char line[48];
        snprintf(line, sizeof line, "PUT /state/player/p%d", i);
        struct call *call = start(fixture, i, line, NULL, NULL, "{\"level\":1}");
        gs_service_cancel(&call->request);
        expect_suspended(call);
    }
    assert_int_equal(fake_gateway_held(fixture->gateway), MANY);
    assert_in_range(count_threads(), 1, threads);
    fake_gateway_release(fixture->gateway);
    for (int i = 0; i < MANY; i++) {
        expect_status(&fixture->calls[i], 201);
    }
    assert_int_equal(count_audited_creations(fixture), MANY);
}

/* The request waits on a timer for a limited time, which a stalled machine may miss altogether. */
static struct call *start_index_wait(struct fixture *fixture, int index) {
    struct call *call = NULL;
    while ((call = start(fixture, index, "GET /state/fault?cursor=indexing", NULL, NULL, ""))->status ==
           GS_REQUEST_DONE) {
        assert_int_equal(call->request.fault.problem.code, GS_EINDEXING);
        assert_true(gs_mono_us() - call->request.begun_us > 900000);
        expect_status(call, 503);
    }
    return call;
}

/* One request for each kind of cancellable wait. Returns their number. */
static int start_each_wait(struct fixture *fixture) {
    int count = 0;
    expect_status(start(fixture, MANY, "PUT /subscriptions/mail", NULL, NULL, "{\"types\":[\"mail\"]}"), 201);
    predict_token(fixture, 1000000); /* the subscription writes events of its own */
    expect_suspended(start_causal_read(fixture, count++));
    expect_suspended(start(fixture, count++, "GET /events?since=now&wait=30000", NULL, NULL, ""));
    expect_suspended(start(fixture, count++, "POST /subscriptions/mail/take", NULL, NULL, "{\"waitMs\":60000}"));
    expect_suspended(start(fixture, count++, "GET /state/player/ada", "Accept", "text/event-stream", ""));
    expect_suspended(start_index_wait(fixture, count++));
    assert_int_not_equal(fixture->calls[3].parts, 0);
    return count;
}

static void test_cancellation_ends_each_wait(void **state) {
    static const int statuses[] = {408, 408, 408, 200, 408}; /* a stream has sent its status already */
    struct fixture *fixture = *state;
    assert_int_equal(start_each_wait(fixture), 5);
    for (int i = 0; i < 5; i++) {
        gs_service_cancel(&fixture->calls[i].request);
        gs_service_expire(&fixture->calls[i].request); /* wakes no second time */
        expect_status(&fixture->calls[i], statuses[i]);
    }
}

static void test_cancellation_frees_the_place_to_wait(void **state) {
    struct fixture *fixture = *state;
    for (int i = 0; i <= MANY; i++) {
        struct call *call = start_causal_read(fixture, i);
        expect_suspended(call);
        gs_service_cancel(&call->request);
        expect_status(call, 408);
    }
}

static void test_no_wait_begins_after_cancellation(void **state) {
    struct fixture *fixture = *state;
    fake_gateway_hold(fixture->gateway);
    struct call *call = start(fixture, 0, "GET /events?since=now&wait=30000", NULL, NULL, "");
    gs_service_cancel(&call->request);
    fake_gateway_release(fixture->gateway);
    expect_status(call, 408);
}

static void test_deadline_ends_a_wait(void **state) {
    struct fixture *fixture = *state;
    struct call *call = start_causal_read(fixture, 0);
    uint64_t deadline_ms = gs_service_deadline(&call->request);
    assert_in_range(deadline_ms, call->request.begun_us / 1000 + 10000, gs_mono_ms() + 10001);
    gs_service_expire(&call->request); /* too early: the request waits again */
    expect_suspended(call);
    assert_int_equal(gs_service_deadline(&call->request), deadline_ms);
    write_event(fixture);
    expect_status(call, 200);

    call = start_index_wait(fixture, 0);
    while (call->status != GS_REQUEST_DONE) {
        const struct timespec until = gs_mono_after(20);
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
        gs_service_expire(&call->request);
        drive(call);
    }
    assert_int_equal(call->request.fault.problem.code, GS_EINDEXING);
    expect_status(call, 503);
}

static void test_disk_steps_run_on_the_pool(void **state) {
    struct fixture *fixture = *state;
    int threads = count_threads();
    fixture->caller.may_block = true;
    struct call *call = start(fixture, 0, "GET /events/player/ada", NULL, NULL, "");
    expect_status(call, 200);
    assert_false(call->woken_elsewhere);
    assert_in_range(count_threads(), 1, threads);

    fixture->caller.may_block = false;
    fake_gateway_hold(fixture->gateway);
    for (int i = 0; i < MANY; i++) {
        expect_suspended(
            start(fixture, i, i % 2 == 0 ? "GET /events/player/ada" : "GET /events/player/bob", NULL, NULL, ""));
    }
    fake_gateway_release(fixture->gateway);
    for (int i = 0; i < MANY; i++) { /* all disk steps are queued at once */
        assert_int_equal(take_wakes(&fixture->calls[i], false), 1);
        assert_int_equal(gs_service_resume(&fixture->calls[i].request), GS_REQUEST_SUSPENDED);
    }
    assert_in_range(count_threads(), 1, threads + GS_DISK_THREADS_MAX);
    for (int i = 0; i < MANY; i++) {
        expect_status(&fixture->calls[i], i % 2 == 0 ? 200 : 404);
        assert_true(fixture->calls[i].woken_elsewhere);
    }
}

static void test_old_keys_are_looked_up_on_the_pool(void **state) {
    struct fixture *fixture = *state;
    fake_gateway_require_recall(fixture->gateway);
    struct call *call = start(fixture, 0, "PUT /state/player/eve", "Idempotency-Key", "k1", "{\"level\":1}");
    expect_status(call, 201);
    assert_true(call->woken_elsewhere);
}

static void test_stop_completes_everything(void **state) {
    static const int statuses[] = {503, 200, 200, 200, 503}; /* polls return what they have */
    struct fixture *fixture = *state;
    assert_int_equal(start_each_wait(fixture), 5);
    gs_service_stop(fixture->service);
    for (int i = 0; i < 5; i++) {
        expect_status(&fixture->calls[i], statuses[i]);
    }
    expect_status(start_causal_read(fixture, 0), 503);
}

static void test_admission_precedes_the_body(void **state) {
    struct fixture *fixture = *state;
    struct call *call = start(fixture, 0, "PUT /state/player/ada?colour=red", NULL, NULL, "{}");
    expect_status(call, 400);
    assert_false(call->asked_for_body);
    call = start(fixture, 0, "PUT /state/player/eve", "Causal-Token", fixture->future, "{\"level\":1}");
    expect_suspended(call);
    assert_false(call->asked_for_body);
    write_event(fixture);
    expect_status(call, 201);
}

static void test_admitted_caller_keeps_its_principal(void **state) {
    struct fixture *fixture = *state;
    const struct gs_header host = {"Host", "localhost"};
    const struct gs_request_head head = {.method = "GET", .path = "/stream", .headers = &host, .header_count = 1};
    struct gs_request handshake;
    struct gs_problem problem;
    gs_request_init(&handshake, &head, NULL);
    assert_int_equal(gs_service_admit(fixture->service, &fixture->caller, &handshake, (struct gs_slice){0}), 0);
    gs_service_conclude_admission(&handshake);
    const struct gs_principal *principal = gs_caller_principal(&fixture->caller);
    assert_int_equal(gs_service_set_keys(fixture->service, &(struct gs_auth_config){.off = true}, &problem), 0);
    write_event(fixture); /* verifies the token with the new keys */
    assert_ptr_equal(gs_caller_principal(&fixture->caller), principal);
}

static int set_up(void **state) {
    struct fixture *fixture = calloc(1, sizeof *fixture);
    struct gs_problem problem = {0};
    assert_non_null(fixture);
    fixture->gateway = fake_gateway_new("eu-west", (struct gs_shard){0});
    assert_non_null(fixture->gateway);
    assert_int_equal(gs_audit_open("memory:", NULL, 0, &fixture->audit, &problem), 0);
    const struct gs_service_config config = {.region = "eu-west",
                                             .auth = {.off = true},
                                             .waits_max = MANY,
                                             .gateway = fixture->gateway,
                                             .audit = fixture->audit};
    assert_int_equal(gs_service_new(&config, &fixture->service, &problem), 0);
    fixture->caller.peer = "127.0.0.1";
    fixture->thread = pthread_self();
    pthread_mutex_init(&fixture->lock, NULL);
    pthread_cond_init(&fixture->woken, NULL);
    predict_token(fixture, 1);
    *state = fixture;
    return 0;
}

static int tear_down(void **state) {
    struct fixture *fixture = *state;
    gs_caller_close(&fixture->caller);
    gs_service_free(fixture->service);
    gs_audit_close(fixture->audit);
    fake_gateway_free(fixture->gateway);
    pthread_cond_destroy(&fixture->woken);
    pthread_mutex_destroy(&fixture->lock);
    free(fixture);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_waiting_requests_hold_no_thread, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_cancelled_writes_complete_and_are_audited, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_cancellation_ends_each_wait, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_cancellation_frees_the_place_to_wait, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_no_wait_begins_after_cancellation, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_deadline_ends_a_wait, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_disk_steps_run_on_the_pool, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_old_keys_are_looked_up_on_the_pool, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_stop_completes_everything, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_admission_precedes_the_body, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_admitted_caller_keeps_its_principal, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Listeners that are far behind catch up from memory, at a cost that follows their changes. The store's index lags. */
#include "node/base/clock.h"
#include "node/core/log/priors.h"
#include "node/runtime/gateway/followed.h"
#include "node/runtime/gateway/gateway_loop.h"
#include "node/runtime/gateway/news.h"
#include "node/service/live/catch_up.h"
#include "node/service/live/commit_cache.h"
#include "node/service/live/hub.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>
#include <stdlib.h>

#define INCREMENT "[{\"op\":\"increment\",\"path\":\"/n\",\"by\":1}]"

enum { CLIENTS = 4 * GS_LATE_QUERIES, PER_COMMIT = 4, COMMITS = CLIENTS / PER_COMMIT /* of one round */ };

struct fixture {
    struct core_fixture core;
    struct gs_store *store;
    struct gs_gateway *gateway;
    struct gs_hub hub;
    struct gs_principal principal;
    struct gs_client *clients[CLIENTS];
    struct gs_history_methods counting;
    struct gs_buffer message;
};

static struct { uint32_t core_calls, decoded, wakes; } counts;
static const struct gs_history_methods *cached_methods;

static int count_record(struct gs_history_reader *reader, uint64_t position, struct gs_buffer *ret_record) {
    counts.decoded++;
    return cached_methods->record(reader, position, ret_record);
}

static void count_wake(void *owner) {
    (void)owner;
    counts.wakes++;
}

static void run_commands(void *context) {
    struct fixture *fixture = context;
    for (struct gs_command *command = NULL; gs_gateway_take(fixture->gateway, &command, 1) == 1;) {
        void *owner = command->owner;
        int answered = 0;
        command->owner = &answered;
        core_ask(&fixture->core, command);
        assert_int_equal(answered, 1);
        command->owner = owner;
        gs_gateway_answer(fixture->gateway, command);
        counts.core_calls++;
    }
}

/* Does what the event loop does with a commit. */
static void store_commits(struct fixture *fixture, bool has_priors) {
    struct gs_news *news = gs_gateway_news(fixture->gateway);
    struct gs_update *update = &fixture->core.update;
    gs_tail_end_read(&fixture->hub.tail); /* an open read transaction blocks the writers of a memory store */
    for (const struct gs_commit *commit = &fixture->core.pending; commit->number != 0;) {
        struct gs_fed_commit fed = {.count = commit->count,
                                    .records = gs_slice_make(commit->records.bytes, commit->records.length)};
        fed.lacks_priors = !gs_core_commit_priors(fixture->core.core, &fed.priors, &fed.position) || !has_priors;
        gs_commit_feed_hold(gs_news_commits(news), &fed);
        gs_followed_render(gs_news_followed(news), fixture->core.core);
        assert_int_equal(fixture->store->methods->append(fixture->store, fed.records, fed.count), 0);
        gs_commit_feed_stored(gs_news_commits(news));
        core_store(&fixture->core, 0);
        gs_followed_supply(gs_news_followed(news), update, true);
        for (uint32_t i = 0; i < update->publish_count; i++) {
            if (update->publishes[i].view != NULL) {
                gs_view_cache_put(gs_gateway_cache(fixture->gateway), update->publishes[i].view);
            } else {
                gs_view_cache_forget(gs_gateway_cache(fixture->gateway), update->publishes[i].key);
            }
        }
        while (fixture->core.disk_count > 0) { /* it holds only a few records */
            gs_buffer_close(&fixture->core.disk[--fixture->core.disk_count]);
        }
    }
}

/* One commit changes PER_COMMIT aggregates, which are `stride` apart. Client N listens to aggregate N. */
static void write_from(struct fixture *fixture, uint32_t first, uint32_t stride, bool has_priors) {
    char ids[PER_COMMIT][16];
    int answered = 0;
    struct gs_command *command = core_write_new(PER_COMMIT, &answered);
    for (uint32_t i = 0; i < PER_COMMIT; i++) {
        snprintf(ids[i], sizeof ids[i], "p%u", first + (i * stride));
        core_write_set(command, i, ids[i], INCREMENT);
    }
    core_ask(&fixture->core, command);
    store_commits(fixture, has_priors);
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

/* Changes each client's aggregate once. The two orders group them differently. */
static void write_round(struct fixture *fixture, bool is_scattered) {
    for (uint32_t i = 0; i < COMMITS; i++) {
        write_from(fixture, is_scattered ? i : i * PER_COMMIT, is_scattered ? COMMITS : 1, true);
        (void)gs_hub_iterate(&fixture->hub);
    }
}

static void write_others(struct fixture *fixture, uint32_t commits) {
    for (uint32_t i = 0; i < commits; i++) {
        write_from(fixture, CLIENTS, 1, true);
        (void)gs_hub_iterate(&fixture->hub);
    }
}

static void index_all(struct fixture *fixture) {
    gs_tail_end_read(&fixture->hub.tail);
    for (bool more = true; more;) {
        assert_int_equal(fixture->store->methods->project(fixture->store, 1000, &more), 0);
    }
    fixture->store->projected = fixture->hub.tail.last;
}

/* Returns the client's next message, or "". */
static const char *receive(struct fixture *fixture, uint32_t client) {
    fixture->message.length = 0;
    assert_in_range(gs_hub_next(&fixture->hub, fixture->clients[client], &fixture->message), 0, 1);
    gs_buffer_byte(&fixture->message, 0);
    return (const char *)fixture->message.bytes;
}

static uint32_t occurrences(const char *text, const char *part) {
    const char *at = strstr(text, part);
    return at == NULL ? 0 : 1 + occurrences(at + 1, part);
}

static bool reads_store(struct fixture *fixture) {
    struct gs_history_reader *follower = NULL;
    if (gs_history_follow(gs_gateway_history(fixture->gateway), &follower) != 0) {
        return true;
    }
    gs_history_return(gs_gateway_history(fixture->gateway), follower);
    return false;
}

/* Each aggregate has a first version that is only in the store's index, and every client is up to date. */
static int set_up(void **state) {
    struct fixture *fixture = *state = calloc(1, sizeof *fixture);
    core_open(&fixture->core, 0);
    fixture->core.now_ms = gs_wall_ms() + 3600000; /* the events are newer than the hub (hiding.c) */
    assert_int_equal(core_start(&fixture->core), 0);
    gs_core_record_priors(fixture->core.core, true);
    assert_int_equal(gs_store_open("memory:", &fixture->store, &(struct gs_problem){0}), 0);
    fixture->gateway = gs_gateway_new(64 << 20, (const uint8_t[16]){1}, run_commands, fixture);
    assert_int_equal(gs_history_pool_attach(gs_gateway_history(fixture->gateway), fixture->store), 0);
    gs_hub_open(&fixture->hub, fixture->gateway, "eu-west", count_wake);
    cached_methods = fixture->hub.tail.reader->methods;
    fixture->counting = *cached_methods;
    fixture->counting.record = count_record;
    fixture->hub.tail.reader->methods = &fixture->counting;
    write_round(fixture, false);
    index_all(fixture);
    fixture->principal.scopes = GS_SCOPE_ALL;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        char text[100];
        const int length = snprintf(
            text, sizeof text, "{\"subscribe\":{\"id\":\"q\",\"aggregates\":[{\"type\":\"t\",\"id\":\"p%u\"}]}}", i);
        fixture->clients[i] = gs_hub_join(&fixture->hub, &fixture->principal, NULL);
        gs_hub_receive(&fixture->hub, fixture->clients[i], gs_slice_make(text, (size_t)length), false, NULL);
        (void)gs_hub_iterate(&fixture->hub);
        assert_non_null(strstr(receive(fixture, i), "\"snapshot\""));
        (void)gs_hub_iterate(&fixture->hub);
        assert_string_equal(receive(fixture, i), "");
    }
    assert_int_equal(fixture->hub.behind_count, 0);
    return 0;
}

static int tear_down(void **state) {
    struct fixture *fixture = *state;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        gs_hub_leave(&fixture->hub, fixture->clients[i]);
    }
    assert_int_equal(fixture->hub.behind_count, 0);
    gs_hub_close(&fixture->hub);
    gs_gateway_free(fixture->gateway);
    fixture->store->methods->close(fixture->store);
    core_close(&fixture->core);
    gs_buffer_close(&fixture->message);
    free(fixture);
    return 0;
}

static void test_a_long_backlog_needs_neither_the_store_nor_the_core(void **state) {
    struct fixture *fixture = *state;
    write_round(fixture, false);
    write_round(fixture, true);
    write_round(fixture, true);
    for (int i = 0; i < 2; i++) {
        index_all(fixture);
        write_others(fixture, GS_COMMIT_CACHE_RECORDS / 2);
    }
    counts.core_calls = counts.decoded = 0;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        const char *message = receive(fixture, i);
        assert_non_null(strstr(message, "\"state\":{\"n\":4}"));
        assert_non_null(strstr(message, "\"merged\":3"));
        assert_int_equal(occurrences(message, "\"eventType\":\"test.written\",\"actor\":\"client\""), 3);
        assert_false(gs_client_has_more(fixture->clients[i]));
    }
    assert_false(reads_store(fixture));
    assert_int_equal(counts.core_calls, 0);
    assert_in_range(counts.decoded, 0, COMMITS);
}

/* The hub reads the whole backlog in one iteration, as after a time without a processor. */
static void test_a_scan_does_not_depend_on_the_changes_of_others(void **state) {
    struct fixture *fixture = *state;
    for (uint32_t i = 0; i < COMMITS; i++) {
        write_from(fixture, i * PER_COMMIT, 1, true);
    }
    (void)gs_hub_iterate(&fixture->hub);
    struct gs_live_query *last = fixture->clients[CLIENTS - 1]->queries;
    assert_int_equal(last->place->position, fixture->hub.tail.position);
    write_round(fixture, true);
    write_others(fixture, 2);
    gs_journal_close(&fixture->hub.caches.journal); /* a scan now decodes each record that it passes */
    counts.decoded = 0;
    assert_non_null(strstr(receive(fixture, CLIENTS - 1), "\"merged\":2"));
    assert_in_range(counts.decoded, 0, 2);
}

static void test_a_read_of_the_lagging_index_delays_nobody(void **state) {
    struct fixture *fixture = *state;
    struct gs_history_reader *reader = fixture->hub.tail.reader;
    uint64_t version = 0;
    write_others(fixture, GS_COMMIT_CACHE_RECORDS + 2);
    assert_int_equal(reader->methods->version(reader, gs_slice_make("t", 1), gs_slice_make("p9", 2), &version), 0);
    assert_int_equal(version, 1);
    write_from(fixture, 0, 1, true);
    (void)gs_hub_iterate(&fixture->hub);
    assert_non_null(strstr(receive(fixture, 0), "\"state\":{\"n\":2}"));
}

/* Its first change is followed by more records than a scan passes without the index. */
static void test_a_listener_of_several_aggregates_skips_without_the_store(void **state) {
    static const char text[] =
        "{\"subscribe\":{\"id\":\"r\",\"aggregates\":[{\"type\":\"t\",\"id\":\"p4\"},{\"type\":\"t\",\"id\":\"p8\"}]}}";
    struct fixture *fixture = *state;
    gs_hub_receive(&fixture->hub, fixture->clients[0], gs_slice_make(text, sizeof text - 1), false, NULL);
    assert_non_null(strstr(receive(fixture, 0), "\"snapshot\""));
    write_from(fixture, 4, 1, true);
    write_others(fixture, 600);
    write_from(fixture, 8, 1, true);
    write_others(fixture, 1);
    assert_non_null(strstr(receive(fixture, 0), "\"p4\""));
    assert_non_null(strstr(receive(fixture, 0), "\"p8\""));
    assert_string_equal(receive(fixture, 0), "");
    assert_false(reads_store(fixture));
}

static void test_waiting_clients_are_retried_slowly_while_the_index_lags(void **state) {
    struct fixture *fixture = *state;
    write_from(fixture, 0, 1, false);
    write_from(fixture, 4, 1, true);
    (void)gs_hub_iterate(&fixture->hub);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        gs_hub_wait(&fixture->hub, fixture->clients[i], GS_WAITS_A_MOMENT);
    }
    const uint64_t begun_ms = fixture->hub.woken_ms;
    counts.wakes = 0;
    while (counts.wakes == 0) {
        (void)gs_hub_iterate(&fixture->hub);
    }
    assert_in_range(counts.wakes, 1, 16 * (fixture->hub.woken_ms - begun_ms));
}

static void test_the_names_of_an_erased_actor_are_neither_sent_nor_kept(void **state) {
    struct fixture *fixture = *state;
    write_round(fixture, false);
    const uint64_t position = fixture->hub.tail.position;
    assert_non_null(gs_journal_find(&fixture->hub.caches.journal, position)->events);
    const struct gs_actor_id id = gs_actor_id(gs_slice_make("client", 6));
    gs_erased_add_subject(gs_gateway_erased(fixture->gateway), gs_slice_make(id.text, sizeof id.text), UINT64_MAX);
    const char *message = receive(fixture, CLIENTS - 1);
    assert_non_null(strstr(message, "\"actor\":"));
    assert_null(strstr(message, "\"client\""));
    (void)gs_hub_iterate(&fixture->hub);
    assert_null(gs_journal_find(&fixture->hub.caches.journal, position));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_long_backlog_needs_neither_the_store_nor_the_core, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_scan_does_not_depend_on_the_changes_of_others, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_read_of_the_lagging_index_delays_nobody, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_listener_of_several_aggregates_skips_without_the_store, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_waiting_clients_are_retried_slowly_while_the_index_lags, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_the_names_of_an_erased_actor_are_neither_sent_nor_kept, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

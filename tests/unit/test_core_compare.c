/* Comparisons with peers that lie: every lie ends the comparison within a bounded number of rounds, names the peer, and
 * changes nothing. */
#include "gossip/attestation.h"
#include "node/core/core.h"
#include "node/core/digest/digest.h"
#include "node/core/digest/digest_tree.h"
#include "node/core/storage.h"
#include "node/model/command.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

enum { LIAR = 0, ROUNDS_MAX = 1100, WRONG = 0x5a };

static int open_with_two_aggregates(void **state) {
    core_setup(state);
    struct core_fixture *fixture = *state;
    assert_int_equal(core_start(fixture), 0);
    core_link(fixture, LIAR, NULL, 0);
    core_write(fixture, "a", "[{'op':'set','path':'/name','value':'Ada'}]");
    core_write(fixture, "b", "[{'op':'set','path':'/name','value':'Bob'}]");
    return 0;
}

static char *ask_jobs(struct core_fixture *fixture, const struct gs_sync_request *request,
                      struct gs_sync_result *ret_result) {
    struct gs_command *command = gs_command_new(GS_COMMAND_SYNC);
    int answered = 0;
    command->owner = &answered;
    command->request.sync = *request;
    core_ask(fixture, command);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, 0);
    *ret_result = command->result.sync;
    char *text = strdup(core_json(command));
    gs_command_free(command);
    return text;
}

/* Starts a sync with the liar; it has asked for the root. The answer, but for the root, is in `ret_root`. */
static void begin(struct core_fixture *fixture, enum gs_sync_mode mode, char ret_id[GS_SYNC_ID_SIZE],
                  struct gs_compare *ret_ask) {
    static const struct gs_slice regions[] = {{(const uint8_t *)"region-0", 8}};
    struct gs_sync_result result;
    struct gs_sync_request request = {.ask = GS_SYNC_START, .mode = mode, .regions = regions, .region_count = 1};
    free(ask_jobs(fixture, &request, &result));
    memcpy(ret_id, result.id, GS_SYNC_ID_SIZE);
    for (int i = 0; i < 5 && !core_compared(fixture, GS_COMPARE_ASK, ret_ask); i++) {
        core_tick(fixture, 1);
    }
    assert_int_equal(ret_ask->op, GS_COMPARE_ASK);
}

static void say_root(struct core_fixture *fixture, struct gs_compare *root, bool forged) {
    const struct test_author *author = &fixture->authors[LIAR];
    struct gs_attestation attestation = {
        .key = author->keys.public_key, .vector = &root->vector, .root = root->root, .count = root->leaves};
    gs_attestation_sign(&attestation, &fixture->config.cluster, &author->keys);
    memcpy(root->signature, attestation.signature, sizeof root->signature);
    root->signature[0] ^= forged ? 1 : 0;
    core_compare(fixture, root);
}

/* A root that is not ours, at our vector, signed. */
static void answer_root(struct core_fixture *fixture, struct gs_compare *ask, uint64_t leaves, bool forged) {
    struct gs_compare root = {.op = GS_COMPARE_ROOT, .session = ask->session, .vector = ask->vector, .leaves = leaves};
    memset(root.root.bytes, WRONG, GS_HASH_SIZE);
    say_root(fixture, &root, forged);
}

/* The peer has all that we have, and the root is ours: both agree. */
static void agree(struct core_fixture *fixture, struct gs_compare *ask) {
    struct gs_compare root = {.op = GS_COMPARE_ROOT, .session = ask->session, .vector = ask->vector};
    core_tell(fixture, LIAR, GS_VECTOR_TELL, ask->vector.heads, ask->vector.count);
    gs_digest_tree_root(&fixture->core->digest->tree, &root.root, &root.leaves);
    say_root(fixture, &root, false);
}

/* The job has failed for the liar, and says `why`; our state is what it was. */
static void assert_failed(struct core_fixture *fixture, const char *id, const char *why) {
    struct gs_sync_result result;
    struct gs_sync_request request = {.ask = GS_SYNC_GET, .id = gs_slice_make(id, strlen(id))};
    core_tick(fixture, 1);
    char *text = ask_jobs(fixture, &request, &result);
    if (strstr(text, "\"region\":\"region-0\",\"status\":\"failed\"") == NULL || strstr(text, why) == NULL) {
        fail_msg("not failed for \"%s\": %s", why, text);
    }
    assert_true(result.over);
    free(text);
    for (int i = 0; i < GS_COMPARES_MAX; i++) {
        assert_null(fixture->core->compares->sessions[i]);
    }
    assert_shows(fixture, "a", "{'name':'Ada'}");
    assert_shows(fixture, "b", "{'name':'Bob'}");
}

static void test_forged_root(void **state) {
    struct core_fixture *fixture = *state;
    char id[GS_SYNC_ID_SIZE];
    struct gs_compare ask = {0};
    begin(fixture, GS_SYNC_FULL, id, &ask);
    answer_root(fixture, &ask, 2, true);
    gs_compare_close(&ask);
    assert_failed(fixture, id, "the signature is invalid");
}

/* Inner nodes below inner nodes, for ever. Returns the rounds. */
static uint32_t show_endless(struct core_fixture *fixture, uint64_t leaves, char ret_id[GS_SYNC_ID_SIZE]) {
    struct gs_compare ask = {0};
    uint32_t rounds = 0;
    begin(fixture, GS_SYNC_FULL, ret_id, &ask);
    answer_root(fixture, &ask, leaves, false);
    for (struct gs_compare open; core_compared(fixture, GS_COMPARE_OPEN, &open); rounds++) {
        struct gs_compare nodes = {.op = GS_COMPARE_NODES, .session = open.session, .count = open.count};
        nodes.children = calloc(open.count, sizeof *nodes.children);
        for (uint32_t i = 0; i < open.count; i++) {
            nodes.children[i].inner = UINT16_MAX;
            memset(nodes.children[i].hashes, WRONG, sizeof nodes.children[i].hashes);
        }
        core_compare(fixture, &nodes);
        free(nodes.children);
        gs_compare_close(&open);
        assert_true(rounds < ROUNDS_MAX);
    }
    gs_compare_close(&ask);
    return rounds;
}

static void test_endless_differences(void **state) {
    char id[GS_SYNC_ID_SIZE];
    assert_true(show_endless(*state, 2, id) <= 3); /* two leaves do not need so many nodes */
    assert_failed(*state, id, "it sent more aggregates than it counted");
    (void)show_endless(*state, UINT64_C(1) << 40, id);
    assert_failed(*state, id, "it sent more aggregates than it counted");
}

static void answer_open(struct core_fixture *fixture, uint32_t count, const struct gs_compare_children *children) {
    struct gs_compare open;
    struct gs_compare_children copy[2] = {children[0], children[0]};
    assert_true(core_compared(fixture, GS_COMPARE_OPEN, &open));
    struct gs_compare nodes = {.op = GS_COMPARE_NODES, .session = open.session, .count = count, .children = copy};
    core_compare(fixture, &nodes);
    gs_compare_close(&open);
}

static void test_counts_that_do_not_fit(void **state) {
    struct core_fixture *fixture = *state;
    char id[GS_SYNC_ID_SIZE];
    struct gs_compare ask = {0};
    const struct gs_compare_children none = {0};
    begin(fixture, GS_SYNC_VERIFY, id, &ask);
    answer_root(fixture, &ask, 2, false);
    gs_compare_close(&ask);
    answer_open(fixture, 2, &none);
    assert_failed(fixture, id, "the response was not requested");
}

/* Another root over the very same leaves. */
static void test_nothing_differs(void **state) {
    struct core_fixture *fixture = *state;
    char id[GS_SYNC_ID_SIZE];
    struct gs_compare ask = {0};
    struct gs_digest_tree tree;
    struct gs_digest_entry entries[GS_DIGEST_FANOUT];
    const struct gs_digest_prefix top = {0};
    struct gs_compare_children same = {0};
    begin(fixture, GS_SYNC_FULL, id, &ask);
    core_take_tree(fixture, &tree);
    gs_digest_tree_children(&tree, &top, entries);
    for (int i = 0; i < GS_DIGEST_FANOUT; i++) {
        same.inner |= (uint16_t)(entries[i].kind == GS_DIGEST_INNER ? 1U << i : 0);
        same.leaf |= (uint16_t)(entries[i].kind == GS_DIGEST_LEAF ? 1U << i : 0);
        memcpy(same.hashes[i], entries[i].hash.bytes, GS_COMPARE_HASH_SIZE);
    }
    gs_digest_tree_close(&tree);
    answer_root(fixture, &ask, 2, false);
    gs_compare_close(&ask);
    answer_open(fixture, 1, &same);
    assert_failed(fixture, id, "the root hashes differ, but no aggregate does");
}

/* A leaf of ours, another hash, and a state that is not what the hash is of. */
static void test_state_that_was_not_claimed(void **state) {
    struct core_fixture *fixture = *state;
    char id[GS_SYNC_ID_SIZE];
    struct gs_compare ask = {0};
    struct gs_compare want;
    struct gs_compare_children lie = {0};
    struct gs_slice name = gs_slice_make("t/a", 3);
    gs_digest_path path = gs_digest_path_of(fixture->core->digest->tree.key, name);
    uint8_t at = gs_digest_nibble(&path, 0);
    begin(fixture, GS_SYNC_FULL, id, &ask);
    answer_root(fixture, &ask, 2, false);
    gs_compare_close(&ask);
    lie.leaf = (uint16_t)(1U << at);
    memset(lie.hashes[at], WRONG, GS_COMPARE_HASH_SIZE);
    answer_open(fixture, 1, &lie);
    assert_true(core_compared(fixture, GS_COMPARE_WANT, &want));
    struct gs_buffer bytes = {0};
    struct gs_aggregate *empty = gs_aggregate_new(NULL);
    assert_int_equal(gs_aggregate_encode(empty, GS_ENCODE_FULL, &bytes), 0);
    struct gs_compare_state given = {.name = name, .state = gs_slice_make(bytes.bytes, bytes.length)};
    struct gs_compare states = {.op = GS_COMPARE_STATES, .session = want.session, .count = 1, .states = &given};
    core_compare(fixture, &states);
    gs_aggregate_free(empty);
    gs_buffer_close(&bytes);
    gs_compare_close(&want);
    assert_failed(fixture, id, "a state does not match its hash");
}

static char *show_job(struct core_fixture *fixture, const char *id, bool over) {
    struct gs_sync_result result;
    struct gs_sync_request request = {.ask = GS_SYNC_GET, .id = gs_slice_make(id, strlen(id))};
    core_tick(fixture, 1);
    char *text = ask_jobs(fixture, &request, &result);
    assert_int_equal(result.over, over);
    return text;
}

/* A full sync ends when the region's own log was looked through, and fails for what is damaged there and stays so. */
static void look_through(struct core_fixture *fixture, uint32_t left, bool refused, const char *log,
                         const char *error) {
    static const struct gs_slice regions[] = {{(const uint8_t *)"region-0", 8}};
    struct gs_sync_result result;
    struct gs_sync_request request = {
        .ask = GS_SYNC_START, .mode = GS_SYNC_FULL, .regions = regions, .region_count = 1};
    struct gs_compare ask = {0};
    fixture->core->config.heals_log = true;
    free(ask_jobs(fixture, &request, &result));
    bool wanted = fixture->update.damaged;
    for (int i = 0; i < 5 && !core_compared(fixture, GS_COMPARE_ASK, &ask); i++) {
        core_tick(fixture, 1);
        wanted = wanted || fixture->update.damaged;
    }
    assert_true(wanted);
    agree(fixture, &ask);
    gs_compare_close(&ask);
    char *text = show_job(fixture, result.id, false);
    assert_non_null(strstr(text, "\"status\":\"completed\"")); /* the peer's part; the walk goes on */
    assert_non_null(strstr(text, "\"log\":null"));
    free(text);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_HEALED,
                                              .healed = {.records = 2, .left = left, .refused = refused}});
    text = show_job(fixture, result.id, true);
    const char *status =
        left > 0 ? "\"mode\":\"full\",\"status\":\"failed\"" : "\"mode\":\"full\",\"status\":\"completed\"";
    if (strstr(text, log) == NULL || strstr(text, error) == NULL || strstr(text, status) == NULL) {
        fail_msg("not %s and %s: %s", log, error, text);
    }
    free(text);
}

static void test_log_is_looked_through(void **state) {
    look_through(*state, 0, false, "\"log\":{\"healed\":2,\"damaged\":0}", "\"error\":null");
}

static void test_log_stays_damaged(void **state) {
    look_through(*state, 3, false, "\"log\":{\"healed\":2,\"damaged\":3}",
                 "\"error\":\"3 records of this region's log");
}

static void test_log_cannot_be_looked_through(void **state) {
    look_through(*state, 0, true, "\"log\":null", "\"error\":null");
}

static void test_silence(void **state) {
    struct core_fixture *fixture = *state;
    char id[GS_SYNC_ID_SIZE];
    struct gs_compare ask = {0};
    begin(fixture, GS_SYNC_VERIFY, id, &ask);
    gs_compare_close(&ask);
    for (uint32_t ms = 0; ms <= GS_COMPARE_ANSWER_MS; ms += 5000) {
        core_tell(fixture, LIAR, GS_VECTOR_TELL, NULL, 0); /* it lives */
        core_tick(fixture, 5000);
    }
    assert_failed(fixture, id, "does not respond");
}

/* Returns this region's head after the events. */
static struct gs_head write_many(struct core_fixture *fixture, uint32_t count) {
    int answered = 0;
    struct gs_command *command = core_write_new(count, &answered);
    for (uint32_t i = 0; i < count; i++) {
        core_write_set(command, i, "c", "[{'op':'increment','path':'/n','by':1}]");
    }
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(command->error, 0);
    gs_command_free(command);
    return gs_core_stored(fixture->core)->heads[0];
}

static bool compares_after(struct core_fixture *fixture, const struct gs_head *told) {
    struct gs_compare ask = {0};
    core_tell(fixture, LIAR, GS_VECTOR_TELL, told, 1);
    for (int i = 0; i < 5 && !core_compared(fixture, GS_COMPARE_ASK, &ask); i++) {
        core_tick(fixture, 250);
    }
    const bool asks = ask.vector.count > 0;
    gs_compare_close(&ask);
    return asks;
}

static void test_a_long_exchange_is_repeated_before_the_comparison(void **state) {
    static const struct gs_slice regions[] = {{(const uint8_t *)"region-0", 8}};
    struct core_fixture *fixture = *state;
    struct gs_sync_result result;
    const struct gs_sync_request request = {
        .ask = GS_SYNC_START, .mode = GS_SYNC_DELTA, .regions = regions, .region_count = 1};
    (void)write_many(fixture, 1200);
    const struct gs_head before = write_many(fixture, 1200);
    core_tell(fixture, LIAR, GS_VECTOR_TELL, NULL, 0);
    free(ask_jobs(fixture, &request, &result));
    core_tick(fixture, 250);
    core_tick(fixture, 250);
    const struct gs_head after = write_many(fixture, 1100);
    assert_false(compares_after(fixture, &before));
    assert_true(compares_after(fixture, &after));
}

static void start_verification(struct core_fixture *fixture, uint64_t rate) {
    static const struct gs_slice regions[] = {{(const uint8_t *)"region-0", 8}};
    struct gs_sync_result result;
    const struct gs_sync_request request = {
        .ask = GS_SYNC_START, .mode = GS_SYNC_VERIFY, .regions = regions, .region_count = 1, .rate = rate};
    free(ask_jobs(fixture, &request, &result));
    core_tick(fixture, 250);
}

/* The peer keeps reporting the same head. */
static uint64_t seconds_until_comparison(struct core_fixture *fixture, const struct gs_head *told) {
    struct gs_compare ask = {0};
    uint64_t seconds = 0;
    for (; seconds < 1000 && !core_compared(fixture, GS_COMPARE_ASK, &ask); seconds++) {
        core_tell(fixture, LIAR, GS_VECTOR_TELL, told, 1);
        if (core_compared(fixture, GS_COMPARE_ASK, &ask)) {
            break;
        }
        core_tick(fixture, 1000);
    }
    gs_compare_close(&ask);
    return seconds;
}

static void test_a_verification_follows_a_backlog_until_it_stalls(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_sync_result result;
    const struct gs_head half = write_many(fixture, 1200);
    (void)write_many(fixture, 1200);
    core_tell(fixture, LIAR, GS_VECTOR_TELL, NULL, 0);
    start_verification(fixture, 0);
    assert_false(compares_after(fixture, &half));
    char *text = ask_jobs(fixture, &(struct gs_sync_request){.ask = GS_SYNC_LIST}, &result);
    assert_non_null(strstr(text, "\"stage\":\"exchanging events\",\"percent\":47,"));
    free(text);
    assert_in_range(seconds_until_comparison(fixture, &half), 10, 20);
}

static void test_a_scheduled_verification_waits_for_a_backlog(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head head = {.origin = fixture->authors[LIAR].origin, .seq = 200000, .hash = {{1}}};
    fixture->config.verify_interval_ms = 1000;
    core_restart(fixture);
    core_link(fixture, LIAR, NULL, 0);
    assert_in_range(seconds_until_comparison(fixture, &head), 10, 20);
}

static void test_the_pause_of_a_rate_limit_is_no_stall(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head head = {.origin = fixture->authors[LIAR].origin, .seq = 2000, .hash = {{1}}};
    core_tell(fixture, LIAR, GS_VECTOR_TELL, &head, 1);
    start_verification(fixture, 50000); /* 4 MB take 80 s */
    assert_in_range(seconds_until_comparison(fixture, &head), 80, 200);
}

/* What a peer says it has does not come: it is asked again now and then, not whenever it has answered. */
static void test_empty_answers_are_no_reason_to_ask(void **state) {
    static const struct gs_slice regions[] = {{(const uint8_t *)"region-0", 8}};
    struct core_fixture *fixture = *state;
    struct gs_sync_result result;
    struct gs_sync_request request = {
        .ask = GS_SYNC_START, .mode = GS_SYNC_DELTA, .regions = regions, .region_count = 1};
    const struct gs_head head = {.origin = fixture->authors[LIAR].origin, .seq = 9, .hash = {{1}}};
    int questions = 0;
    core_tell(fixture, LIAR, GS_VECTOR_TELL, &head, 1);
    free(ask_jobs(fixture, &request, &result));
    for (int i = 0; i < 500; i++) {
        core_deliver(fixture, LIAR, GS_BATCHES_LAST, NULL, 0);
        questions += core_asked(fixture, LIAR) ? 1 : 0;
        fixture->now_ms += 2;
        fixture->mono_ms += 2;
    }
    assert_in_range(questions, 3, 6);
}

/* The peer has no events, so it asks for the confirmation of a snapshot. */
static void test_a_snapshot_is_confirmed_after_many_changes(void **state) {
    enum { AT_ONCE = 1024, CHANGED = GS_COMPARE_BEYOND_MAX + AT_ONCE };
    char ids[AT_ONCE][16];
    struct core_fixture *fixture = *state;
    struct gs_compare ask = {.op = GS_COMPARE_ASK, .session = 1};
    struct gs_compare end = {0};
    gs_vector_copy(&ask.vector, gs_core_stored(fixture->core));
    for (uint32_t first = 0; first < CHANGED; first += AT_ONCE) {
        int answered = 0;
        struct gs_command *command = core_write_new(AT_ONCE, &answered);
        for (uint32_t i = 0; i < AT_ONCE; i++) {
            snprintf(ids[i], sizeof ids[i], "p%u", first + i);
            core_write_set(command, i, ids[i], "[{'op':'increment','path':'/n','by':1}]");
        }
        core_ask(fixture, command);
        core_settle(fixture);
        gs_command_free(command);
    }
    gs_digest_flush(fixture->core);
    core_compare(fixture, &ask);
    assert_int_equal(fixture->update.rebuild_count, CHANGED);
    core_compare(fixture, &ask); /* a repeated request starts nothing */
    assert_int_equal(fixture->update.rebuild_count, 0);

    ask.session = 2; /* for a cut that this region has not reached */
    assert_int_equal(gs_vector_set(&ask.vector, &(struct gs_head){.origin = fixture->authors[1].origin, .seq = 1}), 0);
    core_compare(fixture, &ask);
    assert_true(core_compared(fixture, GS_COMPARE_END, &end));
    assert_in_range(fixture->update.rebuild_count, 0, 100);
    assert_int_not_equal(fixture->core->keep->pinned_position, 0);
    core_compare(fixture, &(struct gs_compare){.op = GS_COMPARE_END, .session = 1});
    assert_int_equal(fixture->core->keep->pinned_position, 0);
    gs_compare_close(&ask);
}

/* A peer that asks without end holds a few sessions, and no more; questions out of place get no answer. */
static void test_asker_is_bounded(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_compare ask = {.op = GS_COMPARE_ASK, .vector = *gs_core_stored(fixture->core)};
    struct gs_compare answer;
    uint32_t held = 0;
    for (ask.session = 1; ask.session <= 50; ask.session++) {
        core_compare(fixture, &ask);
        bool busy = core_compared(fixture, GS_COMPARE_END, &answer);
        assert_int_equal(busy, ask.session > GS_COMPARES_PER_PEER);
    }
    for (int i = 0; i < GS_COMPARES_MAX; i++) {
        held += fixture->core->compares->sessions[i] != NULL ? 1 : 0;
    }
    assert_int_equal(held, GS_COMPARES_PER_PEER);
    struct gs_compare_prefix deep = {.depth = GS_COMPARE_DEPTH_MAX};
    struct gs_compare open = {.op = GS_COMPARE_OPEN, .session = 1, .count = 1, .prefixes = &deep};
    core_compare(fixture, &open);
    assert_true(core_compared(fixture, GS_COMPARE_NODES, &answer));
    assert_int_equal(answer.children[0].inner | answer.children[0].leaf, 0);
    gs_compare_close(&answer);
    open.session = 99;
    core_compare(fixture, &open);
    assert_false(core_compared(fixture, GS_COMPARE_NODES, &answer));
    core_tick(fixture, GS_COMPARE_STALE_MS - 1);
    ask.session = 100;
    core_compare(fixture, &ask);
    assert_true(
        core_compared(fixture, GS_COMPARE_END, &answer)); /* the peer may still be at work on what it was told */
    core_tick(fixture, 1);
    core_compare(fixture, &ask);
    assert_false(core_compared(fixture, GS_COMPARE_END, &answer)); /* the oldest has given way */
    for (int i = 0; i < 14; i++) {
        core_tell(fixture, LIAR, GS_VECTOR_TELL, NULL, 0);
        core_tick(fixture, 5000);
    }
    for (int i = 0; i < GS_COMPARES_MAX; i++) {
        assert_null(fixture->core->compares->sessions[i]); /* nobody went on with them */
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_forged_root, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_endless_differences, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_counts_that_do_not_fit, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_nothing_differs, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_state_that_was_not_claimed, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_log_is_looked_through, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_log_stays_damaged, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_log_cannot_be_looked_through, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_long_exchange_is_repeated_before_the_comparison,
                                        open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_verification_follows_a_backlog_until_it_stalls, open_with_two_aggregates,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_scheduled_verification_waits_for_a_backlog, open_with_two_aggregates,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_the_pause_of_a_rate_limit_is_no_stall, open_with_two_aggregates,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_silence, open_with_two_aggregates, core_teardown),
        cmocka_unit_test_setup_teardown(test_empty_answers_are_no_reason_to_ask, open_with_two_aggregates,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_snapshot_is_confirmed_after_many_changes, open_with_two_aggregates,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_asker_is_bounded, open_with_two_aggregates, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

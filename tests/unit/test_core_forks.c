/* An origin that has signed two histories: noticed wherever the two meet, proved, told to everybody, and left alone. */
#include "tests/unit/core_fixture.h"

#include "gossip/fork.h"
#include "node/core/forks/batch_cache.h"
#include "node/core/forks/fork_decision.h"
#include "node/core/origins/registry.h"

#include <sodium.h>
#include <stdio.h>

enum { BATCHES = 3 };

/* Author 0 has written three batches; another history of it departs after the first. */
struct forked {
    struct core_fixture fixture;
    struct test_author other;
    const gs_public_key *key;         /* of the origin that forks */
    struct gs_buffer mine[BATCHES];   /* one record each */
    struct gs_buffer theirs[BATCHES]; /* theirs[0] is mine[0] */
    struct gs_head ends[BATCHES];
};

static int open_forked(void **state) {
    struct forked *forked = calloc(1, sizeof *forked);
    assert_non_null(forked);
    core_open(&forked->fixture, 0);
    assert_int_equal(core_start(&forked->fixture), 0);
    core_link(&forked->fixture, 0, NULL, 0);
    core_link(&forked->fixture, 1, NULL, 0);
    for (int i = 0; i < BATCHES; i++) {
        test_author_batch(&forked->fixture.authors[0], 1, 0, &forked->mine[i]);
        forked->ends[i] = test_author_head(&forked->fixture.authors[0]);
        if (i == 0) {
            forked->other = forked->fixture.authors[0];
        }
        test_author_batch(&forked->other, 1, 50 + (size_t)i, &forked->theirs[i]);
        if (i == 0) { /* the common one */
            forked->theirs[0].length = 0;
            gs_buffer_append(&forked->theirs[0], forked->mine[0].bytes, forked->mine[0].length);
            forked->other = forked->fixture.authors[0];
        }
    }
    forked->key = &forked->fixture.authors[0].keys.public_key;
    *state = forked;
    return 0;
}

static int close_forked(void **state) {
    struct forked *forked = *state;
    for (int i = 0; i < BATCHES; i++) {
        gs_buffer_close(&forked->mine[i]);
        gs_buffer_close(&forked->theirs[i]);
    }
    core_close(&forked->fixture);
    free(forked);
    return 0;
}

static void take(struct forked *forked, int count) {
    for (int i = 0; i < count; i++) {
        core_push(&forked->fixture, 0, &forked->mine[i]);
        core_settle(&forked->fixture);
    }
}

/* Answers the log read that the last step asked for, from the disk. */
static void read_log(struct core_fixture *fixture) {
    assert_int_equal(fixture->update.log_read_count, 1);
    struct gs_core_log_read read = fixture->update.log_reads[0];
    fixture->update.log_reads[0].have = (struct gs_vector){0};
    struct gs_core_event event = {.type = GS_CORE_LOG_READ, .log_read = {.peer = read.peer}};
    for (uint32_t i = 0; i < fixture->disk_count && event.log_read.count == 0; i++) {
        struct gs_record record;
        struct gs_batch_head head;
        struct gs_slice bytes = gs_slice_make(fixture->disk[i].bytes, fixture->disk[i].length);
        assert_int_equal(gs_record_parse(bytes, &record), 0);
        assert_int_equal(gs_batch_parse_head(record.batch.bytes, record.batch.length, &head), 0);
        if (gs_vector_seq(&read.have, &head.origin) < gs_batch_last_seq(&head)) {
            event.log_read.records = bytes;
            event.log_read.count = 1;
        }
    }
    gs_vector_close(&read.have);
    core_step(fixture, event);
}

/* True if the last step sent the author a proof of the fork, which is checked. */
static bool told(const struct forked *forked, uint32_t author) {
    const struct core_fixture *fixture = &forked->fixture;
    for (uint32_t i = 0; i < fixture->update.send_count; i++) {
        const struct gs_core_send *send = &fixture->update.sends[i];
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
        bool found = send->peer == author + 1 && message.kind == GS_MESSAGE_FORK;
        if (found) {
            struct gs_record records[2];
            struct gs_batch_head heads[2];
            for (int j = 0; j < 2; j++) {
                assert_int_equal(gs_record_parse(message.records[j], &records[j]), 0);
                assert_int_equal(gs_batch_parse_head(records[j].batch.bytes, records[j].batch.length, &heads[j]), 0);
            }
            assert_int_equal(gs_fork_check(&heads[0], &heads[1], forked->key), 0);
        }
        gs_message_close(&message);
        if (found) {
            return true;
        }
    }
    return false;
}

static void assert_proved(struct forked *forked) {
    assert_int_equal(core_stats(&forked->fixture).forks, 1);
    read_log(&forked->fixture);
    assert_true(told(forked, 0));
    assert_true(told(forked, 1));
    assert_int_equal(core_stats(&forked->fixture).forks, 1);
}

static void test_another_batch_with_the_same_number(void **state) {
    struct forked *forked = *state;
    take(forked, 2);
    core_push(&forked->fixture, 1, &forked->theirs[1]);
    assert_false(core_dropped(&forked->fixture, 1));
    assert_proved(forked);
    core_push(&forked->fixture, 0, &forked->mine[2]);
    assert_int_equal(core_seq(&forked->fixture, &forked->other.origin), 2); /* nothing more of it */
}

static void test_another_batch_before(void **state) {
    struct forked *forked = *state;
    take(forked, 2);
    core_push(&forked->fixture, 1, &forked->theirs[2]);
    assert_proved(forked);
}

/* The other history is shorter than what is applied. */
static void test_another_batch_in_the_past(void **state) {
    struct forked *forked = *state;
    take(forked, 3);
    core_push(&forked->fixture, 1, &forked->theirs[1]);
    assert_proved(forked);
}

static void test_a_fork_from_the_first_batch(void **state) {
    struct forked *forked = *state;
    struct test_author other;
    struct gs_buffer first = {0};
    test_author_init(&other, 1);
    test_author_batch(&other, 1, 70, &first);
    take(forked, 1);
    core_push(&forked->fixture, 1, &first);
    assert_proved(forked);
    gs_buffer_close(&first);
}

static void test_other_origins_go_on(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    take(forked, 2);
    core_push(fixture, 1, &forked->theirs[1]);
    assert_proved(forked);
    struct gs_buffer record = author_write(fixture, 1, "a", "[{'op':'increment','path':'/n','by':3}]", NULL);
    core_push(fixture, 1, &record);
    core_settle(fixture);
    assert_shows(fixture, "a", "{'n':3}");
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':4}]");
    assert_shows(fixture, "a", "{'n':7}");
    gs_buffer_close(&record);
}

/* Who has applied the other side builds on what we do not have, although it has our number. */
static void test_what_builds_on_the_other_side_waits(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    struct gs_head dep = {.origin = forked->other.origin, .seq = forked->ends[1].seq, .hash = {{0x55}}};
    take(forked, 2);
    struct gs_buffer record = author_write(fixture, 1, "a", "[{'op':'increment','path':'/n','by':3}]", &dep);
    core_push(fixture, 1, &record);
    core_settle(fixture);
    assert_shows(fixture, "a", "");
    assert_true(core_stats(fixture).causal_bytes > 0);
    gs_buffer_close(&record);
}

/* Applies so many batches that ends[1] is the newest one whose hash the registry lacks. */
static void take_long_branch(struct forked *forked) {
    take(forked, BATCHES);
    for (int i = 1; i < ENDS_KEPT; i++) {
        struct gs_buffer record = {0};
        test_author_batch(&forked->fixture.authors[0], 1, 0, &record);
        core_push(&forked->fixture, 0, &record);
        core_settle(&forked->fixture);
        gs_buffer_close(&record);
    }
}

static void push_dependent(struct core_fixture *fixture, const struct gs_head *dep) {
    struct gs_buffer record = author_write(fixture, 1, "a", "[{'op':'increment','path':'/n','by':3}]", dep);
    core_push(fixture, 1, &record);
    gs_buffer_close(&record);
}

static void push_uncached_dependent(struct forked *forked) {
    take_long_branch(forked);
    gs_batch_cache_close(forked->fixture.core);
    push_dependent(&forked->fixture, &forked->ends[1]);
    assert_int_equal(forked->fixture.update.log_read_count, 1);
}

static void fail_read(struct core_fixture *fixture, int error) {
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_LOG_READ,
                                              .log_read = {.peer = GS_CORE_FORK_READ, .error = error}});
}

static bool has_dependent(const struct core_fixture *fixture) {
    return gs_vector_seq(gs_core_applied(fixture->core), &fixture->authors[1].origin) > 0;
}

static void test_an_old_dependency_on_the_other_branch_waits(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    take_long_branch(forked);
    push_dependent(fixture, &(struct gs_head){.origin = forked->other.origin, .seq = 2, .hash = {{0x55}}});
    read_log(fixture);
    assert_int_equal(fixture->update.log_read_count, 0);
    assert_false(has_dependent(fixture));
}

static void test_a_cached_dependency_needs_no_read(void **state) {
    struct forked *forked = *state;
    take_long_branch(forked);
    push_dependent(&forked->fixture, &forked->ends[1]);
    assert_int_equal(forked->fixture.update.log_read_count, 0);
    assert_true(has_dependent(&forked->fixture));
}

static void test_the_read_of_a_dependency_is_retried(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    push_uncached_dependent(forked);
    fail_read(fixture, GS_ESTORE);
    assert_int_equal(fixture->update.log_read_count, 0);
    assert_false(has_dependent(fixture));
    core_tick(fixture, 100);
    read_log(fixture);
    assert_true(has_dependent(fixture));
}

static void test_a_removed_dependency_does_not_block(void **state) {
    struct forked *forked = *state;
    push_uncached_dependent(forked);
    fail_read(&forked->fixture, GS_EGONE);
    assert_true(has_dependent(&forked->fixture));
}

static void test_a_proof_is_taken_over_and_passed_on(void **state) {
    struct forked *forked = *state;
    struct gs_buffer message = {0};
    gs_message_write_fork(gs_slice_make(forked->mine[1].bytes, forked->mine[1].length),
                          gs_slice_make(forked->theirs[1].bytes, forked->theirs[1].length), &message);
    struct gs_core_event event = {.type = GS_CORE_MESSAGE,
                                  .peer = {.peer = 2, .message = gs_slice_make(message.bytes, message.length)}};
    core_step(&forked->fixture, event);
    assert_int_equal(core_stats(&forked->fixture).forks, 1);
    assert_true(told(forked, 0));
    assert_false(told(forked, 1));
    core_step(&forked->fixture, event);
    assert_false(told(forked, 0));
    take(forked, 1);
    assert_int_equal(core_seq(&forked->fixture, &forked->other.origin), 0);
    gs_buffer_close(&message);
}

static void test_a_false_proof_costs_the_link(void **state) {
    struct forked *forked = *state;
    struct gs_buffer message = {0};
    gs_message_write_fork(gs_slice_make(forked->mine[1].bytes, forked->mine[1].length),
                          gs_slice_make(forked->mine[2].bytes, forked->mine[2].length), &message);
    struct gs_core_event event = {.type = GS_CORE_MESSAGE,
                                  .peer = {.peer = 2, .message = gs_slice_make(message.bytes, message.length)}};
    core_step(&forked->fixture, event);
    assert_true(core_dropped(&forked->fixture, 1));
    assert_int_equal(core_stats(&forked->fixture).forks, 0);
    gs_buffer_close(&message);
}

static void test_a_proof_outlives_a_restart(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    take(forked, 2);
    core_push(fixture, 1, &forked->theirs[1]);
    assert_proved(forked);
    core_restart(fixture);
    assert_int_equal(core_stats(fixture).forks, 1);
    assert_int_equal(core_seq(fixture, &forked->other.origin), 2);
    core_link(fixture, 0, NULL, 0);
    assert_true(told(forked, 0)); /* it does not say that it knows */
    core_push(fixture, 0, &forked->mine[2]);
    assert_int_equal(core_seq(fixture, &forked->other.origin), 2);
}

/* The first fork, as GET /forks shows it. Only the members without pointers are valid. */
static struct gs_fork_report report_fork(struct core_fixture *fixture) {
    struct gs_command *command = gs_command_new(GS_COMMAND_FORKS);
    int answered = 0;
    command->owner = &answered;
    core_ask(fixture, command);
    assert_int_equal(command->result.forks.count, 1);
    const struct gs_fork_report fork = command->result.forks.items[0];
    gs_command_free(command);
    return fork;
}

static void assert_own_branch_is_here(struct forked *forked) {
    const struct gs_fork_report fork = report_fork(&forked->fixture);
    assert_true(fork.is_located);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(fork.branches[i].is_here,
                         memcmp(&fork.branches[i].hash, &forked->ends[1].hash, GS_HASH_SIZE) == 0);
    }
    assert_true(fork.branches[0].is_here || fork.branches[1].is_here);
}

static void send_proof(struct forked *forked) {
    struct gs_buffer message = {0};
    gs_message_write_fork(gs_slice_make(forked->theirs[1].bytes, forked->theirs[1].length),
                          gs_slice_make(forked->mine[1].bytes, forked->mine[1].length), &message);
    core_step(&forked->fixture,
              (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                     .peer = {.peer = 2, .message = gs_slice_make(message.bytes, message.length)}});
    gs_buffer_close(&message);
}

static void test_the_first_report_shows_a_short_branch(void **state) {
    struct forked *forked = *state;
    take(forked, BATCHES);
    send_proof(forked);
    assert_own_branch_is_here(forked);
    core_restart(&forked->fixture);
    assert_own_branch_is_here(forked);
}

static void test_a_long_branch_is_located_when_it_has_been_read(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    take_long_branch(forked);
    send_proof(forked);
    core_restart(fixture);
    assert_false(report_fork(fixture).is_located);
    core_tick(fixture, 1000);
    read_log(fixture);
    assert_own_branch_is_here(forked);
}

static void test_a_node_without_a_branch_reports_the_point_at_once(void **state) {
    struct forked *forked = *state;
    take(forked, 1);
    send_proof(forked);
    const struct gs_fork_report fork = report_fork(&forked->fixture);
    assert_true(fork.is_located);
    assert_false(fork.branches[0].is_here || fork.branches[1].is_here);
}

/* Two nodes with as many events and different hashes would never send each other anything. */
static void test_an_equal_number_with_another_hash_is_shown(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    struct gs_head head = forked->ends[1];
    head.hash.bytes[0] ^= 1;
    take(forked, 2);
    core_tell(fixture, 1, GS_VECTOR_TELL, &head, 1);
    read_log(fixture);
    assert_int_equal(fixture->update.send_count, 1);
    struct gs_message message = {0};
    const struct gs_core_send *send = &fixture->update.sends[0];
    assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
    assert_int_equal(message.record_count, 1);
    assert_int_equal(message.records[0].length, forked->mine[1].length);
    assert_memory_equal(message.records[0].bytes, forked->mine[1].bytes, forked->mine[1].length);
    gs_message_close(&message);
}

/* Our own key has signed something else with our numbers: a clone. We go on as somebody else. */
static void test_our_own_fork_ends_our_incarnation(void **state) {
    struct forked *forked = *state;
    struct core_fixture *fixture = &forked->fixture;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':4}]");
    struct gs_buffer ours = fixture->disk[0];
    struct gs_record record;
    struct gs_batch_head head;
    assert_int_equal(gs_record_parse(gs_slice_make(ours.bytes, ours.length), &record), 0);
    assert_int_equal(gs_batch_parse_head(record.batch.bytes, record.batch.length, &head), 0);
    struct test_author clone = {.keys = fixture->config.keys,
                                .cluster = fixture->config.cluster,
                                .incarnation = head.incarnation,
                                .origin = head.origin,
                                .next_seq = 1,
                                .clock = head.clock_first};
    struct gs_buffer theirs = {0};
    test_author_batch(&clone, 1, 0, &theirs);
    forked->key = &fixture->config.keys.public_key;
    core_push(fixture, 1, &theirs);
    assert_int_equal(core_stats(fixture).incarnations, 2); /* the first was the empty disk's */
    assert_proved(forked);
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':4}]");
    assert_shows(fixture, "a", "{'n':8}");
    gs_buffer_close(&theirs);
}

/* Writes the decision to retain `mine`. */
static void decide(struct forked *forked) {
    char id[2 * GS_ORIGIN_SIZE + 1];
    char hashes[2][2 * GS_HASH_SIZE + 1];
    char ops[300];
    int answered = 0;
    sodium_bin2hex(id, sizeof id, forked->ends[0].origin.bytes, GS_ORIGIN_SIZE);
    for (int i = 0; i < 2; i++) {
        sodium_bin2hex(hashes[i], sizeof hashes[i], forked->ends[i].hash.bytes, GS_HASH_SIZE);
    }
    (void)snprintf(ops, sizeof ops, "[{'op':'set','path':'/decision','value':[1,'%s','%s','']}]", hashes[0], hashes[1]);
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, id, ops);
    ((struct gs_write_change *)write->changes)->aggregate_type = gs_slice_make(GS_FORK_TYPE, strlen(GS_FORK_TYPE));
    write->internal = true;
    core_ask(&forked->fixture, command);
    core_settle(&forked->fixture);
    assert_int_equal(answered, 1);
    gs_command_free(command);
    assert_int_equal(core_stats(&forked->fixture).decisions, 1);
}

/* Author 1 reports `head`. True if it is sent the decision 5 seconds later. */
static bool repeats_decision(struct core_fixture *fixture, struct gs_head head) {
    bool found = false;
    core_tell(fixture, 1, GS_VECTOR_TELL, &head, 1);
    core_tick(fixture, 5000);
    for (uint32_t i = 0; i < fixture->update.send_count; i++) {
        const struct gs_core_send *send = &fixture->update.sends[i];
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
        found = found || (send->peer == 2 && message.kind == GS_MESSAGE_DECISION);
        gs_message_close(&message);
    }
    core_settle(fixture);
    return found;
}

/* The peer has lost the proof and the first copy of the decision, so it does not report a fork. */
static void test_a_decision_is_repeated_to_a_peer_on_the_other_branch(void **state) {
    struct forked *forked = *state;
    take(forked, 1);
    decide(forked);
    core_tick(&forked->fixture, 1);
    core_settle(&forked->fixture);
    core_push(&forked->fixture, 0, &forked->mine[1]);
    core_settle(&forked->fixture);
    assert_true(repeats_decision(&forked->fixture, test_author_head(&forked->other)));
    assert_true(repeats_decision(&forked->fixture, test_author_head(&forked->other)));
    assert_false(repeats_decision(&forked->fixture, forked->ends[0]));
    assert_false(repeats_decision(&forked->fixture, forked->ends[1]));
}

static void test_incarnations_with_similar_ids_have_distinct_names(void **state) {
    struct core_fixture *fixture = &((struct forked *)*state)->fixture;
    const struct gs_trust_entry region = {.region = "eu"};
    static const uint8_t arrivals[] = {2, 1, 3, 4};
    struct gs_buffer names = {0};
    for (size_t i = 0; i < sizeof arrivals; i++) {
        const gs_origin origin = {{0x1a, 0x2b, arrivals[i]}};
        assert_non_null(gs_registry_add(fixture->core, &origin, &(gs_incarnation){{arrivals[i]}}, &region));
    }
    for (uint8_t i = 1; i <= 4; i++) {
        gs_registry_write_name(fixture->core, &(gs_origin){{0x1a, 0x2b, i}}, &names);
        gs_buffer_append(&names, i < 4 ? " " : "", 1);
    }
    assert_string_equal((const char *)names.bytes, "eu~1a2b eu~1a2b02 eu~1a2b03 eu");
    gs_buffer_close(&names);
    char name[16];
    gs_core_write_name(fixture->core, &(gs_origin){{0x1a, 0x2b, 2}}, name, sizeof name);
    assert_string_equal(name, "eu~1a2b02");
}

#define FORKED(name) cmocka_unit_test_setup_teardown(name, open_forked, close_forked)

int main(void) {
    const struct CMUnitTest tests[] = {
        FORKED(test_another_batch_with_the_same_number),
        FORKED(test_another_batch_before),
        FORKED(test_another_batch_in_the_past),
        FORKED(test_a_fork_from_the_first_batch),
        FORKED(test_other_origins_go_on),
        FORKED(test_what_builds_on_the_other_side_waits),
        FORKED(test_an_old_dependency_on_the_other_branch_waits),
        FORKED(test_a_cached_dependency_needs_no_read),
        FORKED(test_the_read_of_a_dependency_is_retried),
        FORKED(test_a_removed_dependency_does_not_block),
        FORKED(test_a_proof_is_taken_over_and_passed_on),
        FORKED(test_a_false_proof_costs_the_link),
        FORKED(test_a_proof_outlives_a_restart),
        FORKED(test_the_first_report_shows_a_short_branch),
        FORKED(test_a_long_branch_is_located_when_it_has_been_read),
        FORKED(test_a_node_without_a_branch_reports_the_point_at_once),
        FORKED(test_an_equal_number_with_another_hash_is_shown),
        FORKED(test_our_own_fork_ends_our_incarnation),
        FORKED(test_a_decision_is_repeated_to_a_peer_on_the_other_branch),
        FORKED(test_incarnations_with_similar_ids_have_distinct_names),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

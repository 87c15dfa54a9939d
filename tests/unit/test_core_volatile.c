/* Aggregates that live in memory alone: type "t" is volatile here. */
#include "tests/unit/core_fixture.h"

#include "node/core/check.h"
#include "node/core/storage.h"

#include <stdio.h>

enum { TTL_MS = 10000 };

/* The schema of "t". */
static void declare(struct core_fixture *fixture, const char *schema) {
    int answered = 0;
    char ops[256];
    struct gs_command *command = core_write_new(1, &answered);
    snprintf(ops, sizeof ops, "[{'op':'set','path':'/schema','value':%s}]", schema);
    struct gs_write *write = core_write_set(command, 0, "t", ops);
    ((struct gs_write_change *)write->changes)->aggregate_type = gs_slice_make(GS_SCHEMA_TYPE, strlen(GS_SCHEMA_TYPE));
    write->internal = true;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
}

static int open_fixture(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    fixture->config.reads = GS_FORM_NEWEST;
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    assert_int_equal(core_start(fixture), 0);
    declare(fixture, "[{'fields':{},'lifetime':{'kind':'volatile','ttlSeconds':10}}]");
    *state = fixture;
    return 0;
}

static int close_fixture(void **state) {
    struct core_fixture *fixture = *state;
    assert_null(gs_core_check(fixture->core, GS_CHECK_ALL));
    core_close(fixture);
    free(fixture);
    return 0;
}

static void link_up(struct core_fixture *fixture, uint32_t author) {
    core_link(fixture, author, NULL, 0);
    core_deliver(fixture, author, GS_BATCHES_LAST, NULL, 0);
    core_declare(fixture, author, GS_FORM_OLDEST_PEER);
}

/* A write that is answered in its step, without anything for the store. */
static struct gs_command *write_all(struct core_fixture *fixture, struct gs_command *command, const int *answered) {
    uint64_t pending = fixture->pending.number;
    core_ask(fixture, command);
    assert_int_equal(*answered, 1);
    assert_int_equal(fixture->pending.number, pending);
    return command;
}

static int write_now(struct core_fixture *fixture, const char *id, const char *ops) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, id, ops);
    write_all(fixture, command, &answered);
    int error = command->error != 0 ? command->error : command->result.write.items[0].error;
    gs_command_free(command);
    return error;
}

static struct gs_view *read_now(struct core_fixture *fixture) {
    struct gs_command *command = core_read_a(fixture);
    struct gs_view *view = gs_view_retain(command->result.read.views[0]);
    gs_command_free(command);
    return view;
}

/* t/a has this in its document; "": there is none. */
static void assert_reads(struct core_fixture *fixture, const char *part) {
    struct gs_view *view = read_now(fixture);
    char text[1024];
    snprintf(text, sizeof text, "%.*s", (int)view->json.length, (const char *)view->json.bytes);
    assert_int_equal(view->exists, part[0] != '\0');
    if (strstr(text, part) == NULL) {
        fail_msg("%s is not in %s", part, text);
    }
    gs_view_release(view);
}

/* The author says that t/ID is {"x":VALUE}, or that it is deleted (0), with this stamp. */
struct said {
    uint32_t author;
    uint64_t number, seen, missed;
    bool relay;
    const char *id; /* NULL: nothing */
    int value;
    uint64_t written_ms, access_ms;
    uint32_t left_ms;
};

static void say(struct core_fixture *fixture, struct said said) {
    struct gs_arena arena = {0};
    struct replica replica = replica_new(0);
    struct gs_buffer state = {0};
    struct gs_buffer items = {0};
    struct gs_buffer message = {0};
    char ops[64];
    snprintf(ops, sizeof ops, "[{'op':'set','path':'/x','value':%d}]", said.value);
    if (said.value != 0) {
        replica_write(&replica, gs_hlc_from_ms(said.written_ms), ops, &arena);
        state = encode_of(replica.state, GS_ENCODE_FULL);
    }
    if (said.id != NULL) {
        const struct gs_volatile_item item = {.type = gs_slice_make("t", 1),
                                              .id = gs_slice_make(said.id, strlen(said.id)),
                                              .clock = gs_hlc_from_ms(said.written_ms),
                                              .origin = fixture->authors[said.author].origin,
                                              .access_clock = gs_hlc_from_ms(said.access_ms),
                                              .version = 7,
                                              .left_ms = said.left_ms,
                                              .state = gs_slice_make(state.bytes, state.length)};
        gs_volatile_item_write(&item, &items);
    }
    gs_message_write_volatile(&(struct gs_volatile_message){.number = said.number,
                                                            .seen = said.seen,
                                                            .missed = said.missed,
                                                            .relay = said.relay,
                                                            .count = said.id != NULL ? 1 : 0},
                              gs_slice_make(items.bytes, items.length), &message);
    core_step(fixture, (struct gs_core_event){
                           .type = GS_CORE_MESSAGE,
                           .peer = {.peer = said.author + 1, .message = gs_slice_make(message.bytes, message.length)}});
    gs_buffer_close(&state);
    gs_buffer_close(&items);
    gs_buffer_close(&message);
    gs_aggregate_free(replica.state);
    gs_arena_close(&arena);
}

/* What the last step has sent to the author. */
struct got {
    uint32_t messages, states;
    uint64_t number, seen, missed;
    uint32_t left_ms;
    uint64_t version, access_ms;
    bool deleted;
};

static struct got got_of(const struct core_fixture *fixture, uint32_t author) {
    struct got got = {0};
    for (uint32_t i = 0; i < fixture->update.send_count; i++) {
        const struct gs_core_send *send = &fixture->update.sends[i];
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
        if (send->peer == author + 1 && message.kind == GS_MESSAGE_VOLATILE) {
            got.messages++;
            got.states += message.news.count;
            got.number = message.news.number;
            got.seen = message.news.seen;
            got.missed = message.news.missed;
            if (message.news.count > 0) {
                const struct gs_volatile_item *last = &message.news.items[message.news.count - 1];
                got.left_ms = last->left_ms;
                got.version = last->version;
                got.access_ms = gs_hlc_ms(last->access_clock);
                got.deleted = last->state.length == 0;
            }
        }
        gs_message_close(&message);
    }
    return got;
}

static void test_a_write_needs_no_disk(void **state) {
    struct core_fixture *fixture = *state;
    assert_int_equal(write_now(fixture, "a", "[{'op':'increment','path':'/x','by':2}]"), 0);
    assert_int_equal(write_now(fixture, "a", "[{'op':'increment','path':'/x','by':3}]"), 0);
    assert_reads(fixture, "\"version\":2,\"vectorClock\":{},\"state\":{\"x\":5}");
    assert_shows(fixture, "a", ""); /* among durable aggregates */
    core_tick(fixture, 1);
    assert_int_equal(fixture->pending.number, 0);
    assert_int_equal(core_stats(fixture).events_local, 1); /* the schema */
    core_restart(fixture);
    assert_reads(fixture, "");
}

static void test_it_ends_after_its_last_write(void **state) {
    struct core_fixture *fixture = *state;
    write_now(fixture, "a", "[{'op':'set','path':'/x','value':1}]");
    core_tick(fixture, TTL_MS - 1);
    assert_reads(fixture, "\"x\":1");
    write_now(fixture, "a", "[]"); /* changes nothing but the end */
    core_tick(fixture, TTL_MS - 1);
    assert_int_equal(fixture->update.next_mono_ms, fixture->mono_ms + 1);
    assert_reads(fixture, "\"x\":1");
    core_tick(fixture, 1);
    assert_int_equal(fixture->update.publish_count, 1); /* request threads forget it */
    assert_null(fixture->update.publishes[0].view);
    assert_reads(fixture, "");
    assert_int_equal(core_stats(fixture).volatiles, 0);
    assert_int_equal(core_stats(fixture).volatile_bytes, 0);
}

/* The shell is to call when the first one ends, in whatever order they were written. */
static void test_ends_come_in_their_order(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    for (int i = 0; i < 50; i++) {
        char id[8];
        snprintf(id, sizeof id, "%d", i);
        say(fixture, (struct said){.number = (uint64_t)i + 1,
                                   .id = id,
                                   .value = 1,
                                   .written_ms = CORE_NOW_MS,
                                   .left_ms = 1000 + (uint32_t)(i * 37 % 50) * 10});
    }
    core_tick(fixture, 900);
    for (uint32_t left = 50; left > 0; left--) {
        assert_int_equal(core_stats(fixture).volatiles, left);
        core_tick(fixture, left == 50 ? 100 : 10);
    }
    assert_int_equal(core_stats(fixture).volatiles, 0);
}

static void test_the_greatest_stamp_wins_whole(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    link_up(fixture, 1);
    uint64_t now = fixture->now_ms;
    write_now(fixture, "a", "[{'op':'set','path':'/mine','value':1}]");
    say(fixture, (struct said){.number = 1, .id = "a", .value = 2, .written_ms = now - 1, .left_ms = 5000});
    assert_reads(fixture, "{\"mine\":1}");
    say(fixture, (struct said){.number = 2, .id = "a", .value = 3, .written_ms = now + 5, .left_ms = 5000});
    assert_reads(fixture, "\"version\":7,\"vectorClock\":{},\"state\":{\"x\":3}");
    /* The same moment: whoever has the greater origin, in every region, whichever came first. */
    uint32_t greater = gs_origin_compare(&fixture->authors[1].origin, &fixture->authors[0].origin) > 0 ? 1 : 0;
    for (uint32_t first = 0; first < 2; first++) {
        for (uint32_t i = 0; i < 2; i++) {
            uint32_t author = i == 0 ? first : 1 - first;
            say(fixture, (struct said){.author = author,
                                       .number = 3 + first,
                                       .id = "a",
                                       .value = author == greater ? 4 : 5,
                                       .written_ms = now + 6 + first,
                                       .left_ms = 5000});
        }
        assert_reads(fixture, "\"x\":4");
    }
    write_now(fixture, "a", "[{'op':'set','path':'/mine','value':1}]"); /* after it, though our clock is behind */
    assert_reads(fixture, "\"mine\":1");
}

static void test_a_deletion_keeps_older_states_away(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    write_now(fixture, "a", "[{'op':'set','path':'/x','value':1}]");
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, "a", "[]");
    ((struct gs_write_change *)write->changes)->kind = GS_WRITE_DELETE;
    write_all(fixture, command, &answered);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
    assert_reads(fixture, "");
    say(fixture, (struct said){.number = 1, .id = "a", .value = 2, .written_ms = fixture->now_ms - 5, .left_ms = 5000});
    assert_reads(fixture, "");
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_true(got_of(fixture, 0).deleted);
    core_tick(fixture, TTL_MS);
    assert_int_equal(core_stats(fixture).volatiles, 0);
}

static void test_many_changes_are_one_message(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    for (int i = 0; i < 10; i++) {
        write_now(fixture, i % 2 == 0 ? "a" : "b", "[{'op':'increment','path':'/x','by':1}]");
        assert_int_equal(got_of(fixture, 0).messages, 0);
    }
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    struct got got = got_of(fixture, 0);
    assert_int_equal(got.messages, 1);
    assert_int_equal(got.states, 2);
    assert_int_equal(got.version, 5);
    assert_int_equal(got.left_ms, TTL_MS - GS_VOLATILE_BUNDLE_MS);
    core_tick(fixture, 2 * GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 0).messages, 0);
}

static void test_a_slow_region_gets_the_newest(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    uint32_t messages = 0;
    for (int i = 0; i < 2 * GS_VOLATILE_BUNDLES_MAX; i++) {
        write_now(fixture, "a", "[{'op':'increment','path':'/x','by':1}]");
        core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
        messages += got_of(fixture, 0).messages;
    }
    assert_int_equal(messages, GS_VOLATILE_BUNDLES_MAX);
    say(fixture, (struct said){.seen = 1});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    struct got got = got_of(fixture, 0);
    assert_int_equal(got.states, 1);
    assert_int_equal(got.version, 2 * GS_VOLATILE_BUNDLES_MAX);
    assert_int_equal(got.number, GS_VOLATILE_BUNDLES_MAX + 1);
    say(fixture, (struct said){.seen = 99}); /* what was never sent */
    assert_true(core_dropped(fixture, 0));
}

/* Three messages with a state each; of "b" the second one. */
static void send_three(struct core_fixture *fixture) {
    for (int i = 0; i < 3; i++) {
        write_now(fixture, i == 1 ? "b" : "a", "[{'op':'increment','path':'/x','by':1}]");
        core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
        assert_int_equal(got_of(fixture, 0).number, i + 1);
    }
}

static void test_what_was_lost_is_said_again(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    send_three(fixture);
    say(fixture, (struct said){.seen = 1});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 0).messages, 0);
    say(fixture, (struct said){.seen = 3, .missed = 1});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 0).states, 2);
    assert_int_equal(got_of(fixture, 0).number, 4);
    say(fixture, (struct said){.seen = 4, .missed = 1});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 0).messages, 0);

    say(fixture, (struct said){.number = 3, .id = "c", .value = 1, .written_ms = fixture->now_ms, .left_ms = 5000});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 0).seen, 3);
    assert_int_equal(got_of(fixture, 0).missed, 2);
}

static void test_silence_is_loss(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    send_three(fixture);
    uint32_t states = 0;
    for (int i = 0; i < 9; i++) {
        core_tell_time(fixture, 0, fixture->now_ms); /* the link lives */
        core_tick(fixture, 1000);
        write_now(fixture, "b", "[]");
        core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
        states += got_of(fixture, 0).states;
    }
    assert_int_equal(states, 9);
    core_tick(fixture, 1000);
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 0).states, 1); /* the other one has ended meanwhile */
}

static void test_what_came_is_confirmed(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    say(fixture, (struct said){.number = 1, .id = "a", .value = 1, .written_ms = fixture->now_ms, .left_ms = 5000});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    struct got got = got_of(fixture, 0);
    assert_int_equal(got.messages, 1);
    assert_int_equal(got.states, 0); /* it knows what it said */
    assert_int_equal(got.number, 0);
    assert_int_equal(got.seen, 1);
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 0).messages, 0);
}

static void test_a_new_link_begins_with_all_that_lives(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    say(fixture, (struct said){.number = 1, .id = "a", .value = 1, .written_ms = fixture->now_ms, .left_ms = 5000});
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    link_up(fixture, 1); /* the writer is gone */
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    struct got got = got_of(fixture, 1);
    assert_int_equal(got.states, 1);
    assert_int_equal(got.left_ms, 5000 - GS_VOLATILE_BUNDLE_MS);
}

/* It may have died between telling us and telling the others. */
static void test_the_last_words_of_a_region_are_passed_on(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    link_up(fixture, 1);
    say(fixture, (struct said){.number = 1, .id = "b", .value = 1, .written_ms = fixture->now_ms, .left_ms = TTL_MS});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    for (int i = 0; i < 6; i++) {
        core_tick(fixture, 1000);
        core_tell_time(fixture, 0, fixture->now_ms);
        core_tell_time(fixture, 1, fixture->now_ms);
    }
    say(fixture, (struct said){.number = 2, .id = "a", .value = 1, .written_ms = fixture->now_ms, .left_ms = TTL_MS});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 1).states, 0);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 1).states, 1);
    assert_reads(fixture, "\"x\":1");
}

static void test_what_others_wrote_goes_to_who_asks(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    link_up(fixture, 1);
    core_tick(fixture, 1000);
    say(fixture, (struct said){.number = 1, .id = "a", .value = 1, .written_ms = fixture->now_ms, .left_ms = 5000});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 1).states, 0);
    say(fixture, (struct said){.author = 1, .relay = true});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 1).states, 1);
    say(fixture, (struct said){.number = 2, .id = "b", .value = 1, .written_ms = fixture->now_ms, .left_ms = 5000});
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    assert_int_equal(got_of(fixture, 1).states, 1);
    assert_int_equal(got_of(fixture, 0).states, 0);
}

static void test_times_that_cannot_be_are_refused(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    uint64_t skew = fixture->config.max_skew_ms;
    uint64_t now = fixture->now_ms;
    say(fixture, (struct said){.number = 1, .id = "a", .value = 1, .written_ms = now + skew + 1, .left_ms = 5000});
    assert_int_equal(core_stats(fixture).volatiles_refused, 1);
    /* It should have ended long ago: whoever says it has slept. */
    say(fixture,
        (struct said){.number = 2, .id = "a", .value = 1, .written_ms = now - skew - TTL_MS - 1, .left_ms = 5000});
    assert_int_equal(core_stats(fixture).volatiles_refused, 2);
    assert_reads(fixture, "");
    say(fixture, (struct said){.number = 3, .id = "a", .value = 1, .written_ms = now + skew, .left_ms = 5000});
    assert_reads(fixture, "\"x\":1");
}

static void set_type(struct gs_write *write, const char *type) {
    ((struct gs_write_change *)write->changes)->aggregate_type = gs_slice_make(type, strlen(type));
}

static void test_no_event_has_both(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, "a", "[{'op':'set','path':'/x','value':1}]");
    struct gs_write_change changes[2] = {write->changes[0], write->changes[0]};
    changes[1].aggregate_type = gs_slice_make("durable", 7);
    write->changes = changes;
    write->change_count = 2;
    write_all(fixture, command, &answered);
    assert_int_equal(command->result.write.items[0].error, GS_EVOLATILE);
    gs_command_free(command);
    assert_reads(fixture, "");

    /* All or nothing: one of them would have to wait for the disk, and the other one not. */
    command = core_write_new(2, &answered);
    set_type(core_write_set(command, 0, "b", "[{'op':'set','path':'/x','value':1}]"), "durable");
    core_write_set(command, 1, "a", "[{'op':'set','path':'/x','value':1}]");
    command->request.write.atomic = true;
    core_ask(fixture, command);
    assert_int_equal(command->result.write.items[1].error, GS_EVOLATILE);
    gs_command_free(command);
    assert_reads(fixture, "");

    /* Each on its own. */
    command = core_write_new(2, &answered);
    set_type(core_write_set(command, 0, "b", "[{'op':'set','path':'/x','value':1}]"), "durable");
    core_write_set(command, 1, "a", "[{'op':'set','path':'/x','value':1}]");
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(command->result.write.items[0].error, 0);
    assert_int_equal(command->result.write.items[1].error, 0);
    gs_command_free(command);
    assert_reads(fixture, "\"x\":1");
    assert_shows(fixture, "b", "{'x':1}");
}

static void test_all_or_none(void **state) {
    struct core_fixture *fixture = *state;
    for (int wrong = 1; wrong >= 0; wrong--) {
        int answered = 0;
        struct gs_command *command = core_write_new(3, &answered);
        core_write_set(command, 0, "a", "[{'op':'increment','path':'/x','by':1}]");
        core_write_set(command, 1, "a", "[{'op':'increment','path':'/x','by':1},{'op':'require','path':'/x','min':2}]");
        core_write_set(command, 2, "b",
                       wrong ? "[{'op':'require','path':'/x','min':9}]" : "[{'op':'set','path':'/x','value':1}]");
        command->request.write.atomic = true;
        write_all(fixture, command, &answered);
        assert_int_equal(command->result.write.items[2].error, wrong ? GS_EGUARD : 0);
        gs_command_free(command);
        assert_reads(fixture, wrong ? "" : "\"x\":2");
    }
}

static void test_what_needs_a_log_is_refused(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, "a", "[{'op':'increment','path':'/x','by':1}]");
    write->idempotency.present = true;
    write_all(fixture, command, &answered);
    assert_int_equal(command->result.write.items[0].error, GS_EVOLATILE);
    write->idempotency.present = false;
    command->request.write.stored_in = 1;
    core_ask(fixture, command);
    assert_int_equal(command->error, GS_EVOLATILE);
    gs_command_free(command);
    assert_int_equal(write_now(fixture, "a", "[{'op':'transfer','path':'/x','to':'home','by':1}]"), GS_EVOLATILE);
}

/* Whoever writes has all of them: no region is asked for any. */
static void test_rights_are_everybodys(void **state) {
    struct core_fixture *fixture = *state;
    assert_int_equal(write_now(fixture, "a", "[{'op':'create','path':'/n','type':'bounded_counter','initial':5}]"), 0);
    assert_int_equal(write_now(fixture, "a", "[{'op':'increment','path':'/n','by':-6}]"), GS_EBOUND);
    assert_int_equal(write_now(fixture, "a", "[{'op':'increment','path':'/n','by':-4}]"), 0);
    assert_reads(fixture, "\"n\":1");
    assert_int_equal(write_now(fixture, "a", "[{'op':'unset','path':''}]"), 0);
    assert_reads(fixture, "");

    assert_int_equal(write_now(fixture, "a", "[{'op':'create','path':'/n','type':'bounded_counter','initial':5}]"), 0);
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, "a", "[]");
    struct gs_write_change change = write->changes[0];
    change.kind = GS_WRITE_PUT;
    change.document = gs_slice_make("\x80", 1);
    write->changes = &change;
    write_all(fixture, command, &answered);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
    assert_reads(fixture, "\"state\":{}");
}

static void test_too_large(void **state) {
    struct core_fixture *fixture = *state;
    size_t length = GS_VOLATILE_AGGREGATE_BYTES_MAX;
    struct gs_buffer ops = {0};
    gs_buffer_text(&ops, "[{'op':'set','path':'/x','value':'");
    memset(gs_buffer_reserve(&ops, length), 'x', length);
    gs_buffer_text(&ops, "'}]");
    gs_buffer_byte(&ops, '\0');
    assert_int_equal(write_now(fixture, "a", (const char *)ops.bytes), GS_ETOOBIG);
    gs_buffer_close(&ops);
    assert_int_equal(core_stats(fixture).volatiles, 0);
}

/* Creates t/a with an owner, writes another field a second later, and returns the time of the creation. */
static uint64_t create_owned(struct core_fixture *fixture) {
    declare(fixture, "[{'lifetime':{'kind':'volatile','ttlSeconds':10},'access':{'read':['/owner']}}]");
    const uint64_t created_ms = fixture->now_ms;
    assert_int_equal(write_now(fixture, "a", "[{'op':'set','path':'/owner','value':'bob'}]"), 0);
    core_tick(fixture, 1000);
    assert_int_equal(write_now(fixture, "a", "[{'op':'set','path':'/x','value':1}]"), 0);
    core_tick(fixture, GS_VOLATILE_BUNDLE_MS);
    return created_ms;
}

static void test_a_change_of_access_wins_over_later_writes(void **state) {
    struct core_fixture *fixture = *state;
    link_up(fixture, 0);
    const uint64_t created_ms = create_owned(fixture);
    assert_int_equal(got_of(fixture, 0).access_ms, created_ms);
    struct said said = {.number = 1, .id = "a", .value = 2, .written_ms = created_ms + 1, .left_ms = 5000};
    say(fixture, said);
    assert_reads(fixture, "{\"x\":2}");
    write_now(fixture, "a", "[{'op':'set','path':'/owner','value':'ada'}]");
    said.number++;
    said.access_ms = said.written_ms;
    said.written_ms = fixture->now_ms + 5;
    say(fixture, said);
    assert_reads(fixture, "ada");
    said.number++;
    said.access_ms = fixture->now_ms;
    say(fixture, said);
    assert_reads(fixture, "{\"x\":2}");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_fixture, close_fixture)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_write_needs_no_disk),
        TEST(test_it_ends_after_its_last_write),
        TEST(test_ends_come_in_their_order),
        TEST(test_the_greatest_stamp_wins_whole),
        TEST(test_a_deletion_keeps_older_states_away),
        TEST(test_many_changes_are_one_message),
        TEST(test_a_slow_region_gets_the_newest),
        TEST(test_what_was_lost_is_said_again),
        TEST(test_silence_is_loss),
        TEST(test_what_came_is_confirmed),
        TEST(test_a_new_link_begins_with_all_that_lives),
        TEST(test_the_last_words_of_a_region_are_passed_on),
        TEST(test_what_others_wrote_goes_to_who_asks),
        TEST(test_times_that_cannot_be_are_refused),
        TEST(test_no_event_has_both),
        TEST(test_all_or_none),
        TEST(test_what_needs_a_log_is_refused),
        TEST(test_rights_are_everybodys),
        TEST(test_too_large),
        TEST(test_a_change_of_access_wins_over_later_writes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

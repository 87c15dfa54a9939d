/* Writes that wait for other regions: rights that they hold, and their disks. */
#include "tests/unit/core_fixture.h"

#include "node/core/peers/forms.h"
#include "node/core/peers/relay.h"
#include "node/core/waits/confirmations.h"
#include "node/core/waits/waits.h"

#include <stdio.h>

#define CREATE(initial) "[{'op':'create','path':'/n','type':'bounded_counter','initial':" #initial "}]"
#define TAKE(by) "[{'op':'increment','path':'/n','by':-" #by "}]"

static int open_region(void **state, bool has_standbys) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    fixture->config.has_standbys = has_standbys;
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    assert_int_equal(core_start(fixture), 0);
    for (uint32_t i = 0; i < 2; i++) {
        core_link(fixture, i, NULL, 0);
        core_deliver(fixture, i, GS_BATCHES_LAST, NULL, 0);
        core_declare(fixture, i, GS_FORM_OLDEST_PEER);
    }
    core_write(fixture, "hello", "[{'op':'set','path':'/x','value':1}]");
    *state = fixture;
    return 0;
}

static int open_fixture(void **state) {
    return open_region(state, false);
}

static int open_with_standbys(void **state) {
    return open_region(state, true);
}

static int close_fixture(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

static void push(struct core_fixture *fixture, uint32_t author, const char *ops) {
    struct gs_buffer record = author_write(fixture, author, "a", ops, NULL);
    core_push(fixture, author, &record);
    gs_buffer_close(&record);
}

/* The author gives us rights. */
static void give(struct core_fixture *fixture, uint32_t author, int by) {
    gs_origin self = gs_core_origin(fixture->core);
    char hex[2 * GS_ORIGIN_SIZE + 1];
    char ops[160];
    for (int i = 0; i < GS_ORIGIN_SIZE; i++) {
        snprintf(hex + 2 * i, 3, "%02x", self.bytes[i]);
    }
    snprintf(ops, sizeof ops, "[{'op':'transfer','path':'/n','to':'%s','by':%d}]", hex, by);
    push(fixture, author, ops);
}

static struct gs_command *ask_for(const char *ops, int *answered) {
    struct gs_command *command = core_write_new(1, answered);
    core_write_set(command, 0, "a", ops);
    command->wait_ms = 1000;
    command->waits_max = 10;
    return command;
}

/* What the last step asked of an author; `count` says how often. */
static struct gs_ask_message find_asked(const struct core_fixture *fixture, uint32_t author, int kind, int *ret_count) {
    struct gs_ask_message found = {0};
    *ret_count = 0;
    for (uint32_t i = 0; i < fixture->update.send_count; i++) {
        const struct gs_core_send *send = &fixture->update.sends[i];
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
        if (send->peer == author + 1 && (int)message.kind == kind) {
            found = message.ask;
            ++*ret_count;
        }
        gs_message_close(&message);
    }
    return found;
}

static void assert_rights_asked(const struct core_fixture *fixture, uint32_t author, int64_t by, int64_t given) {
    int count = 0;
    struct gs_ask_message asked = find_asked(fixture, author, GS_MESSAGE_RIGHTS, &count);
    assert_int_equal(count, by > 0 ? 1 : 0);
    assert_int_equal(asked.rights.by, by);
    assert_int_equal(asked.rights.given, given);
}

static void assert_answer(const struct gs_command *command, int answered, int error) {
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, 0);
    assert_int_equal(command->result.write.items[0].error, error);
}

static void test_rights_are_asked_for_and_come(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *command = ask_for(TAKE(3), &answered);
    struct gs_write_change *change = (struct gs_write_change *)command->request.write.writes[0].changes;
    change->precondition = (struct gs_precondition){.has_version = true, .version = 1}; /* before the rights came */
    core_ask(fixture, command);
    assert_rights_asked(fixture, 0, 3, 0);
    assert_rights_asked(fixture, 1, 0, 0);
    assert_int_equal(fixture->update.wait_count, 1);
    give(fixture, 0, 2);
    assert_int_equal(answered, 0);
    core_settle(fixture);
    core_tick(fixture, GS_WAIT_RETRY_MS);
    assert_rights_asked(fixture, 0, 1, 2);
    give(fixture, 0, 1);
    assert_int_equal(answered, 0); /* not before it is stored */
    core_settle(fixture);
    assert_answer(command, answered, 0);
    assert_int_equal(command->result.write.items[0].changes[0].version, 4);
    assert_shows(fixture, "a", "{'n':7}");
    gs_command_free(command);
}

static void assert_refused(struct core_fixture *fixture, const char *ops, const char *detail) {
    int answered = 0;
    struct gs_command *command = ask_for(ops, &answered);
    core_ask(fixture, command);
    assert_answer(command, answered, GS_EBOUND);
    assert_rights_asked(fixture, 0, 0, 0);
    assert_non_null(strstr(command->result.write.items[0].problem.detail, detail));
    gs_command_free(command);
}

/* Nobody waits for what cannot come. */
static void test_the_refusal_comes_at_once(void **state) {
    struct core_fixture *fixture = *state;
    push(fixture, 0, CREATE(10));
    push(fixture, 1, CREATE(20));
    core_settle(fixture);
    assert_refused(fixture, TAKE(31), "31 missing; region-1 holds 20, region-0 holds 10");
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 2}}); /* it is away */
    const uint64_t search_end = gs_relay_search_end(fixture->core, &fixture->authors[1].keys.public_key);
    core_tick(fixture, search_end - fixture->mono_ms); /* no other region has a path to it */
    assert_refused(fixture, TAKE(11), "region-1 holds 20");
    push(fixture, 0, TAKE(10));
    core_settle(fixture);
    assert_refused(fixture, TAKE(1), "region-1 holds 20");
}

static void test_nobody_waits_for_ever(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *command = ask_for(TAKE(1), &answered);
    core_ask(fixture, command);
    core_tick(fixture, 999);
    assert_int_equal(answered, 0);
    core_tick(fixture, 1);
    core_settle(fixture);
    assert_answer(command, answered, GS_EBOUND);
    assert_shows(fixture, "a", "{'n':10}");
    gs_command_free(command);
    command = ask_for(TAKE(1), &answered);
    answered = 0;
    core_ask(fixture, command);
    push(fixture, 0, TAKE(10)); /* what it held is gone: it need not be waited for */
    core_settle(fixture);
    assert_answer(command, answered, GS_EBOUND);
    gs_command_free(command);
    command = ask_for(TAKE(1), &answered);
    command->waits_max = 0;
    answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    core_ask(fixture, command);
    assert_answer(command, answered, GS_EBOUND);
    gs_command_free(command);
}

/* Events of a batch stay in order: what comes after one that waits waits, too. */
static void test_a_batch_goes_on_where_it_stopped(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *command = core_write_new(3, &answered);
    core_write_set(command, 0, "a", "[{'op':'set','path':'/x','value':1}]");
    core_write_set(command, 1, "a", TAKE(4));
    core_write_set(command, 2, "a", "[{'op':'set','path':'/x','value':2}]");
    command->wait_ms = 1000;
    command->waits_max = 10;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_shows(fixture, "a", "{'n':10,'x':1}");
    give(fixture, 0, 4);
    core_settle(fixture);
    assert_answer(command, answered, 0);
    assert_int_equal(command->result.write.items[1].error, 0);
    assert_int_equal(command->result.write.items[2].error, 0);
    assert_int_equal(command->result.write.items[2].changes[0].version, 5);
    assert_shows(fixture, "a", "{'n':6,'x':2}");
    gs_command_free(command);
}

/* With the rights of the other regions, the deletion leaves nothing to be seen. */
static void test_a_deletion_collects_rights(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *command = ask_for(TAKE(1), &answered);
    ((struct gs_write_change *)command->request.write.writes[0].changes)->kind = GS_WRITE_DELETE;
    core_ask(fixture, command);
    assert_rights_asked(fixture, 0, 10, 0);
    give(fixture, 0, 10);
    core_settle(fixture);
    assert_answer(command, answered, 0);
    gs_command_free(command);
    command = core_read_a(fixture);
    assert_false(command->result.read.views[0]->exists);
    gs_command_free(command);
}

/* If they do not come, each region spends its own when it hears of it; what is given to us meanwhile, we spend. */
static void test_a_deletion_needs_nobody(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *command = ask_for(TAKE(1), &answered);
    ((struct gs_write_change *)command->request.write.writes[0].changes)->kind = GS_WRITE_DELETE;
    core_ask(fixture, command);
    core_tick(fixture, command->wait_ms / 4); /* it does not use up the timeout */
    core_settle(fixture);
    assert_answer(command, answered, 0);
    gs_command_free(command);
    command = core_read_a(fixture);
    assert_true(command->result.read.views[0]->exists);
    gs_command_free(command);
    give(fixture, 0, 10);
    core_settle(fixture);
    core_tick(fixture, 100);
    core_settle(fixture);
    command = core_read_a(fixture);
    assert_false(command->result.read.views[0]->exists);
    gs_command_free(command);
}

static void be_asked(struct core_fixture *fixture, uint32_t author, int64_t by, int64_t given, uint64_t since_ms) {
    struct gs_buffer message = {0};
    struct gs_rights_question question = {.asker = fixture->authors[author].origin,
                                          .type = gs_slice_make("t", 1),
                                          .id = gs_slice_make("a", 1),
                                          .depth = 1,
                                          .names = {gs_slice_make("n", 1)},
                                          .by = by,
                                          .given = given,
                                          .since_ms = since_ms};
    gs_message_write_rights(&question, &message);
    core_step(fixture, (struct gs_core_event){
                           .type = GS_CORE_MESSAGE,
                           .peer = {.peer = author + 1, .message = gs_slice_make(message.bytes, message.length)}});
    core_settle(fixture);
    gs_buffer_close(&message);
}

static void assert_rights(struct core_fixture *fixture, const char *rights) {
    struct gs_command *command = core_read_a(fixture);
    char *json = calloc(1, command->result.read.views[0]->json.length + 1);
    memcpy(json, command->result.read.views[0]->json.bytes, command->result.read.views[0]->json.length);
    if (strstr(json, rights) == NULL) {
        fail_msg("%s is not in %s", rights, json);
    }
    free(json);
    gs_command_free(command);
}

/* An equal share when there is plenty, then what is asked for; nothing twice. */
static void test_rights_are_given(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", CREATE(90));
    be_asked(fixture, 0, 1, 0, 5);
    assert_rights(fixture, "\"region-0\":30");
    be_asked(fixture, 0, 20, 0, 5); /* they are on their way */
    assert_rights(fixture, "\"region-0\":30");
    be_asked(fixture, 0, 50, 30, 5);
    assert_rights(fixture, "\"region-0\":80");
    be_asked(fixture, 1, 50, 0, 5);
    assert_rights(fixture, "\"region-1\":10");
    be_asked(fixture, 1, 50, 10, 5);
    assert_rights(fixture, "\"region-1\":10");
    be_asked(fixture, 1, 1, 0, 5);
    assert_shows(fixture, "a", "{'n':90}");
}

/* Two regions lack what the other holds: the one whose client came first gets it, and the other one gives no more than
 * that. */
static void test_the_older_client_comes_first(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    core_write(fixture, "a", CREATE(6));
    push(fixture, 0, CREATE(6));
    core_settle(fixture);
    struct gs_command *command = ask_for(TAKE(8), &answered);
    core_ask(fixture, command);
    assert_rights_asked(fixture, 0, 2, 0);
    be_asked(fixture, 0, 2, 0, fixture->now_ms + 1);
    assert_rights(fixture, "\"region-0\":6");
    be_asked(fixture, 0, 1, 0, fixture->now_ms - 1);
    assert_rights(fixture, "\"region-0\":7");
    core_tick(fixture, 1000);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

static void test_gifts_are_bounded(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    core_write(fixture, "a", CREATE(1000000));
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *command = ask_for(TAKE(1000005), &answered); /* so that no more is given than is asked for */
    core_ask(fixture, command);
    uint64_t before = core_stats(fixture).open_events;
    for (int i = 0; i < GS_RIGHTS_TRANSFERS_MAX + 50; i++) { /* as if each gift had arrived at once */
        struct gs_buffer message = {0};
        struct gs_rights_question question = {.asker = fixture->authors[0].origin,
                                              .type = gs_slice_make("t", 1),
                                              .id = gs_slice_make("a", 1),
                                              .depth = 1,
                                              .names = {gs_slice_make("n", 1)},
                                              .by = 1,
                                              .given = INT64_MAX};
        gs_message_write_rights(&question, &message);
        core_step(fixture,
                  (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                         .peer = {.peer = 1, .message = gs_slice_make(message.bytes, message.length)}});
        gs_buffer_close(&message);
    }
    /* The first is on its way to the disk, the others wait for it. */
    assert_int_equal(core_stats(fixture).open_events - before, GS_RIGHTS_TRANSFERS_MAX - 1);
    core_settle(fixture);
    fixture->mono_ms += 1000;
    be_asked(fixture, 0, 1, INT64_MAX, 0);
    gs_origin self = gs_core_origin(fixture->core);
    assert_int_equal(core_seq(fixture, &self), 3 + GS_RIGHTS_TRANSFERS_MAX + 1);
    core_tick(fixture, 1);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

static void say_stored(struct core_fixture *fixture, uint32_t author, bool asks, const gs_origin *origin,
                       uint64_t seq) {
    struct gs_buffer message = {0};
    gs_message_write_stored(&(struct gs_stored_word){.asks = asks, .origin = *origin, .seq = seq}, &message);
    core_step(fixture, (struct gs_core_event){
                           .type = GS_CORE_MESSAGE,
                           .peer = {.peer = author + 1, .message = gs_slice_make(message.bytes, message.length)}});
    gs_buffer_close(&message);
}

static void test_a_write_is_stored_elsewhere(void **state) {
    struct core_fixture *fixture = *state;
    gs_origin self = gs_core_origin(fixture->core);
    int answered = 0;
    int count = 0;
    struct gs_command *command = ask_for("[{'op':'set','path':'/x','value':1}]", &answered);
    command->request.write.stored_in = 3;
    core_ask(fixture, command);
    core_settle(fixture);
    uint64_t seq = command->result.write.items[0].seq;
    struct gs_ask_message asked = find_asked(fixture, 1, GS_MESSAGE_STORED, &count);
    assert_int_equal(count, 1);
    assert_true(asked.stored.asks);
    assert_int_equal(asked.stored.seq, seq);
    say_stored(fixture, 0, false, &self, seq);
    say_stored(fixture, 1, false, &self, seq - 1);
    assert_int_equal(answered, 0);
    struct gs_head head = {.origin = self, .seq = seq, .hash = {{1}}};
    core_tell(fixture, 1, GS_VECTOR_TELL, &head, 1); /* a vector counts like a response */
    assert_answer(command, answered, 0);
    gs_command_free(command);
}

static void test_it_is_not_stored_in_time(void **state) {
    struct core_fixture *fixture = *state;
    gs_origin self = gs_core_origin(fixture->core);
    int answered = 0;
    struct gs_command *command = ask_for("[{'op':'set','path':'/x','value':1}]", &answered);
    command->request.write.stored_in = 3;
    core_ask(fixture, command);
    core_settle(fixture);
    say_stored(fixture, 0, false, &self, command->result.write.items[0].seq);
    core_tick(fixture, 999);
    core_settle(fixture);
    assert_int_equal(answered, 0);
    core_tick(fixture, 1);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, GS_ENOTSTORED);
    assert_int_equal(command->result.write.stored_count, 2);
    assert_shows(fixture, "a", "{'x':1}");
    gs_command_free(command);
}

static struct gs_command *new_stored(const char *id, uint32_t regions, int *answered) {
    struct gs_command *command = core_write_new(1, answered);
    core_write_set(command, 0, id, "[{'op':'increment','path':'/x','by':1}]");
    command->wait_ms = 1000;
    command->waits_max = 1;
    command->request.write.stored_in = regions;
    return command;
}

enum { CROWD = GS_WAITS_MAX + 4 };

/* Even writes need two regions. Odd ones need three, and the later ones of those have the earlier deadlines. */
static void test_thousands_wait_for_confirmations(void **state) {
    struct core_fixture *fixture = *state;
    const gs_origin self = gs_core_origin(fixture->core);
    static struct gs_command *commands[CROWD];
    int answered[2] = {0};
    push(fixture, 0, CREATE(10));
    for (uint32_t i = 0; i < CROWD; i++) {
        commands[i] = new_stored("b", 2 + i % 2, &answered[i % 2]);
        commands[i]->wait_ms = i % 2 == 1 && i > CROWD / 2 ? 100 : 1000;
        core_ask(fixture, commands[i]);
    }
    core_settle(fixture);
    assert_int_equal(core_stats(fixture).waiting[GS_WAIT_STORED_IN], CROWD);

    int has_spent = 0;
    struct gs_command *spend = ask_for(TAKE(3), &has_spent);
    core_ask(fixture, spend);
    give(fixture, 0, 3);
    core_settle(fixture);
    assert_answer(spend, has_spent, 0);
    gs_command_free(spend);

    say_stored(fixture, 0, false, &self, commands[9]->result.write.items[0].seq);
    assert_int_equal(answered[0], 5);
    assert_int_equal(fixture->update.wait_count, 2); /* only the first write of each kind was visited in vain */
    say_stored(fixture, 0, false, &self, core_seq(fixture, &self));
    say_stored(fixture, 1, false, &self, commands[1]->result.write.items[0].seq);
    assert_int_equal(answered[0], CROWD / 2);
    assert_int_equal(answered[1], 1);

    core_tick(fixture, 99);
    assert_int_equal(answered[1], 1);
    assert_int_equal(fixture->update.wait_count, 0);
    core_tick(fixture, 1);
    assert_int_equal(answered[1], 1 + CROWD / 4);
    core_tick(fixture, 900);
    assert_int_equal(answered[1], CROWD / 2);
    for (uint32_t i = 0; i < CROWD; i++) {
        const bool is_confirmed = i % 2 == 0 || i == 1;
        assert_int_equal(commands[i]->error, is_confirmed ? 0 : GS_ENOTSTORED);
        assert_true(is_confirmed || commands[i]->result.write.stored_count == 2);
        gs_command_free(commands[i]);
    }
}

/* A write that changes nothing needs every event that it shows. Two regions have each one, but not yet both. */
static void test_a_wait_for_several_origins_delays_no_other(void **state) {
    struct core_fixture *fixture = *state;
    const gs_origin self = gs_core_origin(fixture->core);
    int answered[2] = {0};
    push(fixture, 0, "[{'op':'set','path':'/x','value':1}]");
    push(fixture, 1, "[{'op':'set','path':'/y','value':1}]");
    core_settle(fixture);
    struct gs_head heads[2];
    for (uint32_t i = 0; i < 2; i++) {
        heads[i] = *gs_vector_find(gs_core_stored(fixture->core), &fixture->authors[i].origin);
        core_tell(fixture, i, GS_VECTOR_TELL, &heads[i], 1);
    }
    struct gs_command *unchanged = ask_for("[{'op':'set','path':'/state','value':{'x':1,'y':1}}]", &answered[0]);
    struct gs_write_change *put = (struct gs_write_change *)unchanged->request.write.writes[0].changes;
    put->kind = GS_WRITE_PUT;
    put->document = put->ops[0].value;
    put->op_count = 0;
    struct gs_command *later = new_stored("b", 2, &answered[1]);
    unchanged->request.write.stored_in = 2;
    core_ask(fixture, unchanged);
    core_ask(fixture, later);
    core_settle(fixture);
    assert_true(unchanged->result.write.items[0].unchanged);
    say_stored(fixture, 0, false, &self, core_seq(fixture, &self));
    assert_answer(later, answered[1], 0);
    assert_int_equal(answered[0], 0);
    struct gs_vector both = {0};
    assert_int_equal(gs_vector_set(&both, &heads[0]), 0);
    assert_int_equal(gs_vector_set(&both, &heads[1]), 0);
    core_tell(fixture, 1, GS_VECTOR_TELL, both.heads, both.count);
    assert_answer(unchanged, answered[0], 0);
    gs_vector_close(&both);
    gs_command_free(unchanged);
    gs_command_free(later);
}

/* Four such writes fit, or three of players. The second round shows that the first has returned its memory. */
static void test_the_memory_of_waiting_writes_is_bounded(void **state) {
    struct core_fixture *fixture = *state;
    for (int round = 0; round < 2; round++) {
        struct gs_command *commands[6];
        int answered = 0;
        for (int i = 0; i < 6; i++) {
            commands[i] = new_stored("b", 2, &answered);
            commands[i]->request.write.caller_bytes = GS_CONFIRMATIONS_BYTES_MAX / 5;
            core_ask(fixture, commands[i]);
            commands[i]->player = gs_slice_make("p", i < 4 ? 1 : 0); /* only now, so that it needs no access rules */
            core_settle(fixture);
            assert_int_equal(commands[i]->error, i == 3 || i == 5 ? GS_ENOTSTORED : 0);
        }
        assert_int_equal(answered, 2);
        core_tick(fixture, 1000);
        assert_int_equal(answered, 6);
        for (int i = 0; i < 6; i++) {
            gs_command_free(commands[i]);
        }
        core_settle(fixture);
    }
}

enum comeback { STAYS_AWAY, RECONNECTS_EMPTY, WRITES_AS_NEW_INCARNATION };

/* Region 0 names the write in a batch and disconnects. Returns the count once region 1 has the write, too. */
static uint32_t count_copies(struct core_fixture *fixture, enum comeback comeback) {
    gs_origin self = gs_core_origin(fixture->core);
    int answered = 0;
    struct gs_command *command = ask_for("[{'op':'set','path':'/x','value':2}]", &answered);
    command->request.write.stored_in = 4;
    core_ask(fixture, command);
    core_settle(fixture);
    struct gs_head head = *gs_vector_find(gs_core_stored(fixture->core), &self);
    struct gs_buffer record = author_write(fixture, 0, "b", "[{'op':'set','path':'/x','value':3}]", &head);
    core_push(fixture, 0, &record);
    gs_buffer_close(&record);
    core_settle(fixture);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    if (comeback == RECONNECTS_EMPTY) {
        core_link(fixture, 0, NULL, 0);
    } else if (comeback == WRITES_AS_NEW_INCARNATION) {
        struct test_author next;
        test_author_init(&next, 0);
        next.keys = fixture->authors[0].keys;
        next.incarnation = gs_incarnation_make(CORE_NOW_MS, (const uint8_t[6]){1});
        next.origin = gs_origin_derive(&next.keys.public_key, &next.incarnation);
        test_author_batch(&next, 1, 0, &record);
        core_push(fixture, 1, &record);
        gs_buffer_close(&record);
        core_settle(fixture);
        assert_int_equal(core_seq(fixture, &next.origin), 1);
    }
    say_stored(fixture, 1, false, &self, head.seq);
    core_tick(fixture, 1000);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, GS_ENOTSTORED);
    uint32_t count = command->result.write.stored_count;
    gs_command_free(command);
    return count;
}

static void test_a_disconnected_region_counts_by_its_batches(void **state) {
    assert_int_equal(count_copies(*state, STAYS_AWAY), 3);
}

static void test_a_region_that_reconnects_without_the_write_does_not_count(void **state) {
    assert_int_equal(count_copies(*state, RECONNECTS_EMPTY), 2);
}

static void test_an_earlier_incarnation_does_not_count(void **state) {
    assert_int_equal(count_copies(*state, WRITES_AS_NEW_INCARNATION), 2);
}

/* Whoever asks is told when it is on our disk, and not before. */
static void test_we_say_what_we_have_stored(void **state) {
    struct core_fixture *fixture = *state;
    const gs_origin *origin = &fixture->authors[0].origin;
    int count = 0;
    push(fixture, 0, "[{'op':'set','path':'/x','value':1}]");
    uint64_t seq = core_seq(fixture, origin);
    say_stored(fixture, 0, true, origin, seq);
    struct gs_ask_message said = find_asked(fixture, 0, GS_MESSAGE_STORED, &count);
    assert_true(count == 0 || said.stored.seq < seq);
    core_store(fixture, 0);
    said = find_asked(fixture, 0, GS_MESSAGE_STORED, &count);
    assert_int_equal(count, 1);
    assert_false(said.stored.asks);
    assert_int_equal(said.stored.seq, seq);
    say_stored(fixture, 0, true, origin, seq);
    (void)find_asked(fixture, 0, GS_MESSAGE_STORED, &count);
    assert_int_equal(count, 1);
}

/* If-Match of a write whose rights come in two gifts, with `between` or nothing between them. */
static void check_if_match(struct core_fixture *fixture, const char *between, int error) {
    int answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *read = core_read_a(fixture);
    struct gs_command *command = ask_for(TAKE(3), &answered);
    struct gs_write_change *change = (struct gs_write_change *)command->request.write.writes[0].changes;
    change->precondition.has_etag = true;
    memcpy(change->precondition.etag, read->result.read.views[0]->etag, GS_ETAG_SIZE);
    core_ask(fixture, command);
    give(fixture, 0, 2);
    if (between != NULL) {
        push(fixture, 0, between);
    }
    give(fixture, 0, 1);
    core_settle(fixture);
    assert_answer(command, answered, error);
    gs_command_free(command);
    gs_command_free(read);
}

static void test_if_match_passes_over_rights(void **state) {
    check_if_match(*state, NULL, 0);
}

static void test_if_match_passes_over_nothing_else(void **state) {
    check_if_match(*state, "[{'op':'set','path':'/owner','value':1}]", GS_EPRECONDITION);
}

/* The rights exist, so GS_EBOUND would make the client give up a purchase that the successor can complete. */
static void test_a_hand_over_asks_for_a_retry(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    push(fixture, 0, CREATE(10));
    core_settle(fixture);
    struct gs_command *waiting = ask_for(TAKE(3), &answered);
    struct gs_command *late = ask_for(TAKE(3), &answered);
    core_ask(fixture, waiting);
    assert_int_equal(answered, 0);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_SHUT});
    core_ask(fixture, late);
    assert_int_equal(answered, 2);
    assert_int_equal(waiting->error, GS_ESHUTDOWN);
    assert_int_equal(late->error, GS_ESHUTDOWN);
    gs_command_free(waiting);
    gs_command_free(late);
}

#define WAITING(name) cmocka_unit_test_setup_teardown(name, open_fixture, close_fixture)

int main(void) {
    const struct CMUnitTest tests[] = {
        WAITING(test_rights_are_asked_for_and_come),
        WAITING(test_the_refusal_comes_at_once),
        WAITING(test_nobody_waits_for_ever),
        WAITING(test_a_batch_goes_on_where_it_stopped),
        WAITING(test_a_deletion_collects_rights),
        WAITING(test_a_deletion_needs_nobody),
        WAITING(test_rights_are_given),
        WAITING(test_the_older_client_comes_first),
        WAITING(test_gifts_are_bounded),
        WAITING(test_a_write_is_stored_elsewhere),
        WAITING(test_it_is_not_stored_in_time),
        WAITING(test_thousands_wait_for_confirmations),
        WAITING(test_a_wait_for_several_origins_delays_no_other),
        WAITING(test_the_memory_of_waiting_writes_is_bounded),
        WAITING(test_a_disconnected_region_counts_by_its_batches),
        WAITING(test_a_region_that_reconnects_without_the_write_does_not_count),
        WAITING(test_an_earlier_incarnation_does_not_count),
        WAITING(test_we_say_what_we_have_stored),
        WAITING(test_if_match_passes_over_rights),
        WAITING(test_if_match_passes_over_nothing_else),
        cmocka_unit_test_setup_teardown(test_a_hand_over_asks_for_a_retry, open_with_standbys, close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

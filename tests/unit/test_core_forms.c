/* The gate for new kinds of changes: what members declare, and what follows from it. */
#include "node/core/write/prepare.h"
#include "tests/unit/core_fixture.h"

#include "crdt/types/once.h"
#include "node/core/peers/forms.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

static int open_fixture(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    fixture->config.reads = GS_FORM_NEWEST;
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    assert_int_equal(core_start(fixture), 0);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_link(fixture, i, NULL, 0);
    }
    *state = fixture;
    return 0;
}

static int close_fixture(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

static void test_a_form_waits_for_every_member(void **state) {
    struct core_fixture *fixture = *state;
    assert_true(gs_forms_may_write(fixture->core, GS_FORM_BASE));
    core_declare(fixture, 0, 3);
    core_declare(fixture, 1, 7);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 3}});
    assert_false(gs_forms_may_write(fixture->core, 1)); /* the third has said nothing, and is away */
    assert_true(gs_forms_may_send(fixture->core, &fixture->authors[0].keys.public_key, 1));
    assert_false(gs_forms_may_send(fixture->core, &fixture->authors[2].keys.public_key, 1));
    core_link(fixture, 2, NULL, 0);
    core_declare(fixture, 2, 2);
    assert_true(gs_forms_may_write(fixture->core, 2));
    assert_false(gs_forms_may_write(fixture->core, 3));
    core_restart(fixture);
    assert_true(gs_forms_may_write(fixture->core, 2)); /* the log says so */
}

static int create_aggregates(struct core_fixture *fixture, uint8_t count) {
    char ids[2][GS_NEW_ID_DIGITS] = {0};
    struct gs_write_change changes[2];
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    for (uint32_t i = 0; i < count; i++) {
        changes[i] = write->changes[0];
        changes[i].aggregate_id = gs_slice_make(ids[i], sizeof ids[i]);
        changes[i].has_new_id = true;
    }
    write->changes = changes;
    write->change_count = count;
    command->request.write.new_id = &(struct gs_new_id){.random = {count}};
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    int error = command->result.write.items[0].error;
    gs_command_free(command);
    return error;
}

static void test_several_new_ids_wait_for_every_member(void **state) {
    struct core_fixture *fixture = *state;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, i == 0 ? GS_FORM_ACCESS : GS_FORM_NEW_IDS);
    }
    assert_int_equal(create_aggregates(fixture, 1), 0);
    assert_int_equal(create_aggregates(fixture, 2), GS_EOLDREGION);
    core_declare(fixture, 0, GS_FORM_NEW_IDS);
    assert_int_equal(create_aggregates(fixture, 2), 0);
}

static void test_a_member_that_went_back_counts_as_old(void **state) {
    struct core_fixture *fixture = *state;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_NEWEST + 1);
    }
    assert_true(gs_forms_may_write(fixture->core, 3));
    assert_false(gs_forms_may_write(fixture->core, GS_FORM_NEWEST + 1)); /* which we cannot read ourselves */
    struct gs_buffer ping = {0};
    gs_message_write_ping(false, 1234, &ping); /* of a version that does not tell its clock */
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                              .peer = {.peer = 1, .message = gs_slice_make(ping.bytes, ping.length)}});
    assert_false(gs_forms_may_write(fixture->core, 1));
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_true(gs_forms_may_write(fixture->core, 3));
    gs_buffer_close(&ping);
}

/* Carried out; the caller frees it. */
static struct gs_command *give(struct core_fixture *fixture) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':5,'once':'gift'}]");
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    return command;
}

static const char *notice_of(const struct core_fixture *fixture, uint32_t author) {
    const gs_public_key *key = &fixture->authors[author].keys.public_key;
    return gs_forms_notice(fixture->core, gs_trust_find_key(&fixture->trust, key));
}

/* An operator is told of versions that differ, not of regions that have had nothing to write yet. */
static void test_notices(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer ping = {0};
    gs_message_write_ping(false, 1234, &ping);
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_null(notice_of(fixture, 0));
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                              .peer = {.peer = 2, .message = gs_slice_make(ping.bytes, ping.length)}});
    assert_non_null(notice_of(fixture, 1)); /* it tells no time: an older version */
    core_declare(fixture, 0, 2);
    assert_non_null(notice_of(fixture, 0));
    core_declare(fixture, 0, GS_FORM_NEWEST);
    assert_null(notice_of(fixture, 0));
    gs_buffer_close(&ping);
}

static void write_peer(const struct gs_core *core, const struct gs_trust_entry *trusted, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_report report = {.core = core, .arena = &arena};
    const struct gs_peer_report peer = gs_status_report_peer(&report, trusted);
    assert_int_equal(report.error, 0);
    gs_render_peer(&peer, out);
    gs_arena_close(&arena);
}

static bool ignores_schemas(const struct core_fixture *fixture, uint32_t author) {
    struct gs_buffer out = {0};
    write_peer(fixture->core, gs_trust_find_key(&fixture->trust, &fixture->authors[author].keys.public_key), &out);
    gs_json_null(&out, "end");
    out.bytes[out.length - 1] = '\0';
    bool ignores = strstr((const char *)out.bytes, "\"enforcesSchemas\":false") != NULL;
    gs_buffer_close(&out);
    return ignores;
}

static void test_only_version_0_1_ignores_schemas(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer ping = {0};
    gs_message_write_ping(false, 1234, &ping);
    core_declare(fixture, 0, GS_FORM_SEASONS);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                              .peer = {.peer = 2, .message = gs_slice_make(ping.bytes, ping.length)}});
    assert_false(ignores_schemas(fixture, 0)); /* version 0.2 */
    assert_true(ignores_schemas(fixture, 1));
    assert_false(ignores_schemas(fixture, 2)); /* a new region that has not declared yet */
    gs_buffer_close(&ping);
}

static void test_what_counts_once_waits(void **state) {
    struct core_fixture *fixture = *state;
    core_declare(fixture, 0, 2);
    core_declare(fixture, 1, 2);
    struct gs_command *command = give(fixture);
    assert_int_equal(command->result.write.items[0].error, GS_EOLDREGION);
    assert_string_equal(command->result.write.items[0].problem.field, "/ops/0/once");
    assert_non_null(strstr(command->result.write.items[0].problem.detail, "region-2 "));
    gs_command_free(command);
    core_declare(fixture, 2, 2);
    for (int i = 0; i < 2; i++) {
        command = give(fixture);
        assert_int_equal(command->result.write.items[0].error, 0);
        gs_command_free(command);
        assert_shows(fixture, "a", "{'n':5}");
    }
}

static struct gs_command *give_patiently(struct core_fixture *fixture, int *answered) {
    struct gs_command *command = core_write_new(1, answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':5,'once':'gift'}]");
    command->wait_ms = 1000;
    command->waits_max = 10;
    core_ask(fixture, command);
    core_settle(fixture);
    return command;
}

static void test_a_write_waits_for_a_version_that_is_not_known_yet(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = give_patiently(fixture, &answered);
    core_tick(fixture, 1500);
    assert_int_equal(answered, 0);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_NEWEST);
    }
    core_tick(fixture, 100);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
}

static void test_a_write_does_not_wait_for_a_version_that_is_too_old(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_ASKS);
    }
    struct gs_command *command = give_patiently(fixture, &answered);
    assert_int_equal(answered, 1);
    assert_int_equal(command->result.write.items[0].error, GS_EOLDREGION);
    gs_command_free(command);
}

static int copy_a(void *context, struct gs_slice type, struct gs_slice id, uint64_t version,
                  const struct gs_aggregate *aggregate) {
    (void)type;
    (void)version;
    if (gs_slice_is(id, "a")) {
        *(struct gs_aggregate **)context = gs_aggregate_clone(aggregate, NULL);
    }
    return 0;
}

/* Rolls "a" back to before its first event, and gives again. True if that counted. */
static bool counts_after_rollback(struct core_fixture *fixture) {
    int answered = 0;
    struct gs_aggregate *now = NULL;
    struct gs_aggregate *nothing = gs_aggregate_new(NULL);
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[]");
    struct gs_write_change *change = (struct gs_write_change *)command->request.write.writes[0].changes;
    struct gs_op *ops = NULL;
    gs_core_visit(fixture->core, copy_a, (void *)&now);
    assert_int_equal(gs_aggregate_inverse(now, nothing, &command->arena, &ops, &change->op_count, NULL), 0);
    assert_int_equal(gs_aggregate_inverse_names(now, nothing, &command->arena, &ops, &change->op_count), 0);
    change->kind = GS_WRITE_BACK;
    change->ops = ops;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
    gs_aggregate_free(now);
    gs_aggregate_free(nothing);
    command = give(fixture);
    bool counted = !command->result.write.items[0].changes[0].skipped[0];
    gs_command_free(command);
    return counted;
}

static void test_names_are_released_only_when_all_members_follow(void **state) {
    struct core_fixture *fixture = *state;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, i == 1 ? GS_FORM_SEASONS : GS_FORM_RELEASES);
    }
    gs_command_free(give(fixture));
    assert_false(counts_after_rollback(fixture));
    core_declare(fixture, 1, GS_FORM_RELEASES);
    assert_true(counts_after_rollback(fixture));
}

static void test_seasons_wait(void **state) {
    struct core_fixture *fixture = *state;
    static const char reset[] = "[{'op':'reset','path':'/b','season':1}]";
    int answered = 0;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_SEASONS - (i == 1));
    }
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", reset);
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(command->result.write.items[0].error, GS_EOLDREGION);
    assert_string_equal(command->result.write.items[0].problem.field, "/ops/0/season");
    gs_command_free(command);
    core_declare(fixture, 1, GS_FORM_SEASONS);
    core_write(fixture, "a", reset);
}

static void test_attempts_wait(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    const struct gs_write *write = core_write_set(command, 0, "a", "[{'op':'max','path':'/n','by':1}]");
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_LADDERS - (i == 1));
    }
    assert_false(gs_readable_records_attempts(fixture->core, write, write->changes));
    core_declare(fixture, 1, GS_FORM_LADDERS);
    assert_true(gs_readable_records_attempts(fixture->core, write, write->changes));
    gs_command_free(command);
}

static void test_logs_and_best_scores_wait(void **state) {
    struct core_fixture *fixture = *state;
    static const char *const writes[] = {
        "[{'op':'append','path':'/chat','value':1}]", "[{'op':'create','path':'/mail','type':'log'}]",
        "[{'op':'score','path':'/b','member':'x','max':1}]", "[{'op':'score','path':'/b','member':'y','min':1}]"};
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_LOGS - (i == 1));
    }
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        int answered = 0;
        struct gs_command *command = core_write_new(1, &answered);
        core_write_set(command, 0, "a", writes[i]);
        core_ask(fixture, command);
        core_settle(fixture);
        assert_int_equal(command->result.write.items[0].error, GS_EOLDREGION);
        gs_command_free(command);
    }
    core_declare(fixture, 1, GS_FORM_LOGS);
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        core_write(fixture, "a", writes[i]);
    }
}

/* A bounded counter takes it in a form that is newer. */
static void test_grants_wait(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, i == 1 ? GS_FORM_ONCE : GS_FORM_GRANTS);
    }
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a",
                   "[{'op':'create','path':'/n','type':'bounded_counter'},"
                   "{'op':'increment','path':'/n','by':5,'once':'gift'}]");
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(command->result.write.items[0].error, GS_EOLDREGION);
    assert_string_equal(command->result.write.items[0].problem.field, "/ops/1/once");
    assert_non_null(strstr(command->result.write.items[0].problem.detail, "region-1 "));
    gs_command_free(command);
    core_declare(fixture, 1, GS_FORM_GRANTS);
    core_write(fixture, "a",
               "[{'op':'create','path':'/n','type':'bounded_counter'},"
               "{'op':'increment','path':'/n','by':5,'once':'gift'}]");
    assert_shows(fixture, "a", "{'n':5}");
}

/* Until then a rollback takes back by plain increments, as versions before did. */
static void test_a_rollback_goes_on_in_the_older_form(void **state) {
    struct core_fixture *fixture = *state;
    static const struct gs_once lines; /* what they are does not matter */
    int answered = 0;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':7}]");
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write_change *change =
        (struct gs_write_change *)core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':-3}]")->changes;
    struct gs_op op = change->ops[0];
    op.kind = GS_OP_INCREMENT_ONCE;
    op.once = &lines;
    change->ops = &op;
    change->kind = GS_WRITE_BACK;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
    assert_shows(fixture, "a", "{'n':4}");
}

static void test_a_new_cluster_declares_itself_without_a_write(void **state) {
    struct core_fixture *fixture = *state;
    core_tick(fixture, 500);
    core_settle(fixture);
    gs_origin self = gs_core_origin(fixture->core);
    assert_int_equal(core_seq(fixture, &self), 1);
}

/* Once, and not as the first thing in an empty log while an unreachable member may have data. */
static void test_a_node_declares_itself(void **state) {
    struct core_fixture *fixture = *state;
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    core_tick(fixture, 500);
    core_settle(fixture);
    assert_int_equal(fixture->disk_count, 0);
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    for (int i = 0; i < 4; i++) {
        core_tick(fixture, 500);
        core_settle(fixture);
    }
    gs_origin self = gs_core_origin(fixture->core);
    assert_int_equal(core_seq(fixture, &self), 2);
    fixture->config.version = "9.2";
    core_restart(fixture);
    core_tick(fixture, 500);
    core_settle(fixture);
    assert_int_equal(core_seq(fixture, &self), 3);
}

static void assert_located(const struct core_fixture *fixture, const char *shown) {
    struct gs_buffer out = {0};
    gs_json_object(&out, NULL);
    write_peer(fixture->core, gs_trust_find_key(&fixture->trust, &fixture->config.keys.public_key), &out);
    gs_buffer_byte(&out, '\0');
    assert_non_null(strstr((const char *)out.bytes, shown));
    gs_buffer_close(&out);
}

/* In the log, so that the other regions know it, too. */
static void test_a_node_says_where_it_is(void **state) {
    static const char *const places[] = {"53.3,-6.3 Dublin", "19.1,72.9 Mumbai", ""};
    static const char *const shown[] = {"\"location\":\"53.3,-6.3 Dublin\"", "\"location\":\"19.1,72.9 Mumbai\"",
                                        "\"location\":null"};
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    assert_located(fixture, "\"location\":null");
    for (int i = 0; i < 3; i++) {
        fixture->config.location = places[i];
        core_restart(fixture);
        core_tick(fixture, 500);
        core_settle(fixture);
        assert_located(fixture, shown[i]);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_form_waits_for_every_member, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_member_that_went_back_counts_as_old, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_notices, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_only_version_0_1_ignores_schemas, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_what_counts_once_waits, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_grants_wait, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_seasons_wait, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_attempts_wait, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_logs_and_best_scores_wait, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_write_waits_for_a_version_that_is_not_known_yet, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_write_does_not_wait_for_a_version_that_is_too_old, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_names_are_released_only_when_all_members_follow, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_rollback_goes_on_in_the_older_form, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_new_cluster_declares_itself_without_a_write, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_node_declares_itself, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_several_new_ids_wait_for_every_member, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_node_says_where_it_is, open_fixture, close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

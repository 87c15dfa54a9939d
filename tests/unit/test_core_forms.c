/* The gate for new kinds of changes: what members declare, and what follows from it. */
#include "tests/unit/core_fixture.h"

#include "node/core/peers/forms.h"
#include "node/core/show/report.h"
#include "node/core/show/show.h"
#include "node/model/render/render.h"

#include <globalstate/json_document.h>

enum { NEW = GS_FORM_OLDEST_PEER + 1 }; /* the level of the node under test */

static int open_fixture(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    fixture->config.reads = NEW;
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

static void test_a_level_waits_for_every_member_that_has_written(void **state) {
    struct core_fixture *fixture = *state;
    core_declare(fixture, 0, NEW + 1);
    core_declare(fixture, 1, NEW);
    assert_true(gs_forms_may_write(fixture->core, NEW)); /* the third has never written */
    core_declare(fixture, 2, GS_FORM_OLDEST_PEER);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 3}});
    assert_string_equal(gs_forms_who_lacks(fixture->core, NEW), "region-2");
    core_link(fixture, 2, NULL, 0);
    core_declare(fixture, 2, NEW);
    core_restart(fixture);
    assert_true(gs_forms_may_write(fixture->core, NEW));
}

static void test_a_node_uses_no_level_that_it_lacks(void **state) {
    struct core_fixture *fixture = *state;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, NEW + 1);
    }
    assert_false(gs_forms_may_write(fixture->core, NEW + 1));
}

static int write_with_level(struct core_fixture *fixture, uint32_t level) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':5,'once':'gift'}]")->feature_level = level;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    const int error = command->result.write.items[0].error;
    gs_command_free(command);
    return error;
}

static void test_an_old_or_missing_declaration_counts_as_the_oldest_peer(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer record = author_write(fixture, 1, "b", "[{'op':'increment','path':'/n','by':1}]", NULL);
    core_push(fixture, 1, &record);
    gs_buffer_close(&record);
    assert_string_equal(gs_forms_who_lacks(fixture->core, NEW), "region-1");
    core_declare(fixture, 0, 2);
    assert_true(gs_forms_may_write(fixture->core, GS_FORM_OLDEST_PEER));
    assert_int_equal(write_with_level(fixture, NEW), GS_EOLDREGION);
    assert_int_equal(write_with_level(fixture, GS_FORM_OLDEST_PEER), 0);
    assert_shows(fixture, "a", "{'n':5}");
}

static const char *notice_of(const struct core_fixture *fixture, uint32_t author) {
    const gs_public_key *key = &fixture->authors[author].keys.public_key;
    return gs_forms_notice(fixture->core, gs_trust_find_key(&fixture->trust, key));
}

/* An operator is told of versions that differ, not of regions that have had nothing to write yet. */
static void test_notices(void **state) {
    struct core_fixture *fixture = *state;
    assert_null(notice_of(fixture, 0));
    core_declare(fixture, 0, GS_FORM_OLDEST_PEER);
    assert_non_null(notice_of(fixture, 0));
    core_declare(fixture, 0, NEW);
    assert_null(notice_of(fixture, 0));
}

static void write_peer(const struct gs_core *core, const struct gs_trust_entry *trusted, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_report report = {.core = core, .arena = &arena};
    const struct gs_peer_report peer = gs_status_report_peer(&report, trusted);
    gs_render_peer(&peer, out);
    gs_arena_close(&arena);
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
        cmocka_unit_test_setup_teardown(test_a_level_waits_for_every_member_that_has_written, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_node_uses_no_level_that_it_lacks, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_an_old_or_missing_declaration_counts_as_the_oldest_peer, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_notices, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_new_cluster_declares_itself_without_a_write, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_node_declares_itself, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_node_says_where_it_is, open_fixture, close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Which peers a node replicates with. The first author is the peer. */
#include "tests/unit/core_fixture.h"

#include "node/core/peers/forms.h"
#include "node/core/replica.h"
#include "node/core/show/trouble.h"

enum { OLD = GS_FORM_OLDEST_PEER - 1 };

static int open_fixture(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    fixture->config.reads = GS_FORM_NEWEST;
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    assert_int_equal(core_start(fixture), 0);
    core_link(fixture, 0, NULL, 0);
    *state = fixture;
    return 0;
}

static void reconnect(struct core_fixture *fixture) {
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_UP,
                                              .peer = {.peer = 1, .key = fixture->authors[0].keys.public_key}});
}

/* Reports the author's own events, and `more` that it has not sent. */
static void tell(struct core_fixture *fixture, uint64_t more) {
    const struct test_author *author = &fixture->authors[0];
    const struct gs_head head = {
        .origin = author->origin, .seq = author->next_seq - 1 + more, .hash = author->last_hash};
    core_tell(fixture, 0, GS_VECTOR_URGENT, &head, 1);
}

static bool has_sent(const struct core_fixture *fixture, enum gs_message_kind kind) {
    bool found = false;
    for (uint32_t i = 0; i < fixture->update.send_count; i++) {
        found = found || fixture->update.sends[i].message.bytes[1] == kind;
    }
    return found;
}

/* `region` is the one that health says to upgrade, or NULL if the peer is admitted. */
static void assert_upgrade(const struct core_fixture *fixture, const char *region) {
    struct gs_trouble troubles[GS_TROUBLES_MAX];
    const struct gs_trouble *found = NULL;
    const uint32_t count = gs_core_troubles(fixture->core, troubles, GS_TROUBLES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        found = strcmp(troubles[i].code, "version_rejected") == 0 ? &troubles[i] : found;
    }
    assert_int_equal(core_stats(fixture).peers, region == NULL ? 1 : 0);
    assert_int_equal(found != NULL, region != NULL);
    assert_true(found == NULL || (region != NULL && !found->harmless &&
                                  strstr(found->remedy, region) == found->remedy + strlen("upgrade ")));
}

static void test_a_link_begins_with_the_levels(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_message message = {0};
    reconnect(fixture);
    const struct gs_buffer *first = &fixture->update.sends[0].message;
    assert_int_equal(gs_message_decode(first->bytes, first->length, &message), 0);
    assert_int_equal(message.kind, GS_MESSAGE_LEVELS);
    assert_int_equal(message.level, GS_FORM_NEWEST);
    assert_int_equal(message.oldest_level, GS_FORM_OLDEST_PEER);
}

static void test_announced_levels_decide(void **state) {
    struct core_fixture *fixture = *state;
    core_tell_levels(fixture, 0, GS_FORM_NEWEST + 1, GS_FORM_NEWEST);
    assert_upgrade(fixture, NULL);
    reconnect(fixture);
    core_tell_levels(fixture, 0, GS_FORM_NEWEST + 2, GS_FORM_NEWEST + 1);
    assert_upgrade(fixture, fixture->core->origins.self->region);
    reconnect(fixture);
    core_tell_levels(fixture, 0, OLD, OLD);
    assert_upgrade(fixture, "region-0");
}

static void test_an_announcement_outranks_an_outdated_declaration(void **state) {
    struct core_fixture *fixture = *state;
    core_declare(fixture, 0, OLD);
    reconnect(fixture);
    assert_true(core_asked(fixture, 0));
    core_tell_levels(fixture, 0, GS_FORM_NEWEST, GS_FORM_OLDEST_PEER);
    tell(fixture, 0);
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_upgrade(fixture, NULL);
}

static void test_a_peer_without_levels_is_rejected(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_trust_entry *trusted = gs_trust_find_key(&fixture->trust, &fixture->authors[0].keys.public_key);
    core_declare(fixture, 0, GS_FORM_NEWEST);
    reconnect(fixture);
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_upgrade(fixture, "region-0");
    assert_non_null(strstr(gs_forms_notice(fixture->core, trusted), "older than " GS_OLDEST_PEER_NAME));
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    core_link(fixture, 0, NULL, 0);
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_upgrade(fixture, NULL);
}

static void test_no_events_pass_a_rejected_link(void **state) {
    struct core_fixture *fixture = *state;
    core_declare(fixture, 0, OLD);
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    reconnect(fixture);
    core_tell_time(fixture, 0, fixture->now_ms);
    tell(fixture, 1);
    assert_int_equal(fixture->update.send_count, 0);
    assert_int_equal(fixture->update.log_read_count, 0);
    core_declare(fixture, 0, GS_FORM_NEWEST);
    assert_int_equal(core_seq(fixture, &fixture->authors[0].origin), 1);
    core_tell_time(fixture, 0, fixture->now_ms);
    assert_true(has_sent(fixture, GS_MESSAGE_PONG));
    assert_upgrade(fixture, "region-0");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_link_begins_with_the_levels, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_announced_levels_decide, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_an_announcement_outranks_an_outdated_declaration, open_fixture,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_peer_without_levels_is_rejected, open_fixture, core_teardown),
        cmocka_unit_test_setup_teardown(test_no_events_pass_a_rejected_link, open_fixture, core_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

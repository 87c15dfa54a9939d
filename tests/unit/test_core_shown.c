/* What people are shown: names that pass to a new origin, lists, lag; and what must leave no trace. */
#include "node/core/show/trouble.h"
#include "tests/unit/core_fixture.h"

#include <stdio.h>

static char *copy_json(struct gs_slice json) {
    char *copy = calloc(1, json.length + 1);
    assert_non_null(copy);
    memcpy(copy, json.bytes, json.length);
    return copy;
}

/* The document of t/a as a reader gets it; the caller frees it. */
static char *read_a(struct core_fixture *fixture) {
    struct gs_command *command = core_read_a(fixture);
    char *json = copy_json(command->result.read.views[0]->json);
    gs_command_free(command);
    return json;
}

static struct gs_command *ask_json(struct core_fixture *fixture, enum gs_command_kind kind, int *answered) {
    struct gs_command *command = gs_command_new(kind);
    if (kind == GS_COMMAND_LIST) {
        command->request.list = (struct gs_list_request){.type = gs_slice_make("t", 1), .limit = 10};
    }
    command->owner = answered;
    core_ask(fixture, command);
    return command;
}

/* The plain name goes to the newest life of a key; views that show the old owner under it are wrong from then on. */
static void test_views_are_forgotten_when_a_name_passes_on(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer record = author_write(fixture, 0, "a", "[{'op':'increment','path':'/n','by':3}]", NULL);
    core_push(fixture, 0, &record);
    core_settle(fixture);
    char *json = read_a(fixture);
    assert_non_null(strstr(json, "\"region-0\":1"));
    free(json);
    struct test_author later = fixture->authors[0];
    static const uint8_t random[6] = {9};
    later.incarnation = gs_incarnation_make(CORE_NOW_MS, random);
    later.origin = gs_origin_derive(&later.keys.public_key, &later.incarnation);
    later.next_seq = 1;
    memset(&later.last_hash, 0, sizeof later.last_hash);
    struct gs_buffer first = {0};
    test_author_batch(&later, 1, 0, &first);
    core_push(fixture, 0, &first);
    assert_true(fixture->update.forget_views);
    json = read_a(fixture);
    assert_null(strstr(json, "\"region-0\":1"));
    assert_non_null(strstr(json, "\"region-0~"));
    free(json);
    gs_buffer_close(&record);
    gs_buffer_close(&first);
}

/* That an aggregate is gone may be lost, as long as its deletion is not stored. */
static void test_a_list_waits_for_deletions(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    int deleted = 0;
    int listed = 0;
    struct gs_command *deletion = core_write_new(1, &deleted);
    core_write_set(deletion, 0, "a", "[{'op':'unset','path':''}]");
    core_ask(fixture, deletion);
    struct gs_command *list = ask_json(fixture, GS_COMMAND_LIST, &listed);
    assert_int_equal(listed, 0);
    core_store(fixture, 0);
    assert_int_equal(listed, 1);
    assert_string_equal(core_json(list), "{\"items\":[],\"next\":null}");
    gs_command_free(deletion);
    gs_command_free(list);
}

/* A part of an aggregate is shown when what it says is stored, as the whole is. */
static void test_entries_wait_for_the_disk(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'score','path':'/b','member':'ada','to':1}]");
    int written = 0;
    int answered = 0;
    struct gs_command *write = core_write_new(1, &written);
    core_write_set(write, 0, "a", "[{'op':'score','path':'/b','member':'ada','to':2}]");
    core_ask(fixture, write);
    static const struct gs_slice board = {(const uint8_t *)"b", 1};
    const struct gs_entries_wanted wanted = {.from = 1, .limit = 1};
    const struct gs_read_key key = {.aggregate_type = gs_slice_make("t", 1), .aggregate_id = gs_slice_make("a", 1)};
    struct gs_command *read = gs_command_new(GS_COMMAND_READ);
    read->request.read.keys = &key;
    read->request.read.count = 1;
    read->request.read.entries = &wanted;
    read->request.read.entries_path = (struct gs_path){1, &board};
    read->owner = &answered;
    core_ask(fixture, read);
    assert_int_equal(answered, 0);
    core_store(fixture, 0);
    assert_int_equal(answered, 1);
    char *json = copy_json(gs_slice_make(read->result.read.entries.bytes, read->result.read.entries.length));
    assert_string_equal(json, "{\"total\":1,\"entries\":[{\"rank\":1,\"member\":\"ada\",\"score\":2}]}");
    assert_int_equal(read->result.read.views[0]->json.length, 0);
    assert_true(read->result.read.views[0]->exists);
    free(json);
    gs_command_free(write);
    gs_command_free(read);
}

/* Of a large aggregate a reader gets the fields that were asked for, and nobody else does. */
static void test_some_fields_are_for_who_asks(void **state) {
    struct core_fixture *fixture = *state;
    static const struct gs_slice name = {(const uint8_t *)"name", 4};
    const struct gs_path path = {1, &name};
    const struct gs_read_key key = {.aggregate_type = gs_slice_make("t", 1), .aggregate_id = gs_slice_make("a", 1)};
    char *ops = malloc(GS_VIEW_LARGE + 100);
    assert_non_null(ops);
    snprintf(ops, GS_VIEW_LARGE + 100,
             "[{'op':'set','path':'/name','value':'Ada'},{'op':'set','path':'/x','value':'%0*d'}]", GS_VIEW_LARGE, 0);
    core_write(fixture, "a", ops);
    free(ops);
    for (int some = 1; some >= 0; some--) {
        int answered = 0;
        struct gs_command *read = gs_command_new(GS_COMMAND_READ);
        read->request.read.keys = &key;
        read->request.read.count = 1;
        read->request.read.fields = (struct gs_view_fields){.paths = &path, .count = some ? 1 : 0};
        read->owner = &answered;
        core_ask(fixture, read);
        assert_int_equal(answered, 1);
        assert_int_equal(fixture->update.publish_count, some ? 0 : 1);
        char *json = copy_json(read->result.read.views[0]->json);
        assert_non_null(strstr(json, "\"name\":\"Ada\""));
        assert_int_equal(strstr(json, "\"x\":") == NULL, some);
        free(json);
        gs_command_free(read);
    }
}

/* What was deleted before a start is stored: nothing is to wait for. */
static void test_a_list_after_a_start_waits_for_nothing(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_write(fixture, "a", "[{'op':'unset','path':''}]");
    core_restart(fixture);
    int listed = 0;
    struct gs_command *list = ask_json(fixture, GS_COMMAND_LIST, &listed);
    assert_int_equal(listed, 1);
    gs_command_free(list);
}

static void test_a_held_batch_leaves_no_aggregates(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    struct gs_event_change change;
    struct test_author *author = &fixture->authors[0];
    struct test_author before = *author;
    struct gs_event events[2] = {
        {.seq = 1, .clock = author->clock, .event_type = {(const uint8_t *)GS_ACK_EVENT_TYPE, 6}}};
    author->next_seq++;
    author->clock++;
    events[1] = author_event(fixture, 0, "a", "[{'op':'increment','path':'/n','by':3}]", &change, &arena);
    change.delta.previous = 1; /* of an aggregate that it never changed */
    *author = before;
    struct gs_buffer record = {0};
    test_author_seal(author, events, 2, NULL, 0, &record);
    core_push(fixture, 0, &record);
    assert_int_equal(core_stats(fixture).batches_held, 1);
    assert_int_equal(core_stats(fixture).aggregates, 0);
    gs_buffer_close(&record);
    gs_arena_close(&arena);
}

/* A peer that is gone still has what its log said it had. */
static void test_lag_outlives_the_link(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    const gs_origin self = gs_core_origin(fixture->core);
    struct gs_head ours = *gs_vector_find(gs_core_stored(fixture->core), &self);
    struct gs_buffer record = author_write(fixture, 0, "b", "[{'op':'increment','path':'/n','by':3}]", &ours);
    core_push(fixture, 0, &record);
    core_settle(fixture);
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = 1}});
    int answered = 0;
    struct gs_command *command = ask_json(fixture, GS_COMMAND_STATUS, &answered);
    assert_int_equal(answered, 1);
    char *json = strdup(core_json(command));
    const char *peer = strstr(json, "\"peers\":[");
    assert_non_null(peer);
    peer = strstr(peer, "\"region\":\"region-0\"");
    assert_non_null(peer);
    assert_non_null(strstr(peer, "\"state\":\"dead\""));
    assert_true(strstr(peer, "\"lag\":{\"events\":0,") < strstr(peer, "\"vector\":"));
    assert_non_null(strstr(peer, "\"lag\":{\"events\":0,"));
    free(json);
    gs_command_free(command);
    gs_buffer_close(&record);
}

static void test_links_are_looked_after_however_rare_the_exchange(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    (void)state;
    assert_non_null(fixture);
    core_open(fixture, 0);
    fixture->config.sync_interval_ms = 3600000;
    core_restart(fixture);
    core_link(fixture, 0, NULL, 0);
    core_tick(fixture, 1);
    assert_true(fixture->update.next_mono_ms <= fixture->mono_ms + 1000);
    core_close(fixture);
    free(fixture);
}

/* All that the first linked region had, not only some event of it. */
static void test_an_empty_region_joins_with_all_that_the_others_had(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_vector aim = {0};
    assert_true(gs_core_has_joined(fixture->core, &aim)); /* they have nothing, either */
    struct gs_buffer first = author_write(fixture, 0, "a", "[{'op':'increment','path':'/n','by':3}]", NULL);
    struct gs_buffer second = author_write(fixture, 0, "a", "[{'op':'increment','path':'/n','by':4}]", NULL);
    struct gs_head head = test_author_head(&fixture->authors[0]);
    core_tell(fixture, 0, GS_VECTOR_TELL, &head, 1);
    assert_false(gs_core_has_joined(fixture->core, &aim));
    core_push(fixture, 0, &first);
    core_settle(fixture);
    assert_false(gs_core_has_joined(fixture->core, &aim));
    core_push(fixture, 0, &second);
    core_settle(fixture);
    assert_true(gs_core_has_joined(fixture->core, &aim));
    gs_buffer_close(&first);
    gs_buffer_close(&second);
    gs_vector_close(&aim);
}

static bool has_remedy(struct core_fixture *fixture, const char *code, const char *part) {
    struct gs_trouble troubles[GS_TROUBLES_MAX];
    uint32_t count = gs_core_troubles(fixture->core, troubles, GS_TROUBLES_MAX);
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(troubles[i].code, code) == 0) {
            return strstr(troubles[i].remedy, part) != NULL;
        }
    }
    return false;
}

/* Whoever is called is not told to wait for what will not come by itself. */
static void test_what_no_log_has_any_more_is_somebodys_to_decide(void **state) {
    struct core_fixture *fixture = *state;
    const struct gs_head lacked = {.origin = fixture->authors[0].origin, .seq = 5, .hash = {{7}}};
    core_write(fixture, "a", "[{'op':'set','path':'/x','value':1}]");
    core_tell(fixture, 0, GS_VECTOR_TELL, &lacked, 1);
    assert_true(has_remedy(fixture, "behind", "the region catches up automatically"));
    core_deliver(fixture, 0, GS_BATCHES_GONE, NULL, 0);
    assert_true(has_remedy(fixture, "behind", "\"A region needs a snapshot\""));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_no_log_has_any_more_is_somebodys_to_decide, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_an_empty_region_joins_with_all_that_the_others_had, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_views_are_forgotten_when_a_name_passes_on, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_list_waits_for_deletions, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_entries_wait_for_the_disk, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_some_fields_are_for_who_asks, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_a_list_after_a_start_waits_for_nothing, core_setup_one_linked,
                                        core_teardown),
        cmocka_unit_test_setup_teardown(test_a_held_batch_leaves_no_aggregates, core_setup_one_linked, core_teardown),
        cmocka_unit_test_setup_teardown(test_lag_outlives_the_link, core_setup_one_linked, core_teardown),
        cmocka_unit_test(test_links_are_looked_after_however_rare_the_exchange),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* A core's indexes: what is found is what is there, however it came about; and questions that cannot be answered. */
#include "node/core/index/follow.h"
#include "node/core/index/key.h"
#include "node/core/rules/rules.h"
#include "node/core/state/cells.h"
#include "node/core/storage.h"
#include "tests/unit/core_fixture.h"

#include <globalstate/json.h>

#include <stdio.h>

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

/* The register "schema" of gs.schema/t, as an older region writes it, too; "": the schema goes. */
static void set_schema(struct core_fixture *fixture, const char *json) {
    int answered = 0;
    char ops[1000];
    (void)snprintf(ops, sizeof ops, "[{\"op\":\"set\",\"path\":\"/schema\",\"value\":[%s]}]", json);
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write =
        core_write_set(command, 0, "t", json[0] != '\0' ? ops : "[{\"op\":\"unset\",\"path\":\"/schema\"}]");
    ((struct gs_write_change *)write->changes)->aggregate_type = text_of(GS_SCHEMA_TYPE);
    write->internal = true;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error != 0 ? command->error : command->result.write.items[0].error, 0);
    gs_command_free(command);
}

static struct gs_command *ask(struct core_fixture *fixture, const char *where, const char *order, int *answered) {
    struct gs_command *command = gs_command_new(GS_COMMAND_LIST);
    struct gs_slice *filter = gs_arena_alloc(&command->arena, sizeof *filter);
    *filter = text_of(where);
    command->owner = answered;
    command->request.list.type = text_of("t");
    command->request.list.limit = 10;
    command->request.list.where = filter;
    command->request.list.where_count = where[0] != '\0' ? 1 : 0;
    command->request.list.order = text_of(order);
    core_ask(fixture, command);
    return command;
}

/* The ids that are found, or the name of the error. */
static void assert_finds(struct core_fixture *fixture, const char *where, const char *order, const char *expected) {
    int answered = 0;
    char found[100] = "";
    struct gs_buffer value = {0};
    struct gs_problem problem;
    struct gs_reader reader;
    struct gs_command *command = ask(fixture, where, order, &answered);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    if (command->error != 0) {
        assert_string_equal(gs_error_name(command->error), expected);
        gs_command_free(command);
        return;
    }
    const char *json = core_json(command);
    assert_int_equal(gs_json_parse(json, strlen(json), 16, &value, &problem), 0);
    struct gs_slice items = gs_map_get(gs_slice_make(value.bytes, value.length), "items");
    gs_reader_init(&reader, items.bytes, items.length);
    for (uint32_t left = gs_read_array(&reader, 100); left > 0; left--) {
        struct gs_slice id = gs_map_text(gs_read_value(&reader), "aggregateId");
        (void)snprintf(found + strlen(found), sizeof found - strlen(found), "%.*s ", (int)id.length, id.bytes);
    }
    assert_string_equal(found, expected);
    gs_buffer_close(&value);
    gs_command_free(command);
}

static const char by_n[] =
    "{\"fields\":{\"/n\":{\"type\":\"register\",\"index\":true},\"/m\":{\"type\":\"register\"}}}";
static const char by_m[] =
    "{\"fields\":{\"/n\":{\"type\":\"register\"},\"/m\":{\"type\":\"register\",\"index\":true}}}";

static void set(struct core_fixture *fixture, const char *id, int n, int m) {
    char ops[200];
    (void)snprintf(ops, sizeof ops,
                   "[{\"op\":\"set\",\"path\":\"/n\",\"value\":%d},{\"op\":\"set\",\"path\":\"/m\",\"value\":%d}]", n,
                   m);
    core_write(fixture, id, ops);
}

static void begin(struct core_fixture *fixture) {
    core_open(fixture, 0);
    assert_int_equal(core_start(fixture), 0);
    set(fixture, "a", 3, 1);
    set(fixture, "b", 1, 2);
    set(fixture, "c", 2, 3);
}

static void test_follows_what_happens(void **state) {
    (void)state;
    struct core_fixture fixture;
    begin(&fixture);
    assert_finds(&fixture, "/n:gte:2", "", "not_indexed");
    set_schema(&fixture, by_n);
    assert_finds(&fixture, "/n:gte:2", "", "a c ");
    assert_finds(&fixture, "/n:gte:2", "/n", "c a ");
    assert_finds(&fixture, "", "-/n", "a c b ");
    set(&fixture, "b", 5, 2);
    assert_finds(&fixture, "/n:gte:2", "-/n", "b a c ");
    core_write(&fixture, "a", "[{\"op\":\"unset\",\"path\":\"\"}]");
    assert_finds(&fixture, "/n:gte:2", "", "b c ");
    core_write(&fixture, "b", "[{\"op\":\"unset\",\"path\":\"/n\"}]");
    assert_finds(&fixture, "/n:gte:2", "", "c ");
    assert_finds(&fixture, "", "/n", "c b ");
    core_close(&fixture);
}

/* Adds or removes `count` elements from `first` on, in steps of two. */
static void edit_tags(struct core_fixture *fixture, const char *op, int first, int count) {
    struct gs_buffer ops = {0};
    for (int i = 0; i < count; i++) {
        gs_buffer_printf(&ops, "%c{\"op\":\"%s\",\"path\":\"/tags\",\"value\":%d}", i == 0 ? '[' : ',', op,
                         first + 2 * i);
    }
    gs_buffer_append(&ops, "]", 2);
    core_write(fixture, "a", (const char *)ops.bytes);
    gs_buffer_close(&ops);
}

/* Elements enter and leave the first 10,000, and the index reads no more than what has changed. */
static void test_large_set(void **state) {
    (void)state;
    static const struct {
        const char *op;
        int first, count;
    } edits[] = {{"add", 1, 1},        {"add", 3, 5},  {"remove", 0, 9},     {"add", 19997, 4},
                 {"remove", 19990, 8}, {"add", 8, 20}, {"remove", 100, 600}, {"add", 30001, 2}};
    struct core_fixture fixture;
    begin(&fixture);
    for (int i = 0; i < 21; i++) {
        edit_tags(&fixture, "add", 1000 * i, 500);
    }
    set_schema(&fixture, "{\"fields\":{\"/n\":{\"type\":\"register\",\"index\":true},"
                         "\"/tags\":{\"type\":\"set\",\"index\":true}}}");
    assert_finds(&fixture, "/tags:has:19998", "", "a ");
    assert_finds(&fixture, "/tags:has:20000", "", "");
    for (size_t i = 0; i < sizeof edits / sizeof *edits; i++) {
        edit_tags(&fixture, edits[i].op, edits[i].first, edits[i].count);
        set(&fixture, "a", 100 + (int)i, 0);
        assert_true(gs_indexes_are_current(fixture.core));
    }
    assert_finds(&fixture, "/tags:has:30001", "", "a ");
    assert_finds(&fixture, "/n:eq:107", "", "a ");

    struct gs_arena arena = {0};
    struct gs_event_change change;
    (void)author_event(&fixture, 0, "a", "[{'op':'add','path':'/tags','value':1},{'op':'set','path':'/n','value':1}]",
                       &change, &arena);
    const struct gs_cell *cell = gs_cell_find(fixture.core, text_of("t"), text_of("a"));
    fixture.core->indexes->value_count = 0;
    gs_indexes_follow_delta(fixture.core, text_of("t"), text_of("a"), cell->aggregate, &change.delta);
    assert_int_equal(fixture.core->indexes->value_count, 0);
    gs_arena_close(&arena);
    core_close(&fixture);
}

static void test_schemas_and_starts(void **state) {
    (void)state;
    struct core_fixture fixture;
    begin(&fixture);
    set_schema(&fixture, by_n);
    core_restart(&fixture);
    assert_finds(&fixture, "/n:gte:2", "", "a c ");
    set_schema(&fixture, by_m);
    assert_finds(&fixture, "/n:gte:2", "", "not_indexed");
    assert_finds(&fixture, "/m:gte:2", "", "b c ");
    set_schema(&fixture, "");
    assert_finds(&fixture, "/m:gte:2", "", "not_indexed");
    assert_int_equal(core_stats(&fixture).index_bytes, 0);
    core_close(&fixture);
}

static void test_remote_writes(void **state) {
    (void)state;
    struct core_fixture fixture;
    begin(&fixture);
    set_schema(&fixture, by_n);
    core_link(&fixture, 0, NULL, 0);
    struct gs_buffer record = author_write(&fixture, 0, "d", "[{\"op\":\"set\",\"path\":\"/n\",\"value\":9}]", NULL);
    core_push(&fixture, 0, &record);
    assert_finds(&fixture, "/n:gte:3", "", "a d ");
    gs_buffer_close(&record);
    core_close(&fixture);
}

/* Only the beginning of a long text is in the index, and still it is none of the others that begin so. */
static void test_long_texts(void **state) {
    (void)state;
    enum { LENGTH = GS_INDEX_TEXT_MAX };
    struct core_fixture fixture;
    char ops[LENGTH + 100];
    char text[LENGTH + 3];
    char where[LENGTH + 20];
    begin(&fixture);
    set_schema(&fixture, by_n);
    for (int more = 0; more < 3; more++) {
        memset(text, 'x', sizeof text);
        text[LENGTH + more] = '\0';
        (void)snprintf(ops, sizeof ops, "[{\"op\":\"set\",\"path\":\"/n\",\"value\":\"%s\"}]", text);
        core_write(&fixture, (const char *[]){"a", "b", "c"}[more], ops);
    }
    for (int more = 0; more < 3; more++) {
        text[LENGTH] = text[LENGTH + 1] = 'x';
        text[LENGTH + more] = '\0';
        (void)snprintf(where, sizeof where, "/n:eq:%s", text);
        assert_finds(&fixture, where, "", (const char *[]){"a ", "b ", "c "}[more]);
    }
    text[LENGTH] = '\0';
    (void)snprintf(where, sizeof where, "/n:lte:%s", text);
    assert_finds(&fixture, where, "", "a ");
    (void)snprintf(where, sizeof where, "/n:gt:%s", text);
    assert_finds(&fixture, where, "", "b c ");
    core_close(&fixture);
}

/* What is on its way to the disk may be lost: neither it nor what it has taken away is told before. */
static void test_answers_what_is_stored(void **state) {
    (void)state;
    struct core_fixture fixture;
    int answered = 0;
    int asked = 0;
    begin(&fixture);
    set_schema(&fixture, by_n);
    struct gs_command *write = core_write_new(1, &answered);
    core_write_set(write, 0, "a", "[{\"op\":\"set\",\"path\":\"/n\",\"value\":0}]");
    core_ask(&fixture, write);
    struct gs_command *question = ask(&fixture, "/n:eq:3", "", &asked);
    assert_int_equal(asked, 0);
    core_settle(&fixture);
    assert_int_equal(asked, 1);
    assert_int_equal(answered, 1);
    gs_command_free(write);
    gs_command_free(question);
    core_close(&fixture);
}

/* More than a step looks at: the earlier index answers while the next one is built. */
static void test_built_in_parts(void **state) {
    (void)state;
    struct core_fixture fixture;
    int answered = 0;
    begin(&fixture);
    struct gs_command *command = core_write_new(900, &answered);
    char ids[900][8];
    for (int i = 0; i < 900; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "x%03d", i);
        core_write_set(command, (uint32_t)i, ids[i], "[{\"op\":\"set\",\"path\":\"/n\",\"value\":1}]");
    }
    core_ask(&fixture, command);
    core_settle(&fixture);
    gs_command_free(command);
    set_schema(&fixture, by_n);
    assert_finds(&fixture, "/n:eq:3", "", "index_not_ready");
    for (int i = 0; i < 10; i++) {
        core_tick(&fixture, 1);
        core_settle(&fixture);
    }
    assert_finds(&fixture, "/n:eq:3", "", "a ");
    set_schema(&fixture, "{\"fields\":{\"/n\":{\"type\":\"register\",\"index\":true},"
                         "\"/m\":{\"type\":\"register\",\"index\":true}}}");
    assert_finds(&fixture, "/n:eq:3", "", "a ");
    assert_finds(&fixture, "/m:eq:3", "", "index_not_ready");
    set(&fixture, "c", 3, 3);
    assert_finds(&fixture, "/n:eq:3", "", "a c ");
    for (int i = 0; i < 10; i++) {
        core_tick(&fixture, 1);
        core_settle(&fixture);
    }
    assert_finds(&fixture, "/m:eq:3", "", "c ");
    core_close(&fixture);
}

/* Beyond what indexes may take the largest goes, and says why; another schema has it tried again. */
static void test_no_room(void **state) {
    (void)state;
    struct core_fixture fixture;
    char id[8];
    begin(&fixture);
    fixture.core->config.index_bytes = 2000;
    set_schema(&fixture, by_n);
    assert_finds(&fixture, "/n:gte:2", "", "a c ");
    for (int i = 0; i < 20; i++) {
        (void)snprintf(id, sizeof id, "x%d", i);
        set(&fixture, id, 1, 1);
        assert_true(core_stats(&fixture).index_bytes <= 2000);
    }
    assert_finds(&fixture, "/n:gte:2", "", "index_not_ready");
    fixture.core->config.index_bytes = 20000;
    assert_finds(&fixture, "/n:gte:2", "", "index_not_ready");
    set_schema(&fixture, by_m);
    assert_finds(&fixture, "/m:gte:3", "", "c ");
    core_close(&fixture);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_follows_what_happens),
        cmocka_unit_test(test_large_set),
        cmocka_unit_test(test_schemas_and_starts),
        cmocka_unit_test(test_remote_writes),
        cmocka_unit_test(test_answers_what_is_stored),
        cmocka_unit_test(test_built_in_parts),
        cmocka_unit_test(test_long_texts),
        cmocka_unit_test(test_no_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

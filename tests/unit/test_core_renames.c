/* Admission of schemas that rename fields: while a region is older, and when the scan ends early. */
#include "node/core/peers/forms.h"
#include "node/core/rules/rules.h"
#include "tests/unit/core_fixture.h"

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

/* The type t has "/coins" was "/gold". Only the last of its aggregates has the field. */
static int open_fixture(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    int answered = 0;
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    fixture->config.reads = GS_FORM_NEWEST;
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    assert_int_equal(core_start(fixture), 0);
    core_write(fixture, "a", "[{'op':'set','path':'/title','value':'x'}]");
    core_write(fixture, "b", "[{'op':'increment','path':'/gold','by':5}]");
    struct gs_command *command = core_write_new(1, &answered);
    struct gs_write *write = core_write_set(
        command, 0, "t",
        "[{'op':'set','path':'/schema','value':[{'fields':{'/coins':{'type':'counter','was':'/gold'}}}]}]");
    ((struct gs_write_change *)write->changes)->aggregate_type = text_of(GS_SCHEMA_TYPE);
    write->internal = true;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(command->result.write.items[0].error, 0);
    gs_command_free(command);
    *state = fixture;
    return 0;
}

static int close_fixture(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

/* The result of a scan that ends after `limit` aggregates. */
static int propose(struct core_fixture *fixture, const char *schema, uint32_t limit) {
    int answered = 0;
    struct gs_command *command = gs_command_new(GS_COMMAND_CONTRADICTIONS);
    assert_non_null(command);
    command->owner = &answered;
    command->request.contradictions.type = text_of("t");
    command->request.contradictions.limit = limit;
    command->request.contradictions.document = value_of(&command->arena, schema);
    command->request.contradictions.is_last = true;
    core_ask(fixture, command);
    assert_int_equal(answered, 1);
    int error = command->error;
    gs_command_free(command);
    return error;
}

static void test_aggregates_that_were_not_scanned(void **state) {
    struct core_fixture *fixture = *state;
    assert_int_equal(propose(fixture, "{'fields':{'/coins':{'type':'counter','was':'/silver'}}}", 1), GS_ERENAME);
    assert_int_equal(propose(fixture, "{}", 1), GS_ERENAME);
    assert_int_equal(propose(fixture, "{'fields':{'/gems':{'type':'counter','was':'/coins'}}}", 1), 0);
    assert_int_equal(propose(fixture, "{'fields':{'/gold':{'type':'counter'}}}", 1), 0);
}

static void test_inherited_names_and_nested_rules_are_accepted(void **state) {
    struct core_fixture *fixture = *state;
    static const char *const schemas[] = {
        "{'fields':{'/gems':{'type':'counter','was':'/coins'}}}",
        "{'fields':{'/coins':{'type':'counter'}}}",
        "{'fields':{'/gold':{'type':'counter'},'/inv':{'type':'map','was':'/bag'},'/inv/*':{'type':'counter'}}}",
        "{'fields':{'/gold':{'type':'counter'},'/title':{'type':'register','was':'/name'}}}",
    };
    assert_int_equal(propose(fixture, "{'fields':{'/coins':{'type':'counter','was':'/gold','max':9}}}", 9), 0);
    assert_int_equal(propose(fixture, "{'fields':{'/gems':{'type':'counter','was':'/gold'}}}", 9), 0);
    for (size_t i = 0; i < sizeof schemas / sizeof schemas[0]; i++) {
        assert_int_equal(propose(fixture, schemas[i], 9), 0);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_aggregates_that_were_not_scanned, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_inherited_names_and_nested_rules_are_accepted, open_fixture,
                                        close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

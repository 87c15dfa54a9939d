/* The judge over a log whose records cannot be read. */
#include "node/verdicts/validator.h"

#include "node/model/verdicts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { EVENTS = 3, RECORDS = 2, ROUNDS = 100 };

static int read_no_base(struct gs_history_reader *reader, struct gs_base *ret_base) {
    (void)reader;
    (void)ret_base;
    return 0;
}

static int read_damage(struct gs_history_reader *reader, const gs_origin *origin, uint64_t seq,
                       struct gs_buffer *ret_record, uint64_t *ret_position) {
    (void)reader;
    (void)origin;
    (void)seq;
    (void)ret_record;
    *ret_position = 0;
    return GS_ECORRUPT;
}

/* Answers as a core would. Returns the position up to which the judge has released the log. */
static uint64_t run_round(struct gs_validator *judge, uint64_t now_ms) {
    static const struct gs_history_methods methods = {.base = read_no_base, .origin_record = read_damage};
    static const struct gs_verdict_origin facts = {.seq = EVENTS, .acknowledged = EVENTS};
    static struct gs_origin_name name = {.origin.bytes = {1}};
    struct gs_history_reader reader = {.methods = &methods};
    struct gs_command *command = gs_validator_begin(judge);
    assert_non_null(command);
    command->result.origins.names = &name;
    command->result.origins.count = 1;
    command->request.origins.verdicts->instance = 1;
    command->request.origins.verdicts->has_schemas = true;
    command->request.origins.verdicts->now_ms = now_ms;
    command->request.origins.verdicts->stored_position = RECORDS;
    command->request.origins.verdicts->origins = &facts;
    assert_null(gs_validator_step(judge, &reader));
    return command->request.origins.verdicts->position;
}

static void test_lasting_damage_is_reported_once_and_passed(void **state) {
    struct gs_validator *judge = gs_validator_new(NULL);
    uint64_t position = run_round(judge, 0);
    (void)state;
    assert_true(gs_validator_found_damage(judge));
    assert_false(gs_validator_is_idle(judge));
    for (uint64_t round = 1; round < ROUNDS; round++) {
        position = run_round(judge, round * 1000);
        assert_false(gs_validator_found_damage(judge));
    }
    assert_true(gs_validator_is_idle(judge));
    assert_int_equal(position, RECORDS);
    gs_validator_free(judge);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_lasting_damage_is_reported_once_and_passed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

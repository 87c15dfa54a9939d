/* The states of a verification: they are the same whatever the limit, and moving them costs little. */
#include "node/base/rng.h"
#include "node/history/verify_memory.h"
#include "tests/unit/replica_fixture.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum { STATES = 12, ORIGINS = 3, KEYS = 150, DELTAS = 12000 };

/* Writes as one of several origins, so that deltas supersede the dots of others. */
static struct gs_delta write_randomly(struct replica *replica, uint64_t seq, struct gs_rng *rng,
                                      struct gs_arena *arena) {
    static const char *const kinds[][2] = {{"'set','value':", "/bag/"},
                                           {"'increment','by':", "/counts/"},
                                           {"'append','value':", "/lists/"},
                                           {"'add','value':", "/sets/"}};
    const char *const *kind = kinds[gs_rng_below(rng, sizeof kinds / sizeof kinds[0])];
    char ops[100];
    (void)snprintf(ops, sizeof ops, "[{'op':%s%u,'path':'%s%u'}]", kind[0], 1 + (unsigned)gs_rng_below(rng, 3), kind[1],
                   (unsigned)gs_rng_below(rng, KEYS));
    replica->origin = origin_of(1 + (int)gs_rng_below(rng, ORIGINS));
    replica->seq = seq;
    return replica_write(replica, seq + 1, ops, arena);
}

/* With `fills_up`, the file takes no more writes in the second half. */
static void check_limit(uint64_t limit, bool fills_up) {
    struct gs_problem problem = {0};
    struct gs_verify_memory memory = {.limit = limit, .problem = &problem};
    struct gs_verify_state states[STATES] = {0};
    struct replica replicas[STATES];
    struct gs_rng rng = {.counter = limit};
    uint32_t loads = 0;
    for (uint32_t i = 0; i < STATES; i++) {
        replicas[i] = replica_new(1);
        replicas[i].records_attempts = true;
        assert_int_equal(gs_verify_state_hold(&memory, &states[i], gs_aggregate_new(NULL)), 0);
    }
    for (uint32_t seq = 0; seq < DELTAS; seq++) {
        struct gs_verify_state *state = &states[seq % STATES]; /* the worst order for a cache */
        struct gs_arena arena = {0};
        const struct gs_delta delta = write_randomly(&replicas[seq % STATES], seq, &rng, &arena);
        if (fills_up && seq == DELTAS / 2) {
            char path[32];
            (void)snprintf(path, sizeof path, "/proc/self/fd/%d", memory.file);
            const int read_only = open(path, O_RDONLY);
            assert_int_equal(dup2(read_only, memory.file), memory.file);
            assert_int_equal(close(read_only), 0);
        }
        const bool was_in_file = state->aggregate == NULL;
        assert_int_equal(gs_verify_state_apply(&memory, state, &delta), 0);
        loads += was_in_file && state->aggregate != NULL ? 1 : 0;
        assert_true(memory.bytes <= limit || memory.oldest == memory.newest || (fills_up && memory.is_unwritable));
        gs_arena_close(&arena);
    }
    size_t encoded_bytes = 0;
    for (uint32_t i = 0; i < STATES; i++) {
        assert_int_equal(gs_verify_state_load(&memory, &states[i]), 0);
        assert_same(states[i].aggregate, replicas[i].state);
        struct gs_buffer encoded = encode_of(replicas[i].state, GS_ENCODE_FULL);
        encoded_bytes += encoded.length;
        gs_buffer_close(&encoded);
        gs_verify_state_release(&memory, &states[i]);
        gs_aggregate_free(replicas[i].state);
    }
    assert_in_range(loads, 1, DELTAS / 10);
    assert_in_range(memory.file_bytes, 1, 6 * encoded_bytes);
    assert_int_equal(memory.bytes, 0);
    gs_verify_memory_close(&memory);
}

static void test_states_survive_the_file(void **state) {
    (void)state;
    check_limit(0, false);
    check_limit(100000, false);
    check_limit(0, true);
}

static void test_states_stay_in_memory_without_the_directory(void **state) {
    (void)state;
    struct gs_problem problem = {0};
    struct gs_verify_memory memory = {.directory = "/no/such/directory", .problem = &problem};
    struct gs_verify_state states[2] = {0};
    assert_int_equal(gs_verify_state_hold(&memory, &states[0], gs_aggregate_new(NULL)), 0);
    assert_int_equal(gs_verify_state_hold(&memory, &states[1], gs_aggregate_new(NULL)), 0);
    assert_true(states[0].aggregate != NULL && states[1].aggregate != NULL);
    assert_string_equal(problem.detail, "");
    gs_verify_state_release(&memory, &states[0]);
    gs_verify_state_release(&memory, &states[1]);
    gs_verify_memory_close(&memory);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_states_survive_the_file),
        cmocka_unit_test(test_states_stay_in_memory_without_the_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

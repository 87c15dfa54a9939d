/* One key has one effect in the end, although clients send each request to several separated regions.
 *
 * Every write adds its own power of four to a counter, so the final value shows how often each one counts.
 * usage: test_duplicates [COUNT [FIRST_SEED]] */
#include "node/core/closing/suspension.h"
#include "node/core/replica.h"
#include "node/core/rules/private.h"
#include "node/model/event_types.h"
#include "node/verdicts/validator.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/rollbacks.h"
#include "tests/simulation/sessions.h"
#include "tests/simulation/suspensions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>
#include <sodium.h>

enum { A, B, C, NODES, REQUESTS = 8, ITEMS = 3, STEPS = 40, STEP_MS = 5, SETTLE_MS = 15000 };

static uint64_t seed_count = 30;
static uint64_t first_seed = 1;

struct run {
    struct sim_world *world;
    struct sim_compensator validators[NODES];
    uint64_t epochs[NODES]; /* of the cores that the validators use */
    bool is_validating;
    uint64_t expected;
    gs_origin answered_by[REQUESTS][ITEMS]; /* the writer of the event that a client saw last */
    bool is_sent[REQUESTS];
};

static void pass(struct run *run, uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += STEP_MS) {
        for (uint32_t i = 0; i < NODES && run->is_validating; i++) {
            if (run->epochs[i] != run->world->nodes[i].epoch) { /* a return from a suspension also replaces the core */
                gs_validator_free(run->validators[i].judge);
                run->validators[i] = (struct sim_compensator){.node = i};
                run->epochs[i] = run->world->nodes[i].epoch;
            }
            if (run->world->nodes[i].core != NULL) {
                (void)sim_compensator_step(run->world, &run->validators[i]);
            }
        }
        sim_run(run->world, STEP_MS);
        assert_string_equal(run->world->failure, "");
    }
}

static void crash(struct run *run, uint32_t node) {
    sim_node_crash(run->world, &run->world->nodes[node]);
    run->world->nodes[node].epoch++; /* cancels the automatic restart */
}

static void start(struct run *run, uint32_t node) {
    sim_node_start(run->world, &run->world->nodes[node]);
}

static struct run open_run(uint64_t seed, bool is_mixed) {
    const struct sim_plan plan = {.seed = seed,
                                  .nodes = NODES,
                                  .delay_ms_max = 5,
                                  .disk_ms_max = 3,
                                  .rights = true,
                                  .mixed = is_mixed,
                                  .suspensions = is_mixed,
                                  .wiped_disks = true};
    struct run run = {.world = calloc(1, sizeof *run.world), .is_validating = true};
    sim_world_open_stopped(run.world, &plan, 0);
    run.world->plan.verdicts = true; /* for the cores only, because this program runs its own validators */
    run.world->healed = !is_mixed;
    for (uint32_t i = 0; i < NODES; i++) {
        run.validators[i].node = i;
        start(&run, i);
    }
    for (uint32_t i = 0; i < NODES; i++) {
        assert_int_equal(sim_session_write(run.world, i, "none", "[{'op':'unset','path':''}]"), 0);
    }
    pass(&run, 4000);
    return run;
}

static void close_run(struct run *run) {
    for (uint32_t i = 0; i < NODES; i++) {
        sim_compensator_close(run->world, &run->validators[i]);
    }
    sim_sessions_close(run->world);
}

static uint64_t amount_of(uint32_t request, uint32_t item) {
    return UINT64_C(1) << 2 * (request * ITEMS + item);
}

static struct gs_command *make_batch(uint32_t request) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    const uint32_t count = 1 + request % ITEMS;
    struct gs_write *writes = gs_arena_alloc(&command->arena, count * sizeof *writes);
    for (uint32_t i = 0; i < count; i++) {
        struct gs_write_change *change = gs_arena_alloc(&command->arena, sizeof *change);
        struct gs_op *ops = NULL;
        char text[SIM_SESSION_TEXT_MAX];
        (void)snprintf(text, sizeof text, "[{'op':'increment','path':'/n','by':%llu}]",
                       (unsigned long long)amount_of(request, i));
        *change = (struct gs_write_change){.aggregate_type = sim_copy_text(&command->arena, SIM_THING),
                                           .aggregate_id = sim_copy_text(&command->arena, "s")};
        assert_int_equal(
            gs_ops_parse(sim_session_parse(&command->arena, text), "", &command->arena, &ops, &change->op_count, NULL),
            0);
        change->ops = ops;
        writes[i] = (struct gs_write){
            .event_type = change->aggregate_type,
            .idempotency = {.present = true, .key = {(uint8_t)request, 1}, .item = i, .request = {(uint8_t)request}},
            .change_count = 1,
            .changes = change};
    }
    command->request.write.writes = writes;
    command->request.write.count = count;
    return command;
}

/* Returns the answered command. The client retries if the node restarts meanwhile. */
static struct gs_command *submit(struct run *run, uint32_t index, uint32_t request) {
    const struct sim_node *node = &run->world->nodes[index];
    struct gs_command *command = NULL;
    uint64_t epoch = UINT64_MAX;
    for (uint32_t ms = 0; command == NULL || command->owner != NULL; ms += STEP_MS) {
        assert_in_range(ms, 0, SETTLE_MS);
        if (epoch != node->epoch && node->core != NULL) {
            epoch = node->epoch;
            gs_command_free(command);
            command = sim_session_submit(run->world, index, make_batch(request));
        }
        pass(run, STEP_MS);
    }
    return command;
}

static void send_request(struct run *run, uint32_t node, uint32_t request) {
    struct gs_command *command = submit(run, node, request);
    for (uint32_t i = 0; command->error == 0 && i < command->request.write.count; i++) {
        const struct gs_write_result *result = &command->result.write.items[i];
        assert_int_equal(result->error, 0);
        run->expected |= amount_of(request, i);
        run->is_sent[request] = true;
        run->answered_by[request][i] = result->replayed ? run->answered_by[request][i] : result->origin;
    }
    gs_command_free(command);
}

static void assert_value(struct run *run, uint32_t node, uint64_t value) {
    char state[SIM_SESSION_TEXT_MAX];
    (void)snprintf(state, sizeof state, "{'n':%llu}", (unsigned long long)value);
    assert_string_equal(sim_session_read(run->world, node, "s").state, state);
}

static void link_all(struct run *run) {
    for (uint32_t i = 0; i < NODES; i++) {
        sim_sessions_isolate(run->world, i, false);
    }
}

static void count_event(void *context, const gs_origin *origin, const struct gs_event *event) {
    int *surplus = context;
    (void)origin;
    if (event->idempotency.present) {
        *surplus += gs_slice_is(event->event_type, SIM_THING) ? 1 : -1;
    }
}

/* Each further event of a request has exactly one cancellation, and retries get the remaining event. */
static void assert_one_effect(struct run *run, bool keeps_origins) {
    link_all(run);
    pass(run, SETTLE_MS);
    for (uint32_t node = 0; node < NODES; node++) {
        int surplus = -__builtin_popcountll(run->expected);
        assert_value(run, node, run->expected);
        sim_disk_visit(run->world, &run->world->nodes[node].disk, count_event, &surplus);
        assert_int_equal(surplus, 0);
        assert_int_equal(run->world->nodes[node].core->rules->judging.duplicate_count, 0);
        for (uint32_t request = 0; request < REQUESTS; request++) {
            struct gs_command *command = run->is_sent[request] ? submit(run, node, request) : NULL;
            for (uint32_t i = 0; command != NULL && i < command->request.write.count; i++) {
                const struct gs_write_result *result = &command->result.write.items[i];
                assert_true(command->error == 0 && result->replayed);
                assert_true(!keeps_origins || gs_origin_equal(&result->origin, &run->answered_by[request][i]));
            }
            gs_command_free(command);
        }
    }
}

static void separate_all(struct run *run) {
    sim_sessions_isolate(run->world, A, true);
    sim_sessions_isolate(run->world, B, true);
}

static void test_three_regions_apply_one_batch(void **state) {
    struct run run = open_run(1, false);
    (void)state;
    separate_all(&run);
    for (uint32_t node = 0; node < NODES; node++) {
        send_request(&run, (node + 1) % NODES, 2);
    }
    assert_one_effect(&run, true);
    close_run(&run);
}

static void test_an_unreachable_third_region_delays_nothing(void **state) {
    struct run run = open_run(1, false);
    (void)state;
    separate_all(&run);
    send_request(&run, A, 0);
    send_request(&run, B, 0);
    link_all(&run);
    sim_sessions_isolate(run.world, C, true);
    pass(&run, SETTLE_MS);
    assert_value(&run, B, run.expected);
    close_run(&run);
}

/* Both events are in every log and checkpoint, and no validator has run. */
static struct run open_with_duplicate(void) {
    struct run run = open_run(1, false);
    separate_all(&run);
    send_request(&run, A, 0);
    send_request(&run, B, 0);
    run.is_validating = false;
    link_all(&run);
    pass(&run, SETTLE_MS);
    assert_value(&run, C, 2 * run.expected);
    run.is_validating = true;
    return run;
}

static void test_a_restart_keeps_the_duplicate(void **state) {
    struct run run = open_with_duplicate();
    (void)state;
    for (uint32_t node = 0; node < NODES; node++) {
        crash(&run, node);
        start(&run, node);
    }
    assert_one_effect(&run, true);
    close_run(&run);
}

static void test_a_new_disk_cancels_once(void **state) {
    struct run run = open_with_duplicate();
    (void)state;
    for (int round = 0; round < 2; round++) {
        crash(&run, A);
        sim_disk_fault(run.world, &run.world->nodes[A]);
        start(&run, A);
        assert_one_effect(&run, true);
    }
    close_run(&run);
}

static void test_the_heir_cancels(void **state) {
    struct run run = open_with_duplicate();
    (void)state;
    crash(&run, A);
    for (int i = 0; i < 15; i++) {
        (void)sim_suspensions_force(run.world, B, A);
        pass(&run, 1000);
    }
    assert_value(&run, C, run.expected);
    start(&run, A);
    assert_one_effect(&run, true);
    close_run(&run);
}

/* The seed makes region A the older one, until it restarts. */
static void test_an_upgrade_cancels_no_earlier_duplicate(void **state) {
    struct run run = open_run(NODES, true);
    (void)state;
    separate_all(&run);
    send_request(&run, A, 0);
    send_request(&run, B, 0);
    link_all(&run);
    pass(&run, 5000);
    crash(&run, A);
    sim_keep_clear(&run.world->nodes[A].disk);
    start(&run, A);
    pass(&run, SETTLE_MS);
    separate_all(&run);
    send_request(&run, A, 3);
    send_request(&run, B, 3);
    link_all(&run);
    pass(&run, SETTLE_MS);
    assert_value(&run, C, run.expected + amount_of(0, 0));
    close_run(&run);
}

static void play(uint64_t seed) {
    struct run run = open_run(seed * 2 + 1, false); /* even seeds need sim_requests_recall */
    struct sim_rng *rng = &run.world->rng;
    bool has_suspended = false;
    send_request(&run, A, 0);
    for (uint32_t step = 0; step < STEPS; step++) {
        const uint32_t node = (uint32_t)sim_below(rng, NODES);
        const uint64_t choice = sim_below(rng, 20);
        if (choice < 10) {
            send_request(&run, node, step * REQUESTS / STEPS);
        } else if (choice < 14) {
            sim_sessions_isolate(run.world, node, true);
        } else if (choice < 17) {
            link_all(&run);
            pass(&run, sim_below(rng, 1500));
        } else if (run.world->nodes[node].core == NULL || run.world->nodes[(node + 1) % NODES].core == NULL) {
            pass(&run, 100);
        } else if (choice < 19 || seed % 2 == 0) {
            crash(&run, node);
            start(&run, node);
        } else {
            link_all(&run);
            sim_sessions_isolate(run.world, node, true);
            pass(&run, 4000);
            has_suspended |= sim_suspensions_force(run.world, (node + 1) % NODES, node) == 0;
            pass(&run, 2000);
        }
    }
    link_all(&run);
    pass(&run, has_suspended ? SETTLE_MS : 0);
    assert_one_effect(&run, !has_suspended);
    close_run(&run);
}

static void test_random_histories(void **state) {
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        play(seed);
    }
}

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_three_regions_apply_one_batch),
        cmocka_unit_test(test_an_unreachable_third_region_delays_nothing),
        cmocka_unit_test(test_a_restart_keeps_the_duplicate),
        cmocka_unit_test(test_a_new_disk_cancels_once),
        cmocka_unit_test(test_the_heir_cancels),
        cmocka_unit_test(test_an_upgrade_cancels_no_earlier_duplicate),
        cmocka_unit_test(test_random_histories),
    };
    seed_count = argc > 1 ? strtoull(argv[1], NULL, 10) : seed_count;
    first_seed = argc > 2 ? strtoull(argv[2], NULL, 10) : first_seed;
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

/* Erasure between regions: scenarios that stage one race each, and seeded runs in which aggregates are written and
 * erased under the simulator's faults, forks and retention.
 *
 * usage: test_erasure [RUNS [FIRST_SEED] | --resumed] */
#include "node/core/check.h"
#include "node/core/closing/suspension.h"
#include "node/core/show/trouble.h"
#include "node/core/storage.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/outages.h"
#include "tests/simulation/rollbacks.h"
#include "tests/simulation/sessions.h"
#include "tests/simulation/suspensions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { A, B, C, NODES, ANSWER_MS = 20000 };

#define NAME(value) "[{'op':'set','path':'/name','value':'" value "'}]"
#define GOLD(by) "[{'op':'increment','path':'/gold','by':" #by "}]"
#define PURSE "[{'op':'create','path':'/gold','type':'bounded_counter','initial':100}]"

static uint64_t run_count = 30;
static uint64_t first_seed = 1;

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

/* False if the node crashed before it responded. The core has not kept the command then. */
static bool call(struct sim_world *world, uint32_t index, struct gs_command *command) {
    struct sim_node *node = &world->nodes[index];
    const uint64_t epoch = node->epoch;
    command->owner = &world->asked;
    sim_node_step(world, node, &(struct gs_core_event){.type = GS_CORE_COMMAND, .command = command});
    for (int ms = 0; command->owner != NULL && node->epoch == epoch && !world->failed && ms < ANSWER_MS; ms++) {
        sim_run(world, 1);
    }
    if (command->owner != NULL && node->epoch == epoch) {
        sim_node_crash(world, node);
        sim_node_start(world, node);
    }
    assert_string_equal(world->failure, "");
    return command->owner == NULL;
}

static int submit(struct sim_world *world, uint32_t node, const struct gs_write *write) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    command->request.write.writes = write;
    command->request.write.count = 1;
    int error = !call(world, node, command) ? GS_EUNCERTAIN
                : command->error != 0       ? command->error
                                            : command->result.write.items[0].error;
    gs_command_free(command);
    return error;
}

/* Without `recorded`, the event is like one whose contents another region has removed: it erases, and is no decision.
 */
static int erase_as(struct sim_world *world, uint32_t node, const char *type, const char *id, bool recorded) {
    const struct gs_erasure_record record = {
        .type = text(type), .id = text(id), .reason = text("test"), .by = text("operator"), .at_ms = 1};
    struct gs_arena arena = {0};
    struct gs_write write;
    gs_erasure_write(&record, &arena, &write);
    if (!recorded) {
        write.event_type = text("removed");
        write.change_count = 1;
    }
    int error = submit(world, node, &write);
    gs_arena_close(&arena);
    return error;
}

static void erase(struct sim_world *world, uint32_t node, const char *id) {
    assert_int_equal(erase_as(world, node, SIM_THING, id, true), 0);
}

static void accept_write(struct sim_world *world, uint32_t node, const char *ops) {
    assert_int_equal(sim_session_write(world, node, "p", ops), 0);
}

static bool is_erased(const struct sim_world *world, uint32_t node, const char *id) {
    return gs_erasure_has(world->nodes[node].core, text(SIM_THING), text(id));
}

static void assert_erased_everywhere(struct sim_world *world) {
    sim_sessions_settle(world);
    for (uint32_t i = 0; i < NODES; i++) {
        const struct gs_core *core = world->nodes[i].core;
        assert_true(gs_erasure_is_recorded(core, text(SIM_THING), text("p")));
        assert_false(sim_session_read(world, i, "p").exists);
        assert_int_equal(sim_sessions_count(world, i), 0);
        assert_int_equal(sim_session_write(world, i, "p", NAME("again")), GS_EERASED);
        assert_int_equal(core->stats.held, 0);
        for (const struct gs_ledger_entry *entry = core->ledger->oldest; entry != NULL; entry = entry->newer) {
            assert_true(!gs_slice_is(entry->type, SIM_THING) || entry->length < 20);
        }
    }
}

static int open_warm(void **state) {
    *state = sim_sessions_open(7, NODES, false);
    return 0;
}

static int open_cold(void **state) {
    *state = sim_sessions_open(7, NODES, true);
    return 0;
}

static int close_world(void **state) {
    sim_sessions_close(*state);
    return 0;
}

/* Region B's writes supersede dots and spend rights that the erased state no longer has. */
static void test_concurrent_writes_leave_nothing(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, NAME("first"));
    accept_write(world, B, PURSE);
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    sim_sessions_isolate(world, C, true);
    accept_write(world, A, NAME("conflicting"));
    accept_write(world, C, NAME("other"));
    sim_set_links(world, &world->nodes[C], 1U << A, false);
    sim_run(world, 3000);
    assert_int_not_equal(world->nodes[A].core->ledger->count, 0);
    erase(world, A, "p");
    accept_write(world, B, NAME("late"));
    accept_write(world, B, GOLD(-30));
    accept_write(world, B, "[{'op':'expire','inSeconds':1}]");
    assert_erased_everywhere(world);
}

static void test_a_region_erases_what_only_another_one_has(void **state) {
    struct sim_world *world = *state;
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, NAME("unseen"));
    erase(world, A, "p");
    erase(world, C, "p");
    assert_erased_everywhere(world);
}

static void test_a_second_erasure_writes_nothing(void **state) {
    struct sim_world *world = *state;
    erase(world, A, "p");
    sim_run(world, 100);
    uint64_t events = world->nodes[B].core->stats.events_local;
    erase(world, B, "p");
    assert_int_equal(world->nodes[B].core->stats.events_local, events);
    assert_int_equal(erase_as(world, A, GS_SCHEMA_TYPE, SIM_THING, true), GS_EINVAL);
}

/* The checkpoint follows the erasure at once, so the cold variant starts with an evicted state. */
static void test_it_survives_a_restart(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, NAME("first"));
    erase(world, A, "p");
    sim_run(world, 500);
    for (uint32_t i = 0; i < NODES; i++) {
        assert_false(gs_cell_find(world->nodes[i].core, text(SIM_THING), text("p"))->behind);
        sim_sessions_restart(world, i);
        assert_true(is_erased(world, i, "p"));
    }
    assert_erased_everywhere(world);
}

static void test_it_needs_no_home(void **state) {
    struct sim_world *world = *state;
    sim_sessions_set_schema(world, A, "{'writes':'home'}");
    sim_run(world, 3000);
    accept_write(world, B, NAME("first"));
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    erase(world, A, "p");
    assert_int_equal(sim_session_write(world, A, "p", NAME("again")), GS_EERASED);
    accept_write(world, B, NAME("late"));
    assert_erased_everywhere(world);
}

static void test_a_volatile_aggregate_does_not_return(void **state) {
    struct sim_world *world = *state;
    sim_sessions_set_schema(world, A, "{'lifetime':{'kind':'volatile','ttlSeconds':600}}");
    sim_run(world, 3000);
    accept_write(world, B, NAME("first"));
    sim_run(world, 200);
    assert_true(sim_session_read(world, A, "p").exists);
    sim_sessions_isolate(world, B, true);
    erase(world, A, "p");
    assert_false(sim_session_read(world, A, "p").exists);
    accept_write(world, B, NAME("late"));
    assert_erased_everywhere(world);
}

static void test_a_concurrent_rollback_restores_nothing(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, NAME("first"));
    accept_write(world, A, NAME("second"));
    sim_run(world, 100);
    struct sim_rollback rollback = {.node = B, .id = "p", .event = sim_rollbacks_find_last(world, B, "p")};
    sim_sessions_isolate(world, B, true);
    erase(world, A, "p");
    sim_rollbacks_run(world, &rollback, 1);
    assert_int_equal(rollback.outcome, SIM_ROLLBACK_WRITTEN);
    assert_string_equal(sim_session_read(world, B, "p").state, "{'name':'first'}");
    assert_erased_everywhere(world);
}

static void test_an_erasure_without_its_event_is_recorded_again(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, NAME("first"));
    assert_int_equal(erase_as(world, A, SIM_THING, "p", false), 0);
    sim_run(world, GS_ERASURE_REPEAT_MS / 2);
    assert_true(is_erased(world, B, "p"));
    assert_false(gs_erasure_is_recorded(world->nodes[B].core, text(SIM_THING), text("p")));
    assert_erased_everywhere(world);
}

static struct gs_command *ask_jobs(struct sim_world *world, uint32_t node, const struct gs_sync_request *request) {
    struct gs_command *command = gs_command_new(GS_COMMAND_SYNC);
    command->request.sync = *request;
    assert_true(call(world, node, command));
    assert_int_equal(command->error, 0);
    return command;
}

/* The links are slow, so an erasure is under way at every stage of the comparisons that both regions run. */
static void test_a_comparison_finds_no_difference(void **state) {
    struct sim_world *world = *state;
    char ids[40][8];
    for (size_t i = 0; i < 40; i++) {
        (void)snprintf(ids[i], sizeof ids[i], "p%zu", i);
        assert_int_equal(sim_session_write(world, A, ids[i], NAME("first")), 0);
    }
    sim_run(world, 500);
    world->links[A][B].slow_ms = world->links[A][C].slow_ms = 100;
    for (uint32_t node = A; node <= B; node++) {
        gs_command_free(ask_jobs(world, node, &(struct gs_sync_request){.ask = GS_SYNC_START, .mode = GS_SYNC_VERIFY}));
    }
    for (size_t i = 0; i < 40; i++) {
        erase(world, A, ids[i]);
        sim_run(world, 20);
    }
    sim_sessions_settle(world);
    for (uint32_t node = A; node <= B; node++) {
        assert_int_not_equal(world->nodes[node].core->stats.verify_runs, 0);
        assert_int_equal(world->nodes[node].core->stats.verify_differing, 0);
    }
}

/* --- holds --- */

#define RUN_UNTIL(world, ms, condition)                                   \
    for (const uint64_t end_ms = (world)->now_ms + (ms); !(condition);) { \
        sim_run(world, 1);                                                \
        assert_string_equal((world)->failure, "");                        \
        assert_true((world)->now_ms < end_ms);                            \
    }

enum { CROWD = 600 /* players, whose snapshot has many chunks */ };

static bool is_removed(const struct sim_world *world, uint32_t node, const char *id) {
    uint8_t key[GS_CELL_KEY_MAX];
    return sim_is_removed(&world->nodes[node], gs_cell_key(text(SIM_THING), text(id), key));
}

/* `region` is the first one that the erasure's status names. */
static void assert_held(struct sim_world *world, uint32_t node, const char *id, enum gs_erasure_wait wait,
                        uint32_t region) {
    struct gs_command *command = gs_command_new(GS_COMMAND_STABILITY);
    command->request.stability.key = (struct gs_read_key){.aggregate_type = text(SIM_THING), .aggregate_id = text(id)};
    assert_true(call(world, node, command));
    assert_false(is_removed(world, node, id));
    assert_int_equal(command->result.stability.erasure_wait, wait);
    assert_string_equal(command->result.stability.holders[0].region.text,
                        gs_trust_find_key(&world->trust, &world->nodes[region].keys.public_key)->region);
    gs_command_free(command);
}

static void test_the_removal_waits_for_a_second_region(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, NAME("first"));
    sim_run(world, 100);
    sim_sessions_isolate(world, A, true);
    erase(world, A, "p");
    for (int starts = 0; starts < 2; starts++) {
        sim_run(world, 3000);
        assert_false(sim_session_read(world, A, "p").exists);
        assert_false(is_removed(world, A, "p"));
        sim_sessions_restart(world, A);
    }
    sim_run(world, 3000);
    assert_int_equal(world->nodes[A].core->erasures->wait, GS_ERASURE_AWAITS_REGION);
    sim_set_links(world, &world->nodes[A], 1U << C, false);
    RUN_UNTIL(world, 5000, is_removed(world, A, "p") && is_removed(world, C, "p"));
    assert_erased_everywhere(world);
}

static void test_an_only_region_removes_at_once(void **state) {
    struct sim_world *world = sim_sessions_open(7, 1, false);
    (void)state;
    erase(world, A, "p");
    RUN_UNTIL(world, 100, is_removed(world, A, "p"));
    sim_sessions_close(world);
}

static bool is_whole(struct sim_world *world) {
    bool whole = true;
    for (uint32_t i = 0; whole && i < NODES; i++) {
        whole = world->nodes[i].core != NULL && !gs_core_is_catching_up(world->nodes[i].core) &&
                gs_suspensions_open_count(world->nodes[i].core) == 0;
    }
    return whole && sim_all_linked(world) && sim_forms_open(world) && sim_all_agree(world);
}

static const char *player_id(uint32_t number) {
    static char id[16];
    (void)snprintf(id, sizeof id, "p%u", number);
    return id;
}

/* Retention has removed the players' events from every log. */
static struct sim_world *open_aged(uint32_t players) {
    const struct sim_plan plan = {.seed = 2,
                                  .nodes = NODES,
                                  .delay_ms_max = 1, /* messages arrive in order */
                                  .disk_ms_max = 3,
                                  .suspensions = true,
                                  .rights = true,
                                  .catches_up = true,
                                  .asides = true,
                                  .retention_ms = 500};
    struct sim_world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    sim_world_open(world, &plan);
    world->healed = true;
    for (uint32_t i = 0; i < NODES; i++) {
        world->nodes[i].clock_offset_ms = 5000; /* no clock goes back */
    }
    RUN_UNTIL(world, 30000, is_whole(world));
    for (uint32_t i = 0; i < players; i++) {
        assert_int_equal(sim_session_write(world, i % NODES, player_id(i), NAME("first")), 0);
    }
    sim_run(world, 10000);
    for (uint32_t i = 0; i < NODES; i++) {
        assert_int_not_equal(world->nodes[i].core->base->position, 0);
    }
    return world;
}

static bool suspend(struct sim_world *world, uint32_t node) {
    (void)sim_suspensions_force(world, A, node);
    sim_run(world, 100);
    return gs_suspension_describe(world->nodes[A].core, &world->nodes[node].keys.public_key).stage ==
           GS_SUSPENSION_SUSPENDED;
}

/* The erasure of p0 has reached the other regions, but may be newer than the rewind point when the links fail. */
static void test_a_return_needs_no_snapshot(void **state) {
    (void)state;
    for (uint64_t before_ms = 20; before_ms < 1500; before_ms *= 2) {
        struct sim_world *world = open_aged(NODES);
        erase(world, B, "p2"); /* its checkpoint is the next rewind point */
        sim_run(world, 100);
        erase(world, B, "p0");
        sim_run(world, before_ms);
        sim_sessions_isolate(world, C, true);
        erase(world, C, "p1");
        sim_run(world, 2000);
        assert_held(world, C, "p1", GS_ERASURE_AWAITS_REGION, A);
        if (before_ms % 3 == 1) {
            sim_sessions_restart(world, C);
        }
        RUN_UNTIL(world, 60000, suspend(world, C));
        sim_sessions_isolate(world, C, false);
        RUN_UNTIL(world, 60000, is_whole(world));
        for (uint32_t i = 0; i < NODES; i++) {
            RUN_UNTIL(world, 5000, is_removed(world, i, "p0") && is_removed(world, i, "p1"));
        }
        assert_int_equal(world->rewound, 1);
        assert_int_equal(world->aside, 0);
        sim_sessions_close(world);
    }
}

static const struct gs_bootstrap *transfer(const struct sim_world *world) {
    static const struct gs_bootstrap none;
    return world->nodes[C].core != NULL ? world->nodes[C].core->bootstrap : &none;
}

/* Region C loses its disk, and receives the root of a snapshot without its links to `cut`. Returns the sender. */
static uint32_t begin_snapshot(struct sim_world *world, uint64_t cut) {
    struct sim_outages outages = {0};
    world->links[A][C].slow_ms = world->links[B][C].slow_ms = 150;
    sim_outage_begin(world, &outages, C, SIM_KILLED);
    sim_outage_end(world, &outages, C, SIM_EMPTY_DISK);
    sim_set_links(world, &world->nodes[C], cut, true);
    RUN_UNTIL(world, 30000, transfer(world)->phase == GS_BOOTSTRAP_FETCHING);
    return memcmp(&transfer(world)->key, &world->nodes[A].keys.public_key, sizeof(gs_public_key)) == 0 ? A : B;
}

/* The transfer continues at so many bytes per second. */
static void limit_snapshot(struct sim_world *world, uint64_t rate) {
    world->nodes[C].core->bootstrap->rate = rate;
}

static void finish_snapshot(struct sim_world *world, uint32_t erased) {
    RUN_UNTIL(world, 120000, world->installed == 1);
    RUN_UNTIL(world, 30000, world->nodes[C].core != NULL && !gs_core_is_catching_up(world->nodes[C].core));
    for (uint32_t i = 0; i < erased; i++) {
        assert_true(is_erased(world, C, player_id(i)));
    }
    for (uint32_t i = 0; i < NODES; i++) {
        RUN_UNTIL(world, 30000, is_removed(world, i, player_id(erased - 1)));
    }
    sim_sessions_settle(world);
    sim_sessions_close(world);
}

/* The transfer outlasts GS_ERASURE_ASK_MS. */
static void test_a_snapshot_finishes_while_players_are_erased(void **state) {
    struct sim_world *world = open_aged(CROWD);
    uint32_t erased = 0;
    bool is_confirmed = false;
    (void)state;
    erase(world, A, player_id(erased++));
    sim_run(world, 100);
    const uint32_t sender = begin_snapshot(world, 0);
    const uint64_t began_ms = world->now_ms;
    const uint64_t position = world->nodes[sender].core->log.position;
    limit_snapshot(world, 2000);
    for (; transfer(world)->active && erased < CROWD / 2; erased++) {
        assert_string_equal(transfer(world)->trouble, "");
        is_confirmed = transfer(world)->confirmed;
        erase(world, erased % 2, player_id(erased));
        assert_int_equal(sim_session_write(world, erased % 2, player_id(CROWD - erased), GOLD(1)), 0);
        sim_run(world, 200);
        if (erased == 5) {
            assert_held(world, sender, "p1", GS_ERASURE_AWAITS_SNAPSHOT, C);
        } else if (erased == 50) { /* retention must leave the means to rebuild the snapshot's states */
            RUN_UNTIL(world, 2000, world->nodes[sender].pending_truncation != NULL);
            assert_in_range(world->nodes[sender].pending_truncation->rewind_position, 1, position);
        }
    }
    assert_int_equal(world->installed, 1);
    assert_true(is_confirmed && world->now_ms - began_ms > GS_ERASURE_ASK_MS + 5000);
    finish_snapshot(world, erased);
}

/* The second region has had no link with the receiver, and so has removed the values. */
static void test_a_late_second_region_does_not_contradict_the_sender(void **state) {
    struct sim_world *world = open_aged(CROWD);
    (void)state;
    assert_int_equal(begin_snapshot(world, 1U << B), A);
    limit_snapshot(world, 2000);
    erase(world, B, "p0");
    RUN_UNTIL(world, 5000, is_removed(world, B, "p0"));
    sim_set_links(world, &world->nodes[C], 1U << B, false);
    RUN_UNTIL(world, 120000, transfer(world)->second_tries > 2 || transfer(world)->trouble[0] != '\0');
    assert_string_equal(transfer(world)->trouble, "");
    finish_snapshot(world, 1);
}

/* The late write changes the aggregate's version, but not its leaf. The receiver must count it only once. */
static void test_an_erased_aggregate_changes_during_a_snapshot(void **state) {
    struct sim_world *world = open_aged(CROWD);
    (void)state;
    world->links[A][B].slow_ms = 5000;
    erase(world, A, "p0");
    assert_int_equal(sim_session_write(world, B, "p0", NAME("late")), 0);
    assert_int_equal(begin_snapshot(world, 1U << B), A);
    limit_snapshot(world, 1);
    world->links[A][B].slow_ms = 0;
    RUN_UNTIL(world, 10000, gs_cell_find(world->nodes[A].core, text(SIM_THING), text("p0"))->version == 3);
    limit_snapshot(world, 0);
    RUN_UNTIL(world, 60000, world->installed == 1);
    sim_sessions_isolate(world, C, false);
    RUN_UNTIL(world, 60000, is_whole(world));
    sim_sessions_restart(world, C);
    finish_snapshot(world, 1);
}

/* The receiver retains the aggregate's chunk from before the late write, because the next root has the same leaf
 * (expected failure resumed_snapshot_misses_version). */
static void test_an_erased_aggregate_changes_between_attempts(void **state) {
    struct sim_world *world = open_aged(CROWD);
    (void)state;
    world->links[A][B].slow_ms = 5000;
    erase(world, A, "p0");
    assert_int_equal(sim_session_write(world, B, "p0", NAME("late")), 0);
    assert_int_equal(begin_snapshot(world, 1U << B), A);
    RUN_UNTIL(world, 3000, transfer(world)->done_leaves == transfer(world)->root.leaves);
    gs_bootstrap_peer_down(world->nodes[C].core, transfer(world)->link);
    world->nodes[C].core->bootstrap->retry_mono_ms = UINT64_MAX;
    world->links[A][B].slow_ms = 0;
    RUN_UNTIL(world, 10000, gs_cell_find(world->nodes[A].core, text(SIM_THING), text("p0"))->version == 3);
    world->nodes[C].core->bootstrap->retry_mono_ms = 0;
    RUN_UNTIL(world, 60000, world->installed == 1);
    sim_sessions_isolate(world, C, false);
    RUN_UNTIL(world, 60000, is_whole(world));
    finish_snapshot(world, 1);
}

static bool health_mentions(const struct sim_world *world, const char *words) {
    struct gs_trouble troubles[GS_TROUBLES_MAX];
    bool mentions = false;
    for (uint32_t i = gs_core_troubles(world->nodes[C].core, troubles, GS_TROUBLES_MAX); i-- > 0;) {
        mentions = mentions || strstr(troubles[i].detail, words) != NULL;
    }
    return mentions;
}

static void test_a_stalled_receiver_delays_no_erasure_for_long(void **state) {
    struct sim_world *world = open_aged(CROWD);
    (void)state;
    const uint32_t sender = begin_snapshot(world, 0);
    const gs_public_key *other = &world->nodes[A + B - sender].keys.public_key;
    limit_snapshot(world, 1);
    erase(world, A, "p0");
    sim_run(world, GS_COMPARE_IDLE_MS / 2);
    assert_held(world, sender, "p0", GS_ERASURE_AWAITS_SNAPSHOT, C);
    RUN_UNTIL(world, GS_COMPARE_IDLE_MS, is_removed(world, A, "p0") && is_removed(world, B, "p0"));
    limit_snapshot(world, 0);
    RUN_UNTIL(world, 5000, health_mentions(world, "the peer has ended the transfer"));
    RUN_UNTIL(world, 5000, transfer(world)->link != 0);
    assert_memory_equal(&transfer(world)->key, other, sizeof *other);
    finish_snapshot(world, 1);
}

/* The hold is made older, instead of simulating hours. */
static void test_a_slow_receiver_delays_no_erasure_for_ever(void **state) {
    struct sim_world *world = open_aged(CROWD);
    (void)state;
    const uint32_t sender = begin_snapshot(world, 0);
    limit_snapshot(world, 2000);
    erase(world, sender, "p0");
    sim_run(world, 1000);
    world->nodes[sender].core->erasures->held[0].since_mono_ms -= GS_ERASURE_HOLD_MAX_MS - 2000;
    RUN_UNTIL(world, 1500, is_removed(world, sender, "p0"));
    finish_snapshot(world, 1);
}

/* --- seeded runs --- */

enum { PLAYERS = 8, ACTIONS = 120 };

enum { WITH_CRASHES, WITH_FORKS, WITH_SNAPSHOTS, VARIANTS };

struct totals {
    uint64_t erased, rejected, cuts, snapshots, removed;
};

static struct sim_plan draw_plan(uint64_t seed) {
    struct sim_plan plan;
    sim_plan_draw(seed, 0, &plan);
    plan.nodes = 3 + (uint32_t)(seed % 2);
    plan.seeds = SIM_SEEDS_ALL;
    plan.byzantine = plan.mixed = plan.retires = plan.found_disks = plan.restored_disks = plan.lying_disks = false;
    plan.clones = plan.images = seed % VARIANTS == WITH_FORKS; /* the image of a machine signs a second history */
    plan.partitions = plan.partitions || plan.images;
    plan.calls = plan.images ? 0 : plan.calls;
    plan.chaos_ms += 9000;
    plan.wiped_disks = plan.asides = seed % VARIANTS == WITH_SNAPSHOTS;
    plan.retention_ms = plan.asides ? 50 + plan.fault_every_ms % 200 : 0;
    plan.rights = true; /* only then do the nodes declare their feature level */
    plan.rules = false;
    plan.cold = seed % 5 == 0;
    if (plan.asides) {
        plan.fault_every_ms = 200 + plan.fault_every_ms % 300;
        plan.chaos_ms += 6000;
    }
    sim_options_add(&plan, SIM_OPTIONS_SHIPPED | SIM_OPTION_CLOSED);
    sim_options_print(&plan);
    return plan;
}

static int write_player(struct sim_world *world, uint32_t node, const char *id) {
    static const struct gs_slice name = {(const uint8_t *)"n", 1};
    static const uint8_t one = 1;
    const struct gs_op op = {.kind = GS_OP_INCREMENT, .path = {.depth = 1, .names = &name}, .value = {&one, 1}};
    const struct gs_write_change change = {
        .aggregate_type = text(SIM_THING), .aggregate_id = text(id), .ops = &op, .op_count = 1};
    return submit(world, node, &(struct gs_write){.event_type = text("played"), .change_count = 1, .changes = &change});
}

static void act(struct sim_world *world, uint32_t player, bool *erased, struct totals *totals) {
    const char id[] = {'p', (char)('0' + player), '\0'};
    uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    if (world->nodes[node].core == NULL || world->nodes[node].paused_until_ms > world->now_ms) {
        return;
    }
    if (player > 0 && sim_chance(&world->rng, 15)) {
        bool is_image = world->copy != 0 && node == world->copy; /* its disk is discarded at the end */
        erased[player] = (erase_as(world, node, SIM_THING, id, true) == 0 && !is_image) || erased[player];
        return;
    }
    bool was_erased = is_erased(world, node, id);
    int error = write_player(world, node, id);
    assert_true(error != 0 || !was_erased);
    assert_true(error != GS_EERASED || player > 0);
    totals->rejected += error == GS_EERASED;
}

/* An acknowledged erasure can be lost only together with a disk. In any case, all regions agree. */
static void check_player(struct sim_world *world, uint32_t player, bool was_acknowledged) {
    const char id[] = {'p', (char)('0' + player), '\0'};
    bool expected = (was_acknowledged && !world->plan.wiped_disks) || is_erased(world, 0, id);
    for (uint32_t node = 0; node < world->plan.nodes; node++) {
        const struct gs_core *core = world->nodes[node].core;
        const struct gs_cell *cell = gs_cell_find(core, text(SIM_THING), text(id));
        assert_int_equal(gs_erasure_is_recorded(core, text(SIM_THING), text(id)), expected);
        assert_false(expected && cell->listed);
    }
    for (uint32_t node = 0; expected && node < world->plan.nodes; node++) {
        RUN_UNTIL(world, 30000, is_removed(world, node, id)); /* every hold ends */
    }
}

static bool has_settled(struct sim_world *world) {
    bool settled = sim_all_agree(world) && sim_forks_done(world);
    for (uint32_t node = 0; settled && node < world->plan.nodes; node++) {
        settled = world->nodes[node].core != NULL && world->nodes[node].core->erasures->cut_count == 0;
    }
    return settled;
}

static void run_seed(uint64_t seed, struct totals *totals) {
    const struct sim_plan plan = draw_plan(seed);
    struct sim_world *world = calloc(1, sizeof *world);
    bool erased[PLAYERS] = {false};
    assert_non_null(world);
    sim_world_open(world, &plan);
    while (world->now_ms < plan.chaos_ms) {
        sim_run(world, 1 + sim_below(&world->rng, 2 * plan.chaos_ms / ACTIONS));
        assert_string_equal(world->failure, "");
        act(world, (uint32_t)sim_below(&world->rng, PLAYERS), erased, totals);
    }
    sim_heal(world);
    sim_run(world, 5000);
    for (int i = 0; i < 1000 && !world->failed && !has_settled(world); i++) {
        sim_run(world, 200);
    }
    sim_check_agreement(world);
    assert_string_equal(world->failure, "");
    assert_true(has_settled(world));
    for (uint32_t player = 0; player < PLAYERS; player++) {
        check_player(world, player, erased[player]);
        totals->erased += erased[player];
    }
    totals->cuts += world->cuts;
    totals->snapshots += world->installed;
    totals->removed += world->removed;
    sim_sessions_close(world);
}

static void test_seeded_runs(void **state) {
    struct totals totals = {0};
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + run_count; seed++) {
        run_seed(seed, &totals);
    }
    print_message("%llu erasures, %llu rejected writes, %llu truncated logs, %llu snapshots, %llu purged records\n",
                  (unsigned long long)totals.erased, (unsigned long long)totals.rejected,
                  (unsigned long long)totals.cuts, (unsigned long long)totals.snapshots,
                  (unsigned long long)totals.removed);
    assert_true(run_count < 30 || (totals.erased >= 3 * run_count && totals.rejected >= run_count && totals.cuts > 0 &&
                                   totals.snapshots > 0 && totals.removed > 0));
}

#define WARM_AND_COLD(test)                                        \
    cmocka_unit_test_setup_teardown(test, open_warm, close_world), \
        cmocka_unit_test_setup_teardown(test, open_cold, close_world)

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        WARM_AND_COLD(test_concurrent_writes_leave_nothing),
        WARM_AND_COLD(test_a_region_erases_what_only_another_one_has),
        WARM_AND_COLD(test_a_second_erasure_writes_nothing),
        WARM_AND_COLD(test_it_survives_a_restart),
        WARM_AND_COLD(test_it_needs_no_home),
        WARM_AND_COLD(test_a_volatile_aggregate_does_not_return),
        WARM_AND_COLD(test_a_concurrent_rollback_restores_nothing),
        WARM_AND_COLD(test_an_erasure_without_its_event_is_recorded_again),
        WARM_AND_COLD(test_a_comparison_finds_no_difference),
        WARM_AND_COLD(test_the_removal_waits_for_a_second_region),
        cmocka_unit_test(test_an_only_region_removes_at_once),
        cmocka_unit_test(test_a_return_needs_no_snapshot),
        cmocka_unit_test(test_a_snapshot_finishes_while_players_are_erased),
        cmocka_unit_test(test_a_late_second_region_does_not_contradict_the_sender),
        cmocka_unit_test(test_an_erased_aggregate_changes_during_a_snapshot),
        cmocka_unit_test(test_a_stalled_receiver_delays_no_erasure_for_long),
        cmocka_unit_test(test_a_slow_receiver_delays_no_erasure_for_ever),
        cmocka_unit_test(test_seeded_runs),
    };
    const struct CMUnitTest resumed[] = {cmocka_unit_test(test_an_erased_aggregate_changes_between_attempts)};
    if (argc == 2 && strcmp(argv[1], "--resumed") == 0) {
        return sodium_init() < 0 ? 1 : cmocka_run_group_tests(resumed, NULL, NULL);
    }
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    run_count = argc > 1 ? strtoull(argv[1], NULL, 10) : run_count;
    first_seed = argc > 2 ? strtoull(argv[2], NULL, 10) : first_seed;
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

/* Expiry between regions: scenes in which one race is staged to the millisecond, and seeded worlds in which sessions
 * are written, expire and are created again under partitions, restarts and clocks that differ. Some of them run
 * with regions that delete without an announcement and restore afterward, as earlier releases did.
 *
 * usage: test_expiry [WORLDS [FIRST_SEED]] */
#include "node/base/items.h"
#include "node/core/closing/closing.h"
#include "node/core/peers/members.h"
#include "node/core/storage.h"
#include "node/core/write/write.h"
#include "node/model/event_types.h"
#include "node/model/internal_types.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/drains.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/rollbacks.h"
#include "tests/simulation/sessions.h"

#include <globalstate/expiry.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { A, B, C, NODES, TTL_MS = 3000 };

#define CREATE "[{'op':'set','path':'/old-user','value':'ada'},{'op':'expire','inSeconds':3}]"
#define GUARD "{'op':'require','path':'/old-user','exists':true}"
#define GOLD(initial) "{'op':'create','path':'/gold','type':'bounded_counter','initial':" #initial "}"

/* One write of each field type. A session that is created again uses /n, too, but adds only 1. */
static const char *const old_writes[] = {
    "[" GUARD ",{'op':'increment','path':'/n','by':1000}]",
    "[" GUARD ",{'op':'set','path':'/old-map/deep/x','value':1}]",
    "[" GUARD ",{'op':'add','path':'/old-set','value':'x'}]",
    "[" GUARD ",{'op':'create','path':'/old-rw','type':'set_rw'},{'op':'add','path':'/old-rw','value':'x'}]",
    "[" GUARD ",{'op':'insert','path':'/old-list','index':0,'value':1}]",
    "[" GUARD ",{'op':'score','path':'/old-board','member':'ada','by':5}]",
    "[" GUARD ",{'op':'max','path':'/old-max','by':5},{'op':'min','path':'/old-min','by':5}]",
    "[" GUARD ",{'op':'enable','path':'/old-flag'},{'op':'observe','path':'/old-seen','value':1}]",
    "[" GUARD ",{'op':'create','path':'/old-mv','type':'mvregister'},{'op':'set','path':'/old-mv','value':1}]",
    "[" GUARD ",{'op':'increment','path':'/old-prize','by':5,'once':'prize'}]",
    "[" GUARD
    ",{'op':'create','path':'/old-gold','type':'bounded_counter'},{'op':'increment','path':'/old-gold','by':9}]",
    "[" GUARD ",{'op':'create','path':'/old-pool','type':'bounded_counter'},"
    "{'op':'increment','path':'/old-pool','by':9,'once':'grant'}]",
};

enum { OLD_WRITES = sizeof old_writes / sizeof old_writes[0], WITHOUT_RIGHTS = OLD_WRITES - 2 };

static uint64_t world_count = 40;
static uint64_t first_seed = 1;

/* Which regions delete without an announcement, like every region of 0.6, and one of 0.7 in a staged launch. */
static enum style {
    ANNOUNCING, /* none */
    DIRECT,     /* all */
    UPGRADED,   /* all, until they are stopped and upgraded before the partitions end */
    MIXED       /* only region A */
} style;
static const struct sim_world *running; /* for MIXED */

bool __real_gs_joining_has_others(const struct gs_core *core);
bool __wrap_gs_joining_has_others(const struct gs_core *core);

uint32_t __real_gs_acting_count_others(const struct gs_core *core);
uint32_t __wrap_gs_acting_count_others(const struct gs_core *core);

static bool announces(const struct gs_core *core) {
    return style == ANNOUNCING || (style == MIXED && core != running->nodes[A].core);
}

bool __wrap_gs_joining_has_others(const struct gs_core *core) {
    return announces(core) && __real_gs_joining_has_others(core);
}

uint32_t __wrap_gs_acting_count_others(const struct gs_core *core) {
    return announces(core) ? __real_gs_acting_count_others(core) : 0;
}

bool __real_gs_expiry_is_owner(const struct gs_core *core, const struct gs_cell *cell, const struct gs_expiry *expiry);
bool __wrap_gs_expiry_is_owner(const struct gs_core *core, const struct gs_cell *cell, const struct gs_expiry *expiry);

/* The other regions left the deletion to the setter for some seconds. */
bool __wrap_gs_expiry_is_owner(const struct gs_core *core, const struct gs_cell *cell, const struct gs_expiry *expiry) {
    return announces(core) ? __real_gs_expiry_is_owner(core, cell, expiry)
                           : gs_expiry_find_owner(core, &expiry->set.origin) == core->origins.self;
}

static int open_warm(void **state) {
    *state = sim_sessions_open(7, NODES, false);
    return 0;
}

static int open_cold(void **state) {
    *state = sim_sessions_open(7, NODES, true);
    return 0;
}

static int open_warm_direct(void **state) {
    style = DIRECT;
    return open_warm(state);
}

static int open_cold_direct(void **state) {
    style = DIRECT;
    return open_cold(state);
}

static int close_world(void **state) {
    style = ANNOUNCING;
    sim_sessions_close(*state);
    return 0;
}

static void accept_write(struct sim_world *world, uint32_t node, const char *ops) {
    assert_int_equal(sim_session_write(world, node, "s", ops), 0);
}

static void assert_state(struct sim_world *world, uint32_t node, const char *state) {
    struct sim_session session = sim_session_read(world, node, "s");
    assert_int_equal(session.error, 0);
    assert_string_equal(session.state, state);
    assert_int_equal(sim_sessions_count(world, node), state[0] != '\0' ? 1 : 0);
}

/* Runs the validator of every node, which writes the repairs. */
static void repair(struct sim_world *world, uint32_t ms) {
    struct sim_compensator validators[SIM_NODES_MAX] = {0};
    for (const uint64_t end_ms = world->now_ms + ms; world->now_ms < end_ms; sim_run(world, 5)) {
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            validators[i].node = i;
            (void)sim_compensator_step(world, &validators[i]);
        }
    }
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        sim_compensator_close(world, &validators[i]);
    }
}

static void settle(struct sim_world *world) {
    if (style == UPGRADED) {
        style = ANNOUNCING;
        for (uint32_t i = 0; i < world->plan.nodes; i++) {
            sim_sessions_restart(world, i);
            repair(world, (uint32_t)sim_below(&world->rng, 10000));
        }
    }
    sim_heal(world);
    repair(world, 15000);
    sim_sessions_settle(world);
}

/* The state is final in every region, and nothing is merely hidden. */
static void assert_settles_to(struct sim_world *world, const char *state) {
    settle(world);
    for (uint32_t i = 0; i < NODES; i++) {
        assert_state(world, i, state);
        assert_int_equal(world->nodes[i].core->expiries->hidden, 0);
    }
}

/* Creates the session in region A, and returns its expiry time once every linked region has it. */
static uint64_t create(struct sim_world *world) {
    accept_write(world, A, CREATE);
    sim_run(world, 100);
    return sim_session_read(world, A, "s").expires_ms;
}

static void run_to(struct sim_world *world, uint64_t wall_ms) {
    uint64_t now_ms = sim_node_wall_ms(world, &world->nodes[A]);
    assert_true(now_ms <= wall_ms);
    sim_run(world, wall_ms - now_ms);
}

static void write_every_type(struct sim_world *world, uint32_t node, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        accept_write(world, node, old_writes[i]);
    }
}

static void test_it_is_gone_before_the_deletion_arrives(void **state) {
    struct sim_world *world = *state;
    uint64_t at_ms = create(world);
    sim_sessions_isolate(world, A, true);
    run_to(world, at_ms - 1);
    assert_int_equal(sim_sessions_count(world, B), 1);
    sim_run(world, 1);
    assert_int_equal(sim_sessions_count(world, B), 0);
    assert_state(world, B, "");
    assert_true(sim_session_read(world, B, "s").is_expired);
    assert_int_equal(sim_session_write(world, B, "s", old_writes[0]), GS_EGUARD);
    assert_int_equal(sim_session_write(world, C, "s", "[{'op':'expire','inSeconds':60}]"), GS_EGUARD);
    assert_settles_to(world, "");
}

/* The writes of region B are still on their way when region A wants to create the session again. */
static void test_a_late_write_is_never_seen(void **state) {
    struct sim_world *world = *state;
    uint64_t at_ms = create(world);
    world->links[A][B].slow_ms = world->links[B][C].slow_ms = 600;
    run_to(world, at_ms - 300);
    write_every_type(world, B, WITHOUT_RIGHTS);
    run_to(world, at_ms + 10);
    accept_write(world, A, "[{'op':'increment','path':'/n','by':1}]");
    for (int i = 0; i < 200; i++) {
        sim_run(world, 5);
        assert_state(world, A, "{'n':1}");
    }
    assert_settles_to(world, "{'n':1}");
}

static void count_deletion(void *count, const gs_origin *origin, const struct gs_event *event) {
    (void)origin;
    *(uint32_t *)count += gs_slice_is(event->event_type, GS_EXPIRED_EVENT_TYPE) ? 1 : 0;
}

static uint32_t count_deletions(struct sim_world *world, uint32_t node) {
    uint32_t count = 0;
    sim_disk_visit(world, &world->nodes[node].disk, count_deletion, &count);
    return count;
}

static void test_an_id_is_not_reused_before_the_deletion(void **state) {
    static const char add[] = "[{'op':'increment','path':'/n','by':1}]";
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    write_every_type(world, B, OLD_WRITES);
    run_to(world, at_ms);
    for (uint32_t i = 0; i < NODES; i++) {
        assert_int_equal(sim_session_write(world, i, "s", add), GS_EOVERLOADED);
        assert_int_equal(count_deletions(world, i), 0);
    }
    sim_sessions_isolate(world, B, false);
    accept_write(world, C, add);
    assert_settles_to(world, "{'n':1}");
    assert_int_equal(count_deletions(world, A), 1);
}

/* The merge can still bring a renewal. Only its declaration is real here, and the region retracts that afterward. */
static void test_a_region_with_a_paused_merge_acknowledges_no_expiry(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    struct gs_core *merging = world->nodes[B].core;
    char id[GS_MEMBER_ID_SIZE];
    const struct gs_slice name = gs_characters_of(GS_MERGING_FIELD);
    const struct gs_op op = {.kind = GS_OP_SET, .path = {1, &name}, .value = gs_slice_make("\xc3", 1)};
    const struct gs_write_change change = {.aggregate_type = gs_characters_of(GS_MEMBER_TYPE),
                                           .aggregate_id = gs_member_id(&merging->config.keys.public_key, id),
                                           .kind = GS_WRITE_OPS,
                                           .ops = &op,
                                           .op_count = 1};
    const struct gs_write write = {.event_type = gs_characters_of(GS_MERGE_PENDING_EVENT_TYPE),
                                   .internal = true,
                                   .change_count = 1,
                                   .changes = &change};
    assert_int_equal(gs_write_own(merging, &write), 0);
    run_to(world, at_ms + 20000);
    assert_int_equal(count_deletions(world, A), 0);
    merging->expiries->acks.must_retract = true;
    assert_settles_to(world, "");
    assert_int_equal(count_deletions(world, A), 1);
}

static void test_a_write_that_did_not_know_the_time(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, "[{'op':'set','path':'/old-user','value':'ada'}]");
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    uint64_t at_ms = create(world);
    accept_write(world, B, "[{'op':'set','path':'/score','value':7}]");
    run_to(world, at_ms + 10000);
    assert_settles_to(world, style == DIRECT ? "{'score':7}" : "");
}

/* The deletion also removes the time that the writer knew, so a write that stayed would never expire. */
static void test_a_write_ends_with_a_time_that_was_brought_forward(void **state) {
    struct sim_world *world = *state;
    create(world);
    accept_write(world, A, "[{'op':'expire','inSeconds':3600}]");
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'set','path':'/score','value':7}]");
    accept_write(world, A, "[{'op':'expire','inSeconds':1}]");
    sim_run(world, 10000);
    assert_settles_to(world, "");
}

static void test_a_concurrent_postponement_stays(void **state) {
    struct sim_world *world = *state;
    uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'set','path':'/score','value':7},{'op':'expire','inSeconds':3600}]");
    accept_write(world, B, "[{'op':'increment','path':'/n','by':1}]");
    run_to(world, at_ms + 10000);
    assert_settles_to(world, "{'n':1,'old-user':'ada','score':7}");
    assert_int_not_equal(sim_session_read(world, A, "s").expires_ms, 0);
}

/* Region C's clock is ahead, so region B's timestamps are after the deletion while its own clock is not. */
static void test_a_postponement_with_a_late_timestamp(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, A, true);
    world->nodes[C].clock_offset_ms += 2500;
    sim_run(world, 1000);
    assert_int_equal(sim_session_write(world, C, "other", "[{'op':'increment','path':'/n','by':1}]"), 0);
    assert_int_equal(sim_session_write(world, C, "other", "[{'op':'unset','path':''}]"), 0);
    sim_run(world, 100);
    accept_write(world, B, "[" GUARD ",{'op':'set','path':'/score','value':7},{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms + 10000);
    assert_settles_to(world, "{'old-user':'ada','score':7}");
}

/* Region B keeps the session with `ops`, while region A deletes it on expiry and creates it again. */
static void create_again_beside(struct sim_world *world, const char *ops) {
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, ops);
    run_to(world, at_ms + 1000);
    accept_write(world, A, "[{'op':'set','path':'/old-user','value':'bob'}]");
}

static void test_a_postponement_overwrites_no_later_write(void **state) {
    struct sim_world *world = *state;
    create_again_beside(world, "[{'op':'expire','inSeconds':3600}]");
    sim_sessions_restart(world, B);
    assert_settles_to(world, "{'old-user':'bob'}");
}

static void test_a_cancellation_undoes_no_later_deletion(void **state) {
    struct sim_world *world = *state;
    create_again_beside(world, "[{'op':'expire','at':null}]");
    accept_write(world, A, "[{'op':'unset','path':''}]");
    assert_settles_to(world, "");
}

/* Region B receives the deletion from region A, and only later the new session of region C. */
static void test_a_postponement_shortens_no_later_time(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms + 1000);
    sim_sessions_isolate(world, C, true);
    accept_write(world, C, "[{'op':'set','path':'/old-user','value':'bob'},{'op':'expire','inSeconds':86400}]");
    const uint64_t later_ms = sim_session_read(world, C, "s").expires_ms;
    sim_set_links(world, &world->nodes[B], 1U << A, false);
    repair(world, 10000);
    settle(world);
    assert_int_equal(sim_session_read(world, A, "s").expires_ms, later_ms);
    assert_state(world, A, "{'old-user':'bob'}");
}

/* Region C acknowledges the deletion, and creates the session again before it receives the postponement. */
static void test_a_restoration_waits_until_all_regions_have_the_postponement(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'set','path':'/score','value':7},{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms + 10000);
    sim_sessions_isolate(world, C, true);
    accept_write(world, C, "[{'op':'increment','path':'/n','by':1}]");
    sim_set_links(world, &world->nodes[B], 1U << A, false);
    repair(world, 15000);
    assert_settles_to(world, "{'n':1,'score':7}");
}

/* Region C is upgraded first, and announces the expiry. Its clock is behind when it deletes its own late write. */
static void test_an_announcement_after_the_upgrade_prevents_no_restoration(void **state) {
    struct sim_world *world = *state;
    world->nodes[A].clock_offset_ms += 25000;
    sim_run(world, 10000);
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, A, true);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'expire','inSeconds':3600}]");
    accept_write(world, C, "[{'op':'set','path':'/score','value':7}]");
    world->nodes[A].paused_until_ms = world->now_ms + TTL_MS + 30000;
    running = world;
    style = MIXED;
    run_to(world, at_ms + 35000);
    style = ANNOUNCING;
    sim_set_links(world, &world->nodes[C], 1U << A, false);
    sim_run(world, 3000);
    assert_settles_to(world, "{'old-user':'ada','score':7}");
}

/* Only the postponed time of region B outlives the deletion. Region B is unreachable again after `linked_ms`, while
 * region A restores the session. */
static void restore_beside_leftover_time(struct sim_world *world, uint32_t linked_ms, bool is_left_to_b) {
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms + 1000);
    style = ANNOUNCING;
    sim_sessions_restart(world, B); /* It deletes nothing in its first seconds. */
    sim_sessions_isolate(world, B, false);
    sim_run(world, linked_ms);
    sim_sessions_isolate(world, B, true);
    assert_int_equal(world->nodes[B].core->expiries->hidden, is_left_to_b ? 1 : 0);
    repair(world, 15000);
    assert_int_equal(world->nodes[B].core->expiries->hidden, 0);
    assert_state(world, A, "{'old-user':'ada'}");
    assert_settles_to(world, "{'old-user':'ada'}");
}

/* Region B removes the time concurrently with the restoration. */
static void test_the_removal_of_a_leftover_time_undoes_no_restoration(void **state) {
    restore_beside_leftover_time(*state, 1000, true);
}

/* Region B removes the time before region A restores the session. */
static void test_the_removal_of_a_leftover_time_prevents_no_restoration(void **state) {
    restore_beside_leftover_time(*state, 7000, false);
}

/* Nothing is left of the session when the regions meet, so the next write creates a new one. */
static void test_a_session_that_is_created_before_the_restoration_stays_new(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'expire','at':null}]");
    run_to(world, at_ms + 1000);
    sim_sessions_settle(world);
    accept_write(world, B, "[{'op':'increment','path':'/n','by':1}]");
    assert_settles_to(world, "{'n':1}");
}

/* The partition lasts longer than a replayed rollback is checked, and region A restarts during it. */
static void test_a_postponement_from_a_long_partition(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'expire','at':null}]");
    run_to(world, at_ms + 4000000);
    sim_sessions_restart(world, A);
    assert_settles_to(world, "{'old-user':'ada'}");
}

/* Region B stores the amount that it remembers, after the deletion has arrived. */
static void test_a_restoration_doubles_no_amount_that_was_set_again(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    accept_write(world, A, "[{'op':'increment','path':'/n','by':100}]");
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'set','path':'/score','value':7},{'op':'expire','at':null}]");
    run_to(world, at_ms + 1000);
    sim_sessions_settle(world);
    accept_write(world, B, "[{'op':'create','path':'/n','type':'counter'},{'op':'set','path':'/n','value':100}]");
    assert_settles_to(world, "{'n':100,'score':7}");
    assert_int_equal(sim_rollbacks_count(world, A, "s"), 1); /* it reports `not_repaired` */
}

/* Region B creates the session with `ops`, just before region A restores it. Returns the final expiry time. */
static uint64_t create_beside_restoration(struct sim_world *world, const char *ops) {
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms + 1000);
    sim_sessions_settle(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, ops);
    const uint64_t chosen_ms = sim_session_read(world, B, "s").expires_ms;
    repair(world, 2000);
    assert_state(world, A, "{'old-user':'ada'}");
    assert_settles_to(world, "{'old-user':'ada','score':7}");
    assert_int_equal(sim_session_read(world, C, "s").expires_ms, chosen_ms);
    return chosen_ms;
}

static void test_a_restoration_yields_to_a_concurrent_time(void **state) {
    assert_int_not_equal(
        create_beside_restoration(*state, "[{'op':'set','path':'/score','value':7},{'op':'expire','inSeconds':7200}]"),
        0);
}

static void test_a_restoration_yields_to_a_session_without_a_time(void **state) {
    assert_int_equal(create_beside_restoration(*state, "[{'op':'set','path':'/score','value':7}]"), 0);
}

/* Region B rolls back its own deletion. Region A writes a duplicate of it. */
static void test_a_rollback_also_cancels_the_duplicates_of_a_deletion(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    accept_write(world, B, "[" GOLD(20) "]");
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    run_to(world, at_ms + 10000);
    struct sim_rollback rollback = {.node = B, .id = "s", .event = sim_rollbacks_find_last(world, B, "s")};
    sim_rollbacks_run(world, &rollback, 1);
    assert_int_equal(rollback.outcome, SIM_ROLLBACK_WRITTEN);
    assert_settles_to(world, "{'gold':20,'old-user':'ada'}");
}

/* The write of region B survives a DELETE, and region C receives it only after the old expiry time. */
static void test_a_time_that_a_deletion_removed_does_not_return(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, A, "[{'op':'unset','path':''}]");
    accept_write(world, B, "[{'op':'set','path':'/score','value':7}]");
    sim_run(world, 100);
    sim_sessions_isolate(world, C, true);
    sim_set_links(world, &world->nodes[B], 1U << A, false);
    run_to(world, at_ms + 1000);
    assert_state(world, A, "{'score':7}");
    accept_write(world, A, "[{'op':'increment','path':'/n','by':1},{'op':'expire','at':null}]");
    assert_settles_to(world, "{'n':1,'score':7}");
    assert_int_equal(sim_session_read(world, A, "s").expires_ms, 0);
}

static void test_a_restarted_region_hears_of_a_postponement_before_it_deletes(void **state) {
    struct sim_world *world = *state;
    uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, A, "[{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms + 10);
    sim_sessions_restart(world, B);
    assert_state(world, B, "");
    world->links[A][B].slow_ms = world->links[B][C].slow_ms = 700;
    sim_sessions_isolate(world, B, false);
    accept_write(world, B, old_writes[0]);
    assert_settles_to(world, "{'n':1000,'old-user':'ada'}");
}

static uint64_t create_with_rights_everywhere(struct sim_world *world) {
    uint64_t at_ms = create(world);
    accept_write(world, A, "[" GOLD(100) "]");
    sim_run(world, 100);
    accept_write(world, B, "[{'op':'increment','path':'/gold','by':200}]");
    accept_write(world, C,
                 "[{'op':'increment','path':'/gold','by':400},{'op':'increment','path':'/gold','by':800,'once':'x'}]");
    sim_run(world, 100);
    return at_ms;
}

static void test_a_new_counter_inherits_no_rights(void **state) {
    struct sim_world *world = *state;
    run_to(world, create_with_rights_everywhere(world));
    accept_write(world, B, "[" GOLD(7) "]");
    assert_state(world, B, "{'gold':7}");
    assert_settles_to(world, "{'gold':7}");
}

/* Region C receives the event in which region B spends its rights before the deletion that caused it. */
static void test_spent_rights_cause_no_second_deletion(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create_with_rights_everywhere(world);
    sim_set_links(world, &world->nodes[C], 1U << A, true);
    world->nodes[C].clock_offset_ms -= 2000;
    run_to(world, at_ms + 10000);
    assert_settles_to(world, "");
    assert_int_equal(count_deletions(world, A), 1);
}

static void test_rights_of_an_unreachable_region_stay_hidden(void **state) {
    struct sim_world *world = *state;
    uint64_t at_ms = create_with_rights_everywhere(world);
    sim_sessions_isolate(world, B, true);
    run_to(world, at_ms + 500);
    assert_state(world, A, "");
    assert_state(world, C, "");
    assert_int_equal(sim_session_write(world, A, "s", "[{'op':'require','path':'/gold','min':1}]"), GS_EGUARD);
    assert_settles_to(world, "");
}

static void test_a_new_counter_waits_for_the_rights_of_a_stalled_region(void **state) {
    struct sim_world *world = *state;
    uint64_t at_ms = create(world);
    accept_write(world, B, "[" GOLD(200) "]");
    sim_run(world, 100);
    world->nodes[B].paused_until_ms = world->now_ms + TTL_MS + (style == DIRECT ? 1500 : 3500);
    world->nodes[B].clock_offset_ms -= 4000;
    run_to(world, at_ms);
    assert_int_equal(sim_session_write(world, A, "s", "[" GOLD(7) "]"), style == DIRECT ? GS_EBOUND : GS_EOVERLOADED);
    assert_settles_to(world, "");
    accept_write(world, A, "[" GOLD(7) "]");
    assert_settles_to(world, "{'gold':7}");
}

static void test_a_wrong_clock_hides_nothing_once_it_is_known(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':300}]");
    sim_run(world, 2000);
    for (int64_t ahead_ms = 600000; ahead_ms >= -600000; ahead_ms -= 1200000) {
        world->nodes[B].clock_offset_ms += ahead_ms;
        sim_run(world, 3000);
        assert_state(world, B, "{'n':1}");
    }
    assert_settles_to(world, "{'n':1}");
}

/* A small jump is accepted without confirmation, but the region deletes nothing in its first seconds. */
static void test_a_clock_that_is_set_back_shows_it_again(void **state) {
    struct sim_world *world = *state;
    accept_write(world, A, "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':50}]");
    sim_run(world, 2000);
    sim_sessions_isolate(world, B, true);
    sim_sessions_restart(world, B);
    world->nodes[B].clock_offset_ms += 600000;
    assert_int_equal(sim_sessions_count(world, B), 1);
    world->nodes[B].clock_offset_ms -= 600000 - 52000;
    assert_int_equal(sim_sessions_count(world, B), 0);
    world->nodes[B].clock_offset_ms -= 52000;
    (void)sim_sessions_count(world, B);
    sim_run(world, 50); /* a state that is not in memory is loaded first */
    assert_int_equal(sim_sessions_count(world, B), 1);
    assert_settles_to(world, "{'n':1}");
}

static void test_a_write_awaits_a_renewal_that_is_on_its_way(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    world->links[A][B].slow_ms = world->links[B][C].slow_ms = 400;
    run_to(world, at_ms - 100);
    accept_write(world, B, "[{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms);
    assert_state(world, A, "");
    accept_write(world, A, "[{'op':'increment','path':'/n','by':1}]");
    assert_state(world, A, "{'n':1,'old-user':'ada'}");
}

static void test_a_fast_clock_ends_no_session_of_another_region(void **state) {
    struct sim_world *world = *state;
    world->nodes[C].clock_offset_ms += (int64_t)world->nodes[C].core->config.max_skew_ms * 3 / 4;
    sim_run(world, 10000);
    create(world);
    for (int i = 0; i < 5; i++) {
        sim_run(world, TTL_MS - 300);
        accept_write(world, A, "[" GUARD ",{'op':'expire','inSeconds':3}]");
    }
}

static void test_a_fragment_of_a_deleted_session_expires(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, A, "[{'op':'unset','path':''}]");
    accept_write(world, A, "[{'op':'unset','path':''}]");
    accept_write(world, B, old_writes[0]);
    sim_sessions_isolate(world, B, false);
    run_to(world, at_ms - 100);
    assert_int_equal(sim_session_read(world, A, "s").expires_ms, at_ms);
    assert_settles_to(world, "");
}

/* Only the write that creates the counter again fails, and the new session has no expiry time. */
static void test_a_deleted_counter_is_not_revived(void **state) {
    static const char earn[] = "[" GOLD(0) ",{'op':'increment','path':'/gold','by':10}]";
    struct sim_world *world = *state;
    create(world);
    accept_write(world, B, "[" GOLD(0) ",{'op':'increment','path':'/gold','by':500}]");
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    assert_int_equal(sim_session_write(world, A, "s", "[{'op':'unset','path':''}," GOLD(10) "]"), GS_EBOUND);
    accept_write(world, A, "[{'op':'unset','path':''}]");
    assert_int_equal(sim_session_write(world, A, "s", earn), GS_EBOUND);
    accept_write(world, A, "[{'op':'increment','path':'/n','by':1}]");
    assert_int_equal(sim_session_write(world, A, "s", "[" GOLD(100) "]"), GS_EBOUND);
    sim_sessions_restart(world, A);
    assert_int_equal(sim_session_write(world, A, "s", earn), GS_EBOUND);
    assert_settles_to(world, "{'n':1}");
    accept_write(world, A, earn);
    assert_settles_to(world, "{'gold':10,'n':1}");
}

/* Region B discards its rights after the deletion. The second round has a restart. */
static void test_a_write_may_expect_the_version_of_the_deletion(void **state) {
    struct sim_world *world = *state;
    for (int round = 0; round < 2; round++) {
        const uint64_t at_ms = create(world);
        accept_write(world, B, "[" GOLD(0) ",{'op':'increment','path':'/gold','by':200}]");
        sim_run(world, 100);
        const uint64_t version = sim_session_read(world, A, "s").version + 2;
        run_to(world, at_ms + 5000);
        if (round == 1) {
            sim_sessions_restart(world, A);
            sim_run(world, 6000);
        }
        assert_true(sim_session_read(world, A, "s").version > version);
        assert_int_equal(sim_session_write_at(world, A, "s", version - 2, "[" GOLD(7) "]"), GS_EVERSIONCONFLICT);
        assert_int_equal(sim_session_write_at(world, A, "s", version, "[" GOLD(7) "]"), 0);
        assert_int_equal(sim_session_write_at(world, A, "s", version, "[" GOLD(7) "]"), GS_EVERSIONCONFLICT);
        assert_settles_to(world, "{'gold':7}");
    }
}

static void begin_incarnation(struct sim_world *world, uint32_t node) {
    const gs_origin before = world->nodes[node].core->origins.self->origin;
    for (int i = 0; gs_origin_equal(&before, &world->nodes[node].core->origins.self->origin); i++) {
        assert_true(i < 6); /* every third crash also loses the machine */
        sim_sessions_restart(world, node);
        sim_run(world, 6000);
    }
}

/* The owner would take the acknowledgments of the old incarnation for those of the new one. */
static void test_a_new_incarnation_changes_no_expiring_session_unnoticed(void **state) {
    static const char renew[] = "[{'op':'expire','inSeconds':7200}]";
    struct sim_world *world = *state;
    accept_write(world, A, "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':3600}]");
    sim_run(world, 100);
    sim_sessions_isolate(world, B, true);
    begin_incarnation(world, B);
    assert_int_equal(sim_session_write(world, B, "s", renew), GS_EOVERLOADED);
    sim_set_links(world, &world->nodes[B], 1U << C, false);
    accept_write(world, B, renew);
}

/* Region C is drained and unreachable, so the old incarnation cannot be closed. */
static void test_a_new_incarnation_ends_the_sessions_of_the_old_one(void **state) {
    struct sim_world *world = *state;
    const gs_origin old = world->nodes[A].core->origins.self->origin;
    enum gs_drain_stage stage = GS_DRAIN_NONE;
    accept_write(world, A, "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':60}]");
    assert_int_equal(sim_drain_request(world, &world->nodes[C], &(struct gs_drain_request){0}, &stage), 0);
    sim_run(world, 1000);
    sim_sessions_isolate(world, C, true);
    begin_incarnation(world, A);
    sim_run(world, 60000);
    assert_null(gs_closing_find(world->nodes[A].core, &old));
    assert_int_equal(count_deletions(world, B), 1);
}

/* The time is that of an incarnation of region C that is not closed, so ownership passes without an event of the owner.
 * Each of the other regions is unheard in one round. */
static void test_the_end_of_a_drain_causes_no_second_deletion(void **state) {
    struct sim_world *world = *state;
    enum gs_drain_stage stage = GS_DRAIN_NONE;
    for (uint32_t slow = A; slow <= B; slow++) {
        const struct gs_drain_request drain = {.region = gs_slice_make(slow == A ? "region-1" : "region-0", 8)};
        accept_write(world, C, "[{'op':'set','path':'/n','value':1},{'op':'expire','inSeconds':60}]");
        const uint64_t at_ms = sim_session_read(world, C, "s").expires_ms;
        sim_sessions_isolate(world, C, true);
        begin_incarnation(world, C);
        world->nodes[C].core->config.close_after_ms = 86400000;
        sim_sessions_isolate(world, C, false);
        sim_run(world, 3000);
        assert_int_equal(sim_drain_request(world, &world->nodes[C], &drain, &stage), 0);
        run_to(world, at_ms);
        for (int ms = 0;
             !gs_cell_find(world->nodes[C].core, gs_slice_make(SIM_THING, 5), gs_slice_make("s", 1))->announced &&
             ms < 3000;
             ms++) {
            sim_run(world, 1);
        }
        sim_run(world, 20);
        world->links[A][B].slow_ms = world->links[slow][C].slow_ms = 1500;
        assert_int_equal(sim_drain_request(world, &world->nodes[C], &(struct gs_drain_request){.ends = true}, &stage),
                         0);
        sim_run(world, 10000);
        assert_int_equal(count_deletions(world, A), slow + 1);
        world->links[A][B].slow_ms = world->links[slow][C].slow_ms = 0;
    }
}

/* --- seeded worlds --- */

enum { SESSIONS = 6, ACTIONS = 400, FLOOR_PERCENT = 90 };

struct model {
    char id[8];
    uint64_t at_ms;
    uint32_t added; /* to /n after the expiry */
};

static bool has_expired_at(const struct sim_world *world, uint32_t node, const struct model *model) {
    return sim_node_wall_ms(world, &world->nodes[node]) >= model->at_ms;
}

static void draw_fault(struct sim_world *world, bool restarts) {
    uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    uint64_t kind = sim_below(&world->rng, 4);
    if (kind == 0 && restarts) {
        sim_sessions_restart(world, node);
    } else if (kind == 1) {
        world->links[0][1 + node % (world->plan.nodes - 1)].slow_ms = (uint32_t)sim_below(&world->rng, 400);
    } else {
        sim_sessions_isolate(world, node, kind == 2 && sim_chance(&world->rng, 50));
    }
}

/* No field of the expired session is seen from its time on. */
static void judge_read(struct sim_world *world, uint32_t node, const struct model *model) {
    bool expired = has_expired_at(world, node, model);
    struct sim_session session = sim_session_read(world, node, model->id);
    if (expired && sim_judges(world, SIM_CHECK_EXPIRED_UNSEEN, NULL) &&
        (strstr(session.state, "old-") != NULL || strstr(session.state, "00") != NULL)) {
        fail_msg("node %u shows %s of %s after its expiry", node, session.state, model->id);
    }
}

static bool is_unacknowledged(const struct sim_world *world, uint32_t node, int error) {
    return error == GS_EOVERLOADED && gs_expiry_find_unaware(world->nodes[node].core) != NULL;
}

static void act(struct sim_world *world, struct model *model) {
    uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
    bool expired = has_expired_at(world, node, model);
    uint64_t kind = sim_below(&world->rng, 10);
    if (kind < 4) {
        judge_read(world, node, model);
    } else if (kind == 4 && expired && model->id[1] % 2 == 0) {
        model->added += sim_session_write(world, node, model->id, "[{'op':'increment','path':'/n','by':1}]") == 0;
    } else {
        uint64_t choices = world->plan.seed % 4 < 2 ? OLD_WRITES : WITHOUT_RIGHTS;
        int error = sim_session_write(world, node, model->id, old_writes[sim_below(&world->rng, choices)]);
        assert_true(error == GS_EGUARD || ((error == 0 || is_unacknowledged(world, node, error)) && !expired));
    }
}

static void judge_end(struct sim_world *world, const struct model *model) {
    char expected[32] = "";
    if (model->added > 0) {
        (void)snprintf(expected, sizeof expected, "{'n':%u}", model->added);
    }
    for (uint32_t node = 0; node < world->plan.nodes; node++) {
        struct sim_session session = sim_session_read(world, node, model->id);
        if (strcmp(session.state, expected) != 0 || session.is_expired || session.expires_ms != 0) {
            fail_msg("node %u ends with \"%s\" of %s, not \"%s\"", node, session.state, model->id, expected);
        }
    }
    sim_judged(world, SIM_CHECK_EXPIRED_GONE);
}

static void run_world(struct sim_world *world, struct sim_tally *sum) {
    const uint64_t seed = world->plan.seed;
    struct model models[SESSIONS] = {0};
    bool restarts = seed % 2 == 1;
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        world->nodes[i].clock_offset_ms += (int64_t)sim_below(&world->rng, 300);
    }
    for (uint32_t i = 0; i < SESSIONS; i++) {
        uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
        (void)snprintf(models[i].id, sizeof models[i].id, "s%u", i);
        assert_int_equal(sim_session_write(world, node, models[i].id, CREATE), 0);
        models[i].at_ms = sim_session_read(world, node, models[i].id).expires_ms;
        sim_run(world, 200);
    }
    for (uint32_t i = 0; i < ACTIONS; i++) {
        sim_run(world, sim_below(&world->rng, 20));
        if (sim_chance(&world->rng, 4)) {
            draw_fault(world, restarts);
        }
        act(world, &models[sim_below(&world->rng, SESSIONS)]);
    }
    settle(world);
    for (uint32_t i = 0; i < SESSIONS; i++) {
        judge_end(world, &models[i]);
    }
    sim_tally_end_world(&world->tally);
    sim_tally_add(sum, &world->tally);
    sim_sessions_close(world);
}

static void test_seeded_worlds(void **state) {
    struct sim_tally sum = {0};
    (void)state;
    style = ANNOUNCING;
    for (uint64_t seed = first_seed; seed < first_seed + world_count; seed++) {
        run_world(sim_sessions_open_seeded(seed, 2 + (uint32_t)(seed % 3)), &sum);
    }
    const struct sim_counts *unseen = &sum.checks[SIM_CHECK_EXPIRED_UNSEEN];
    print_message("%llu reads after an expiry were judged, in %llu of %llu worlds\n",
                  (unsigned long long)unseen->judged, (unsigned long long)unseen->covered,
                  (unsigned long long)world_count);
    assert_true(unseen->covered >= sim_tally_required(world_count, FLOOR_PERCENT));
    assert_int_equal(sum.checks[SIM_CHECK_EXPIRED_GONE].covered, world_count);
}

/* No write creates a session again. One that any region has postponed ends with all of its writes. */
static uint32_t run_postponing_world(struct sim_world *world) {
    static const char add[] =
        "[" GUARD ",{'op':'increment','path':'/n','by':1},{'op':'increment','path':'/gold','by':1}]";
    static const char *const postponements[] = {"[" GUARD ",{'op':'expire','inSeconds':3600}]",
                                                "[" GUARD ",{'op':'expire','at':null}]"};
    const uint64_t seed = world->plan.seed;
    struct model models[SESSIONS] = {0};
    bool is_postponed[SESSIONS] = {0};
    uint32_t restored = 0;
    for (uint32_t i = 0; i < SESSIONS; i++) {
        (void)snprintf(models[i].id, sizeof models[i].id, "s%u", i);
        assert_int_equal(sim_session_write(world, i % 2, models[i].id, CREATE), 0);
        assert_int_equal(sim_session_write(world, i % 2, models[i].id, i < 2 ? "[" GOLD(0) "]" : add), 0);
        models[i].added = i >= 2;
        sim_run(world, 200);
    }
    for (uint32_t i = 0; i < ACTIONS / 4; i++) {
        const uint32_t node = (uint32_t)sim_below(&world->rng, world->plan.nodes);
        const uint64_t chosen = sim_below(&world->rng, SESSIONS);
        repair(world, 1 + (uint32_t)sim_below(&world->rng, 200));
        if (sim_chance(&world->rng, 8)) {
            draw_fault(world, seed % 2 == 1);
        }
        if (i == 0) {
            sim_sessions_isolate(world, node, true);
        } else if (style == MIXED && node == A && world->plan.nodes > 2 &&
                   sim_session_read(world, A, models[chosen].id).is_expired) {
            continue; /* For a write, 0.7 would delete an announced session without awaiting a third region. */
        } else if (sim_chance(&world->rng, 25)) {
            is_postponed[chosen] |= sim_session_write(world, node, models[chosen].id, postponements[i % 2]) == 0;
        } else {
            models[chosen].added += sim_session_write(world, node, models[chosen].id, add) == 0;
        }
    }
    settle(world);
    for (uint32_t i = 0; i < SESSIONS; i++) {
        char expected[64] = "";
        if (is_postponed[i]) {
            (void)snprintf(expected, sizeof expected,
                           models[i].added > 0 ? "{'gold':%u,'n':%u,'old-user':'ada'}" : "{'gold':0,'old-user':'ada'}",
                           models[i].added, models[i].added);
        }
        const struct sim_session session = sim_session_read(world, A, models[i].id);
        /* A deletion without an announcement leaves the concurrent writes. */
        if (is_postponed[i] ? strcmp(session.state, expected) != 0 : strstr(session.state, "old-user") != NULL) {
            fail_msg("seed %llu: %s ends as \"%s\", not \"%s\"", (unsigned long long)seed, models[i].id, session.state,
                     expected);
        }
        restored += sim_rollbacks_count(world, A, models[i].id) > 0;
    }
    sim_sessions_close(world);
    return restored;
}

static void test_seeded_postponements(void **state) {
    (void)state;
    for (enum style each = DIRECT; each <= MIXED; each++) {
        uint32_t restored = 0;
        for (uint64_t seed = first_seed; seed < first_seed + world_count / (each == DIRECT ? 2 : 4); seed++) {
            style = DIRECT;
            struct sim_world *world = sim_sessions_open_seeded(seed, 2 + (uint32_t)(seed % 3));
            running = world;
            style = each;
            restored += run_postponing_world(world);
        }
        print_message("%u sessions were restored\n", restored);
        assert_true(restored >= world_count / (each == DIRECT ? 8 : 40));
    }
}

/* A checkpoint and a crash follow the postponement, before the validator has seen it. */
static void test_a_checkpoint_forgets_no_postponement(void **state) {
    struct sim_world *world = *state;
    const uint64_t at_ms = create(world);
    sim_sessions_isolate(world, B, true);
    accept_write(world, B, "[{'op':'expire','inSeconds':3600}]");
    run_to(world, at_ms + 10000);
    sim_sessions_isolate(world, B, false);
    sim_run(world, 10000);
    for (uint32_t i = 0; i < 100; i++) {
        assert_int_equal(sim_session_write(world, A, "other", "[{'op':'increment','path':'/n','by':1}]"), 0);
        sim_run(world, 100);
    }
    assert_int_equal(sim_session_write(world, A, "other", "[{'op':'unset','path':''}]"), 0);
    for (uint32_t node = 0; node < NODES; node++) {
        sim_sessions_restart(world, node);
    }
    assert_settles_to(world, "{'old-user':'ada'}");
}

#define WARM_AND_COLD(test)                                        \
    cmocka_unit_test_setup_teardown(test, open_warm, close_world), \
        cmocka_unit_test_setup_teardown(test, open_cold, close_world)

#define UNANNOUNCED(test)                                                 \
    cmocka_unit_test_setup_teardown(test, open_warm_direct, close_world), \
        cmocka_unit_test_setup_teardown(test, open_cold_direct, close_world)
#define IN_BOTH_STYLES(test) WARM_AND_COLD(test), UNANNOUNCED(test)

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        IN_BOTH_STYLES(test_it_is_gone_before_the_deletion_arrives),
        WARM_AND_COLD(test_a_late_write_is_never_seen),
        WARM_AND_COLD(test_an_id_is_not_reused_before_the_deletion),
        WARM_AND_COLD(test_a_region_with_a_paused_merge_acknowledges_no_expiry),
        IN_BOTH_STYLES(test_a_write_that_did_not_know_the_time),
        WARM_AND_COLD(test_a_write_ends_with_a_time_that_was_brought_forward),
        IN_BOTH_STYLES(test_a_concurrent_postponement_stays),
        IN_BOTH_STYLES(test_a_postponement_with_a_late_timestamp),
        UNANNOUNCED(test_a_postponement_overwrites_no_later_write),
        UNANNOUNCED(test_a_cancellation_undoes_no_later_deletion),
        UNANNOUNCED(test_a_postponement_shortens_no_later_time),
        UNANNOUNCED(test_an_announcement_after_the_upgrade_prevents_no_restoration),
        UNANNOUNCED(test_the_removal_of_a_leftover_time_undoes_no_restoration),
        UNANNOUNCED(test_the_removal_of_a_leftover_time_prevents_no_restoration),
        UNANNOUNCED(test_a_restoration_waits_until_all_regions_have_the_postponement),
        UNANNOUNCED(test_a_session_that_is_created_before_the_restoration_stays_new),
        cmocka_unit_test_setup_teardown(test_a_postponement_from_a_long_partition, open_warm_direct, close_world),
        UNANNOUNCED(test_a_restoration_doubles_no_amount_that_was_set_again),
        UNANNOUNCED(test_a_restoration_yields_to_a_concurrent_time),
        UNANNOUNCED(test_a_restoration_yields_to_a_session_without_a_time),
        UNANNOUNCED(test_a_rollback_also_cancels_the_duplicates_of_a_deletion),
        UNANNOUNCED(test_a_time_that_a_deletion_removed_does_not_return),
        IN_BOTH_STYLES(test_a_restarted_region_hears_of_a_postponement_before_it_deletes),
        IN_BOTH_STYLES(test_a_new_counter_inherits_no_rights),
        WARM_AND_COLD(test_spent_rights_cause_no_second_deletion),
        IN_BOTH_STYLES(test_rights_of_an_unreachable_region_stay_hidden),
        IN_BOTH_STYLES(test_a_new_counter_waits_for_the_rights_of_a_stalled_region),
        IN_BOTH_STYLES(test_a_wrong_clock_hides_nothing_once_it_is_known),
        IN_BOTH_STYLES(test_a_clock_that_is_set_back_shows_it_again),
        WARM_AND_COLD(test_a_write_awaits_a_renewal_that_is_on_its_way),
        WARM_AND_COLD(test_a_fast_clock_ends_no_session_of_another_region),
        WARM_AND_COLD(test_a_fragment_of_a_deleted_session_expires),
        WARM_AND_COLD(test_a_deleted_counter_is_not_revived),
        WARM_AND_COLD(test_a_write_may_expect_the_version_of_the_deletion),
        WARM_AND_COLD(test_a_new_incarnation_changes_no_expiring_session_unnoticed),
        cmocka_unit_test_setup_teardown(test_the_end_of_a_drain_causes_no_second_deletion, open_warm, close_world),
        WARM_AND_COLD(test_a_new_incarnation_ends_the_sessions_of_the_old_one),
        UNANNOUNCED(test_a_checkpoint_forgets_no_postponement),
        cmocka_unit_test(test_seeded_worlds),
        cmocka_unit_test(test_seeded_postponements),
    };
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    world_count = argc > 1 ? strtoull(argv[1], NULL, 10) : world_count;
    first_seed = argc > 2 ? strtoull(argv[2], NULL, 10) : first_seed;
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

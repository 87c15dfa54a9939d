/* Timers with real Lua actions: scripted races, and seeded runs under faults.
 *
 * usage: test_timers [--seeds COUNT] [--first SEED] [--verbose]
 *
 * The actions keep their own books. The event that sets a timer raises the counter /open, and the event that fires,
 * replaces or cancels it lowers that counter. A timer that is lost leaves it above 0, and one that fires twice takes it
 * below, even if the two regions never see each other's event in time. The books also stay right when a disk is lost.
 */
#include "node/base/action_type.h"
#include "node/core/check.h"
#include "node/core/replica.h"
#include "node/model/commands/call.h"
#include "node/script/script.h"
#include "tests/simulation/checks.h"
#include "tests/simulation/drains.h"
#include "tests/simulation/homes.h"
#include "tests/simulation/options.h"
#include "tests/simulation/sessions.h"

#include <globalstate/json.h>
#include <globalstate/whole.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <sodium.h>

enum { THINGS = 4, KEYS = 3, CALLS_MAX = 200, TEXT_MAX = 256, LATE_MS = 1000, SETTLE_MS = 240000 };

/* One action sets timers when a client calls it, and is also what they run. */
static const char source[] =
    "local T = '" SIM_THING "'\n"
    "local function add(ctx, id, name, by) ctx.change(T, id, {{op = 'increment', path = {name}, by = by}}) end\n"
    "local function mark(ctx, job, n) ctx.change(T, job.id, {{op = 'set', path = {job.key}, value = n}}) end\n"
    "local function due(ctx, job) return math.min(ctx.now, job.latest or ctx.now) + job.delay end\n"
    "local function arm(ctx, job)\n"
    "  job.at = due(ctx, job)\n"
    "  add(ctx, job.id, 'open', 1)\n"
    "  mark(ctx, job, job.n)\n"
    "  ctx.schedule(T, job.id, job.key, 'job', job, job.at)\n"
    "end\n"
    "local function fire(ctx, job, armed)\n"
    "  local gate = job.gate and ctx.read(T, job.gate)\n"
    "  if gate and gate.closed then ctx.reject('closed') end\n"
    "  if job.flood and not job.other then return end\n"
    "  add(ctx, job.id, 'fired', 1)\n"
    "  if job.other then add(ctx, job.id, 'coins', -1) add(ctx, job.other, 'coins', 1) end\n"
    "  if job.flood then return end\n"
    "  if armed ~= job.n or ctx.now < job.at then add(ctx, job.id, 'wrong', 1) end\n"
    "  add(ctx, job.id, 'open', -1)\n"
    "  mark(ctx, job, false)\n"
    "  if (job.repeats or 0) > 0 then job.repeats = job.repeats - 1 job.n = job.n + 1 arm(ctx, job) end\n"
    "end\n"
    /* A sale reads /price of `job.from`, and appends it and the timer's digit to the decimal number /paid of "b". */
    "local function sell(ctx, job)\n"
    "  if ctx.actor ~= 'gs.timer' then\n"
    "    ctx.change(T, job.from, {{op = 'set', path = '/price', value = 7}, {op = 'expire', inSeconds = job.ends}})\n"
    "    add(ctx, job.id, 'sales', 1)\n"
    "    return ctx.schedule(T, job.id, 'sale' .. job.sale, job.runs or 'job', job, ctx.now + job.delay)\n"
    "  end\n"
    "  if job.fails then error('fails') end\n"
    "  if job.again then job.again = nil return ctx.schedule(T, job.id, 'again', 'job', job, ctx.now) end\n"
    "  local price, paid = (ctx.read(T, job.from) or {}).price or 0, (ctx.read(T, 'b') or {}).paid or 0\n"
    "  ctx.change(T, 'b', {{op = 'set', path = '/paid', value = 100 * paid + 10 * price + job.sale}})\n"
    "  if job.other then add(ctx, job.other, 'sales', 1) end\n"
    "  if job.keeps then ctx.change(T, job.from, {{op = 'expire', inSeconds = 3600}}) end\n"
    "end\n"
    "function run(ctx, args)\n"
    "  local job = table.copy(args)\n"
    "  local armed = (ctx.read(T, job.id) or {})[job.key]\n"
    "  if job.sale then return sell(ctx, job) end\n"
    "  if ctx.actor == 'gs.timer' then return fire(ctx, job, armed) end\n"
    "  if job.distant then\n"
    "    add(ctx, job.id, 'distant', 1)\n"
    "    ctx.schedule(T, job.id, 'distant', 'job', job, 200000000000000)\n"
    "  elseif job.flood then\n"
    "    add(ctx, job.id, 'floods', 1)\n"
    "    for i = 1, job.flood do ctx.schedule(T, job.id, job.key .. i, 'job', job, due(ctx, job)) end\n"
    "  else\n"
    "    if armed then add(ctx, job.id, 'open', -1) end\n"
    "    if job.cancel then mark(ctx, job, false) ctx.cancel(T, job.id, job.key) else arm(ctx, job) end\n"
    "  end\n"
    "end\n";

static uint64_t first_seed = 1, seed_count = 20;
static bool is_verbose;

static struct gs_slice text(const char *string) {
    return gs_slice_make(string, strlen(string));
}

static void await_success(struct sim_world *world, struct gs_command *command) {
    for (int ms = 0; command->owner != NULL && ms < SETTLE_MS; ms++) {
        sim_run(world, 1);
    }
    assert_string_equal(world->failure, "");
    assert_null(command->owner);
    assert_int_equal(command->error, 0);
    assert_string_equal(command->result.write.items[0].problem.detail, "");
    gs_command_free(command);
}

static struct gs_command *new_call(const char *args) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_action_call *call = gs_command_add_call(command);
    call->write.event_type = call->write.actor = text("job");
    call->args = sim_session_parse(&command->arena, args);
    return command;
}

static void call(struct sim_world *world, uint32_t node, const char *args) {
    await_success(world, sim_session_submit(world, node, new_call(args)));
}

static void define_action(struct sim_world *world, const char *name) {
    struct gs_command *command = gs_command_new(GS_COMMAND_WRITE);
    struct gs_buffer value = {0};
    gs_write_array(&value, 1);
    gs_write_map(&value, 1);
    gs_write_str(&value, "source", strlen("source"));
    gs_write_str(&value, source, strlen(source));
    const struct gs_slice field = text(GS_ACTION_MEMBER);
    const struct gs_op op = {.kind = GS_OP_SET, .path = {1, &field}, .value = sim_copy_value(&command->arena, &value)};
    const struct gs_write_change change = {
        .aggregate_type = text(GS_ACTION_TYPE), .aggregate_id = text(name), .ops = &op, .op_count = 1};
    const struct gs_write write = {.event_type = field, .internal = true, .change_count = 1, .changes = &change};
    command->request.write.writes = &write;
    command->request.write.count = 1;
    await_success(world, sim_session_submit(world, 0, command));
}

/* The plan's faults do not begin yet. */
static struct sim_world *open_world(struct sim_plan plan) {
    struct sim_world *world = calloc(1, sizeof *world);
    assert_non_null(world);
    plan.scripts = &gs_script_calls;
    plan.homes = plan.rights = true;
    plan.tells = is_verbose;
    sim_world_open(world, &plan);
    world->healed = true;
    world->homes = calloc(1, sizeof *world->homes);
    assert_non_null(world->homes);
    world->homes->scripted = true;
    for (uint32_t i = 0; plan.fault_every_ms == 0 && i < plan.nodes; i++) {
        world->nodes[i].clock_offset_ms = 5000; /* equal clocks, none of which goes back */
    }
    sim_run(world, 7000);
    sim_sessions_set_schema(world, 0, "{'writes':'home'}");
    sim_run(world, 7000);
    define_action(world, "job");
    sim_run(world, 2000);
    return world;
}

static int64_t count(struct sim_world *world, uint32_t node, const char *id, const char *name) {
    struct gs_arena arena = {0};
    const struct sim_session thing = sim_session_read(world, node, id);
    int64_t number = 0;
    assert_int_equal(thing.error, 0);
    const struct gs_slice value =
        thing.exists ? gs_map_get(sim_session_parse(&arena, thing.state), name) : (struct gs_slice){0};
    assert_true(value.length == 0 || gs_whole_read(value, &number));
    gs_arena_close(&arena);
    return number;
}

static const struct gs_core_stats *stats(const struct sim_world *world, uint32_t node) {
    return &world->nodes[node].core->stats;
}

/* Returns the number of timers that have fired. */
static int64_t check_books(struct sim_world *world, uint32_t node) {
    int64_t fired = 0;
    int64_t balance = 0;
    int64_t distant = 0;
    for (int i = 0; i < THINGS; i++) {
        const char id[] = {(char)('a' + i), '\0'};
        if (count(world, node, id, "open") != 0 || count(world, node, id, "wrong") != 0) {
            fail_msg("node %u ends with %s as %s", node, id, sim_session_read(world, node, id).state);
        }
        fired += count(world, node, id, "fired");
        balance += count(world, node, id, "coins");
        distant += count(world, node, id, "distant") > 0;
    }
    assert_int_equal(balance, 0);
    assert_int_equal(stats(world, node)->timers, distant);
    sim_check_memory(world, &world->nodes[node], gs_core_check(world->nodes[node].core, GS_CHECK_ALL));
    return fired;
}

static int open_warm(void **state) {
    *state = open_world((struct sim_plan){.seed = 1, .nodes = 3, .delay_ms_max = 20, .disk_ms_max = 3});
    return 0;
}

static int open_cold(void **state) {
    struct sim_world *world =
        open_world((struct sim_plan){.seed = 1, .nodes = 3, .delay_ms_max = 20, .disk_ms_max = 3, .cold = true});
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        gs_core_set_room(world->nodes[i].core, 0, 0);
    }
    *state = world;
    return 0;
}

static int close_world(void **state) {
    sim_sessions_close(*state);
    return 0;
}

static void expect_fired(struct sim_world *world, int64_t fired) {
    sim_sessions_settle(world);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        assert_int_equal(check_books(world, i), fired);
    }
}

static void test_the_current_home_fires_on_time(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','key':'k','n':1,'delay':5000}");
    assert_int_equal(sim_session_write(world, 1, "a", "[{'op':'set','path':'/x','value':1}]"), 0);
    sim_run(world, 4500);
    assert_int_equal(stats(world, 1)->timers_fired, 0);
    assert_true(!world->plan.cold || gs_cell_find(world->nodes[1].core, text(SIM_THING), text("a"))->aggregate == NULL);
    sim_run(world, LATE_MS);
    assert_int_equal(stats(world, 1)->timers_fired, 1);
    expect_fired(world, 1);
}

static void test_a_restart_keeps_the_schedule(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','key':'j','n':1,'delay':25000}");
    call(world, 0, "{'id':'a','key':'k','n':2,'delay':20000}");
    sim_run(world, 10000);
    sim_sessions_restart(world, 0);
    assert_int_equal(stats(world, 0)->timers, 2);
    sim_run(world, 10000 + LATE_MS);
    assert_int_equal(stats(world, 0)->timers_fired, 1);
    expect_fired(world, 2);
}

static void test_it_waits_for_its_home_and_is_reported(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','key':'k','n':1,'delay':1000}");
    sim_run(world, 500);
    sim_node_crash(world, &world->nodes[0]);
    world->nodes[0].epoch++; /* cancels the automatic restart */
    sim_run(world, 59000);
    assert_int_equal(stats(world, 1)->timers_overdue, 0);
    sim_run(world, 3000);
    assert_int_equal(stats(world, 1)->timers_overdue, 1);
    assert_int_equal(stats(world, 1)->timers_failed, 0);
    sim_node_start(world, &world->nodes[0]);
    expect_fired(world, 1);
    assert_int_equal(stats(world, 1)->timers_overdue, 0);
}

/* A region receives the timer while the clocks are a year ahead. */
static void test_it_is_reported_after_a_clock_was_corrected(void **state) {
    struct sim_world *world = *state;
    const int64_t year_ms = INT64_C(365) * 24 * 3600 * 1000;
    call(world, 0, "{'id':'a','key':'first','n':1,'delay':0}");
    sim_run(world, LATE_MS);
    sim_sessions_isolate(world, 1, true);
    call(world, 0, "{'id':'a','key':'k','n':2,'delay':2000}");
    sim_run(world, 1000);
    sim_node_crash(world, &world->nodes[0]);
    world->nodes[0].epoch++; /* cancels the automatic restart */
    world->nodes[1].clock_offset_ms += year_ms;
    world->nodes[2].clock_offset_ms += year_ms;
    sim_sessions_isolate(world, 1, false);
    sim_run(world, 30000);
    world->nodes[1].clock_offset_ms -= year_ms;
    world->nodes[2].clock_offset_ms -= year_ms;
    sim_run(world, 150000);
    assert_int_equal(stats(world, 1)->timers_overdue, 1);
}

/* The clock of the other region is ahead, so that region has already left the timer to the home. */
static void test_a_due_timer_follows_a_drain_or_a_move(void **state) {
    struct sim_world *world = *state;
    enum gs_drain_stage stage = GS_DRAIN_PENDING;
    world->nodes[1].clock_offset_ms += 8000;
    call(world, 0, "{'id':'a','key':'k','n':1,'delay':7000}");
    call(world, 0, "{'id':'b','key':'k','n':2,'delay':7000}");
    sim_run(world, 1000);
    assert_int_equal(sim_session_write(world, 1, "a", "[{'op':'set','path':'/x','value':1}]"), 0);
    sim_run(world, LATE_MS);
    assert_int_equal(stats(world, 1)->timers_fired, 1);
    const struct gs_drain_request drain = {.region = text("region-1")};
    assert_int_equal(sim_drain_request(world, &world->nodes[0], &drain, &stage), 0);
    sim_run(world, LATE_MS);
    assert_int_equal(stats(world, 1)->timers_fired, 2);
    expect_fired(world, 2);
}

static void test_a_stale_rejection_does_not_use_the_timer_up(void **state) {
    struct sim_world *world = *state;
    assert_int_equal(sim_session_write(world, 1, "b", "[{'op':'set','path':'/closed','value':true}]"), 0);
    call(world, 0, "{'id':'a','key':'k','n':1,'delay':1000,'gate':'b'}");
    sim_run(world, 500);
    sim_sessions_isolate(world, 1, true);
    assert_int_equal(sim_session_write(world, 1, "b", "[{'op':'set','path':'/closed','value':false}]"), 0);
    sim_run(world, 20000);
    assert_in_range(stats(world, 0)->timers_failed, 3, 6); /* the pauses grow */
    expect_fired(world, 1);
}

static void test_a_current_rejection_uses_the_timer_up(void **state) {
    struct sim_world *world = *state;
    assert_int_equal(sim_session_write(world, 1, "b", "[{'op':'set','path':'/closed','value':true}]"), 0);
    call(world, 0, "{'id':'a','key':'k','n':1,'delay':1000,'gate':'b'}");
    sim_run(world, 1000 + LATE_MS);
    assert_int_equal(stats(world, 0)->timers_skipped, 1);
    assert_int_equal(stats(world, 2)->timers, 0);
    assert_int_equal(count(world, 0, "a", "fired"), 0);
}

/* The floods read an unreachable home, change one, or recur at once. */
static void test_other_timers_delay_neither_timers_nor_clients(void **state) {
    struct sim_world *world = *state;
    assert_int_equal(sim_session_write(world, 2, "c", "[{'op':'set','path':'/x','value':1}]"), 0);
    assert_int_equal(sim_session_write(world, 1, "d", "[{'op':'set','path':'/x','value':1}]"), 0);
    call(world, 0, "{'id':'b','key':'r','flood':300,'delay':1000,'gate':'c'}");
    call(world, 0, "{'id':'b','key':'w','flood':300,'delay':1000,'other':'c'}");
    call(world, 0, "{'id':'b','key':'k','n':1,'delay':-100000,'repeats':200}");
    call(world, 0, "{'id':'a','key':'k','n':2,'delay':1000}");
    sim_run(world, 700);
    sim_sessions_isolate(world, 2, true);
    sim_run(world, 500);
    assert_int_equal(count(world, 0, "a", "fired"), 1);
    assert_int_equal(sim_session_write(world, 0, "d", "[{'op':'set','path':'/x','value':2}]"), 0);
    expect_fired(world, 1 + 201 + 300);
}

static void stop_for(struct sim_world *world, uint32_t node, uint64_t ms) {
    sim_run(world, 500);
    sim_node_crash(world, &world->nodes[node]);
    world->nodes[node].epoch++; /* cancels the automatic restart */
    sim_run(world, ms);
    sim_node_start(world, &world->nodes[node]);
}

static void expect_sold(struct sim_world *world, int64_t paid, const char *from, bool remains) {
    sim_run(world, 30000);
    sim_sessions_settle(world);
    for (uint32_t i = 0; i < world->plan.nodes; i++) {
        assert_int_equal(count(world, i, "b", "paid"), paid);
        assert_int_equal(sim_session_read(world, i, from).exists, remains);
        assert_int_equal(stats(world, i)->timers, 0);
    }
}

static void test_overdue_timers_precede_the_expiry_in_their_order(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','from':'a','sale':1,'delay':4000,'ends':6}");
    call(world, 0, "{'id':'a','from':'a','sale':2,'delay':2000,'ends':6,'again':true}");
    call(world, 0, "{'id':'a','from':'a','sale':3,'delay':3000,'ends':6,'fails':true}");
    call(world, 0, "{'id':'a','from':'a','sale':4,'delay':9000,'ends':6}");
    stop_for(world, 0, 100000);
    expect_sold(world, 7271, "a", false);
    assert_int_equal(stats(world, 0)->timers_skipped, 2);
}

static void test_an_overdue_timer_postpones_the_expiry(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','from':'a','sale':1,'delay':2000,'ends':3,'keeps':true}");
    call(world, 0, "{'id':'a','from':'a','sale':2,'delay':5000,'ends':3}");
    stop_for(world, 0, 10000);
    expect_sold(world, 7172, "a", true);
}

/* The first timer needs an unreachable home. A client that would create the aggregate again must wait too. */
static void test_later_timers_and_the_expiry_wait_for_an_outage(void **state) {
    struct sim_world *world = *state;
    assert_int_equal(sim_session_write(world, 2, "c", "[{'op':'set','path':'/x','value':1}]"), 0);
    call(world, 0, "{'id':'a','from':'a','sale':1,'delay':2000,'ends':4,'other':'c'}");
    call(world, 0, "{'id':'a','from':'a','sale':2,'delay':3000,'ends':4}");
    sim_sessions_isolate(world, 2, true);
    sim_run(world, 20000);
    assert_false(sim_session_read(world, 0, "a").exists);
    assert_int_equal(sim_session_write(world, 0, "a", "[{'op':'set','path':'/x','value':1}]"), GS_EOVERLOADED);
    sim_sessions_isolate(world, 2, false);
    expect_sold(world, 7172, "a", false);
}

/* The aggregate that the timers read has another home, which stays up. */
static void test_an_overdue_timer_sees_what_expired_after_its_time(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','from':'c','sale':1,'delay':3000,'ends':5}");
    call(world, 0, "{'id':'a','from':'c','sale':2,'delay':7000,'ends':5}");
    assert_int_equal(sim_session_write(world, 1, "c", "[{'op':'set','path':'/x','value':1}]"), 0);
    stop_for(world, 0, 100000);
    expect_sold(world, 7102, "c", false);
}

static void test_a_failing_timer_delays_no_expiry_in_other_regions(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','from':'c','sale':1,'delay':1000,'ends':2,'fails':true}");
    assert_int_equal(sim_session_write(world, 1, "c", "[{'op':'set','path':'/x','value':1}]"), 0);
    sim_run(world, 9000);
    assert_int_equal(gs_cell_find(world->nodes[1].core, text(SIM_THING), text("c"))->expiry, 0);
}

/* The later timer and the other aggregate do not wait. */
static void test_the_expiry_waits_for_a_missing_action(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','from':'a','sale':1,'delay':2000,'ends':4,'runs':'later'}");
    call(world, 0, "{'id':'a','from':'a','sale':2,'delay':3000,'ends':4}");
    assert_int_equal(
        sim_session_write(world, 0, "c", "[{'op':'set','path':'/x','value':1},{'op':'expire','inSeconds':5}]"), 0);
    sim_run(world, 15000);
    assert_int_equal(count(world, 0, "b", "paid"), 72);
    assert_int_equal(gs_cell_find(world->nodes[0].core, text(SIM_THING), text("c"))->expiry, 0);
    stop_for(world, 0, 10000);
    sim_run(world, 70000);
    for (uint32_t i = 0; i < 2; i++) { /* the second write moves the home */
        assert_false(sim_session_read(world, i, "a").exists);
        assert_int_equal(sim_session_write(world, i, "a", "[{'op':'set','path':'/x','value':1}]"), GS_EOVERLOADED);
    }
    sim_run(world, 10000);
    define_action(world, "later");
    expect_sold(world, 7271, "a", false);
}

static void test_a_timer_that_recurs_without_a_pause_is_slowed_down(void **state) {
    struct sim_world *world = *state;
    call(world, 0, "{'id':'a','key':'k','n':1,'delay':0,'repeats':1050}");
    call(world, 0, "{'id':'b','key':'k','n':1,'delay':0,'repeats':1050}");
    call(world, 0, "{'id':'c','key':'k','n':1,'delay':50,'repeats':50}");
    assert_int_equal(sim_session_write(world, 0, "b", "[{'op':'expire','inSeconds':100}]"), 0);
    while (count(world, 0, "a", "fired") < 1000) {
        sim_run(world, 100);
    }
    sim_run(world, 4000);
    assert_in_range(count(world, 0, "a", "fired"), 1010, 1025);
    assert_int_equal(count(world, 0, "b", "fired"), 1051); /* a pause could have let it expire first */
    assert_int_equal(count(world, 0, "c", "fired"), 51);
}

static struct sim_plan draw_plan(uint64_t seed) {
    struct sim_plan plan;
    sim_plan_draw(seed, 2 + (uint32_t)(seed % 3), &plan);
    plan.calls = 0;
    plan.byzantine = plan.retires = plan.mixed = plan.rules = plan.patient = false;
    plan.restored_disks = plan.lying_disks = plan.found_disks = false; /* the exceptions of G11 */
    plan.crashes = plan.partitions = true;
    plan.fault_every_ms = 150 + (plan.fault_every_ms % 800);
    plan.drains = seed % 2 == 0;
    plan.standbys = seed % 5 < 2;
    plan.wrong_clocks = seed % 7 < 2;
    plan.cold = seed % 11 < 4;
    plan.catches_up = seed % 17 < 8;
    plan.wiped_disks = plan.asides = seed % 13 < 3 && plan.nodes > 2 && !plan.wrong_clocks;
    plan.retention_ms = plan.asides ? 200 : 0;
    sim_options_add(&plan, SIM_OPTIONS_SHIPPED | SIM_OPTION_CLOSED);
    sim_options_print(&plan);
    return plan;
}

/* `latest` keeps a region whose clock is far ahead from setting a timer beyond the end of the run. */
static struct gs_command *draw_call(struct sim_world *world, uint32_t number) {
    struct sim_rng *rng = &world->rng;
    static const char *const variants[] = {"",
                                           ",'cancel':true",
                                           ",'repeats':3",
                                           ",'other':'a'",
                                           ",'other':'b'",
                                           ",'other':'c','repeats':2",
                                           ",'distant':true",
                                           ",'flood':2,'gate':'d'"};
    char args[TEXT_MAX];
    const int thing = 'a' + (int)sim_below(rng, THINGS);
    const int key = (int)sim_below(rng, KEYS);
    const int delay_ms = (int)sim_below(rng, sim_chance(rng, 80) ? 500 : 5000) - 50;
    (void)snprintf(args, sizeof args, "{'id':'%c','key':'k%d','n':%u,'delay':%d,'latest':%llu%s}", thing, key,
                   number * 10, delay_ms, (unsigned long long)sim_wall_ms(world) + 10000,
                   variants[sim_below(rng, sizeof variants / sizeof variants[0])]);
    return new_call(args);
}

static bool is_settled(struct sim_world *world) {
    bool settled = sim_all_agree(world) && sim_all_closed(world) && sim_drains_done(world);
    int64_t distant = 0;
    for (int i = 0; settled && i < THINGS; i++) {
        distant += count(world, 0, (const char[]){(char)('a' + i), '\0'}, "distant") > 0;
    }
    return settled && sim_all_agree(world) && stats(world, 0)->timers <= (uint64_t)distant;
}

struct totals {
    uint64_t fired, takeovers, drains, snapshots;
};

static void run_world(uint64_t seed, struct totals *totals) {
    struct sim_world *world = open_world(draw_plan(seed));
    struct gs_command *calls[CALLS_MAX] = {0};
    world->healed = false;
    sim_schedule(world, 500, (struct sim_event){.type = SIM_FAULT});
    if (world->plan.standbys) {
        sim_schedule(world, 500, (struct sim_event){.type = SIM_STANDBY});
    }
    for (uint32_t i = 0; i < CALLS_MAX && !world->failed; i++) {
        const struct sim_node *node = &world->nodes[sim_below(&world->rng, world->plan.nodes)];
        if (node->core != NULL && node->paused_until_ms <= world->now_ms) {
            calls[i] = sim_session_submit(world, node->index, draw_call(world, i));
        }
        sim_run(world, sim_below(&world->rng, 120));
    }
    sim_heal(world);
    sim_run(world, 5000);
    for (int ms = 0; ms < SETTLE_MS && !world->failed && !is_settled(world); ms += 500) {
        sim_run(world, 500);
    }
    sim_check_agreement(world);
    assert_string_equal(world->failure, "");
    assert_true(sim_all_agree(world));
    const int64_t fired = check_books(world, 0);
    for (uint32_t i = 1; i < world->plan.nodes; i++) {
        assert_int_equal(check_books(world, i), fired);
    }
    totals->fired += (uint64_t)fired;
    totals->takeovers += world->takeovers;
    totals->drains += world->drains;
    totals->snapshots += world->installed;
    sim_sessions_close(world);
    for (uint32_t i = 0; i < CALLS_MAX; i++) {
        gs_command_free(calls[i]);
    }
}

static void test_each_timer_takes_effect_once(void **state) {
    struct totals totals = {0};
    (void)state;
    for (uint64_t seed = first_seed; seed < first_seed + seed_count; seed++) {
        run_world(seed, &totals);
    }
    print_message("%llu timers fired, beside %llu takeovers, %llu drains and %llu snapshots\n",
                  (unsigned long long)totals.fired, (unsigned long long)totals.takeovers,
                  (unsigned long long)totals.drains, (unsigned long long)totals.snapshots);
    assert_true(seed_count < 20 || (totals.fired > 5 * seed_count && totals.takeovers > 0 && totals.drains > 0));
}

#define WARM_AND_COLD(test)                                        \
    cmocka_unit_test_setup_teardown(test, open_warm, close_world), \
        cmocka_unit_test_setup_teardown(test, open_cold, close_world)

int main(int argc, char **argv) {
    const struct CMUnitTest tests[] = {
        WARM_AND_COLD(test_the_current_home_fires_on_time),
        WARM_AND_COLD(test_a_restart_keeps_the_schedule),
        WARM_AND_COLD(test_it_waits_for_its_home_and_is_reported),
        WARM_AND_COLD(test_a_due_timer_follows_a_drain_or_a_move),
        WARM_AND_COLD(test_a_stale_rejection_does_not_use_the_timer_up),
        WARM_AND_COLD(test_a_current_rejection_uses_the_timer_up),
        WARM_AND_COLD(test_other_timers_delay_neither_timers_nor_clients),
        WARM_AND_COLD(test_overdue_timers_precede_the_expiry_in_their_order),
        WARM_AND_COLD(test_an_overdue_timer_postpones_the_expiry),
        WARM_AND_COLD(test_later_timers_and_the_expiry_wait_for_an_outage),
        WARM_AND_COLD(test_an_overdue_timer_sees_what_expired_after_its_time),
        WARM_AND_COLD(test_a_failing_timer_delays_no_expiry_in_other_regions),
        WARM_AND_COLD(test_the_expiry_waits_for_a_missing_action),
        WARM_AND_COLD(test_a_timer_that_recurs_without_a_pause_is_slowed_down),
        WARM_AND_COLD(test_it_is_reported_after_a_clock_was_corrected),
        cmocka_unit_test(test_each_timer_takes_effect_once),
    };
    if (!sim_options_read(&argc, argv)) {
        return 2;
    }
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--verbose") == 0) {
            is_verbose = true;
            cmocka_set_test_filter("test_each_timer_takes_effect_once");
        } else if (strcmp(argv[i], "--seeds") == 0 && i + 1 < argc) {
            seed_count = strtoull(argv[++i], NULL, 10);
        } else if (strcmp(argv[i], "--first") == 0 && i + 1 < argc) {
            first_seed = strtoull(argv[++i], NULL, 10);
        } else {
            return 2;
        }
    }
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}

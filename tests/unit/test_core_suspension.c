/* The parts of suspensions and leases that a simulation of honest nodes does not reach: steps that their causal past
 * does not permit, malformed values, checkpoints, and grants that must give no lease. */
#include "node/core/check.h"
#include "node/core/closing/failure.h"
#include "node/core/closing/lease.h"
#include "node/core/closing/private.h"
#include "node/core/closing/suspension.h"
#include "node/core/peers/forms.h"
#include "node/core/receive/held.h"
#include "node/core/replica.h"
#include "node/core/storage.h"
#include "tests/unit/core_fixture.h"

#include <sodium.h>
#include <stdio.h>

enum { ABSENT, DRIVER, VOTER }; /* the roles of the authors */
enum { PERIOD_MS = 5000, LEASE_MS = 4500, TICK_MS = 250 };

struct cluster {
    struct core_fixture fixture;
    uint64_t seen[CORE_AUTHORS][CORE_AUTHORS]; /* on what each author's batches depend */
    gs_public_key suspended;
    uint64_t proposed; /* the seq of the driver's proposal */
};

static struct gs_slice slice_of(const struct gs_buffer *buffer) {
    return gs_slice_make(buffer->bytes, buffer->length);
}

static int compare_heads(const void *a, const void *b) {
    return gs_origin_compare(&((const struct gs_head *)a)->origin, &((const struct gs_head *)b)->origin);
}

static uint64_t own_seq(const struct cluster *cluster) {
    const gs_origin origin = gs_core_origin(cluster->fixture.core);
    return core_seq(&cluster->fixture, &origin);
}

/* Delivers a batch that depends on all that the other authors have written. Returns whether it was applied. */
static bool deliver(struct cluster *cluster, uint32_t number, struct gs_event_change *change) {
    struct core_fixture *fixture = &cluster->fixture;
    struct test_author *author = &fixture->authors[number];
    struct gs_head deps[CORE_AUTHORS];
    uint32_t count = 0;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        const struct gs_head *head = gs_vector_find(gs_core_stored(fixture->core), &fixture->authors[i].origin);
        if (i != number && head != NULL && head->seq > cluster->seen[number][i]) {
            cluster->seen[number][i] = head->seq;
            deps[count++] = *head;
        }
    }
    qsort(deps, count, sizeof *deps, compare_heads);
    const char *type = change != NULL ? "t" : GS_ACK_EVENT_TYPE;
    const struct gs_event event = {.seq = author->next_seq,
                                   .clock = author->clock + 1,
                                   .event_type = gs_slice_make(type, strlen(type)),
                                   .change_count = change != NULL ? 1 : 0,
                                   .changes = change};
    struct gs_buffer record = {0};
    test_author_seal(author, &event, 1, deps, count, &record);
    core_push(fixture, VOTER, &record);
    core_settle(fixture);
    gs_buffer_close(&record);
    return core_seq(fixture, &author->origin) == event.seq;
}

static void acknowledge(struct cluster *cluster, uint32_t number) {
    assert_true(deliver(cluster, number, NULL));
}

/* Closes `value`. `previous` is the author's last event on the aggregate. */
static bool set_field(struct cluster *cluster, uint32_t number, const char *type, const char *id, const char *name,
                      struct gs_buffer *value, uint64_t previous) {
    const struct test_author *author = &cluster->fixture.authors[number];
    const struct gs_slice path = gs_slice_make(name, strlen(name));
    struct gs_change set = {.kind = GS_OP_SET, .path = {.depth = 1, .names = &path}, .value = slice_of(value)};
    struct gs_event_change change = {.aggregate_type = gs_slice_make(type, strlen(type)),
                                     .aggregate_id = gs_slice_make(id, strlen(id)),
                                     .delta = {.origin = author->origin,
                                               .seq = author->next_seq,
                                               .previous = previous,
                                               .clock = author->clock + 1,
                                               .count = 1,
                                               .changes = &set}};
    const bool is_applied = deliver(cluster, number, &change);
    gs_buffer_close(value);
    return is_applied;
}

static bool set_member(struct cluster *cluster, uint32_t number, const char *name, struct gs_buffer *value) {
    const struct test_author *author = &cluster->fixture.authors[number];
    const uint64_t previous = cluster->fixture.declared[number];
    char id[2 * GS_PUBLIC_KEY_SIZE + 1];
    sodium_bin2hex(id, sizeof id, author->keys.public_key.bytes, GS_PUBLIC_KEY_SIZE);
    cluster->fixture.declared[number] = author->next_seq;
    return set_field(cluster, number, GS_MEMBER_TYPE, id, name, value, previous);
}

static void write_hex(struct gs_buffer *out, const uint8_t *bytes, size_t size) {
    char text[2 * GS_PUBLIC_KEY_SIZE + 1];
    sodium_bin2hex(text, sizeof text, bytes, size);
    gs_write_str(out, text, 2 * size);
}

static bool step(struct cluster *cluster, uint32_t number, enum gs_suspension_step kind) {
    const struct test_author *driver = &cluster->fixture.authors[DRIVER];
    struct gs_buffer value = {0};
    cluster->proposed = kind == GS_SUSPENSION_PROPOSES ? driver->next_seq : cluster->proposed;
    gs_write_array(&value, 4);
    gs_write_uint(&value, kind);
    write_hex(&value, cluster->suspended.bytes, GS_PUBLIC_KEY_SIZE);
    write_hex(&value, driver->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(&value, cluster->proposed);
    return set_member(cluster, number, GS_SUSPENSION_FIELD, &value);
}

/* The author proposes to close the absent region's origin, or closes it. */
static bool decide(struct cluster *cluster, uint32_t number, const char *name, uint64_t previous) {
    const struct test_author *absent = &cluster->fixture.authors[ABSENT];
    struct gs_buffer value = {0};
    char id[2 * GS_ORIGIN_SIZE + 1];
    sodium_bin2hex(id, sizeof id, absent->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(&value, absent->next_seq - 1);
    return set_field(cluster, number, GS_ORIGIN_TYPE, id, name, &value, previous);
}

static void assert_quarantined(const struct cluster *cluster, bool is_applied) {
    assert_false(is_applied);
    assert_int_equal(core_stats(&cluster->fixture).held, 1);
    assert_int_equal(gs_quarantine_oldest(cluster->fixture.core)->reason, GS_ECLOSING);
}

static bool holds(const struct cluster *cluster) {
    return gs_suspension_holds(cluster->fixture.core, &cluster->suspended);
}

static void gather_votes(struct cluster *cluster) {
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_PROPOSES));
    assert_true(step(cluster, VOTER, GS_SUSPENSION_VOTES));
}

static void suspend(struct cluster *cluster) {
    gather_votes(cluster);
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_HOLDS));
    assert_true(holds(cluster));
}

/* Closes `message`. */
static void receive(struct cluster *cluster, uint32_t number, struct gs_buffer *message) {
    core_step(&cluster->fixture, (struct gs_core_event){.type = GS_CORE_MESSAGE,
                                                        .peer = {.peer = number + 1, .message = slice_of(message)}});
    gs_buffer_close(message);
}

static void link_peers(struct cluster *cluster) {
    for (uint32_t i = DRIVER; i <= VOTER; i++) {
        core_link(&cluster->fixture, i, NULL, 0);
    }
}

static void restart(struct cluster *cluster) {
    core_restart(&cluster->fixture);
    link_peers(cluster);
}

/* Time passes, during which the driver and the voter respond to pings. */
static void pass(struct cluster *cluster, uint64_t ms) {
    for (uint64_t passed = 0; passed < ms; passed += TICK_MS) {
        core_tick(&cluster->fixture, TICK_MS);
        core_settle(&cluster->fixture);
        for (uint32_t i = DRIVER; i <= VOTER; i++) {
            struct gs_buffer pong = {0};
            gs_message_write_ping(true, 0, &pong);
            receive(cluster, i, &pong);
        }
    }
}

static void join(struct cluster *cluster, uint32_t number) {
    struct gs_buffer level = {0};
    gs_write_uint(&level, GS_FORM_OLDEST_PEER);
    assert_true(set_member(cluster, number, "reads", &level));
}

static int setup_unseen(void **state) {
    struct cluster *cluster = calloc(1, sizeof *cluster);
    assert_non_null(cluster);
    core_open(&cluster->fixture, 0);
    cluster->suspended = cluster->fixture.authors[ABSENT].keys.public_key;
    restart(cluster);
    *state = cluster;
    return 0;
}

/* Every author has joined. No batch depends on this node's, so no proof needs its vote. */
static int setup(void **state) {
    setup_unseen(state);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        join(*state, i);
    }
    return 0;
}

static int teardown(void **state) {
    struct cluster *cluster = *state;
    core_close(&cluster->fixture);
    free(cluster);
    return 0;
}

static void test_only_a_region_that_is_not_suspended_can_dismiss_this_one(void **state) {
    struct cluster *cluster = *state;
    suspend(cluster);
    core_link(&cluster->fixture, ABSENT, NULL, 0);
    for (uint32_t sender = ABSENT; sender <= DRIVER; sender++) {
        struct gs_buffer message = {0};
        gs_message_write_dismissal(false, &(struct gs_vector){0}, &message);
        receive(cluster, sender, &message);
        assert_int_equal(cluster->fixture.core->mode.retired, sender == DRIVER);
    }
}

static void test_a_suspension_lets_the_driver_close_without_the_region(void **state) {
    struct cluster *cluster = *state;
    uint64_t final = 0;
    suspend(cluster);
    const uint64_t proposal = cluster->fixture.authors[DRIVER].next_seq;
    assert_true(decide(cluster, DRIVER, "closing", 0));
    acknowledge(cluster, VOTER);
    assert_true(decide(cluster, DRIVER, "closed", proposal));
    assert_true(gs_core_closed(cluster->fixture.core, &cluster->fixture.authors[ABSENT].origin, &final));
    assert_int_equal(final, 1);
}

static void test_a_hold_without_all_votes_is_quarantined(void **state) {
    assert_true(step(*state, DRIVER, GS_SUSPENSION_PROPOSES));
    acknowledge(*state, VOTER); /* this is a vote only on a closing */
    assert_quarantined(*state, step(*state, DRIVER, GS_SUSPENSION_HOLDS));
    assert_false(holds(*state));
}

static void test_a_hold_that_does_not_depend_on_a_vote_is_quarantined(void **state) {
    struct cluster *cluster = *state;
    gather_votes(cluster);
    cluster->seen[DRIVER][VOTER] = UINT64_MAX;
    assert_quarantined(cluster, step(cluster, DRIVER, GS_SUSPENSION_HOLDS));
}

static void test_a_hold_by_a_voter_is_quarantined(void **state) {
    gather_votes(*state);
    assert_quarantined(*state, step(*state, VOTER, GS_SUSPENSION_HOLDS));
}

static void test_an_end_by_a_voter_is_quarantined(void **state) {
    gather_votes(*state);
    assert_quarantined(*state, step(*state, VOTER, GS_SUSPENSION_ENDS));
}

static void test_an_end_by_the_suspended_region_is_quarantined(void **state) {
    suspend(*state);
    assert_quarantined(*state, step(*state, ABSENT, GS_SUSPENSION_ENDS));
    assert_true(holds(*state));
}

static void test_a_hold_after_an_abort_has_no_effect(void **state) {
    gather_votes(*state);
    assert_true(step(*state, DRIVER, GS_SUSPENSION_ENDS));
    assert_true(step(*state, DRIVER, GS_SUSPENSION_HOLDS));
    assert_false(holds(*state));
    assert_quarantined(*state, decide(*state, DRIVER, "closing", 0));
}

static void test_a_proposal_to_close_without_a_hold_is_quarantined(void **state) {
    gather_votes(*state);
    assert_quarantined(*state, decide(*state, DRIVER, "closing", 0));
}

static void test_a_proposal_to_close_by_a_voter_is_quarantined(void **state) {
    suspend(*state);
    assert_quarantined(*state, decide(*state, VOTER, "closing", 0));
}

static void test_a_proposal_to_close_after_the_end_is_quarantined(void **state) {
    suspend(*state);
    assert_true(step(*state, DRIVER, GS_SUSPENSION_ENDS));
    assert_quarantined(*state, decide(*state, DRIVER, "closing", 0));
}

static void test_a_closing_that_omits_another_member_is_quarantined(void **state) {
    struct cluster *cluster = *state;
    suspend(cluster);
    const uint64_t proposal = cluster->fixture.authors[DRIVER].next_seq;
    assert_true(decide(cluster, DRIVER, "closing", 0));
    assert_quarantined(cluster, decide(cluster, DRIVER, "closed", proposal));
}

static void test_a_closing_that_omits_a_readmitted_region_is_quarantined(void **state) {
    struct cluster *cluster = *state;
    suspend(cluster);
    const uint64_t proposal = cluster->fixture.authors[DRIVER].next_seq;
    assert_true(decide(cluster, DRIVER, "closing", 0));
    acknowledge(cluster, VOTER);
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_ENDS));
    assert_quarantined(cluster, decide(cluster, DRIVER, "closed", proposal));
}

/* Each value differs from a proposal in one place, and the last one is a proposal. */
static void test_malformed_values_decide_nothing(void **state) {
    static const struct {
        uint32_t length;
        int64_t step;
        size_t key_size, origin_size;
        int64_t seq;
    } values[] = {
        {0, 0, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE, 1},     {3, 0, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE, 1},
        {5, 0, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE, 1},     {4, 4, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE, 1},
        {4, -1, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE, 1},    {4, 0, GS_PUBLIC_KEY_SIZE - 1, GS_ORIGIN_SIZE, 1},
        {4, 0, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE + 1, 1}, {4, 0, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE, -1},
        {4, 0, GS_PUBLIC_KEY_SIZE, GS_ORIGIN_SIZE, 1},
    };
    struct cluster *cluster = *state;
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        struct gs_buffer value = {0};
        assert_int_equal(gs_suspensions_open_count(cluster->fixture.core), 0);
        if (values[i].length > 0) { /* otherwise the value is no list */
            gs_write_array(&value, values[i].length);
            gs_write_int(&value, values[i].step);
            write_hex(&value, cluster->suspended.bytes, values[i].key_size);
            write_hex(&value, cluster->suspended.bytes, values[i].origin_size);
        }
        for (uint32_t j = values[i].length > 0 ? values[i].length - 3 : 1; j > 0; j--) {
            gs_write_int(&value, values[i].seq);
        }
        assert_true(set_member(cluster, DRIVER, GS_SUSPENSION_FIELD, &value));
    }
    assert_int_equal(gs_suspensions_open_count(cluster->fixture.core), 1);
}

static uint32_t count_checkpoint_lists(const struct cluster *cluster) {
    struct gs_buffer bytes = {0};
    struct gs_reader reader;
    gs_closing_write(cluster->fixture.core, &bytes);
    gs_reader_init(&reader, bytes.bytes, bytes.length);
    const uint32_t count = gs_read_array(&reader, UINT32_MAX);
    gs_buffer_close(&bytes);
    return count;
}

/* Restarts from a checkpoint that covers all of the authors' batches. */
static void restart_from_checkpoint(struct cluster *cluster) {
    struct core_fixture *fixture = &cluster->fixture;
    struct gs_buffer before = {0};
    struct gs_buffer after = {0};
    const uint32_t covered = fixture->disk_count;
    fixture->core->config.keep.behind_ms = 1;
    core_tick(fixture, GS_KEEP_INTERVAL_MS);
    core_keep(fixture);
    core_settle(fixture);
    assert_true(fixture->keeps[fixture->keep_count - 1]->low >= covered);
    gs_closing_write(fixture->core, &before);
    restart(cluster);
    gs_closing_write(fixture->core, &after);
    assert_int_equal(gs_slice_compare(slice_of(&before), slice_of(&after)), 0);
    gs_buffer_close(&before);
    gs_buffer_close(&after);
}

/* Earlier versions read exactly three lists. */
static void test_a_checkpoint_without_suspensions_has_three_lists(void **state) {
    assert_int_equal(count_checkpoint_lists(*state), 3);
    restart_from_checkpoint(*state);
    assert_true(step(*state, DRIVER, GS_SUSPENSION_PROPOSES));
    assert_int_equal(count_checkpoint_lists(*state), 4);
}

static void test_a_checkpoint_restores_every_stage(void **state) {
    struct cluster *cluster = *state;
    gather_votes(cluster);
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_ENDS));
    gather_votes(cluster);
    restart_from_checkpoint(cluster);
    assert_int_equal(gs_suspensions_open_count(cluster->fixture.core), 1);
    assert_false(holds(cluster));
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_HOLDS));
    restart_from_checkpoint(cluster);
    assert_true(holds(cluster));
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_ENDS));
    acknowledge(cluster, VOTER);
    restart_from_checkpoint(cluster);
    assert_false(holds(cluster));
    assert_int_equal(gs_suspensions_open_count(cluster->fixture.core), 0);
    assert_int_equal(gs_suspensions_held_count(cluster->fixture.core), 1);
}

static bool is_fenced(const struct cluster *cluster) {
    return gs_peer_lease_is_fenced(cluster->fixture.core);
}

/* An end that only the driver and this node have would be lost with the driver's disk. */
static void test_a_region_is_fenced_until_a_third_member_has_the_end(void **state) {
    struct cluster *cluster = *state;
    cluster->suspended = cluster->fixture.config.keys.public_key;
    gather_votes(cluster);
    assert_true(step(cluster, ABSENT, GS_SUSPENSION_VOTES));
    assert_false(is_fenced(cluster));
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_HOLDS));
    assert_true(is_fenced(cluster));
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_ENDS));
    pass(cluster, 1000);
    restart_from_checkpoint(cluster);
    assert_true(is_fenced(cluster));
    acknowledge(cluster, VOTER);
    assert_false(is_fenced(cluster));
}

static void test_a_third_member_acknowledges_the_end_at_once(void **state) {
    suspend(*state);
    assert_true(step(*state, DRIVER, GS_SUSPENSION_ENDS));
    assert_true(holds(*state));
    pass(*state, 2 * TICK_MS);
    assert_false(holds(*state));
}

/* An earlier process may have granted a lease just before it ended. */
static void test_a_node_does_not_vote_within_the_period_after_its_start(void **state) {
    struct cluster *cluster = *state;
    struct gs_buffer period = {0};
    gs_write_uint(&period, PERIOD_MS);
    assert_true(set_member(cluster, ABSENT, GS_PEER_LEASE_FIELD, &period));
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_PROPOSES));
    pass(cluster, PERIOD_MS - 1000);
    restart(cluster);
    pass(cluster, PERIOD_MS - TICK_MS);
    assert_false(gs_suspension_excludes(cluster->fixture.core, &cluster->suspended));
    pass(cluster, 2 * TICK_MS);
    assert_true(gs_suspension_excludes(cluster->fixture.core, &cluster->suspended));
}

/* This node proposes, and both other authors vote. Returns whether it then holds the suspension. */
static bool holds_after_votes(struct cluster *cluster, bool is_voter_replaced) {
    struct core_fixture *fixture = &cluster->fixture;
    struct gs_command *command = gs_command_new(GS_COMMAND_SUSPEND);
    const char *region = gs_trust_find_key(fixture->core->config.trust, &cluster->suspended)->region;
    const gs_origin self = gs_core_origin(fixture->core);
    int answered = 0;
    pass(cluster, TICK_MS);
    command->request.suspend.region = gs_slice_make(region, strlen(region));
    command->request.suspend.is_stopped = true;
    command->owner = &answered;
    core_ask(fixture, command);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, 0);
    gs_command_free(command);
    pass(cluster, TICK_MS);
    for (uint32_t i = VOTER; i >= DRIVER; i--) {
        struct test_author *author = &fixture->authors[i];
        struct gs_buffer value = {0};
        gs_write_array(&value, 4);
        gs_write_uint(&value, GS_SUSPENSION_VOTES);
        write_hex(&value, cluster->suspended.bytes, GS_PUBLIC_KEY_SIZE);
        write_hex(&value, self.bytes, GS_ORIGIN_SIZE);
        gs_write_uint(&value, fixture->core->closings->suspensions[0].proposed.seq);
        assert_true(set_member(cluster, i, GS_SUSPENSION_FIELD, &value));
        if (i == VOTER && is_voter_replaced) {
            author->incarnation.bytes[GS_INCARNATION_SIZE - 1]++;
            author->origin = gs_origin_derive(&author->keys.public_key, &author->incarnation);
            author->next_seq = 1;
            author->last_hash = (gs_hash){0};
            memset(cluster->seen[i], 0, sizeof cluster->seen[i]);
            acknowledge(cluster, i);
        }
    }
    pass(cluster, 2 * TICK_MS);
    return holds(cluster);
}

static void test_a_driver_holds_with_all_votes(void **state) {
    assert_true(holds_after_votes(*state, false));
}

static void test_a_superseded_vote_ends_the_suspension(void **state) {
    struct cluster *cluster = *state;
    assert_false(holds_after_votes(cluster, true));
    assert_int_equal(gs_suspensions_open_count(cluster->fixture.core), 0);
}

/* Returns the grant for this node's next request. */
static struct gs_lease_word await_request(struct cluster *cluster) {
    struct gs_lease_word word = {0};
    for (int ticks = 0; !word.asks; ticks++) {
        assert_true(ticks < 4);
        core_tick(&cluster->fixture, TICK_MS);
        for (uint32_t i = 0; i < cluster->fixture.update.send_count; i++) {
            const struct gs_buffer *sent = &cluster->fixture.update.sends[i].message;
            struct gs_message message = {0};
            assert_int_equal(gs_message_decode(sent->bytes, sent->length, &message), 0);
            word = message.kind == GS_MESSAGE_LEASE ? message.ask.lease : word;
            gs_message_close(&message);
        }
        core_settle(&cluster->fixture);
    }
    word.asks = false;
    return word;
}

static void grant(struct cluster *cluster, struct gs_lease_word word) {
    struct gs_buffer message = {0};
    gs_message_write_lease(&word, &message);
    receive(cluster, VOTER, &message);
}

/* This node has rights in t/b, has declared its period, and has no lease. */
static int setup_fenced(void **state) {
    setup(state);
    struct cluster *cluster = *state;
    cluster->fixture.config.suspend_after_ms = PERIOD_MS;
    restart(cluster);
    core_write(&cluster->fixture, "b",
               "[{'op':'create','path':'/n','type':'bounded_counter'},{'op':'increment','path':'/n','by':5}]");
    grant(cluster, await_request(cluster));
    pass(cluster, LEASE_MS - TICK_MS);
    assert_false(is_fenced(cluster));
    pass(cluster, TICK_MS);
    assert_true(is_fenced(cluster));
    return 0;
}

static void test_a_late_grant_gives_no_lease(void **state) {
    const struct gs_lease_word late = await_request(*state);
    pass(*state, LEASE_MS);
    grant(*state, late);
    assert_true(is_fenced(*state));
    grant(*state, await_request(*state));
    grant(*state, late); /* nor does it shorten one */
    assert_false(is_fenced(*state));
}

static void test_a_grant_for_another_origin_gives_no_lease(void **state) {
    struct cluster *cluster = *state;
    struct gs_lease_word word = await_request(cluster);
    word.origin = cluster->fixture.authors[ABSENT].origin;
    grant(cluster, word);
    assert_true(is_fenced(cluster));
}

static void test_a_grant_that_is_too_long_gives_no_lease(void **state) {
    const struct gs_lease_word word = await_request(*state);
    struct gs_lease_word longer = word;
    longer.until_mono_ms++;
    grant(*state, longer);
    assert_true(is_fenced(*state));
    grant(*state, word);
    assert_false(is_fenced(*state));
}

/* The monotonic clock stands still while a machine sleeps. */
static void test_a_jump_of_the_wall_clock_ends_the_lease(void **state) {
    struct cluster *cluster = *state;
    grant(cluster, await_request(cluster));
    cluster->fixture.now_ms += LEASE_MS - 1;
    core_tick(&cluster->fixture, 0);
    assert_false(is_fenced(cluster));
    cluster->fixture.now_ms++;
    core_tick(&cluster->fixture, 0);
    assert_true(is_fenced(cluster));
}

static void test_a_wall_clock_that_goes_back_does_not_extend_the_lease(void **state) {
    struct cluster *cluster = *state;
    grant(cluster, await_request(cluster));
    cluster->fixture.now_ms -= LEASE_MS;
    core_tick(&cluster->fixture, LEASE_MS);
    assert_true(is_fenced(cluster));
}

/* Returns the error of an increment of t/b whose commit takes `commit_ms`. */
static int increment(struct cluster *cluster, int by, uint64_t commit_ms) {
    int answered = 0;
    char ops[64];
    (void)snprintf(ops, sizeof ops, "[{'op':'increment','path':'/n','by':%d}]", by);
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "b", ops);
    core_ask(&cluster->fixture, command);
    core_tick(&cluster->fixture, commit_ms);
    core_settle(&cluster->fixture);
    assert_int_equal(answered, 1);
    const int error = command->error != 0 ? command->error : command->result.write.items[0].error;
    gs_command_free(command);
    return error;
}

static void test_a_fenced_region_rejects_only_writes_that_spend(void **state) {
    struct cluster *cluster = *state;
    const uint64_t seq = own_seq(cluster);
    assert_int_equal(increment(cluster, -1, 0), GS_EDRAINING);
    assert_int_equal(own_seq(cluster), seq);
    assert_int_equal(increment(cluster, 1, 0), 0);
    assert_shows(&cluster->fixture, "b", "{'n':6}");
}

static void test_a_write_that_is_fenced_before_its_response_is_uncertain(void **state) {
    struct cluster *cluster = *state;
    grant(cluster, await_request(cluster));
    assert_int_equal(increment(cluster, -1, LEASE_MS - 1), 0);
    assert_int_equal(increment(cluster, -1, 1), GS_EUNCERTAIN);
    assert_shows(&cluster->fixture, "b", "{'n':3}");
}

static void send_notice(struct cluster *cluster, uint32_t number, uint64_t cause) {
    struct gs_buffer message = {0};
    gs_message_write_lease(&(struct gs_lease_word){.seq = cause, .until_mono_ms = 1}, &message);
    receive(cluster, number, &message);
}

static void test_a_notice_expires_only_if_its_sender_responds_without_it(void **state) {
    struct cluster *cluster = *state;
    const struct gs_core *core = cluster->fixture.core;
    const gs_public_key *key = &cluster->fixture.authors[VOTER].keys.public_key;
    send_notice(cluster, VOTER, 99); /* a cause that a later version may add */
    assert_string_equal(gs_failure_reason(core, key), "it has failed");
    for (int i = 0; i < 20; i++) {
        core_tick(&cluster->fixture, TICK_MS);
        core_settle(&cluster->fixture);
        assert_true(gs_failure_peer_is_down(core, key));
    }
    pass(cluster, TICK_MS);
    assert_true(gs_failure_peer_works(core, key));
}

static void test_a_failed_region_can_be_suspended_although_it_responds(void **state) {
    struct cluster *cluster = *state;
    assert_true(gs_suspension_is_possible(cluster->fixture.core, &cluster->suspended));
    core_link(&cluster->fixture, ABSENT, NULL, 0);
    send_notice(cluster, ABSENT, GS_FAILURE_STORE);
    assert_true(gs_failure_peer_is_down(cluster->fixture.core, &cluster->suspended));
    assert_true(gs_suspension_is_possible(cluster->fixture.core, &cluster->suspended));
}

/* A process that cannot open its store accepts links, and sends nothing. */
static void test_a_silent_link_is_no_return(void **state) {
    struct cluster *cluster = *state;
    suspend(cluster);
    core_step(&cluster->fixture,
              (struct gs_core_event){.type = GS_CORE_PEER_UP, .peer = {.peer = ABSENT + 1, .key = cluster->suspended}});
    assert_int_equal(gs_suspension_describe(cluster->fixture.core, NULL).stage, GS_SUSPENSION_CLOSING);
    core_tell(&cluster->fixture, ABSENT, GS_VECTOR_TELL, NULL, 0);
    assert_int_equal(gs_suspension_describe(cluster->fixture.core, NULL).stage, GS_SUSPENSION_RETURNING);
}

static void test_a_failed_region_requests_no_lease(void **state) {
    struct cluster *cluster = *state;
    gs_failure_set_probe(cluster->fixture.core, true);
    core_tick(&cluster->fixture, 0);
    core_tick(&cluster->fixture, 2 * TICK_MS);
    for (uint32_t i = 0; i < cluster->fixture.update.send_count; i++) {
        const struct gs_buffer *sent = &cluster->fixture.update.sends[i].message;
        struct gs_message message = {0};
        assert_int_equal(gs_message_decode(sent->bytes, sent->length, &message), 0);
        assert_false(message.kind == GS_MESSAGE_LEASE && message.ask.lease.asks);
        gs_message_close(&message);
    }
    core_settle(&cluster->fixture);
    gs_failure_set_probe(cluster->fixture.core, false);
    grant(cluster, await_request(cluster));
    assert_false(is_fenced(cluster));
}

static void test_nothing_is_fenced_or_suspended_before_every_region_has_joined(void **state) {
    struct cluster *cluster = *state;
    cluster->fixture.config.suspend_after_ms = PERIOD_MS;
    restart(cluster);
    join(cluster, DRIVER);
    join(cluster, VOTER);
    core_write(&cluster->fixture, "a", "[{'op':'set','path':'/x','value':1}]");
    pass(cluster, PERIOD_MS);
    assert_int_equal(gs_peer_lease_period_ms(cluster->fixture.core), 0);
    assert_false(gs_suspension_is_possible(cluster->fixture.core, &cluster->suspended));
    join(cluster, ABSENT);
    pass(cluster, 4 * TICK_MS);
    assert_int_equal(gs_peer_lease_period_ms(cluster->fixture.core), PERIOD_MS);
    assert_true(gs_suspension_is_possible(cluster->fixture.core, &cluster->suspended));
}

static void test_a_region_that_has_not_joined_is_not_asked_for_a_lease(void **state) {
    struct cluster *cluster = *state;
    cluster->fixture.config.suspend_after_ms = PERIOD_MS;
    restart(cluster);
    join(cluster, DRIVER);
    (void)await_request(cluster);
    for (uint32_t requests = 0; requests < 2;) {
        core_tick(&cluster->fixture, TICK_MS);
        for (uint32_t i = 0; i < cluster->fixture.update.send_count; i++) {
            const struct gs_core_send *send = &cluster->fixture.update.sends[i];
            struct gs_message message = {0};
            assert_int_equal(gs_message_decode(send->message.bytes, send->message.length, &message), 0);
            assert_true(message.kind != GS_MESSAGE_LEASE || send->peer == DRIVER + 1);
            requests += message.kind == GS_MESSAGE_LEASE ? 1 : 0;
            gs_message_close(&message);
        }
        core_settle(&cluster->fixture);
    }
}

static void assert_broken(const struct cluster *cluster, const char *name) {
    const struct gs_invariant *broken = gs_core_check(cluster->fixture.core, GS_CHECK_ALL);
    assert_string_equal(broken != NULL ? broken->name : "", name);
}

static void test_the_invariants_notice_a_wrong_count_and_a_second_vote(void **state) {
    struct cluster *cluster = *state;
    struct gs_closings *closings = cluster->fixture.core->closings;
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_PROPOSES));
    cluster->suspended = cluster->fixture.authors[VOTER].keys.public_key;
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_PROPOSES));
    assert_broken(cluster, "");
    closings->held_suspension_count++;
    assert_broken(cluster, "suspensions-are-counted");
    closings->held_suspension_count--;
    closings->suspensions[0].votes[0].by = gs_core_origin(cluster->fixture.core);
    assert_broken(cluster, "");
    closings->suspensions[1].votes[0].by = gs_core_origin(cluster->fixture.core);
    assert_broken(cluster, "one-open-vote");
}

static void test_the_invariants_notice_a_home_that_is_used_after_the_hold(void **state) {
    struct cluster *cluster = *state;
    int answered = 0;
    cluster->suspended = cluster->fixture.config.keys.public_key;
    gather_votes(cluster);
    assert_true(step(cluster, ABSENT, GS_SUSPENSION_VOTES));
    assert_true(step(cluster, DRIVER, GS_SUSPENSION_HOLDS));
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[{'op':'increment','path':'/n','by':1}]");
    core_ask(&cluster->fixture, command);
    assert_broken(cluster, "");
    command->result.write.items[0].at_home = true;
    assert_broken(cluster, "suspension-is-obeyed");
    command->result.write.items[0].at_home = false;
    core_settle(&cluster->fixture);
    gs_command_free(command);
}

#define SUSPENSION(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
#define UNSEEN(test) cmocka_unit_test_setup_teardown(test, setup_unseen, teardown)
#define LEASE(test) cmocka_unit_test_setup_teardown(test, setup_fenced, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        SUSPENSION(test_a_suspension_lets_the_driver_close_without_the_region),
        SUSPENSION(test_a_hold_without_all_votes_is_quarantined),
        SUSPENSION(test_a_hold_that_does_not_depend_on_a_vote_is_quarantined),
        SUSPENSION(test_a_hold_by_a_voter_is_quarantined),
        SUSPENSION(test_an_end_by_a_voter_is_quarantined),
        SUSPENSION(test_an_end_by_the_suspended_region_is_quarantined),
        SUSPENSION(test_a_hold_after_an_abort_has_no_effect),
        SUSPENSION(test_a_proposal_to_close_without_a_hold_is_quarantined),
        SUSPENSION(test_a_proposal_to_close_by_a_voter_is_quarantined),
        SUSPENSION(test_a_proposal_to_close_after_the_end_is_quarantined),
        SUSPENSION(test_a_closing_that_omits_another_member_is_quarantined),
        SUSPENSION(test_a_closing_that_omits_a_readmitted_region_is_quarantined),
        SUSPENSION(test_malformed_values_decide_nothing),
        SUSPENSION(test_a_checkpoint_without_suspensions_has_three_lists),
        SUSPENSION(test_a_checkpoint_restores_every_stage),
        SUSPENSION(test_a_region_is_fenced_until_a_third_member_has_the_end),
        SUSPENSION(test_a_third_member_acknowledges_the_end_at_once),
        SUSPENSION(test_a_driver_holds_with_all_votes),
        SUSPENSION(test_a_superseded_vote_ends_the_suspension),
        SUSPENSION(test_a_node_does_not_vote_within_the_period_after_its_start),
        SUSPENSION(test_a_notice_expires_only_if_its_sender_responds_without_it),
        SUSPENSION(test_a_failed_region_can_be_suspended_although_it_responds),
        SUSPENSION(test_a_silent_link_is_no_return),
        SUSPENSION(test_the_invariants_notice_a_wrong_count_and_a_second_vote),
        SUSPENSION(test_the_invariants_notice_a_home_that_is_used_after_the_hold),
        SUSPENSION(test_only_a_region_that_is_not_suspended_can_dismiss_this_one),
        UNSEEN(test_nothing_is_fenced_or_suspended_before_every_region_has_joined),
        UNSEEN(test_a_region_that_has_not_joined_is_not_asked_for_a_lease),
        LEASE(test_a_failed_region_requests_no_lease),
        LEASE(test_a_late_grant_gives_no_lease),
        LEASE(test_a_grant_for_another_origin_gives_no_lease),
        LEASE(test_a_grant_that_is_too_long_gives_no_lease),
        LEASE(test_a_jump_of_the_wall_clock_ends_the_lease),
        LEASE(test_a_wall_clock_that_goes_back_does_not_extend_the_lease),
        LEASE(test_a_fenced_region_rejects_only_writes_that_spend),
        LEASE(test_a_write_that_is_fenced_before_its_response_is_uncertain),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

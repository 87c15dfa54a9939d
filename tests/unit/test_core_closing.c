/* Origins that have ended: who may close them, on what proof, and what is taken of them afterwards. Author 0 has ended
 * its first life and goes on with a second; author 1 may depend on more of the first than we have; we are a member with
 * a vote. */
#include "gossip/rotation.h"
#include "node/core/peers/forms.h"
#include "node/model/verdicts.h"
#include "tests/unit/core_fixture.h"

#include <sodium.h>
#include <stdio.h>

/* Another life of the author's key, that begins at `ms`. */
static struct test_author life_of(const struct test_author *author, uint64_t ms) {
    static const uint8_t random[6] = {9};
    struct test_author life = *author;
    life.incarnation = gs_incarnation_make(ms, random);
    life.origin = gs_origin_derive(&life.keys.public_key, &life.incarnation);
    life.next_seq = 1;
    memset(&life.last_hash, 0, sizeof life.last_hash);
    return life;
}

static int compare_heads(const void *a, const void *b) {
    return gs_origin_compare(&((const struct gs_head *)a)->origin, &((const struct gs_head *)b)->origin);
}

/* A batch of an event that sets /NAME of gs.origin/OF to `value`. `previous`: the author's event on it before. */
static struct gs_buffer decide(struct test_author *author, const gs_origin *of, const char *name, uint64_t value,
                               uint64_t previous, const struct gs_head *deps, uint32_t dep_count) {
    char id[2 * GS_ORIGIN_SIZE + 1];
    struct gs_buffer number = {0};
    struct gs_buffer record = {0};
    sodium_bin2hex(id, sizeof id, of->bytes, GS_ORIGIN_SIZE);
    gs_write_uint(&number, value);
    struct gs_slice path = gs_slice_make(name, strlen(name));
    struct gs_change set = {.kind = GS_OP_SET, .path = {.depth = 1, .names = &path}};
    set.value = gs_slice_make(number.bytes, number.length);
    gs_dot seen = {.origin = author->origin, .at = {previous, 0}};
    if (previous > 0 && strcmp(name, "closing") == 0) {
        set.dots = &seen;
        set.dot_count = 1;
    }
    struct gs_event_change change = {.aggregate_type = gs_slice_make("gs.origin", 9),
                                     .aggregate_id = gs_slice_make(id, sizeof id - 1)};
    struct gs_event event = {.event_type = gs_slice_make("t", 1), .change_count = 1, .changes = &change};
    event.seq = author->next_seq;
    event.clock = author->clock + 1;
    change.delta = (struct gs_delta){.origin = author->origin,
                                     .seq = event.seq,
                                     .previous = previous,
                                     .clock = event.clock,
                                     .count = 1,
                                     .changes = &set};
    struct gs_head sorted[3];
    assert_true(dep_count <= 3);
    memcpy(sorted, deps, dep_count * sizeof *deps);
    qsort(sorted, dep_count, sizeof *sorted, compare_heads);
    test_author_seal(author, &event, 1, sorted, dep_count, &record);
    gs_buffer_close(&number);
    return record;
}

static void push(struct core_fixture *fixture, uint32_t link, struct gs_buffer *record) {
    core_push(fixture, link, record);
    core_settle(fixture);
    gs_buffer_close(record);
}

/* What we have written last. */
static struct gs_head our_head(const struct core_fixture *fixture) {
    gs_origin origin = gs_core_origin(fixture->core);
    const struct gs_head *head = gs_vector_find(gs_core_stored(fixture->core), &origin);
    assert_non_null(head);
    return *head;
}

/* Two batches of the first life of author 0, of which we have one, and a proposal of the second to close it. */
static struct test_author propose(struct core_fixture *fixture, struct gs_buffer *ret_late) {
    struct test_author *first = &fixture->authors[0];
    struct gs_buffer record = {0};
    test_author_batch(first, 1, 0, &record);
    push(fixture, 0, &record);
    struct gs_head known = test_author_head(first);
    test_author_batch(first, 1, 0, ret_late);
    struct test_author second = life_of(first, CORE_NOW_MS);
    record = decide(&second, &first->origin, "closing", 1, 0, &known, 1);
    push(fixture, 0, &record);
    assert_int_equal(core_seq(fixture, &second.origin), 1);
    return second;
}

/* We say what we have applied. */
static void vote(struct core_fixture *fixture) {
    core_tick(fixture, 6000);
    core_settle(fixture);
}

/* The second life closes the first at `final`, depending on these. */
static void conclude(struct core_fixture *fixture, struct test_author *second, uint64_t final,
                     const struct gs_head *deps, uint32_t count) {
    struct gs_buffer record = decide(second, &fixture->authors[0].origin, "closed", final, 1, deps, count);
    push(fixture, 0, &record);
}

static bool is_closed(const struct core_fixture *fixture, uint64_t *ret_final) {
    return gs_core_closed(fixture->core, &fixture->authors[0].origin, ret_final);
}

static void test_nothing_is_taken_after_a_proposal(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer late = {0};
    propose(fixture, &late);
    push(fixture, 0, &late);
    assert_int_equal(core_seq(fixture, &fixture->authors[0].origin), 1);
    assert_int_equal(core_stats(fixture).held, 0);
}

/* Those who gave it to the proposer may all have lost their disks since. */
static void test_what_the_proposer_depends_on_is_taken(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer late = {0};
    struct test_author second = propose(fixture, &late);
    vote(fixture);
    struct gs_head deps[2] = {our_head(fixture), test_author_head(&fixture->authors[0])};
    conclude(fixture, &second, 2, deps, 2);
    push(fixture, 0, &late);
    uint64_t final = 0;
    assert_true(is_closed(fixture, &final));
    assert_int_equal(final, 2);
}

static void test_what_another_region_depends_on_is_taken(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer late = {0};
    struct test_author second = propose(fixture, &late);
    vote(fixture);
    struct gs_head known = test_author_head(&fixture->authors[0]);
    struct gs_buffer record = author_write(fixture, 1, "a", "[{'op':'increment','path':'/n','by':3}]", &known);
    core_push(fixture, 1, &record);
    gs_buffer_close(&record);
    push(fixture, 1, &late);
    assert_int_equal(core_seq(fixture, &fixture->authors[0].origin), 2);
    assert_shows(fixture, "a", "{'n':3}");
    /* Our vote is older: the closing must wait for the vote of author 1, of whom its writer has heard. */
    struct gs_head deps[3] = {our_head(fixture), known, test_author_head(&fixture->authors[1])};
    struct test_author early = second;
    conclude(fixture, &early, 2, deps, 3);
    uint64_t final = 0;
    assert_false(is_closed(fixture, &final));
    assert_int_equal(core_stats(fixture).held, 1);
}

static void test_a_closing_that_is_proved_counts(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer late = {0};
    uint64_t final = 0;
    struct test_author second = propose(fixture, &late);
    vote(fixture);
    struct gs_head ours = our_head(fixture);
    conclude(fixture, &second, 1, &ours, 1);
    assert_true(is_closed(fixture, &final));
    assert_int_equal(final, 1);
    push(fixture, 0, &late); /* shown, and never taken */
    assert_int_equal(core_stats(fixture).held, 1);
    core_restart(fixture);
    assert_true(is_closed(fixture, &final));
    core_tick(fixture, 1000);
    assert_int_equal(core_stats(fixture).held, 1);
    assert_int_equal(core_seq(fixture, &fixture->authors[0].origin), 1);
}

static void test_what_depends_on_what_lies_beyond_is_held(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer late = {0};
    struct test_author second = propose(fixture, &late);
    vote(fixture);
    struct gs_head ours = our_head(fixture);
    conclude(fixture, &second, 1, &ours, 1);
    struct gs_head beyond = test_author_head(&fixture->authors[0]);
    struct gs_buffer record = author_write(fixture, 1, "a", "[{'op':'increment','path':'/n','by':3}]", &beyond);
    push(fixture, 1, &record);
    assert_int_equal(core_stats(fixture).held, 1);
    assert_int_equal(core_stats(fixture).causal_bytes, 0);
    gs_buffer_close(&late);
}

static void test_a_closing_without_votes_is_held(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer late = {0};
    uint64_t final = 0;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    struct gs_head before = our_head(fixture);
    struct test_author second = propose(fixture, &late);
    conclude(fixture, &second, 1, &before, 1); /* it has heard of us, and not waited */
    assert_false(is_closed(fixture, &final));
    assert_int_equal(core_stats(fixture).held, 1);
    gs_buffer_close(&late);
}

static void test_a_closing_at_another_seq_is_held(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer late = {0};
    uint64_t final = 0;
    struct test_author second = propose(fixture, &late);
    vote(fixture);
    struct gs_head ours = our_head(fixture);
    conclude(fixture, &second, 2, &ours, 1);
    assert_false(is_closed(fixture, &final));
    assert_int_equal(core_stats(fixture).held, 1);
    gs_buffer_close(&late);
}

static void test_only_a_later_life_may_propose(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer record = {0};
    test_author_batch(&fixture->authors[0], 1, 0, &record);
    push(fixture, 0, &record);
    struct gs_head known = test_author_head(&fixture->authors[0]);
    struct test_author earlier = life_of(&fixture->authors[0], 1);
    record = decide(&earlier, &fixture->authors[0].origin, "closing", 1, 0, &known, 1);
    push(fixture, 0, &record);
    assert_int_equal(core_stats(fixture).held, 1);
    record = decide(&fixture->authors[1], &fixture->authors[0].origin, "closing", 1, 0, &known, 1);
    push(fixture, 1, &record);
    assert_int_equal(core_stats(fixture).held, 2);
}

/* The next life of ours. */
static void begin_anew(struct core_fixture *fixture) {
    for (uint32_t i = 0; i < CORE_NOTES_MAX; i++) {
        gs_buffer_close(&fixture->notes[i].bytes);
        fixture->notes[i] = (struct gs_core_note){0};
    }
    core_restart(fixture);
}

/* It may be the original of which we are a copy, and have no link only because we take it. */
static void test_an_earlier_life_that_is_said_to_run_is_left_open(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    fixture->config.close_after_ms = 3000;
    begin_anew(fixture);
    core_tick(fixture, 2000);
    core_link(fixture, 0, NULL, 0);
    core_vouch(fixture, 0, NULL, 0, true);
    core_tick(fixture, 2999);
    core_settle(fixture);
    assert_int_equal(gs_core_stored(fixture->core)->count, 1);
    core_tick(fixture, 1);
    core_settle(fixture);
    assert_int_equal(our_head(fixture).seq, 1);
}

/* Our own earlier life: closed once all that we trust have voted, those that we have not heard of, too. */
static void test_our_own_earlier_life_is_closed(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    struct gs_head ended = our_head(fixture);
    fixture->config.close_after_ms = 3000;
    begin_anew(fixture);
    core_tick(fixture, 2999);
    core_settle(fixture);
    assert_null(gs_vector_find(gs_core_stored(fixture->core), &(gs_origin){.bytes = {0}}));
    assert_int_equal(gs_core_stored(fixture->core)->count, 1);
    core_tick(fixture, 1);
    core_settle(fixture);
    struct gs_head proposal = our_head(fixture);
    assert_int_equal(proposal.seq, 1);
    uint64_t final = 0;
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_tick(fixture, 1000);
        core_settle(fixture);
        assert_false(gs_core_closed(fixture->core, &ended.origin, &final));
        struct gs_buffer record = author_write(fixture, i, "a", "[{'op':'set','path':'/x','value':1}]", &proposal);
        core_link(fixture, i, NULL, 0);
        push(fixture, i, &record);
    }
    core_tick(fixture, 1000);
    core_settle(fixture);
    assert_true(gs_core_closed(fixture->core, &ended.origin, &final));
    assert_int_equal(final, 1);
}

static void test_the_rights_of_a_closed_incarnation_can_be_spent(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "b",
               "[{'op':'create','path':'/n','type':'bounded_counter'},{'op':'increment','path':'/n','by':5}]");
    fixture->config.close_after_ms = 3000;
    begin_anew(fixture);
    core_tick(fixture, 3000);
    core_settle(fixture);
    struct gs_head proposal = our_head(fixture);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        struct gs_buffer vote = author_write(fixture, i, "a", "[{'op':'set','path':'/x','value':1}]", &proposal);
        core_link(fixture, i, NULL, 0);
        push(fixture, i, &vote);
    }
    for (int i = 0; i < 2; i++) { /* the closing, and then the takeover */
        core_tick(fixture, 1000);
        core_settle(fixture);
    }
    core_write(fixture, "b", "[{'op':'increment','path':'/n','by':-5}]");
    assert_shows(fixture, "b", "{'n':0}");
}

/* We trust the first `count` authors. */
static void trust_authors(struct core_fixture *fixture, uint32_t count) {
    struct gs_problem problem = {0};
    struct gs_buffer text = {0};
    char key[45];
    gs_public_key_text(&fixture->config.keys.public_key, key);
    gs_buffer_printf(&text, "home %s\n", key);
    for (uint32_t i = 0; i < count; i++) {
        gs_public_key_text(&fixture->authors[i].keys.public_key, key);
        gs_buffer_printf(&text, "region-%u %s\n", i, key);
    }
    gs_trust_close(&fixture->trust);
    assert_int_equal(gs_trust_parse((const char *)text.bytes, text.length, &fixture->trust, &problem), 0);
    gs_core_set_trust(fixture->core, &fixture->trust);
    gs_buffer_close(&text);
}

static void retire_author_0(struct core_fixture *fixture) {
    int answered = 0;
    struct gs_command *command = gs_command_new(GS_COMMAND_RETIRE);
    command->owner = &answered;
    command->request.retire.region = gs_slice_make("region-0", 8);
    command->request.retire.is_stopped = true;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, 0);
    assert_int_equal(command->result.retire.problem.code, 0);
    gs_command_free(command);
}

/* We propose to close `origin`; authors from `first` to before `end` vote. */
static bool closes(struct core_fixture *fixture, const gs_origin *origin, uint32_t first, uint32_t end) {
    uint64_t final = 0;
    core_tick(fixture, fixture->config.close_after_ms);
    core_settle(fixture);
    struct gs_head proposal = our_head(fixture);
    for (uint32_t i = first; i < end; i++) {
        struct gs_buffer record = author_write(fixture, i, "a", "[{'op':'set','path':'/x','value':1}]", &proposal);
        push(fixture, i, &record);
    }
    core_tick(fixture, 1000);
    core_settle(fixture);
    return gs_core_closed(fixture->core, origin, &final);
}

/* True if this node may write verdicts on the events of `origin`. */
static bool may_write_verdicts(struct core_fixture *fixture, const gs_origin *origin) {
    int answered = 0;
    bool may_write = false;
    struct gs_verdict_exchange exchange = {0};
    struct gs_command *command = gs_command_new(GS_COMMAND_ORIGINS);
    command->owner = &answered;
    command->request.origins.verdicts = &exchange;
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    assert_int_equal(command->error, 0);
    for (uint32_t i = 0; i < command->result.origins.count; i++) {
        if (gs_origin_equal(&command->result.origins.names[i].origin, origin)) {
            may_write = exchange.origins[i].may_write;
        }
    }
    gs_buffer_close(&exchange.progress);
    gs_command_free(command);
    return may_write;
}

/* Until the earlier incarnation is closed, a verdict that it wrote can still arrive and would be written twice. */
static void test_verdicts_on_an_earlier_incarnation_wait_for_its_closing(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    struct gs_head ended = our_head(fixture);
    fixture->config.close_after_ms = 3000;
    begin_anew(fixture);
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    struct gs_head current = our_head(fixture);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        struct gs_buffer record = author_write(fixture, i, "a", "[{'op':'set','path':'/x','value':1}]", &current);
        core_link(fixture, i, NULL, 0);
        push(fixture, i, &record);
    }
    assert_true(may_write_verdicts(fixture, &current.origin));
    assert_false(may_write_verdicts(fixture, &ended.origin));
    assert_true(closes(fixture, &ended.origin, 0, CORE_AUTHORS));
    core_tick(fixture, 1000);
    core_settle(fixture);
    assert_true(may_write_verdicts(fixture, &ended.origin));
}

/* It still takes batches, and may have one that our disk has lost. */
static void test_a_start_asks_who_is_retired_and_not_closed(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_buffer record = {0};
    test_author_batch(&fixture->authors[0], 1, 0, &record);
    push(fixture, 0, &record);
    retire_author_0(fixture);
    fixture->config.start_wait_ms = 5000;
    core_restart(fixture);
    for (uint32_t i = CORE_AUTHORS; i-- > 0;) {
        assert_false(core_stats(fixture).started);
        core_link(fixture, i, NULL, 0);
        core_vouch(fixture, i, NULL, 0, false);
    }
    assert_true(core_stats(fixture).started);
}

/* Author 0 is retired, and all of it is closed, before author 2 joins: what that writes depends on it. */
static void retire_before_author_2_joins(struct core_fixture *fixture) {
    struct gs_buffer record = {0};
    trust_authors(fixture, 2);
    fixture->config.close_after_ms = 3000;
    core_restart(fixture);
    core_link(fixture, 0, NULL, 0);
    core_link(fixture, 1, NULL, 0);
    core_declare(fixture, 1, GS_FORM_OLDEST_PEER);
    test_author_batch(&fixture->authors[0], 1, 0, &record);
    push(fixture, 0, &record);
    retire_author_0(fixture);
    assert_true(closes(fixture, &fixture->authors[0].origin, 1, 2));
    trust_authors(fixture, 3);
    core_link(fixture, 2, NULL, 0);
    struct gs_head ours = our_head(fixture);
    record = author_write(fixture, 2, "a", "[{'op':'set','path':'/x','value':1}]", &ours);
    push(fixture, 2, &record);
}

/* Later closings, for which the retired region must have nothing more to say, ask no other word of author 2. */
static void test_who_comes_after_a_retirement_holds_nothing_up(void **state) {
    struct core_fixture *fixture = *state;
    retire_before_author_2_joins(fixture);
    struct gs_head ended = our_head(fixture);
    begin_anew(fixture);
    core_link(fixture, 1, NULL, 0);
    core_link(fixture, 2, NULL, 0);
    assert_true(closes(fixture, &ended.origin, 1, 3));
}

/* The same for who checks such a closing: a second life of author 1 closes the first. */
static void test_who_comes_after_a_retirement_is_believed(void **state) {
    struct core_fixture *fixture = *state;
    uint64_t final = 0;
    retire_before_author_2_joins(fixture);
    struct test_author *first = &fixture->authors[1];
    struct gs_head deps[3] = {test_author_head(first), our_head(fixture)};
    struct test_author second = life_of(first, CORE_NOW_MS);
    struct gs_buffer record = decide(&second, &first->origin, "closing", first->next_seq - 1, 0, deps, 2);
    push(fixture, 1, &record);
    struct gs_head proposal = test_author_head(&second);
    record = author_write(fixture, 2, "a", "[{'op':'set','path':'/x','value':2}]", &proposal);
    push(fixture, 2, &record);
    vote(fixture);
    deps[0] = our_head(fixture);
    deps[1] = test_author_head(&fixture->authors[2]);
    record = decide(&second, &first->origin, "closed", first->next_seq - 1, 1, deps, 2);
    push(fixture, 1, &record);
    assert_int_equal(core_stats(fixture).held, 0);
    assert_true(gs_core_closed(fixture->core, &first->origin, &final));
}

/* The region's line, and that its key has passed from author 0 to us. */
static void trust_as_heir(struct core_fixture *fixture) {
    const struct gs_key_pair *old = &fixture->authors[0].keys;
    struct gs_rotation rotation;
    struct gs_problem problem = {0};
    char keys[3][45];
    char signatures[2][89];
    char text[1024];
    gs_rotation_sign("home", old, &fixture->config.keys, &rotation);
    gs_public_key_text(&old->public_key, keys[0]);
    gs_public_key_text(&fixture->config.keys.public_key, keys[1]);
    gs_public_key_text(&fixture->authors[1].keys.public_key, keys[2]);
    sodium_bin2base64(signatures[0], 89, rotation.old_signature, GS_SIGNATURE_SIZE, sodium_base64_VARIANT_ORIGINAL);
    sodium_bin2base64(signatures[1], 89, rotation.new_signature, GS_SIGNATURE_SIZE, sodium_base64_VARIANT_ORIGINAL);
    int length = snprintf(text, sizeof text, "home %s\nhome %s rotates %s %s %s\nregion-1 %s\n", keys[0], keys[1],
                          keys[0], signatures[0], signatures[1], keys[2]);
    gs_trust_close(&fixture->trust);
    assert_int_equal(gs_trust_parse(text, (size_t)length, &fixture->trust, &problem), 0);
    gs_core_set_trust(fixture->core, &fixture->trust);
}

/* Whoever has a copy of the old key may begin a life with it, and keep it busy for ever. */
static void test_a_life_of_a_stolen_key_is_closed_while_it_writes(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    trust_as_heir(fixture);
    fixture->config.close_after_ms = 3000;
    core_restart(fixture);
    struct test_author thief = life_of(&fixture->authors[0], CORE_NOW_MS + 5000);
    core_link(fixture, 0, NULL, 0);
    for (int i = 0; i < 8; i++) {
        struct gs_buffer record = {0};
        test_author_batch(&thief, 1, 0, &record);
        push(fixture, 0, &record);
        core_tick(fixture, 500);
        core_settle(fixture);
    }
    uint64_t taken = core_seq(fixture, &thief.origin);
    assert_in_range(taken, 1, 3);
}

static void test_our_own_origin_ends_when_it_is_to_be_closed(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    struct gs_head ours = our_head(fixture);
    struct test_author twin = fixture->authors[0];
    twin.keys = fixture->config.keys;
    twin = life_of(&twin, CORE_NOW_MS + 5);
    struct gs_buffer record = decide(&twin, &ours.origin, "closing", 1, 0, &ours, 1);
    push(fixture, 0, &record);
    gs_origin now = gs_core_origin(fixture->core);
    assert_false(gs_origin_equal(&now, &ours.origin));
    core_write(fixture, "a", "[{'op':'increment','path':'/n','by':1}]");
    assert_int_equal(core_seq(fixture, &ours.origin), 1);
}

/* A batch that takes over two rights of the first life of author 0 in /n of t/a. */
static struct gs_buffer take_over(struct core_fixture *fixture, struct test_author *author, const struct gs_head *dep,
                                  uint64_t previous) {
    struct gs_buffer record = {0};
    struct gs_slice path = gs_slice_make("n", 1);
    struct gs_change change = {.kind = GS_OP_TAKEOVER, .path = {.depth = 1, .names = &path}, .by = 2};
    change.before = previous > 0 ? 2 : 0;
    change.target = fixture->authors[0].origin;
    struct gs_event_change changes = {.aggregate_type = gs_slice_make("t", 1), .aggregate_id = gs_slice_make("a", 1)};
    struct gs_event event = {.event_type = gs_slice_make("t", 1), .change_count = 1, .changes = &changes};
    event.seq = author->next_seq;
    event.clock = author->clock + 1;
    changes.delta = (struct gs_delta){.origin = author->origin,
                                      .seq = event.seq,
                                      .previous = previous,
                                      .clock = event.clock,
                                      .count = 1,
                                      .changes = &change};
    test_author_seal(author, &event, 1, dep, dep != NULL, &record);
    return record;
}

static void test_only_an_heir_takes_over(void **state) {
    struct core_fixture *fixture = *state;
    struct test_author *first = &fixture->authors[0];
    struct gs_buffer record =
        author_write(fixture, 0, "a", "[{'op':'create','path':'/n','type':'bounded_counter','initial':3}]", NULL);
    push(fixture, 0, &record);
    struct gs_head known = test_author_head(first);
    struct test_author second = life_of(first, CORE_NOW_MS);
    record = decide(&second, &first->origin, "closing", 1, 0, &known, 1);
    push(fixture, 0, &record);
    struct test_author early = second;
    record = take_over(fixture, &early, NULL, 0); /* it has not closed it yet */
    push(fixture, 0, &record);
    record = take_over(fixture, &fixture->authors[1], &known, 0);
    push(fixture, 1, &record);
    assert_int_equal(core_stats(fixture).held, 2);
    assert_shows(fixture, "a", "{'n':3}");
}

static void test_an_heir_takes_over(void **state) {
    struct core_fixture *fixture = *state;
    struct test_author *first = &fixture->authors[0];
    struct gs_buffer record =
        author_write(fixture, 0, "a", "[{'op':'create','path':'/n','type':'bounded_counter','initial':3}]", NULL);
    push(fixture, 0, &record);
    struct gs_head known = test_author_head(first);
    struct test_author second = life_of(first, CORE_NOW_MS);
    record = decide(&second, &first->origin, "closing", 1, 0, &known, 1);
    push(fixture, 0, &record);
    vote(fixture);
    struct gs_head ours = our_head(fixture);
    conclude(fixture, &second, 1, &ours, 1);
    record = take_over(fixture, &second, NULL, 0);
    push(fixture, 0, &record);
    assert_int_equal(core_stats(fixture).held, 0);
    struct test_author twice = second;
    record = take_over(fixture, &twice, NULL, second.next_seq - 1); /* one right is left */
    push(fixture, 0, &record);
    assert_int_equal(core_stats(fixture).held, 1);
    assert_shows(fixture, "a", "{'n':3}");
}

#define CLOSING(test) cmocka_unit_test_setup_teardown(test, core_setup_two_linked, core_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        CLOSING(test_nothing_is_taken_after_a_proposal),
        CLOSING(test_what_another_region_depends_on_is_taken),
        CLOSING(test_a_closing_that_is_proved_counts),
        CLOSING(test_what_depends_on_what_lies_beyond_is_held),
        CLOSING(test_a_closing_without_votes_is_held),
        CLOSING(test_a_closing_at_another_seq_is_held),
        CLOSING(test_what_the_proposer_depends_on_is_taken),
        CLOSING(test_a_start_asks_who_is_retired_and_not_closed),
        CLOSING(test_only_a_later_life_may_propose),
        CLOSING(test_only_an_heir_takes_over),
        CLOSING(test_an_heir_takes_over),
        CLOSING(test_our_own_earlier_life_is_closed),
        CLOSING(test_the_rights_of_a_closed_incarnation_can_be_spent),
        CLOSING(test_verdicts_on_an_earlier_incarnation_wait_for_its_closing),
        CLOSING(test_an_earlier_life_that_is_said_to_run_is_left_open),
        CLOSING(test_who_comes_after_a_retirement_holds_nothing_up),
        CLOSING(test_who_comes_after_a_retirement_is_believed),
        CLOSING(test_a_life_of_a_stolen_key_is_closed_while_it_writes),
        CLOSING(test_our_own_origin_ends_when_it_is_to_be_closed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

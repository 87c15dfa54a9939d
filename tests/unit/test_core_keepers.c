/* Who draws what was granted to bounded counters: one member for each aggregate, once all have declared the same set.
 */
#include "tests/unit/core_fixture.h"

#include "node/core/peers/forms.h"
#include "node/core/peers/joining.h"
#include "node/core/peers/keepers.h"
#include "node/core/replica.h"
#include "node/core/state/cells.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdio.h>

#define GRANT "{'op':'create','path':'/n','type':'bounded_counter'},{'op':'increment','path':'/n','by':9,'once':'x'}"

static int open_fixture(void **state) {
    struct core_fixture *fixture = calloc(1, sizeof *fixture);
    assert_non_null(fixture);
    core_open(fixture, 0);
    gs_core_free(fixture->core);
    fixture->config.version = "9.1";
    fixture->config.reads = GS_FORM_NEWEST;
    assert_int_equal(gs_core_new(&fixture->config, &fixture->core), 0);
    assert_int_equal(core_start(fixture), 0);
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_link(fixture, i, NULL, 0);
    }
    *state = fixture;
    return 0;
}

static int close_fixture(void **state) {
    core_close(*state);
    free(*state);
    return 0;
}

static void pass(struct core_fixture *fixture) {
    for (int i = 0; i < 3; i++) {
        core_tick(fixture, GS_KEEPERS_LOOK_MS);
        core_settle(fixture);
    }
}

static struct gs_slice text(const char *text) {
    return gs_slice_make(text, strlen(text));
}

/* What our node has declared, in the arena; empty: nothing. */
static struct gs_slice declared(const struct core_fixture *fixture, struct gs_arena *arena) {
    char id[2 * GS_PUBLIC_KEY_SIZE + 1];
    struct gs_buffer value = {0};
    sodium_bin2hex(id, sizeof id, fixture->config.keys.public_key.bytes, GS_PUBLIC_KEY_SIZE);
    const struct gs_cell *cell = gs_cell_find(fixture->core, text("gs.member"), text(id));
    if (cell == NULL) {
        return (struct gs_slice){0};
    }
    assert_int_equal(gs_aggregate_write_value(cell->aggregate, &value), 0);
    struct gs_slice sees = gs_map_get(gs_slice_make(value.bytes, value.length), "sees");
    sees.bytes = sees.length > 0 ? gs_arena_copy(arena, sees.bytes, sees.length) : NULL;
    gs_buffer_close(&value);
    return sees;
}

/* All read grants, one is written, and all but the last `silent` authors declare what our node does. */
static void agree(struct core_fixture *fixture, struct gs_arena *arena, uint32_t silent) {
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_NEWEST);
    }
    core_write(fixture, "a", "[" GRANT "]");
    pass(fixture);
    struct gs_slice sees = declared(fixture, arena);
    assert_true(sees.length > 0);
    for (uint32_t i = 0; i + silent < CORE_AUTHORS; i++) {
        core_declare_member(fixture, i, "sees", sees);
    }
}

static const char *const ids[] = {"0", "1", "2", "3", "4", "5", "6", "7"};

/* Of how many aggregates our node draws. */
static int count_kept(const struct core_fixture *fixture) {
    int kept = 0;
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        kept += gs_keeper_is_self(fixture->core, text("t"), text(ids[i]));
    }
    return kept;
}

static int try_to_spend(struct core_fixture *fixture, const char *id, char ret_detail[GS_PROBLEM_DETAIL_MAX]) {
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, id, "[{'op':'increment','path':'/n','by':-1}]");
    core_ask(fixture, command);
    core_settle(fixture);
    assert_int_equal(answered, 1);
    int error = command->result.write.items[0].error;
    snprintf(ret_detail, GS_PROBLEM_DETAIL_MAX, "%s", command->result.write.items[0].problem.detail);
    gs_command_free(command);
    return error;
}

static void test_the_members_are_declared_without_a_grant(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare(fixture, i, GS_FORM_NEWEST);
    }
    pass(fixture);
    assert_true(declared(fixture, &arena).length > 0);
    assert_false(gs_keepers_are_agreed(fixture->core));
    for (uint32_t i = 0; i < CORE_AUTHORS; i++) {
        core_declare_member(fixture, i, "sees", declared(fixture, &arena));
    }
    assert_true(gs_keepers_are_agreed(fixture->core));
    gs_arena_close(&arena);
}

static void test_one_draws_when_all_agree(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    char detail[GS_PROBLEM_DETAIL_MAX];
    agree(fixture, &arena, 1);
    assert_int_equal(count_kept(fixture), 0);
    assert_int_equal(try_to_spend(fixture, "a", detail), GS_EBOUND);
    assert_non_null(strstr(detail, "9 from grants cannot be spent yet: region region-2 has not yet confirmed"));
    core_declare_member(fixture, 2, "sees", declared(fixture, &arena));
    assert_in_range(count_kept(fixture), 1, 7);
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        bool ours = gs_keeper_is_self(fixture->core, text("t"), text(ids[i]));
        core_write(fixture, ids[i], "[" GRANT "]");
        assert_int_equal(try_to_spend(fixture, ids[i], detail), ours ? 0 : GS_EBOUND);
        assert_shows(fixture, ids[i], ours ? "{'n':8}" : "{'n':9}");
    }
    core_restart(fixture); /* the log says so */
    assert_in_range(count_kept(fixture), 1, 7);
    gs_arena_close(&arena);
}

/* Who has seen others since, even if it was for a moment, may have let somebody else draw: the number tells. */
static void test_the_same_set_is_not_enough(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    agree(fixture, &arena, 0);
    struct gs_slice sees = declared(fixture, &arena);
    struct gs_buffer later = {0};
    struct gs_reader reader;
    gs_reader_init(&reader, sees.bytes, sees.length);
    gs_read_array_exact(&reader, 2);
    uint64_t number = gs_read_uint(&reader);
    struct gs_slice set = gs_read_str(&reader, 64);
    gs_write_array(&later, 2);
    gs_write_uint(&later, number + 2);
    gs_write_str(&later, (const char *)set.bytes, set.length);
    core_declare_member(fixture, 1, "sees", gs_slice_make(later.bytes, later.length));
    assert_int_equal(count_kept(fixture), 0);
    pass(fixture);
    struct gs_slice now = declared(fixture, &arena); /* ours follows, and so will the others' */
    assert_int_equal(gs_slice_compare(now, gs_slice_make(later.bytes, later.length)), 0);
    assert_int_equal(count_kept(fixture), 0);
    core_declare_member(fixture, 0, "sees", now);
    core_declare_member(fixture, 2, "sees", now);
    assert_in_range(count_kept(fixture), 1, 7);
    gs_buffer_close(&later);
    gs_arena_close(&arena);
}

/* Until it declares again, a member with a store of release 0.2 draws by the fixed rule. */
static void test_another_rule_needs_another_agreement(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    struct gs_buffer origins = {0};
    struct gs_buffer fixed = {0};
    uint8_t hash[16];
    char set[2 * sizeof hash + 1];
    agree(fixture, &arena, 1);
    for (uint32_t i = 0; i < fixture->core->origins.count; i++) {
        gs_buffer_append(&origins, fixture->core->origins.list[i]->origin.bytes, GS_ORIGIN_SIZE);
    }
    gs_hash16("gs-members-v1", origins.bytes, origins.length, "", 0, hash);
    gs_write_array(&fixed, 2);
    gs_write_uint(&fixed, 1);
    gs_write_str(&fixed, sodium_bin2hex(set, sizeof set, hash, sizeof hash), sizeof set - 1);
    core_declare_member(fixture, 2, "sees", gs_slice_make(fixed.bytes, fixed.length));
    assert_int_equal(count_kept(fixture), 0);
    core_declare_member(fixture, 2, "sees", declared(fixture, &arena));
    assert_in_range(count_kept(fixture), 1, 7);
    gs_buffer_close(&fixed);
    gs_buffer_close(&origins);
    gs_arena_close(&arena);
}

static bool can_begin(const struct core_fixture *fixture) {
    struct gs_keeper keeper;
    return gs_keepers_can_begin(fixture->core, &keeper);
}

static void disconnect(struct core_fixture *fixture, uint32_t author) {
    core_step(fixture, (struct gs_core_event){.type = GS_CORE_PEER_DOWN, .peer = {.peer = author + 1}});
}

static void test_the_first_agreement_needs_more_than_half(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    core_declare(fixture, 0, GS_FORM_NEWEST);
    disconnect(fixture, 1);
    disconnect(fixture, 2);
    pass(fixture);
    assert_false(can_begin(fixture));
    assert_int_equal(declared(fixture, &arena).length, 0);
    core_link(fixture, 1, NULL, 0);
    core_declare(fixture, 1, GS_FORM_NEWEST);
    assert_true(can_begin(fixture));
    pass(fixture);
    core_declare_member(fixture, 0, "sees", declared(fixture, &arena));
    assert_int_equal(count_kept(fixture), 0);
    core_declare_member(fixture, 1, "sees", declared(fixture, &arena));
    assert_in_range(count_kept(fixture), 1, 7);
    gs_arena_close(&arena);
}

static void test_a_majority_waits_briefly_for_a_region_that_has_connected(void **state) {
    struct core_fixture *fixture = *state;
    int answered = 0;
    struct gs_command *command = core_write_new(1, &answered);
    core_write_set(command, 0, "a", "[" GRANT "]");
    command->wait_ms = 1000;
    command->waits_max = 10;
    core_declare(fixture, 0, GS_FORM_NEWEST);
    core_declare(fixture, 1, GS_FORM_NEWEST);
    core_ask(fixture, command);
    pass(fixture);
    assert_false(can_begin(fixture));
    assert_int_equal(answered, 0);
    core_tick(fixture, GS_JOINING_ARRIVAL_MS);
    core_settle(fixture);
    assert_true(can_begin(fixture));
    assert_int_equal(answered, 1);
    gs_command_free(command);
}

/* It may belong to a cluster that has already drawn the same grants. */
static void test_no_majority_leaves_out_a_region_that_may_have_events(void **state) {
    struct core_fixture *fixture = *state;
    core_declare(fixture, 0, GS_FORM_NEWEST);
    core_declare(fixture, 1, GS_FORM_NEWEST);
    core_tell(fixture, 2, GS_VECTOR_TELL, &(struct gs_head){.origin = fixture->authors[2].origin, .seq = 5}, 1);
    disconnect(fixture, 2);
    assert_false(can_begin(fixture));
    core_link(fixture, 2, NULL, 0);
    disconnect(fixture, 2);
    assert_true(can_begin(fixture));
}

static void test_no_majority_includes_a_region_that_has_lost_its_events(void **state) {
    struct core_fixture *fixture = *state;
    core_write(fixture, "a", "[" GRANT "]");
    fixture->config.has_numbered = gs_core_get_numbered(fixture->core, &fixture->config.numbered);
    while (fixture->disk_count > 0) {
        gs_buffer_close(&fixture->disk[--fixture->disk_count]);
    }
    core_restart(fixture);
    for (uint32_t i = 0; i < 2; i++) {
        core_link(fixture, i, NULL, 0);
        core_declare(fixture, i, GS_FORM_NEWEST);
    }
    assert_false(can_begin(fixture));
    fixture->core->config.has_numbered = false;
    assert_true(can_begin(fixture));
}

/* The closing needs the absent region, so a grant would stay in its pool. */
static void test_no_majority_begins_with_an_unclosed_origin(void **state) {
    static const uint8_t random[6] = {9};
    struct core_fixture *fixture = *state;
    struct gs_buffer record = {0};
    struct test_author life = fixture->authors[1];
    life.incarnation = gs_incarnation_make(1, random);
    life.origin = gs_origin_derive(&life.keys.public_key, &life.incarnation);
    test_author_batch(&life, 1, 0, &record);
    core_push(fixture, 1, &record);
    disconnect(fixture, 2);
    core_declare(fixture, 0, GS_FORM_NEWEST);
    core_declare(fixture, 1, GS_FORM_NEWEST);
    assert_false(can_begin(fixture));
    gs_buffer_close(&record);
}

/* An earlier life of a member may have drawn what has not arrived. */
static void test_another_life_holds_it_up(void **state) {
    static const uint8_t random[6] = {9};
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    struct gs_buffer record = {0};
    agree(fixture, &arena, 0);
    assert_in_range(count_kept(fixture), 1, 7);
    struct test_author life = fixture->authors[1];
    life.incarnation = gs_incarnation_make(1, random); /* before the present one */
    life.origin = gs_origin_derive(&life.keys.public_key, &life.incarnation);
    life.next_seq = 1;
    memset(&life.last_hash, 0, sizeof life.last_hash);
    test_author_batch(&life, 1, 0, &record);
    core_push(fixture, 1, &record);
    core_settle(fixture);
    assert_int_equal(core_seq(fixture, &life.origin), 1);
    assert_int_equal(count_kept(fixture), 0);
    gs_buffer_close(&record);
    gs_arena_close(&arena);
}

/* It began under a clock that was far ahead, and its disk is lost: the life that goes on seems the earlier one. */
static void test_a_life_that_is_only_heard_of_holds_nothing_up(void **state) {
    static const uint8_t random[6] = {9};
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    struct gs_buffer record = {0};
    agree(fixture, &arena, 0);
    struct test_author life = fixture->authors[1];
    life.clock = gs_hlc_from_ms(fixture->now_ms + 3600000);
    life.incarnation = gs_incarnation_make(gs_hlc_ms(life.clock), random);
    life.origin = gs_origin_derive(&life.keys.public_key, &life.incarnation);
    life.next_seq = 1;
    memset(&life.last_hash, 0, sizeof life.last_hash);
    test_author_batch(&life, 1, 0, &record);
    core_push(fixture, 1, &record);
    assert_int_equal(core_stats(fixture).held, 1);
    assert_in_range(count_kept(fixture), 1, 7);
    gs_buffer_close(&record);
    gs_arena_close(&arena);
}

static bool keeps(const struct core_fixture *fixture, int number) {
    char id[16];
    snprintf(id, sizeof id, "%d", number);
    return gs_keeper_is_self(fixture->core, text("t"), text(id));
}

enum { SAMPLE = 64 };

/* The revoked member may still act, so its aggregates must not pass to this node. */
static void test_a_change_of_the_members_gains_nothing_before_the_agreement(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    bool before[SAMPLE];
    agree(fixture, &arena, 0);
    pass(fixture);
    for (int i = 0; i < SAMPLE; i++) {
        before[i] = keeps(fixture, i);
    }
    fixture->trust.entries[1].revoked = true;
    pass(fixture);
    assert_false(gs_keepers_are_agreed(fixture->core));
    assert_in_range(count_kept(fixture), 1, 7);
    for (int i = 0; i < SAMPLE; i++) {
        assert_int_equal(keeps(fixture, i), before[i]);
    }
    gs_arena_close(&arena);
}

/* The others may have completed the agreement with the new member, whatever this node's trust file says later. */
static void test_what_a_declaration_gave_up_stays_given_up(void **state) {
    struct core_fixture *fixture = *state;
    struct gs_arena arena = {0};
    bool kept[SAMPLE];
    int given_up = 0;
    fixture->trust.count--;
    core_declare(fixture, 0, GS_FORM_NEWEST);
    core_declare(fixture, 1, GS_FORM_NEWEST);
    pass(fixture);
    core_declare_member(fixture, 0, "sees", declared(fixture, &arena));
    core_declare_member(fixture, 1, "sees", declared(fixture, &arena));
    fixture->trust.count++;
    pass(fixture);
    assert_true(gs_keepers_are_agreed(fixture->core)); /* the key is pending */
    for (int i = 0; i < SAMPLE; i++) {
        given_up += keeps(fixture, i);
    }
    core_declare(fixture, 2, GS_FORM_NEWEST);
    pass(fixture);
    for (int i = 0; i < SAMPLE; i++) {
        kept[i] = keeps(fixture, i);
        given_up -= kept[i];
    }
    assert_in_range(given_up, 1, SAMPLE / 4);
    fixture->trust.entries[CORE_AUTHORS].revoked = true;
    pass(fixture);
    for (int i = 0; i < SAMPLE; i++) {
        assert_int_equal(keeps(fixture, i), kept[i]);
    }
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_members_are_declared_without_a_grant, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_one_draws_when_all_agree, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_the_same_set_is_not_enough, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_another_rule_needs_another_agreement, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_another_life_holds_it_up, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_life_that_is_only_heard_of_holds_nothing_up, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_a_change_of_the_members_gains_nothing_before_the_agreement, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_what_a_declaration_gave_up_stays_given_up, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_the_first_agreement_needs_more_than_half, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_a_majority_waits_briefly_for_a_region_that_has_connected, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_no_majority_leaves_out_a_region_that_may_have_events, open_fixture,
                                        close_fixture),
        cmocka_unit_test_setup_teardown(test_no_majority_begins_with_an_unclosed_origin, open_fixture, close_fixture),
        cmocka_unit_test_setup_teardown(test_no_majority_includes_a_region_that_has_lost_its_events, open_fixture,
                                        close_fixture),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Players cannot displace the gains that maxGain rules depend on. */
#include "node/core/rules/gains.h"

#include <globalstate/schema.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { GOLD, KILLS, BEGIN_MS = 1000000000, KILLS_MS = 17000 /* with the extra slot */ };

static const struct gs_slice names[] = {{(const uint8_t *)"gold", 4}, {(const uint8_t *)"kills", 5}};
static const struct gs_schema_field fields[] = {
    {.path = {.depth = 1, .names = &names[GOLD]}, .type = GS_TYPE_COUNTER, .gain_seconds = 86400},
    {.path = {.depth = 1, .names = &names[KILLS]}, .type = GS_TYPE_COUNTER, .gain_seconds = 16}};
static const struct gs_schema schema = {.count = 2, .fields = fields};

/* Adds 1 to a field of the aggregate `id`, if the write is admitted. */
static bool gain(struct gs_gains *gains, const char *actor, uint32_t id, int field, uint64_t ms) {
    const struct gs_change change = {.kind = GS_OP_INCREMENT, .path = fields[field].path, .by = 1};
    const struct gs_delta delta = {.clock = gs_hlc_from_ms(ms), .count = 1, .changes = &change};
    const struct gs_gain_source source = {gs_slice_make("won", 3), gs_slice_make(actor, strlen(actor))};
    const struct gs_slice aggregate = gs_slice_make(&id, sizeof id);
    struct gs_problem problem = {0};
    if (gs_gains_admit(gains, &schema, aggregate, source.actor, &delta, &problem) != 0) {
        return false;
    }
    gs_gains_note(gains, &schema, aggregate, source, &delta);
    return true;
}

static int64_t gold_of(const struct gs_gains *gains, uint32_t id) {
    return gs_gains_sum(gains, gs_slice_make(&id, sizeof id), &fields[GOLD].path, &fields[GOLD], BEGIN_MS);
}

static void test_a_player_reuses_its_expired_counters(void **state) {
    struct gs_gains gains = {0};
    uint32_t id = 2;
    (void)state;
    assert_true(gain(&gains, "player:ada", 0, GOLD, BEGIN_MS) && gain(&gains, "player:bob", 1, GOLD, BEGIN_MS));
    for (uint64_t ms = BEGIN_MS; id < 2 * GS_GAINS_RETAINED; ms += KILLS_MS) {
        for (int i = 1; i < GS_PLAYER_GAINS_MAX; i++) {
            assert_true(gain(&gains, "player:bob", id++, KILLS, ms));
        }
        assert_false(gain(&gains, "player:bob", id, KILLS, ms + KILLS_MS - 1));
    }
    assert_int_equal(gains.table.count, GS_PLAYER_GAINS_MAX + 1);
    assert_true(gold_of(&gains, 0) == 1 && gold_of(&gains, 1) == 1);
    gs_gains_close(&gains);
}

static void test_the_pools_are_separate_and_drop_no_gain_that_counts(void **state) {
    struct gs_gains gains = {0};
    (void)state;
    assert_true(gain(&gains, "player:ada", 0, GOLD, BEGIN_MS) && gain(&gains, "server", 0, GOLD, BEGIN_MS));
    assert_true(gain(&gains, "player:ada", 0, GOLD, BEGIN_MS));
    for (uint32_t id = 1; id <= GS_GAINS_RETAINED + 1; id++) {
        char actor[32];
        (void)snprintf(actor, sizeof actor, "player:%u", id);
        assert_true(gain(&gains, actor, id, GOLD, BEGIN_MS));
    }
    for (uint32_t id = 0; id < 2 * GS_GAINS_RETAINED; id++) {
        assert_true(gain(&gains, "server", id, KILLS, BEGIN_MS + (uint64_t)id * 10));
    }
    assert_int_equal(gold_of(&gains, 0), 3);
    assert_int_equal(gold_of(&gains, 1), 1);
    assert_int_equal(gains.of_players.count, GS_GAINS_RETAINED + 1);
    assert_true(gains.of_servers.count <= GS_GAINS_RETAINED);
    gs_gains_close(&gains);
}

static void test_a_full_pool_rejects_new_counters_until_one_expires(void **state) {
    struct gs_gains gains = {0};
    (void)state;
    assert_true(gain(&gains, "server", 0, GOLD, BEGIN_MS) && gain(&gains, "server", 1, KILLS, BEGIN_MS));
    gains.of_servers.count = GS_GAINS_MAX; /* so many real counters would take 500 MB */
    assert_false(gain(&gains, "server", 2, GOLD, BEGIN_MS + KILLS_MS - 1));
    assert_true(gain(&gains, "server", 0, GOLD, BEGIN_MS) && gain(&gains, "player:ada", 3, GOLD, BEGIN_MS));
    assert_true(gain(&gains, "server", 2, GOLD, BEGIN_MS + KILLS_MS));
    assert_int_equal(gold_of(&gains, 0), 2);
    gs_gains_close(&gains);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_player_reuses_its_expired_counters),
        cmocka_unit_test(test_the_pools_are_separate_and_drop_no_gain_that_counts),
        cmocka_unit_test(test_a_full_pool_rejects_new_counters_until_one_expires),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

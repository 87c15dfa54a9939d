/* The choice between `causal_token_lost` and `not_caught_up`. */
#include "node/service/access/loss_reports.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct sender {
    uint32_t subject, address, token;
    bool is_player;
};

static bool take(void **state, struct sender sender, uint64_t now_ms) {
    return gs_loss_reports_take(*state,
                                &(struct gs_loss_sender){.subject = gs_slice_make(&sender.subject, sizeof(uint32_t)),
                                                         .address = gs_slice_make(&sender.address, sizeof(uint32_t)),
                                                         .token = gs_slice_make(&sender.token, sizeof(uint32_t)),
                                                         .is_player = sender.is_player},
                                now_ms);
}

static int set_up(void **state) {
    *state = gs_loss_reports_new((const uint8_t[16]){1});
    return *state == NULL ? -1 : 0;
}

static int tear_down(void **state) {
    gs_loss_reports_free(*state);
    return 0;
}

static void each_sender_gets_its_own_first_report(void **state) {
    const struct sender senders[] = {{1, 1, 1, false}, {2, 1, 1, false}, {1, 2, 1, false}, {1, 1, 2, false}};
    for (uint64_t round = 0; round < 2; round++) {
        for (size_t i = 0; i < sizeof senders / sizeof senders[0]; i++) {
            assert_int_equal(take(state, senders[i], 1 + (round * 86400000)), round == 0);
        }
    }
}

/* A library retries at least every 2 s, and its call ends after 30 s by default. */
static void both_codes_last_long_enough(void **state) {
    static const uint64_t hidden_s[] = {45, 90, 180, 360, 360};
    const struct sender sender = {0};
    uint64_t now_s = 1;
    assert_true(take(state, sender, now_s * 1000));
    for (size_t i = 0; i < sizeof hidden_s / sizeof hidden_s[0]; i++) {
        for (uint64_t second = 0; second < hidden_s[i] + 5; second++) {
            assert_int_equal(take(state, sender, now_s++ * 1000), second >= hidden_s[i]);
        }
    }
}

static void a_flood_displaces_nobody_else(void **state) {
    enum { OTHERS = 200, FLOOD = 100000 };
    for (uint32_t i = 1; i <= OTHERS; i++) {
        assert_true(take(state, (struct sender){.subject = i, .is_player = i % 2 == 0}, 1));
    }
    for (uint32_t i = 0; i < FLOOD; i++) {
        assert_true(take(state, (struct sender){.token = i, .is_player = i % 2 == 0}, 2));
    }
    for (uint32_t i = 1; i <= OTHERS; i++) {
        assert_false(take(state, (struct sender){.subject = i, .is_player = i % 2 == 0}, 3));
    }
    for (uint32_t i = 0; i < FLOOD; i++) {
        assert_true(take(state, (struct sender){.subject = OTHERS + 1 + i, .is_player = true}, 4));
    }
    for (uint32_t i = 1; i <= OTHERS; i += 2) {
        assert_false(take(state, (struct sender){.subject = i}, 5));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_sender_gets_its_own_first_report, set_up, tear_down),
        cmocka_unit_test_setup_teardown(both_codes_last_long_enough, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_flood_displaces_nobody_else, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

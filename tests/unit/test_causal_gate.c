/* The causal gate: what tokens say, who is let in, and how waits end. */
#include "node/runtime/gateway/causal_gate.h"

#include "node/core/show/ends.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct gs_causal_head head(uint8_t id, uint64_t seq, const char *region) {
    struct gs_causal_head made = {.origin = {.bytes = {id}}, .seq = seq};
    snprintf(made.region, sizeof made.region, "%s", region);
    return made;
}

static void read_token(struct gs_causal_gate *gate, struct gs_causal_token *ret_token) {
    struct gs_buffer text = {0};
    gs_causal_gate_write_token(gate, &text);
    assert_int_equal(gs_causal_token_parse(gs_slice_make(text.bytes, text.length), ret_token), 0);
    gs_buffer_close(&text);
}

static void announce(struct gs_causal_gate *gate, uint64_t a, uint64_t b) {
    struct gs_causal_head heads[] = {head(1, a, "eu"), head(2, b, "us")};
    gs_causal_gate_announce(gate, heads, 2);
}

static void test_token_round_trip(void **state) {
    (void)state;
    static const uint64_t seqs[] = {1, 127, 128, 16384, UINT64_C(1) << 62};
    struct gs_causal_gate *gate = gs_causal_gate_new();
    static struct gs_causal_token token;
    read_token(gate, &token);
    assert_int_equal(token.count, 0);
    for (size_t i = 0; i < sizeof seqs / sizeof seqs[0]; i++) {
        announce(gate, seqs[i], 7);
        read_token(gate, &token);
        assert_int_equal(token.count, 2);
        assert_true(token.heads[0].seq == seqs[i] && token.heads[1].seq == 7 && token.heads[1].origin.bytes[0] == 2);
    }
    gs_causal_gate_free(gate);
}

static void test_bad_tokens(void **state) {
    (void)state;
    static struct gs_causal_token token;
    static char large[GS_CAUSAL_TOKEN_MAX + 2];
    memset(large, 'A', sizeof large - 1);
    const char *bad[] = {
        "",
        "A",
        "Ag",
        "AQ==",
        "AQ ",
        "AQAA",
        "!!",
        large,
        "AQAAAAAAAAAAAAAAAAAAAAA",                         /* an origin without its number */
        "AQAAAAAAAAAAAAAAAAAAAACA",                        /* a number without its end */
        "AQAAAAAAAAAAAAAAAAAAAAD___________8",             /* a number past 63 bits */
        "AQAAAAAAAAAAAAAAAAAAAAABAAAAAAAAAAAAAAAAAAAAAAE", /* an origin twice */
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(gs_causal_token_parse(gs_slice_make(bad[i], strlen(bad[i])), &token), GS_EFORMAT);
    }
}

static void count_loop_wake(void *context) {
    ++*(int *)context;
}

static void test_a_waiting_token_wakes_the_loop_once_for_each_commit(void **state) {
    (void)state;
    struct gs_causal_gate *gate = gs_causal_gate_new();
    static struct gs_causal_token token;
    struct gs_causal_lag lag;
    int wakes = 0;
    gs_causal_gate_set_wake(gate, count_loop_wake, &wakes);
    announce(gate, 5, 3);
    read_token(gate, &token);
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), GS_EBUSY);
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), GS_EBUSY);
    assert_true(gs_causal_gate_is_awaited(gate));
    gs_causal_gate_open(gate);
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), 0);
    assert_false(gs_causal_gate_is_awaited(gate));
    assert_int_equal(wakes, 1);
    gs_causal_gate_free(gate);
}

static void test_announced_is_not_yet_open(void **state) {
    (void)state;
    struct gs_causal_gate *gate = gs_causal_gate_new();
    static struct gs_causal_token token;
    struct gs_causal_lag lag;
    announce(gate, 5, 3);
    gs_causal_gate_open(gate);
    announce(gate, 9, 3);
    read_token(gate, &token);
    assert_true(token.heads[0].seq == 9);
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), GS_EBUSY);
    assert_int_equal(lag.events, 4);
    assert_int_equal(lag.count, 1);
    assert_string_equal(lag.regions[0].region, "eu");
    gs_causal_gate_open(gate);
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), 0);
    token.heads[1].origin.bytes[0] = 0x77;
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), GS_EBUSY);
    assert_string_equal(lag.regions[0].region, "unknown~7700");
    gs_causal_gate_free(gate);
}

static bool set_ends(struct gs_causal_gate *gate, uint64_t first_lost, uint64_t heard_mono_ms) {
    struct gs_ends ends = {.heard_mono_ms = heard_mono_ms};
    assert_int_equal(gs_vector_set(&ends.first_lost, &(struct gs_head){.origin.bytes = {1}, .seq = first_lost}), 0);
    assert_int_equal(gs_vector_set(&ends.first_lost, &(struct gs_head){.origin.bytes = {2}, .seq = UINT64_MAX}), 0);
    return gs_causal_gate_set_ends(gate, &ends);
}

static void test_lost_events(void **state) {
    (void)state;
    struct gs_causal_gate *gate = gs_causal_gate_new();
    static struct gs_causal_token rest;
    static const struct gs_causal_token token = {3, {{{{1}}, 9, 0}, {{{2}}, 70, 0}, {{{3}}, 4, 0}}};
    assert_false(gs_causal_gate_is_lost(gate, &token, 0, NULL));
    assert_true(set_ends(gate, 10, 500));
    assert_false(gs_causal_gate_is_lost(gate, &token, 500, NULL));
    assert_false(set_ends(gate, 10, 501));
    assert_true(gs_causal_gate_is_lost(gate, &token, 500, &rest));
    assert_true(rest.count == 2 && rest.heads[0].seq == 9 && rest.heads[1].seq == 70);
    assert_true(set_ends(gate, 9, 501));
    assert_true(gs_causal_gate_is_lost(gate, &token, UINT64_MAX, &rest));
    assert_true(rest.count == 3 && rest.heads[0].seq == 8 && rest.heads[1].seq == 70 && rest.heads[2].seq == 4);
    announce(gate, 8, 60);
    assert_false(set_ends(gate, 9, UINT64_MAX)); /* no peers */
    assert_true(gs_causal_gate_is_lost(gate, &token, 0, &rest));
    assert_true(rest.count == 2 && rest.heads[1].seq == 60);
    gs_causal_gate_free(gate);
}

static void count_wake(void *context) {
    *(int *)context += 1;
}

static void test_waits_end(void **state) {
    (void)state;
    struct gs_causal_gate *gate = gs_causal_gate_new();
    struct gs_signal *signal = gs_causal_gate_signal(gate);
    static struct gs_causal_token token;
    struct gs_causal_lag lag;
    int wakes = 0;
    struct gs_watcher watcher = {.wake = count_wake, .context = &wakes};
    announce(gate, 9, 3);
    read_token(gate, &token);
    uint64_t seen = gs_signal_count(signal);
    assert_true(gs_signal_watch(signal, seen, &watcher));
    gs_causal_gate_open(gate);
    assert_int_equal(wakes, 1);
    assert_false(gs_signal_unwatch(signal, &watcher));
    assert_false(gs_signal_watch(signal, seen, &watcher)); /* it would have missed the opening */
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), 0);
    token.heads[0].seq++;
    assert_true(gs_signal_watch(signal, gs_signal_count(signal), &watcher));
    gs_causal_gate_shut(gate);
    assert_int_equal(wakes, 2);
    assert_int_equal(gs_causal_gate_check(gate, &token, &lag), GS_ESHUTDOWN);
    assert_false(gs_signal_watch(signal, gs_signal_count(signal), &watcher));
    gs_causal_gate_free(gate);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_token_round_trip),
        cmocka_unit_test(test_lost_events),
        cmocka_unit_test(test_bad_tokens),
        cmocka_unit_test(test_a_waiting_token_wakes_the_loop_once_for_each_commit),
        cmocka_unit_test(test_announced_is_not_yet_open),
        cmocka_unit_test(test_waits_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Random checks: whatever they do, they end by their caps, leave the room usable, and say the same in another room,
 * where Lua has another seed and other addresses. */
#include "random.h"
#include "tests/support/script_state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { DEPTH_MAX = 6, COUNT = 2, LOOKS_MAX = GS_SCRIPT_STEPS_MAX / 4 };

static uint32_t first;
static uint32_t programs = 1000;

static const char STATE[] =
    "{\"a\":7,\"list\":[3,\"x\",[1],{\"k\":2}],\"map\":{\"a\":1,\"b\":{\"c\":\"d\"}},\"text\":\"ab12 x\"}";

/* Capitals are written anew each time: B a block, N a number, S a text, T a table, C a condition, P a pattern, K a
 * key, A anything. The
 * first few of each kind have no capitals. Most programs fit together, so that they get somewhere. */
struct kind {
    char letter;
    uint32_t leaves;
    const char *forms[32];
};

static const struct kind kinds[] = {
    {'B',
     1,
     {"n = n + 1",
      "n = N B",
      "s = S B",
      "t = T B",
      "t[K] = A B",
      "t[K] = nil B",
      "t[#t + 1] = A B",
      "t[S] = N B",
      "if C then B end B",
      "if C then B else B end",
      "for i = 1, N do n = i B end",
      "for i, v in ipairs(T) do B end",
      "for k, v in pairs(T) do s = tostring(k) B end",
      "while C do B end",
      "out[#out + 1] = tostring(A) B",
      "out[#out + 1] = tostring(#t) .. s B",
      "table.insert(t, A) B",
      "table.remove(t) B",
      "table.insert(t, 1, A) B",
      "for w in (S):gmatch(P) do s = w B end",
      "s = s .. S B",
      "f = function(n) B return N end",
      "n = f(N) B"}},
    {'N',
     9,
     {"n",
      "0",
      "1",
      "3",
      "-1",
      "2.5",
      "1000000",
      "after.a",
      "#t",
      "(N + N)",
      "(N * N)",
      "(N - N)",
      "(N // N)",
      "(N % N)",
      "(N / N)",
      "#(T)",
      "#(S)",
      "math.floor(N)",
      "math.max(N, N)",
      "f(N)",
      "(tonumber(S) or N)",
      "((S):find(P) or N)",
      "(N ^ 2)",
      "(utf8.len(S) or N)"}},
    {'S',
     7,
     {"s", "''", "'a'", "'x1'", "'ab12 x'", "after.text", "event.actor", "(S .. S)", "tostring(A)", "(S):rep(N // 1)",
      "(S):upper()", "((S):gsub(P, S))", "((S):match(P) or S)", "type(A)", "(S):sub(N // 1)",
      "('%s-%s'):format(A, A)"}},
    {'K', 2, {"n", "s", "N", "S"}},
    {'P', 5, {"'%a+'", "'a*'", "'(a*)%1'", "'.-x'", "'()'", "S"}},
    {'T',
     6,
     {"t", "out", "after.list", "after.map", "before", "event", "{A, A}", "{a = A, b = A}", "{[S] = A, A, x = A}",
      "{[N] = A}", "{T, T}"}},
    {'C',
     3,
     {"n < 9", "next(t)", "after.a == 7", "N < N", "S < S", "A == A", "not C", "(C and C)", "(C or C)", "T == T"}},
    {'A', 5, {"n", "s", "nil", "true", "t", "N", "S", "T", "(T)[K]", "(T).a", "next(T)", "next(t, K)"}},
};

static const struct kind *kind_of(char letter) {
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (kinds[i].letter == letter) {
            return &kinds[i];
        }
    }
    return NULL;
}

static void write_one(struct random *random, const struct kind *kind, int depth, struct gs_buffer *out) {
    uint32_t count = kind->leaves;
    while (depth < DEPTH_MAX && count < 32 && kind->forms[count] != NULL) {
        count++;
    }
    for (const char *form = kind->forms[random_below(random, count)]; *form != '\0'; form++) {
        const struct kind *below = kind_of(*form);
        if (below != NULL) {
            write_one(random, below, depth + 1, out);
        } else {
            gs_buffer_byte(out, (uint8_t)*form);
        }
    }
}

static void write_check(struct random *random, struct gs_buffer *out) {
    gs_buffer_text(out, "local n, s, t, out, f = 1, 'x', {3, a = 1}, {}, math.abs "
                        "function check(before, after, event) ");
    for (int i = 0; i < 4; i++) {
        write_one(random, &kinds[0], 0, out);
        gs_buffer_text(out, " ");
    }
    gs_buffer_text(out, "return table.concat(out, ' '):sub(1, 900) end");
}

/* What became of a run, as text. */
static int describe(struct gs_scripts *scripts, struct gs_slice text, char *ret_said, size_t size) {
    struct gs_script *script = NULL;
    struct gs_script_result verdict;
    struct gs_problem problem = {0};
    struct script_state state;
    struct gs_script_event event = {.actor = gs_slice_make("\xA1"
                                                           "a",
                                                           2)};
    int error = gs_script_compile(scripts, text, &script, &problem);
    script_state_open(&state, STATE);
    if (error == 0) {
        error = gs_script_run(script, &state.source, &state.source, &event, &verdict, &problem);
    }
    (void)snprintf(ret_said, size, "%s%.*s", problem.detail, error == 0 ? (int)verdict.violations[0].length : 0,
                   error == 0 ? (const char *)verdict.violations[0].bytes : "");
    assert_true(state.finds + state.names <= LOOKS_MAX);
    script_state_close(&state);
    gs_script_free(script);
    return error;
}

static void test_random_checks(void **state) {
    (void)state;
    struct gs_scripts *rooms[COUNT];
    uint32_t passed = 0;
    for (int i = 0; i < COUNT; i++) {
        assert_int_equal(gs_scripts_open(NULL, &rooms[i]), 0);
    }
    for (uint32_t seed = first; seed - first < programs; seed++) {
        struct random random = {.state = seed};
        struct gs_buffer text = {0};
        char said[COUNT][2048];
        int error = 0;
        write_check(&random, &text);
        for (int room = 0; room < COUNT; room++) {
            error = describe(rooms[room], gs_slice_make(text.bytes, text.length), said[room], sizeof said[room]);
            assert_true(error == 0 || error == GS_ECHECK || error == GS_EINVAL || error == GS_ETOOBIG);
        }
        passed += error == 0;
        if (strcmp(said[0], said[1]) != 0) {
            fail_msg("seed %u: %.*s\n  %s\n  %s", seed, (int)text.length, (const char *)text.bytes, said[0], said[1]);
        }
        gs_buffer_close(&text);
    }
    assert_true(passed > programs / 20);
    for (int i = 0; i < COUNT; i++) {
        gs_scripts_close(rooms[i]);
    }
}

int main(int argc, char **argv) {
    first = argc > 1 ? (uint32_t)strtoul(argv[1], NULL, 10) : first;
    programs = argc > 2 ? (uint32_t)strtoul(argv[2], NULL, 10) : programs;
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_checks)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

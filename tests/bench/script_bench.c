/* What a type's `check` costs a write: microseconds a run, for checks of several sizes, the least of five rounds.
 *
 *   build/tests/bench/script_bench [ROUNDS]
 *
 * The last ones reach a cap: that is the longest that a write can be held up. */
#include "tests/support/script_state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

struct example {
    const char *name;
    const char *text;
    bool is_long;
};

static const struct example examples[] = {
    {"empty", "function check() end", false},
    {"small: two numbers, a size",
     "function check(before, after) if after.gold > before.gold + 1000 then return 'too much' end\n"
     "if #after.items > 200 then return 'too many' end end",
     false},
    {"a list of 100",
     "function check(b, after) for i, item in ipairs(after.items) do if item == 'x' then return 'x' end end end",
     false},
    {"a name's pattern", "function check(b, after) if not after.name:match('^%a[%w_]*$') then return 'name' end end",
     false},
    {"steps: a loop", "function check() while true do end end", true},
    {"steps: looking", "function check(b, after) while true do local g = after.gold end end", true},
    {"steps: a pattern", "function check() return (('a'):rep(5000)):match(('a*'):rep(20) .. 'b') end", true},
    {"steps: long texts", "function check() local a, b = ('x'):rep(50000), ('x'):rep(50000) while a == b do end end",
     true},
    {"steps: texts as numbers", "function check() local a = ('0'):rep(50000) while true do math.abs(a) end end", true},
    {"steps: a longer one",
     "function check() local a = '0' for i = 1, 19 do a = a .. a end while true do math.abs(a) end end", true},
    {"memory: tables", "function check() local t = {} while true do t = {t} end end", true},
    {"memory: a text", "function check() local s = 'x' while true do s = s .. s end end", true},
};

static double now_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static void measure(struct gs_scripts *scripts, const struct example *example, struct script_state states[2],
                    int runs) {
    struct gs_script *script = NULL;
    struct gs_script_result verdict;
    struct gs_problem problem = {0};
    const struct gs_script_event event = {0};
    double compile_us = now_us();
    if (gs_script_compile(scripts, gs_slice_make(example->text, strlen(example->text)), &script, &problem) != 0) {
        fprintf(stderr, "%s: %s\n", example->name, problem.detail);
        exit(1);
    }
    compile_us = now_us() - compile_us;
    double least = 1e12;
    for (int round = 0; round < 5; round++) {
        double start = now_us();
        for (int i = 0; i < runs; i++) {
            (void)gs_script_run(script, &states[0].source, &states[1].source, &event, &verdict, &problem);
        }
        double took = (now_us() - start) / runs;
        least = took < least ? took : least;
    }
    printf("%-28s %9.2f us a run  %7.1f us to compile  %s\n", example->name, least, compile_us, problem.detail);
    gs_script_free(script);
}

int main(int argc, char **argv) {
    int runs = argc > 1 ? (int)strtol(argv[1], NULL, 10) : 2000;
    struct gs_scripts *scripts = NULL;
    struct script_state states[2];
    struct gs_buffer json = {0};
    gs_buffer_text(&json, "{\"gold\":100,\"name\":\"Ada_Lovelace\",\"items\":[");
    for (int i = 0; i < 100; i++) {
        gs_buffer_printf(&json, "%s\"item-%d\"", i > 0 ? "," : "", i);
    }
    gs_buffer_append(&json, "]}", 3);
    script_state_open(&states[0], (const char *)json.bytes);
    script_state_open(&states[1], (const char *)json.bytes);
    if (runs < 1 || gs_scripts_open(NULL, &scripts) != 0) {
        return 1;
    }
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        measure(scripts, &examples[i], states, examples[i].is_long ? 5 : runs);
    }
    gs_scripts_close(scripts);
    script_state_close(&states[0]);
    script_state_close(&states[1]);
    gs_buffer_close(&json);
    return 0;
}

/* What a type's `check` costs a write: microseconds a run, for checks of several sizes, the least of five rounds.
 *
 *   build/tests/bench/script_bench [ROUNDS]
 *
 * The last ones reach a cap: that is the longest that a write can be held up. Actions follow, with the processor
 * time of the slowest known ones. */
#include "node/base/clock.h"
#include "tests/support/script_host.h"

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

/* The source is `top`, `times` copies of `repeated` and `rest`, then a function with `body`. */
struct action {
    const char *name, *body, *top, *repeated, *rest;
    int times;
};

#define FOREVER(statement) " while true do " statement " end"
#define PURCHASE \
    "if ctx.read('p', 'a').gold > 5 then ctx.change('p', 'a', {{op = 'increment', path = '/gold', by = -5}}) end"
#define TABLE(count, key) "local t = {} for i = 1, " #count " do t[" key "] = -i end "
#define LOOP(statement) "local t = {} for i = 1, 4000 do " statement " end"
#define ZEROS(count) "local a, b = ('\\0'):rep(250):rep(" #count "), ('\\0'):rep(250):rep(" #count ")"

static const struct action actions[] = {
    {"a purchase", .body = PURCHASE},
    {"the same, 60 KB of source", PURCHASE, .times = 500,
     .repeated = "function f(hero, n) if hero.gold < n * 5 then return nil, 'poor' end return {gold = hero.gold - n, "
                 "xp = n // 2} end\n"},
    {"sorting 200 records", .body = "local t = {} for i = 1, 200 do t[i] = {n = ctx.random(99)} end "
                                    "table.sort(t, function(a, b) return a.n < b.n end)"},
    {"tables: appending", .body = LOOP("t[#t + 1] = i")},
    {"tables: table.insert", .body = LOOP("table.insert(t, i)")},
    {"tables: sums by number", .body = LOOP("t[i % 999] = (t[i % 999] or 0) + i")},
    {"tables: sums by name", .body = LOOP("local k = 'k' .. i t[k] = (t[k] or 0) + i")},
    {"tables: absent keys", .body = LOOP("if t[i] or t.name then return end")},
    {"tables: records", .body = LOOP("t = {id = i, count = 1, name = 'a'}")},
    {"tables: short lists", .body = LOOP("t = {i, i, i, i, i, i}")},
    {"tables: new members", .body = LOOP("t = {} t.id = i t.count = 1")},
    {"tables: first elements", .body = LOOP("t = {} t[#t + 1] = i")},
    {"tables: returned records", .body = "local function f(i) return {id = i, count = 1} end " LOOP("t = f(i)")},
    {"a loop", .body = FOREVER("")},
    {"fields", .body = "local p = ctx.read('p', 'a')" FOREVER("local g = p.gold")},
    {"draws", .body = FOREVER("ctx.random(6)")},
    {"changes", .body = FOREVER("ctx.change('p', 'a', {{op = 'unset', path = {'a', 1}}})")},
    {"copies", .body = "local p = ctx.read('p', 'a')" FOREVER("table.copy(p)")},
    {"a large map", .body = TABLE(5000, "'k' .. i") "return t"},
    {"shared tables", .body = "local t = {} for i = 1, 15 do t = {t, t, t, t} end return t"},
    {"sorting", .body = TABLE(2000, "i") FOREVER("table.sort(t)")},
    {"pairs", .body = TABLE(12000, "i * 7919") FOREVER("pairs(t)")},
    {"an emptied table", .body = TABLE(9000, "-i") "for i = 1, 9000 do t[-i] = nil end" FOREVER("next(t)")},
    {"colliding keys", .body = TABLE(16000, "1 + i * 0x1p-50")},
    {"formatting floats", .body = FOREVER("local s = ('%99.99f'):format(1e308)")},
    {"joining floats", .body = "local x = 1e308" FOREVER("local s = x .. x .. x")},
    {"comparing 250 zero bytes", .body = ZEROS(1) FOREVER("if a < b then end")},
    {"8,000 zero bytes", .body = FOREVER("if a < b then end"), .top = ZEROS(32)},
    {"130,000 zero bytes", .body = FOREVER("if a < b then end"), .top = ZEROS(520)},
    {"strings as numbers", .body = "local a = ('0'):rep(250):rep(520)" FOREVER("math.abs(a)")},
    {"a pattern", .body = "return (('a'):rep(5000)):match(('a*'):rep(20) .. 'b')"},
    {"recursion", .body = "return 1 + run()"},
    {"memory", .body = "local t" FOREVER("t = {t}")},
    {"top level: a loop", "", .top = FOREVER("")},
    {"top level: dense data", "", .top = "t = {", .repeated = "{a=1.5},", .rest = "}", .times = 8000},
    {"top level: a chain of or", "", .top = "a = a", .repeated = " or a", .times = 13000},
    {"top level: jumps", "", .repeated = "goto a ", .rest = "::a::", .times = 1000},
};

static void measure_action(struct gs_scripts *scripts, const struct action *action, const char *state) {
    struct gs_buffer source = {0};
    struct gs_script_outcome outcome = {0};
    struct gs_problem problem = {0};
    uint64_t least_us[2] = {UINT64_MAX, UINT64_MAX};
    gs_buffer_text(&source, action->top != NULL ? action->top : "");
    for (int i = 0; i < action->times; i++) {
        gs_buffer_text(&source, action->repeated);
    }
    gs_buffer_printf(&source, "%s function run(ctx) %s end", action->rest != NULL ? action->rest : "", action->body);
    for (int round = 0; round < 5; round++) {
        struct gs_script *script = NULL;
        struct script_host host;
        script_host_open(&host, state);
        uint64_t at_us[3] = {gs_busy_us()};
        const int error = gs_script_compile_action(scripts, gs_slice_make(source.bytes, source.length),
                                                   (struct gs_slice){0}, false, &script, NULL, &problem);
        at_us[1] = gs_busy_us();
        if (error == 0) {
            (void)gs_script_run_action(script, &host.call, &outcome, &problem);
        }
        at_us[2] = gs_busy_us();
        for (int i = 0; i < 2; i++) {
            least_us[i] = at_us[i + 1] - at_us[i] < least_us[i] ? at_us[i + 1] - at_us[i] : least_us[i];
        }
        gs_script_free(script);
        script_host_close(&host);
    }
    printf("action: %-26s %5u us a run  %5u us to compile  %6u steps  %s\n", action->name, (unsigned)least_us[1],
           (unsigned)least_us[0], outcome.steps, problem.detail);
    gs_buffer_close(&source);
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
    gs_scripts_set_clock(scripts, gs_busy_us);
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        measure_action(scripts, &actions[i], (const char *)json.bytes);
    }
    gs_scripts_close(scripts);
    script_state_close(&states[0]);
    script_state_close(&states[1]);
    gs_buffer_close(&json);
    return 0;
}

/* Wherever a script exhausts the sandbox's memory, it fails with that reason, and the next run is unaffected. */
#include "node/script/room.h"
#include "tests/support/script_host.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define STATE "{\"bag\":{\"7\":1,\"axe\":{\"n\":2},\"bow\":{}},\"gold\":50,\"name\":\"Ada\",\"tags\":[\"red\",\"old\"]}"
#define MEMORY "the memory limit of 2 MiB was exceeded"
#define LIBRARIES                                                                                          \
    "{\"shop\":\"local prices = {sword = 10, [7] = 3} return {price = function(item) return prices[item] " \
    "end}\"}"
#define RECURSION "local function depth(n) if n == 0 then return 0 end return 1 + depth(n - 1) end "

static const char *const actions[] = {
    "local shop = require('shop') function run(ctx, args) local hero = ctx.read('hero', 'a') or ctx.reject('none') "
    "local ops = {} for id, item in pairs(hero.bag) do ops[#ops + 1] = {op = 'increment', path = {'bag', id}, by = "
    "shop.price(id) or 0} end ctx.change('hero', 'a', ops, {once = 'day-' .. ctx.now // 86400000}) "
    "ctx.schedule('hero', 'a', 'k', 'heal', {n = ctx.random(6)}, ctx.now) return {id = ctx.create('pet', {})} end",
    "function run(ctx, args) local copy = table.copy(args) copy.bag[8] = json.list() table.insert(copy.tags, 'a') "
    "table.sort(copy.tags, function(a, b) return a .. '' < b end) print(copy, args, 1.5) "
    "ctx.change('hero', 'a', {{op = 'set', path = {}, value = copy}}) return ctx.entries('h', 'a', {'b'}, {n = 1}) end",
    "function run(ctx, args) local path = {'bag', 'axe', 'n'} table.remove(path) "
    "ctx.change('h', 'none', {{op = 'set', path = path, value = {n = args.tags['9'] or 1}}}, {once = 'gift'}, 'why') "
    "ctx.delete('h', 'b', 'cleanup') end",
    RECURSION "function run(ctx, args) local long = ('ab'):rep(5000) local words = {} "
              "for word in ('a b c'):gmatch('%a') do words[#words + 1] = ('%5s'):format(word):upper() end "
              "return {depth(150), #long:gsub('b', {b = 'cd'}, 900), table.concat(words), table.unpack(words)} end",
};

static const char *const checks[] = {
    "local limits = {gold = 100} function check(before, after, event) local found = {} "
    "for name, value in pairs(after) do if limits[name] and value > 10 then found[#found + 1] = name .. ' is ' .. "
    "tostring(value) end end for _, tag in ipairs(after.tags) do found[#found + 1] = tag:gsub('.', '%0%0') end "
    "return found end",
    RECURSION "_ENV['che' .. 'ck'] = function(before, after) return ('%d %s'):format(depth(150), after.name) end",
};

static struct gs_scripts *scripts;
static size_t allocations, failing_allocation;

/* The sandbox has no Lua state meanwhile, so an allocator that calls Lua crashes. */
static void *resize(void *context, void *pointer, size_t old_size, size_t size) {
    lua_State *lua = scripts->lua;
    const bool fails = (pointer == NULL ? size > 0 : size > old_size) && ++allocations >= failing_allocation;
    scripts->lua = NULL;
    void *bytes = fails ? gs_room_resize(context, NULL, LUA_TTABLE, GS_SCRIPT_MEMORY + 1)
                        : gs_room_resize(context, pointer, old_size, size);
    scripts->lua = lua;
    return bytes;
}

static void install_allocator(struct gs_room_image *image) {
    gs_room_restore(scripts, image);
    lua_setallocf(scripts->lua, resize, scripts);
    gs_room_free(scripts, image);
    assert_int_equal(gs_room_save(scripts, image), 0);
}

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

static struct gs_buffer libraries;

/* Each of these compiles and runs a source, and appends what it has done to `out`. */
static int play_action(const char *source, struct gs_buffer *out, struct gs_problem *problem) {
    struct gs_script *script = NULL;
    struct gs_script_outcome outcome = {0};
    struct script_host host;
    script_host_open(&host, STATE);
    host.call.args = gs_slice_make(host.state.value.bytes, host.state.value.length);
    int error = gs_script_compile_action(scripts, text_of(source), gs_slice_make(libraries.bytes, libraries.length),
                                         false, &script, NULL, problem);
    error = error != 0 ? error : gs_script_run_action(script, &host.call, &outcome, problem);
    gs_buffer_append(out, host.log.bytes, host.log.length);
    gs_buffer_append(out, outcome.result.bytes, outcome.result.length);
    gs_script_free(script);
    script_host_close(&host);
    return error;
}

static int play_check(const char *source, struct gs_buffer *out, struct gs_problem *problem) {
    struct gs_script *script = NULL;
    struct gs_script_result result = {0};
    struct script_state state;
    script_state_open(&state, STATE);
    int error = gs_script_compile(scripts, text_of(source), &script, problem);
    error =
        error != 0 ? error : gs_script_run(script, NULL, &state.source, &(struct gs_script_event){0}, &result, problem);
    for (uint32_t i = 0; i < result.count; i++) {
        gs_buffer_append(out, result.violations[i].bytes, result.violations[i].length);
    }
    gs_script_free(script);
    script_state_close(&state);
    return error;
}

typedef int (*play_fn)(const char *source, struct gs_buffer *out, struct gs_problem *problem);

/* A run may survive a failure, because Lua does not need to enlarge its table of strings. */
static void fail_each_allocation(play_fn play, const char *source) {
    struct gs_buffer expected = {0};
    struct gs_problem problem = {0};
    allocations = 0;
    failing_allocation = SIZE_MAX;
    if (play(source, &expected, &problem) != 0) {
        fail_msg("%s\n  gives %s", source, problem.detail);
    }
    const size_t count = allocations;
    size_t failures = 0;
    for (failing_allocation = 1; failing_allocation <= count + 1; failing_allocation++) {
        struct gs_buffer out = {0};
        allocations = 0;
        if (play(source, &out, &problem) == 0) {
            assert_int_equal(out.length, expected.length);
            assert_memory_equal(out.bytes, expected.bytes, expected.length);
        } else if (strstr(problem.detail, MEMORY) == NULL || failing_allocation > count) {
            fail_msg("%s\n  gives %s at allocation %zu", source, problem.detail, failing_allocation);
        } else {
            failures++;
        }
        gs_buffer_close(&out);
    }
    assert_true(count > 50 && failures > count * 9 / 10 && expected.length > 0);
    gs_buffer_close(&expected);
}

static void each_allocation_of_an_action_may_fail(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++) {
        fail_each_allocation(play_action, actions[i]);
    }
}

static void each_allocation_of_a_check_may_fail(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof checks / sizeof *checks; i++) {
        fail_each_allocation(play_check, checks[i]);
    }
}

/* The number of variables decides which allocation meets the limit: a frame, or the stack while Lua moves it. */
static void an_endless_recursion_names_its_line(void **state) {
    static const char spare[] = "local a = 0 ";
    (void)state;
    failing_allocation = SIZE_MAX;
    for (int variables = 0; variables < 24; variables++) {
        struct gs_buffer source = {0};
        gs_buffer_text(&source, "local function cost(item)\n");
        for (int i = 0; i < variables; i++) {
            gs_buffer_text(&source, spare);
        }
        gs_buffer_text(&source, "return 1 + cost(item) end\nfunction run() cost() end check = run");
        gs_buffer_byte(&source, '\0');
        for (int is_action = 0; is_action < 2; is_action++) {
            struct gs_buffer out = {0};
            struct gs_problem problem = {0};
            assert_int_equal((is_action ? play_action : play_check)((const char *)source.bytes, &out, &problem),
                             GS_ECHECK);
            if (strcmp(problem.detail, "line 2: the limit of 100000 steps was exceeded") != 0 || variables < 3) {
                assert_string_equal(problem.detail, "line 2: " MEMORY);
            }
            gs_buffer_close(&out);
        }
        gs_buffer_close(&source);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_allocation_of_an_action_may_fail),
        cmocka_unit_test(each_allocation_of_a_check_may_fail),
        cmocka_unit_test(an_endless_recursion_names_its_line),
    };
    if (gs_scripts_open(NULL, &scripts) != 0 ||
        gs_json_parse(LIBRARIES, strlen(LIBRARIES), GS_VALUE_DEPTH_MAX, &libraries, NULL) != 0) {
        return 1;
    }
    failing_allocation = SIZE_MAX;
    install_allocator(&scripts->bare);
    install_allocator(&scripts->bare_action);
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    gs_buffer_close(&libraries);
    gs_scripts_close(scripts);
    return failed;
}

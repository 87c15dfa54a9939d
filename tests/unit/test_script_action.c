#include "failing_memory.h"
#include "node/script/analysis/lint.h"
#include "node/script/room.h"
#include "tests/support/script_host.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* Both the state of every aggregate and the arguments. */
#define VALUE                                                                                                      \
    "{\"bag\":{\"axe\":{\"n\":2},\"bow\":{}},\"big\":9007199254740993,\"list\":[3,null,[],{}],\"no\":[],\"null\":" \
    "null,\"one\":1.0}"
#define STEPS "the limit of 100000 steps was exceeded"

static struct gs_scripts *scripts;
static bool has_one_key_form = true; /* for run */

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

static struct gs_buffer parse(const char *json) {
    struct gs_buffer value = {0};
    assert_int_equal(gs_json_parse(json, strlen(json), GS_VALUE_DEPTH_MAX, &value, NULL), 0);
    return value;
}

static struct gs_script *compile(const char *source) {
    struct gs_script *script = NULL;
    assert_int_equal(
        gs_script_compile_action(scripts, text_of(source), (struct gs_slice){0}, false, &script, NULL, NULL), 0);
    return script;
}

/* Returns the writes and the result, or "CODE FIELD: DETAIL". The text is valid until the next call. */
static const char *run(const char *source, const char *libraries_json) {
    static char text[1024];
    struct gs_buffer libraries = parse(libraries_json);
    struct gs_script *script = NULL;
    struct gs_script_outcome outcome = {0};
    struct gs_problem problem = {0};
    struct script_host host;
    script_host_open(&host, VALUE);
    host.call.args = gs_slice_make(host.state.value.bytes, host.state.value.length);
    int error = gs_script_compile_action(scripts, text_of(source), gs_slice_make(libraries.bytes, libraries.length),
                                         has_one_key_form, &script, NULL, &problem);
    gs_buffer_close(&libraries);
    error = error != 0 ? error : gs_script_run_action(script, &host.call, &outcome, &problem);
    if (error == 0) {
        gs_json_write(outcome.result, &host.log);
        gs_buffer_text(&host.log, outcome.warning.length > 0 ? "; warning: " : "");
        gs_buffer_append(&host.log, outcome.warning.bytes, outcome.warning.length);
        (void)snprintf(text, sizeof text, "%.*s", (int)host.log.length, (const char *)host.log.bytes);
    } else {
        (void)snprintf(text, sizeof text, "%s %s: %s", gs_error_name(error), problem.field, problem.detail);
    }
    gs_script_free(script);
    script_host_close(&host);
    return text;
}

static const char *run_body(const char *body) {
    char source[1024];
    (void)snprintf(source, sizeof source, "function run(ctx, args) %s end", body);
    return run(source, "{}");
}

static void expect(const char *body, const char *expected) {
    assert_string_equal(run_body(body), expected);
}

static void expect_error(const char *body, const char *part) {
    const char *text = run_body(body);
    if (strstr(text, "rule_failed") != text || strstr(text, part) == NULL) {
        fail_msg("%s\n  gives %s\n  not   %s", body, text, part);
    }
}

static void context_reaches_the_host(void **state) {
    (void)state;
    expect("return {ctx.player == nil, ctx.actor, ctx.region, ctx.now}", "[true,\"bot\",\"eu\",1800000000000]");
    expect("return {ctx.read('h', 'a').bag.axe.n, ctx.read('h', 'none') == nil}", "[2,true]");
    expect("ctx.change('h', 'a', {{op = 'set', path = '/x', value = {path = {'y'}}}}) ctx.change('h', 'a', {})",
           "change h a [{\"op\":\"set\",\"path\":\"/x\",\"value\":{\"path\":[\"y\"]}}]; null");
    expect("ctx.change('h', 'a', {{path = {'a/b', '~', 7}, value = 1}, {path = '/k'}, {path = {'z'}}})",
           "change h a [{\"path\":\"/a~1b/~0/7\",\"value\":1},{\"path\":\"/k\"},{\"path\":\"/z\"}]; null");
    expect("ctx.create('i', {}, 'p') return ctx.create('i', args.bag.axe)",
           "create i p {}; create i - {\"n\":2}; \"new\"");
    expect("ctx.delete('h', 'a') ctx.cancel('h', 'a', 'k')", "delete h a; cancel h a k; null");
    expect("ctx.schedule('h', 'a', 'k', 'heal', nil, 1e3)", "schedule h a k heal 1000 {}; null");
    expect("return ctx.entries('h', 'a', '/b', {limit = 3}).limit", "entries h a /b {\"limit\":3}; 3");
    expect("ctx.entries('h', 'a', {'b', 'c'})", "entries h a /b/c {}; null");
    expect("ctx.reject('no_box') error('not reached')", "guard_failed : the action rejected the call: no_box");
    expect("\nctx.read('h', 'cold') error('not reached')", "busy id: line 2: not loaded");
}

static void mistakes_are_explained(void **state) {
    (void)state;
    expect_error("\n\nctx.read('h', ctx.player)", "line 3: ctx.read: id must be a string, not nil");
    expect_error("ctx.delete('h', '\\xff')", "id is not valid UTF-8");
    expect_error("ctx.change('h', 'a', {op = 'set'})", "ops must be a list");
    expect_error("ctx.change('h', 'a')", "ops must be a list");
    expect_error("ctx.change('h', 'a', {{path = {true}}})", "names in a path");
    expect_error("ctx.change('h', 'a', {{path = {'bag', 7 / 2}}})", "strings or integers, and not 3.5");
    expect("ctx.change('h', 'a', {{path = {'bag', 6 / 2, 'n'}}})", "change h a [{\"path\":\"/bag/3/n\"}]; null");
    expect_error("ctx.create('h', {1})", "state must be a table with string keys");
    expect_error("ctx.schedule('h', 'a', 'k', 'heal', {}, 0.5)", "must be an integer");
    expect_error("ctx.reject('')", "1 to 128 bytes");
    expect_error("ctx.random(1) ctx.reject('unlucky')", "ctx.reject after ctx.random");
    expect_error("ctx.random(0)", "at least 1");
    expect_error("ctx.random(1, 6)", "one argument");
    expect_error("ctx.read('h', 'a').gold = 1", "read-only");
    expect_error("table.insert(args.list, 1)", "read-only");
    expect_error("table.sort(args.list)", "read-only");
    expect_error("ipairs({})(5, 0)", "table expected");
}

static void changes_can_have_names(void **state) {
    (void)state;
    expect("return ctx.change('h', 'a', {{path = {'x'}}}, {once = 7})", "once h 7 [{\"path\":\"/x\"}]; true");
    expect("return ctx.change('h', 'a', {}, {once = 'used'})", "once h used []; false");
    expect("return {ctx.used('h', 'a', 'used'), ctx.used('h', 'a', 7)}", "[true,false]");
    expect_error("ctx.change('h', 'a', {}, {once = args.absent})", "must be a string, not nil");
    expect_error("ctx.change('h', 'a', {}, {once = json.null})", "must be a string, not null");
    expect_error("ctx.change('h', 'a', {}, {once = ''})", "1 to");
    expect_error("ctx.change('h', 'a', {}, {onse = 'r'})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {once = 'r', force = true})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {Once = 'r'})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {ocne = 'r'})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {one = 'r'})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {op = 'set'})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {{once = 'r'}})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {'once', 'r'})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, 'once', 'r')", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {args.absent, {op = 'set'}})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, {false, {{op = 'set'}}})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {{path = '/a'}}, {{op = 'set', path = '/b'}})", "{once = NAME}");
}

static void keys_of_a_state_find_numbers_in_a_catalog(void **state) {
    (void)state;
    const char *const loops[] = {"pairs(args.counts)", "next, args.counts", "pairs(table.copy(args.counts))"};
    for (size_t i = 0; i < sizeof loops / sizeof *loops; i++) {
        char source[512];
        (void)snprintf(source, sizeof source,
                       "local shop = require('shop') function run(ctx, args) local sum = 0 "
                       "for id, n in %s do sum = sum + (shop.price(id) or 0) * n end "
                       "return {sum, shop.price('2'), shop.price(2)} end",
                       loops[i]);
        struct gs_buffer libraries = parse("{\"shop\":\"local T = {items = {10, 20, [101] = 1000}} T.self = T "
                                           "return {price = function(id) return T.items[id] end}\"}");
        struct gs_buffer args = parse("{\"counts\":{\"01\":9,\"1\":3,\"101\":2,\"7\":9}}");
        struct gs_script *script = NULL;
        struct gs_script_outcome outcome;
        struct script_host host;
        script_host_open(&host, VALUE);
        host.call.args = gs_slice_make(args.bytes, args.length);
        assert_int_equal(gs_script_compile_action(scripts, text_of(source),
                                                  gs_slice_make(libraries.bytes, libraries.length), false, &script,
                                                  NULL, NULL),
                         0);
        assert_int_equal(gs_script_run_action(script, &host.call, &outcome, NULL), 0);
        gs_json_write(outcome.result, &host.log);
        assert_true(gs_slice_is(gs_slice_make(host.log.bytes, host.log.length), "[2030,20,20]"));
        gs_script_free(script);
        script_host_close(&host);
        gs_buffer_close(&libraries);
        gs_buffer_close(&args);
    }
}

static void expect_warning(const char *body, const char *part) {
    const char *text = strstr(run_body(body), "; warning: line ");
    if (text == NULL || strstr(text, part) == NULL) {
        fail_msg("%s\n  gives %s\n  not a warning with %s", body, run_body(body), part);
    }
}

static void a_surplus_argument_is_an_error_if_data_would_be_lost(void **state) {
    (void)state;
    expect_error("\nctx.delete('h', 'a', '/gold')", "line 2: ctx.delete(type, id) takes 2 arguments, not 3");
    expect_error("ctx.delete('h', 'a', 'bag')", "not 3");
    expect_error("ctx.delete('h', 'a', 'bag.axe')", "not 3");
    expect_error("ctx.delete('h', 'a', 'why', {'gold'})", "not 4");
    expect_error("\nctx.change('h', 'a', {{path = '/a'}}, 'quest-7')", "line 2: ctx.change: the fourth argument");
    expect_error("ctx.change('h', 'a', {}, {name = 'gift'})", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, args)", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, true)", "{once = NAME}");
    expect_error("ctx.change('h', 'a', {}, nil, 'r')", "not 5");
    expect_error("ctx.change('h', 'a', {}, nil, {})", "not 5");
    expect_error("ctx.change('h', 'a', {}, 'why', {once = 'r'})", "not 5");
    expect_error("ctx.change('h', 'a', {}, {once = 'r'}, {{op = 'set'}})", "not 5");
    expect("ctx.delete('h', ('a b'):gsub(' ', '-')) ctx.cancel('h', 'a', 'k', nil)",
           "delete h a-b; cancel h a k; null");
}

static void a_harmless_surplus_argument_gets_a_warning(void **state) {
    (void)state;
    expect("\nctx.delete('h', 'a', 'cleanup') ctx.read('h', 'a', 3)",
           "delete h a; null; warning: line 2: ctx.delete(type, id) ignores argument 3\n"
           "line 2: ctx.read(type, id) ignores argument 3");
    expect("for i = 1, 20 do ctx.read('h', 'a', i) end",
           "null; warning: line 1: ctx.read(type, id) ignores argument 3");
    expect("return ctx.change('h', 'a', {{path = '/a'}}, false)", "change h a [{\"path\":\"/a\"}]; null");
    expect("ctx.reject('no_gold', 'You need 5 gold')", "guard_failed : the action rejected the call: no_gold");
    expect_warning("ctx.change('h', 'a', {}, {once = 'r'}, 'why')", "argument 5");
    expect_warning("ctx.delete('h', ('a'):gsub('b', 'c'), 1)", "argument 3");
    expect_warning("ctx.delete('h', 'none', 'bag', {why = 1})", "argument 4");
    expect_warning("ctx.read('h', 'a', 3)", "argument 3");
    expect_warning("ctx.entries('h', 'a', '/b', {}, 1)", "argument 5");
    expect_warning("ctx.create('h', {}, 'p', 'q')", "argument 4");
    expect_warning("ctx.schedule('h', 'a', 'k', 'heal', {}, 1, 1)", "argument 7");
    expect_warning("ctx.cancel('h', 'a', 'k', 'l')", "argument 4");
    expect_warning("ctx.used('h', 'a', 'n', 'm')", "argument 4");
    assert_string_equal(run("local f = require('a') function run(ctx) f(ctx) end",
                            "{\"a\":\"return function(ctx)\\nctx.read('h', 'a', 1) end\"}"),
                        "null; warning: library \"a\", line 2: ctx.read(type, id) ignores argument 3");
}

static void further_results_are_no_arguments(void **state) {
    (void)state;
    expect("ctx.delete('h', next({a = {}})) return ctx.read('h', assert('a', 'no id')).one", "delete h a; 1.0");
    expect("local function ops() return {{path = '/a'}}, {total = 5} end return ctx.change('h', 'a', ops())",
           "change h a [{\"path\":\"/a\"}]; null");
    expect("local function ops() return {}, {once = 'r'} end return ctx.change('h', 'a', ops())", "once h r []; true");
    expect("local function ops() return {}, {{op = 'set'}} end ctx.change('h', 'a', ops())", "null");
    expect_error("ctx.change('h', 'a', {}, tostring(7))", "{once = NAME}");
    expect_error("return ctx.delete('h', 'a', tostring('bag'))", "not 3");
}

static void a_nil_in_a_path_loses_no_data(void **state) {
    (void)state;
    char body[512];
    assert_int_equal(gs_script_probe_lua(NULL), 0); /* It tries the other forms of a constructor. */
    expect_error("\nctx.change('h', 'a', {{path = '/a'}, {op = 'set', path = {'bag', args.absent}}})",
                 "line 2: ctx.change: name 2");
    expect_error("ctx.change('h', 'a', {{op = 'set', path = {args.absent}}})", "ctx.change: name 1");
    expect_error("ctx.change('h', 'a', {{path = {'bag', nil, 'count'}}})", "none of which is nil");
    expect_error("local p = {'bag', 'axe'} p[2] = args.absent ctx.change('h', 'a', {{op = 'unset', path = p}})",
                 "name 2");
    expect_error("ctx.change('h', 'a', {{op = 'unset', path = {}}})", "use ctx.delete");
    expect("ctx.change('h', 'a', {{op = 'set', path = {}}})", "change h a [{\"op\":\"set\",\"path\":\"\"}]; null");
    expect("local p = {'a', 'b'} local q = table.copy(p) table.remove(p) q[2] = nil "
           "ctx.change('h', 'a', {{path = p}, {path = q}})",
           "change h a [{\"path\":\"/a\"},{\"path\":\"/a\"}]; null");
    /* A list that grows and shrinks has empty slots too. */
    for (int depth = 1; depth <= 9; depth++) {
        (void)snprintf(body, sizeof body,
                       "local function walk(n, path) for i = 1, n do path[i] = 'n' end for i = n, 1, -1 do "
                       "ctx.change('h', 'a', {{op = 'unset', path = path}}) path[i] = nil end end "
                       "local function deep(n) if n > 0 then deep(n - 1) else walk(%d, {}) end end "
                       "deep(30) error('walked')",
                       depth);
        expect_error(body, "walked");
    }
}

static void a_path_is_shortened_only_on_purpose(void **state) {
    (void)state;
    expect("local p = {'a', 'b'} p[#p] = nil ctx.change('h', 'a', {{path = p}})",
           "change h a [{\"path\":\"/a\"}]; null");
    expect_error("local p = {'a', 'b'} p[#p] = args.absent ctx.change('h', 'a', {{op = 'increment', path = p}})",
                 "table.remove");
    expect_error("ctx.change('h', 'none', {{op = 'set', path = {'bag', args.absent}, value = 2}})", "name 2");
    expect_error("ctx.entries('h', 'a', {'boards', args.absent})", "ctx.entries: name 2 of a path is nil");
    expect("local p = {'a', 'b', 'c'} p[4] = 'd' p[4] = nil ctx.change('h', 'a', {{path = p}})",
           "change h a [{\"path\":\"/a/b/c\"}]; null");
    expect("local p = {} p[1] = 'a' table.insert(p, 'b') p[2] = nil "
           "ctx.change('h', 'a', {{op = 'unset', path = p}, {op = 'unset', path = {[1] = 'b', [2] = 'c'}}})",
           "change h a [{\"op\":\"unset\",\"path\":\"/a\"},{\"op\":\"unset\",\"path\":\"/b/c\"}]; null");
}

static void values_keep_their_kind(void **state) {
    (void)state;
    expect("return args", VALUE);
    expect("return ctx.read('h', 'a')", VALUE);
    expect("return table.copy(table.copy(ctx.read('h', 'a')))", VALUE);
    expect("return {args.no, args.bag.bow, args.big, args.one}", "[[],{},9007199254740993,1.0]");
    expect(
        "return {{}, json.map(), json.list(), json.null, false, 4 / 2, 5 // 2, math.mininteger}",
        "[{},{},[],null,false,2.0,2,-9223372036854775808]; warning: result[1] is empty, and becomes {} even if it is "
        "meant as a list: create it with json.list() or json.map(), or declare it in the action's `result`");
    expect("local t = table.copy({1}) table.remove(t) return {t, t}", "[[],[]]");
    expect("local t = {} for i = 1, 10 do t[tostring(i)] = 0 end return t",
           "{\"1\":0,\"10\":0,\"2\":0,\"3\":0,\"4\":0,\"5\":0,\"6\":0,\"7\":0,\"8\":0,\"9\":0}");
}

static void integers_are_names_in_maps(void **state) {
    (void)state;
    expect("local t = json.map({1, [-3] = 2}) t['-3'], t[7.0] = 3, 4 return {t, t['7'], t['07'] == nil, #t}",
           "[{\"-3\":3,\"1\":1,\"7\":4},4,true,3]");
    expect("local t = table.copy(args.bag.bow) t[7] = true t['7'] = false return {t, #t}", "[{\"7\":false},1]");
    expect("local t = table.copy(args.bag.bow) t['7'] = 1 t[7], t[1] = nil, 2 t[7] = nil return t", "{\"1\":2}");
    expect("local t = table.copy(args.bag.bow) t[1], t[7] = 1, 2 return {t, #t}", "[{\"1\":1,\"7\":2},2]");
    expect("return {#table.copy(args).bag, #table.copy({a = 1}), table.copy({[7] = 1})[7]}", "[2,0,1]");
}

static void a_key_finds_its_other_form_in_any_table(void **state) {
    (void)state;
    assert_string_equal(run("local T = {[10] = 1, a = 2, ['7'] = 3} function run() return {T['10'], T[7]} end", "{}"),
                        "[1,3]");
    expect("local t = {[10] = 1} return {t['10'], t['010'] == nil, t['10.0'] == nil, ({5, 6})['2']}",
           "[1,true,true,6]");
    expect("local function id(t) return t end return{id{['-3'] = 1}[-3.0] + #{1, 2}, '{', [[{]]} --{\n",
           "[3,\"{\",\"{\"]");
    expect("local t = {} t['10'], t['2'] = 1, 5 t[10] = nil return {t, t[2], table.copy(t)[2]}", "[{\"2\":5},5,5]");
    expect("local t = {['1'] = 1, ['0'] = 0} table.remove(t) return t", "{\"0\":0}");
    expect("return table.copy({nil, 5, 6, [7] = 1})['3']", "6");
    expect("return true ^ 2", "rule_failed : line 1: attempt to perform arithmetic on a boolean value");
    assert_non_null(strstr(run("function run() {} end", "{}"), "near '{'"));
}

static void a_constructor_has_one_value_for_a_key(void **state) {
    (void)state;
    expect("local t = {['7'] = 1} return t[7]", "1");
    expect("local k = '7' local t = {[k] = 1} return t[7]", "1");
    expect("local k = '7' local t = {a = {}, [k] = 1} return t[7]", "1");
    expect("local t = {a = 0; [7 .. ''] = 1} return t[7]", "1");
    expect("local t = {[7] = 1} t.a = 0 t['-8'] = 2 return {t['7'], t[-8.0], t[''] or t[true] or 3}", "[1,2,3]");
    expect("return {5, ['1'] = 5}", "[5]");
    expect_error("\nreturn {5, ['1'] = 6}", "line 2: this constructor has both 1 and \"1\"");
}

static void an_action_that_was_stored_for_two_forms_loses_no_member(void **state) {
    (void)state;
    const char *const conversions[] = {
        "local t = {[7] = 2}\nt['7'] = t[7] t[7] = nil",
        "local t = {['7'] = 2}\nt[7] = t[7] + 1",
        "local t = {['7'] = 2}\nt[7] = nil",
        "local t = table.copy({2})\nt['1'] = t[1] t[1] = nil",
        "local t = {4, 5} for k, v in pairs(t) do\nt[tostring(k)] = v t[k] = nil end",
    };
    for (size_t i = 0; i < sizeof conversions / sizeof *conversions; i++) {
        has_one_key_form = false;
        expect_error(conversions[i], "line 2: ");
        expect_error(conversions[i], "deploy the action again");
        has_one_key_form = true;
        expect(conversions[i], "null");
    }
    has_one_key_form = false;
    assert_non_null(strstr(run("local t = {[7] = 1} t['7'] = 1 function run() end", "{}"), "deploy the action again"));
    expect("local t = {[7] = 2} local v = t['7'] t[7] = nil t['7'] = v return t", "{\"7\":2}");
    expect("local t = json.map({[7] = 2}) t['7'] = t[7] + 1 return t", "{\"7\":3}");
    has_one_key_form = true;
}

static void ipairs_skips_no_member(void **state) {
    (void)state;
    expect_error("\nfor _ in ipairs({1, nil, 3}) do end", "line 2: ipairs stops at the missing key 2");
    expect_error("for _ in ipairs({['2'] = 1}) do end", "use pairs");
    expect_error("local t = table.copy(args.list) t[1] = nil for _ in ipairs(t) do end", "use pairs");
    expect_error("for _ in ipairs(json.map({1, a = 2})) do end", "use pairs");
    expect_error("for _ in ipairs({ore = 2, wood = 1}) do end", "use pairs");
    expect("for _, t in ipairs({{n = 0}, {first = 1, last = 0}, {name = 'leaf'}, json.list({size = 9}), {[0] = 1}}) do "
           "for _ in ipairs(t) do end end",
           "null");
    expect("for _ in ipairs({1, 2, [0] = 0, n = 2}) do end for _ in ipairs({1, nil, 3}) do break end", "null");
    expect("local t = {1, 2, 3} for i in ipairs(t) do t[i] = nil end", "null");
}

static void marking_a_table_costs_no_steps(void **state) {
    (void)state;
    expect("for i = 1, 24000 do local t, a, b = {}, i, i end", "null"); /* 4 instructions in each round */
    expect_error("for i = 1, 26000 do local t, a, b = {}, i, i end", STEPS);
}

static void a_copy_of_an_empty_map_can_become_a_list(void **state) {
    (void)state;
    expect("local t = table.copy(args.bag.bow) t[2] = 'b' t[1] = 'a' table.insert(t, 'c') return t",
           "[\"a\",\"b\",\"c\"]; warning: line 1: this table may be meant as a map, but has the keys 1 to n and "
           "becomes a list: pass it to json.map or json.list");
    expect("local t = table.copy(args.bag.bow) for i = 1, 5000 do t[#t + 1] = i end return #t", "5000");
}

static void states_and_arguments_compare_by_content(void **state) {
    (void)state;
    expect(
        "local h = ctx.read('h', 'a') return {h == args, args.bag == h.bag, h.bag == args.bag.axe, h.no == h.bag.bow}",
        "[true,true,false,false]");
    expect("return ({[ctx.read('h', 'a')] = 1})[ctx.read('h', 'a')]", "1");
    expect_error("next(args, 'absent')", "invalid key");
}

static void actions_have_more_functions_than_checks(void **state) {
    (void)state;
    expect("return {2 ^ 10, math.log(8, 2), math.exp(0), math.floor(math.deg(math.atan(1, 0)) + math.sin(0))}",
           "[1024.0,3.0,1.0,90]");
    expect("return {math.max(table.unpack({3, 9, 4})), select('#', table.unpack(args.list)), ('abc'):byte(2, -1)}",
           "[9,4,98,99]");
    expect_error("table.move({}, 1, 1 << 62, 2)", STEPS);
    expect_error("while true do table.unpack({}, 1, 9000) end", STEPS);
    struct gs_script *check = NULL;
    const char *text = "assert(not (math.log or table.unpack or select or json)) function check() end";
    assert_int_equal(gs_script_compile(scripts, text_of(text), &check, NULL), 0);
    gs_script_free(check);
}

static void a_missing_function_names_its_replacement(void **state) {
    (void)state;
    expect_error("\nmath.random(6)", "line 2: attempt to call a nil value (field 'random'): use ctx.random(n)");
    expect_error("local random = math.random random(6)", "ctx.random");
    expect_error("os.time()", "ctx.now");
    expect_error("pcall(run)", "ctx.reject");
    expect_error("warn(1)", "use print");
    expect_error("setmetatable({}, {})", "plain tables");
    expect_error("('a b'):split(' ')", "string.gmatch");
    assert_non_null(strstr(run("x = os.time()", "{}"), "ctx.now"));
    expect("return args.random.x", "rule_failed : line 1: attempt to index a nil value (field 'random')");
    expect("return (unpack or table.unpack)({os == nil})", "true");
}

/* Returns the steps of the run. */
static uint32_t expect_report(const char *body, const char *output, const char *traceback) {
    char source[1024];
    struct gs_script_outcome outcome;
    struct script_host host;
    (void)snprintf(source, sizeof source,
                   "print('top') local function f(n) error(n) end\nfunction run(ctx, args) %s end", body);
    struct gs_script *script = compile(source);
    script_host_open(&host, VALUE);
    host.call.args = gs_slice_make(host.state.value.bytes, host.state.value.length);
    host.call.name = text_of("a");
    (void)gs_script_run_action(script, &host.call, &outcome, NULL);
    assert_true(gs_utf8_valid(outcome.output.bytes, outcome.output.length));
    assert_true(output != NULL ? gs_slice_is(outcome.output, output) : outcome.output.length == GS_SCRIPT_OUTPUT_MAX);
    assert_true(traceback != NULL ? gs_slice_is(outcome.traceback, traceback) : outcome.traceback.length < 1024);
    gs_script_free(script);
    script_host_close(&host);
    return outcome.steps;
}

static void output_and_tracebacks_are_recorded(void **state) {
    (void)state;
    expect_report("print() print(1, 0.5, nil, true, json.null, f, 'a\\255\\u{e9}')",
                  "\n1\t0.5\tnil\ttrue\tnull\tfunction\ta?\xc3\xa9\n", "");
    expect_report("print({b = {1, 'x'}, a = {}, [3] = false}, {[{}] = 1}, args.bag, ctx.read('h', 'a').list)",
                  "{3:false,\"a\":{},\"b\":[1,\"x\"]}\t{...}\t{\"axe\":{\"n\":2},\"bow\":{}}\t[3,null,[],{}]\n", "");
    expect_report("local t = {} for i = 1, 9 do t[i] = t end print(t)", NULL, "");
    expect_report("for i = 1, 3000 do print('\\u{20ac}') end", NULL, "");
    expect_report("print(1) ctx.reject('no')", "1\n", "");
    expect_report("print(1)\nf(1)", "1\n", "actions/a.lua:1: in f\nactions/a.lua:3: in run\n");
    expect_report("return f(1)", "", "actions/a.lua:1\nactions/a.lua: in run (tail call)\n");
    expect_report("local function g() g() end g()", "", NULL);
    assert_true(expect_report("print(('x'):rep(4096))", NULL, "") >
                expect_report("type(('x'):rep(4096))", "", "") + 200);
    expect_error("while true do print() end", STEPS);
}

static void values_outside_json_are_errors(void **state) {
    (void)state;
    expect_error("local t = {} t.a = {t} return t", "result.a[1] is a table that contains itself");
    expect_error("return json.list({a = 2})", "mixes");
    expect_error("return json.map({1, ['1'] = 2})", "has both 1 and");
    expect_error("return json.list({[7] = true})", "string keys or json.map(table)");
    expect_error("local t = table.copy(args.list) t[9] = 1 return t", "result[5] is missing");
    expect_error("local t = {} t[1] = t table.copy(t)", "contains itself");
    expect_error("return json.list({1, nil, 3})", "result[2] is missing");
    expect_error("return json.list({[0] = 1})", "result[1] is missing");
    expect_error("return {[1.5] = 1}", "neither a string nor an integer");
    expect_error("return {x = 0 / 0}", "result.x is NaN or infinite");
    expect_error("return math.huge", "NaN or infinite");
    expect_error("return {'\\xc0\\x80'}", "result[1] is not valid UTF-8");
    expect_error("return {['\\xff'] = 1}", "has a key that is not valid UTF-8");
    expect_error("return {['\\0'] = 1}", "zero byte");
    expect_error("ctx.change('h', 'a', {{value = run}})", "ctx.change: ops[1].value is a function");
    expect("local t = 1 for i = 1, 16 do t = {t} end return t", "[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]");
    expect_error("local t = 1 for i = 1, 17 do t = {t} end return t", "nested too deeply");
    expect_error("local t = args for i = 1, 14 do t = {t} end return t", "nested too deeply");
    expect_error("local t = {} for i = 1, 12 do t = {t, t, t, t, t, t, t, t} end return t", STEPS);
}

static void sorting_is_stable(void **state) {
    (void)state;
    expect("local t = {'b', 'c', 'a'} table.sort(t) table.sort({}) return table.concat(t)", "\"abc\"");
    expect("local t = {} for i = 1, 300 do t[i] = {key = ctx.random(9), at = i} end "
           "table.sort(t, function(a, b) return a.key < b.key end) "
           "for i = 2, #t do assert(t[i - 1].key * 1000 + t[i - 1].at < t[i].key * 1000 + t[i].at) end return #t",
           "300");
    expect_error("table.sort({1, 'a'})", "attempt to compare");
}

static void libraries_load_once_and_are_named_in_errors(void **state) {
    (void)state;
    const char *source = "local a = require('a') function run() return a.f(require('a')) end";
    assert_string_equal(run(source, "{\"a\":\"require('b') require('b') return {f = function() return n end}\","
                                    "\"b\":\"n = (n or 0) + 1\",\"unused\":\"?\"}"),
                        "1");
    assert_string_equal(run(source, "{}"), "invalid_argument /source: line 1: there is no library \"a\"");
    assert_string_equal(run(source, "{\"a\":\"\\n?\"}"),
                        "invalid_argument /lib/a: library \"a\", line 2: unexpected symbol near '?'");
    assert_string_equal(run(source, "{\"a\":\"require('b')\",\"b\":\"\\nrequire('a')\"}"),
                        "invalid_argument /lib/b: library \"b\", line 2: the library \"a\" is required in a cycle");
    assert_string_equal(run(source, "{\"a\":\"return {f = function()\\nwhile true do end end}\"}"),
                        "rule_failed : library \"a\", line 2: " STEPS);
    assert_non_null(strstr(run(source, "{\"a\":\"return ...\"}"), "library \"a\", line 1: variable arguments"));
    assert_non_null(strstr(run(source, "{\"a\":1}"), "maps names to sources"));
    assert_non_null(strstr(run(source, "{\"a:1\":\"\"}"), "a library's name"));
    assert_non_null(strstr(run("function run() require('a') end", "{\"a\":\"\"}"), "top-level code"));
    assert_non_null(strstr(run("", "{}"), "does not define function run"));
}

static void limits_end_a_run(void **state) {
    (void)state;
    expect_error("while true do end", STEPS);
    expect_error("local s = 'x' while true do s = s .. s end", "128 KiB for one string");
    expect_error("local s = ('x'):rep(999) while true do local t = s .. s end", "2 MiB");
    expect("for i = 1, 256 do ctx.read('h', 'a') end", "null");
    expect_error("for i = 1, 257 do ctx.read('h', 'a') end", "256 reads");
    expect_error("return ('x'):rep(256):rep(256)", "the limit is 65536");
    assert_string_equal(run("while true do end", "{}"), "invalid_argument /source: line 1: " STEPS);
    static char text[GS_SCRIPT_ACTION_TEXT_MAX + 16];
    (void)snprintf(text, sizeof text, "{\"a\":\"%*s\"}", GS_SCRIPT_ACTION_TEXT_MAX, "");
    assert_non_null(strstr(run(text, "{}"), "too_large /source: the source has"));
    assert_non_null(strstr(run("require('a')", text), "too_large /source: line 1"));
    for (size_t i = 0; i <= 1000; i++) {
        memcpy(text + i * strlen("goto a "), "goto a ", sizeof "goto a ");
    }
    assert_non_null(strstr(run(text, "{}"), "at most 1000 times"));
}

static void the_host_charges_steps_and_states_are_lazy(void **state) {
    (void)state;
    struct gs_script *script = compile("function run(ctx) ctx.read('h', 'a') return ctx.read('h', 'b').big end");
    struct gs_script_outcome outcome;
    struct script_host host;
    script_host_open(&host, VALUE);
    host.read_steps = 40000;
    assert_int_equal(gs_script_run_action(script, &host.call, &outcome, NULL), 0);
    assert_in_range(outcome.steps, 80000, 80200);
    assert_int_equal(host.state.finds + host.state.names, 1);
    host.read_steps = 50000;
    assert_int_equal(gs_script_run_action(script, &host.call, &outcome, NULL), GS_ECHECK);
    script_host_close(&host);
    gs_script_free(script);
}

static uint64_t clock_us, tick_us, stall_us;
static bool is_machine_slow;

/* The script takes tick_us between two readings, and before the next one also stall_us. The work that measures the
 * machine's speed changes `trace`, and takes time only on a slow machine. */
static uint64_t read_clock(void) {
    static uint64_t trace;
    const uint64_t now_us = clock_us += scripts->trace == trace || is_machine_slow ? tick_us : 0;
    trace = scripts->trace;
    clock_us += stall_us;
    stall_us = 0;
    return now_us;
}

static void the_time_limit_ends_slow_actions_only(void **state) {
    (void)state;
    static char source[20000];
    (void)snprintf(source, sizeof source, "%*s", (int)sizeof source - 1, "function run() end");
    gs_scripts_set_clock(scripts, read_clock);
    tick_us = 8000;
    expect_error("for i = 1, 9000 do end", "processor time");
    assert_non_null(strstr(run(source, "{}"), "processor time"));
    struct gs_script *check = NULL;
    assert_int_equal(gs_script_compile(scripts, text_of("for i = 1, 9000 do end function check() end"), &check, NULL),
                     0);
    gs_script_free(check);
    is_machine_slow = true;
    struct gs_script *script = compile("function run() for i = 1, 90000 do end end");
    struct gs_script_outcome outcome;
    struct script_host host;
    script_host_open(&host, "{}");
    assert_int_equal(gs_script_run_action(script, &host.call, &outcome, NULL), 0);
    assert_in_range(outcome.steps, 90000, 90100);
    script_host_close(&host);
    gs_script_free(script);
    is_machine_slow = false;
    tick_us = 1;
    stall_us = 5000000;
    assert_string_equal(run(source, "{}"), "null");
    gs_scripts_set_clock(scripts, NULL);
}

static void draws_are_uniform(void **state) {
    (void)state;
    expect("local seen = {0, 0, 0} for i = 1, 1500 do local n = ctx.random(3) seen[n] = seen[n] + 1 end "
           "return math.min(seen[1], seen[2], seen[3]) > 440",
           "true");
    /* A plain remainder would put 3/4 of these draws, not 2/3, in the lower two thirds. */
    expect("local low = 0 for i = 1, 3000 do if ctx.random(3 << 61) <= 1 << 62 then low = low + 1 end end "
           "return low > 1900 and low < 2100",
           "true");
}

static void runs_depend_only_on_their_call(void **state) {
    (void)state;
    struct gs_script *script = compile(
        "local n = {0} function run(ctx) n[1] = n[1] + 1 local roll = ctx.random(1 << 60) ctx.random = nil "
        "while ctx.player do n = {n, n, n, n, {}, {}, {}, ('x'):rep(9):rep(9):rep(9)} end return {n, roll} end");
    struct gs_script_outcome first;
    struct gs_script_outcome later;
    struct script_host host;
    script_host_open(&host, "{}");
    assert_int_equal(gs_script_run_action(script, &host.call, &first, NULL), 0);
    host.call.player = text_of("ada"); /* Exhausting the memory runs Lua's emergency collection. */
    assert_int_equal(gs_script_run_action(script, &host.call, &later, NULL), GS_ECHECK);
    assert_true(scripts->full);
    expect("return 1", "1");
    host.call.player = text_of("");
    assert_int_equal(gs_script_run_action(script, &host.call, &later, NULL), 0);
    assert_int_equal(gs_slice_compare(first.result, later.result), 0);
    host.call.seed[GS_SCRIPT_SEED_BYTES - 1] = 1;
    assert_int_equal(gs_script_run_action(script, &host.call, &later, NULL), 0);
    assert_int_not_equal(gs_slice_compare(first.result, later.result), 0);
    script_host_close(&host);
    gs_script_free(script);
}

static void a_run_does_not_copy_bytecode(void **state) {
    (void)state;
    struct gs_buffer source = {0};
    gs_buffer_text(&source, "function run(a) ");
    for (int i = 0; i < 4000; i++) {
        gs_buffer_printf(&source, "a = a * %d\n", i);
    }
    gs_buffer_append(&source, "end", sizeof "end");
    struct gs_script *large = compile((const char *)source.bytes);
    struct gs_script *small = compile("function run(a) end");
    assert_int_equal(large->image.length, small->image.length);
    gs_script_free(large);
    gs_script_free(small);
    gs_buffer_close(&source);
}

static void every_allocation_may_fail(void **state) {
    (void)state;
    const char *source = "function run(ctx) ctx.change('h', 'a', {{path = {'x'}}}) return {('x'):rep(5000)} end";
    for (uint64_t fail_at = 1, count = 1; fail_at <= count; fail_at++) {
        struct failing_memory failing = {.fail_at = fail_at};
        struct gs_memory memory = failing_memory(&failing);
        struct gs_scripts *sandbox = NULL;
        struct gs_script *script = NULL;
        struct gs_script_outcome outcome;
        struct script_host host;
        script_host_open(&host, "{}");
        host.arena.memory = &memory;
        int error = gs_scripts_open(&memory, &sandbox);
        if (error == 0) {
            error =
                gs_script_compile_action(sandbox, text_of(source), (struct gs_slice){0}, false, &script, NULL, NULL);
        }
        error = error != 0 ? error : gs_script_run_action(script, &host.call, &outcome, NULL);
        assert_int_equal(error, failing.count >= fail_at ? GS_ENOMEM : 0);
        count = failing.count + 1;
        gs_script_free(script);
        gs_scripts_close(sandbox);
        script_host_close(&host);
        assert_int_equal(failing.live, 0);
    }
}

/* Returns the findings of an action, each as "LIBRARY:LINE ". The text is valid until the next call. */
static const char *find_mistakes(struct gs_lint_cache *cache, const char *source, const struct gs_buffer *libraries) {
    static char text[64];
    struct gs_arena arena = {0};
    struct gs_lint lint = {.source = text_of(source),
                           .libraries = gs_slice_make(libraries->bytes, libraries->length),
                           .cache = cache,
                           .is_action = true,
                           .arguments.is_closed = strstr(source, "closed") != NULL};
    assert_int_equal(gs_script_lint(scripts, &lint, &arena), 0);
    text[0] = '\0';
    for (const struct gs_lint_finding *each = lint.findings; lint.finding_count-- > 0; each++) {
        assert_true(strlen(each->text) > 0);
        (void)snprintf(text + strlen(text), sizeof text - strlen(text), "%.*s:%d ", (int)each->library.length,
                       (const char *)each->library.bytes, each->line);
    }
    gs_arena_close(&arena);
    return text;
}

static void paths_that_can_lose_their_last_name_are_found(void **state) {
    static const struct {
        const char *body, *findings;
    } cases[] = {
        {"drop({'bag', find(t)})", ":3 "},
        {"drop{'bag', lib.search(t)}", ":3 "},
        {"drop({'bag', indirect(t)})", ":3 "},
        {"drop({'bag', table.unpack(t)})", ":3 "},
        {"local function at(bag) return {'bag', find(bag)} end drop(at(t))", ":3 "},
        {"local p = {'bag'}\np[#p + 1] = t.x drop(p)", ":4 "},
        {"local p = {'bag'} table.insert(p, t.x) lib.drop(p)", ":3 "},
        {"local p = {'bag'} lib.push(p, t.x) drop(p)", "a:2 "},
        {"local p = {'bag', t.x} drop(table.copy(p))", ":3 "},
        {"local p, q = {'bag', t.x}, {} for i, name in ipairs(p) do q[i] = name end drop(q)", ":3 "},
        {"drop({[1] = 'bag', [2] = t.x})", ":3 "},
        {"drop('/' .. table.concat({'bag', t.x}, '/'))", ":3 "},
        {"local op = {op = 'unset', path = {'bag'}} op.path[2] = t.x", ":3 "},
        {"for _, p in ipairs({{'a'}, {'bag', find(t)}}) do drop(p) end", ":3 "},
        {"local p = {'bag'} p[2], t.a[1].b = t.x, 1 drop(p)", ":3 "},
        {"local p = {'bag'} t.a[1].b, p[2] = t.x, 'axe' drop(p)", ""},
        {"drop({'bag', find(t)}) -- strict: accept", ""},
        {"local name = find(t) drop({'bag', name}) drop({'bag', (find(t))}) drop({'bag', assert(find(t))})", ""},
        {"drop({'bag'}) drop('/bag') drop('/bag/' .. find(t)) drop({'bag', tostring(t.x)}) drop(t.path)", ""},
        {"drop({'bag', either(t)}) drop({'bag', find(t) or 'none'}) drop({'bag', t.x:lower()})", ""},
        {"local p = {'bag'} for k in pairs(t) do p[#p + 1] = k drop(p) p[#p] = nil end", ""},
        {"local p = table.copy({'bag'}) if t.x then p[2] = t.x end table.insert(p, assert(t.y)) drop(p)", ""},
        {"local p = {'bag'} drop(p) do local p = {} p[1] = t.x end return {path = {find(t)}}", ""},
    };
    struct gs_buffer libraries = parse("{\"a\":\"return {search = function(t) if t then return 1 end end,\\n"
                                       "push = function(p, x) p[#p + 1] = x end, "
                                       "drop = function(p) return {op = 'unset', path = p} end}\",\"b\":\"{{\"}");
    struct gs_lint_cache cache = {0};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char source[1024];
        (void)snprintf(source, sizeof source,
                       "local lib = require('a') local function find(t) for k in pairs(t) do return k end end "
                       "local function indirect(t) return find(t) end\n"
                       "local function either(t) if t then return 1 else return 2 end end "
                       "local function drop(path) return {op = 'unset', path = path} end function run(_, t)\n%s\nend",
                       cases[i].body);
        const char *findings = find_mistakes(&cache, source, &libraries);
        if (strcmp(findings, cases[i].findings) != 0) {
            fail_msg("%s\n  has the findings \"%s\"", cases[i].body, findings);
        }
    }
    gs_arena_close(&cache.arena);
    gs_buffer_close(&libraries);
}

static void a_library_is_analyzed_again_only_if_the_action_matters(void **state) {
    struct gs_buffer libraries = parse("{\"a\":\"function f() LATE = 1 return LIMIT,\\nmath.own end\","
                                       "\"b\":\"function run(ctx, args) return args.n end\"}");
    struct gs_buffer edited = parse("{\"a\":\"function f() LATE = 1 end\"}");
    struct gs_lint_cache cache = {0};
    (void)state;
    assert_string_equal(find_mistakes(&cache, "require 'a' function run() end", &libraries), "a:1 a:2 ");
    assert_string_equal(find_mistakes(&cache, "require 'a' function run() return LATE end", &libraries), "a:1 a:2 ");
    assert_int_equal(cache.read_count, 2);
    assert_string_equal(find_mistakes(&cache, "require 'a' function run() LIMIT = 1 end", &libraries), "a:2 ");
    assert_string_equal(find_mistakes(&cache, "require 'a' function run() math.own = 1 end", &libraries), "a:1 ");
    assert_string_equal(find_mistakes(&cache, "require 'a' function run() end", &edited), "");
    assert_string_equal(find_mistakes(&cache, "require 'b'", &libraries), "");
    assert_string_equal(find_mistakes(&cache, "require 'b' -- closed", &libraries), "b:1 ");
    gs_arena_close(&cache.arena);
    gs_buffer_close(&libraries);
    gs_buffer_close(&edited);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(context_reaches_the_host),
        cmocka_unit_test(mistakes_are_explained),
        cmocka_unit_test(changes_can_have_names),
        cmocka_unit_test(keys_of_a_state_find_numbers_in_a_catalog),
        cmocka_unit_test(a_surplus_argument_is_an_error_if_data_would_be_lost),
        cmocka_unit_test(a_harmless_surplus_argument_gets_a_warning),
        cmocka_unit_test(further_results_are_no_arguments),
        cmocka_unit_test(a_nil_in_a_path_loses_no_data),
        cmocka_unit_test(a_path_is_shortened_only_on_purpose),
        cmocka_unit_test(values_keep_their_kind),
        cmocka_unit_test(integers_are_names_in_maps),
        cmocka_unit_test(a_key_finds_its_other_form_in_any_table),
        cmocka_unit_test(a_constructor_has_one_value_for_a_key),
        cmocka_unit_test(an_action_that_was_stored_for_two_forms_loses_no_member),
        cmocka_unit_test(ipairs_skips_no_member),
        cmocka_unit_test(marking_a_table_costs_no_steps),
        cmocka_unit_test(paths_that_can_lose_their_last_name_are_found),
        cmocka_unit_test(a_copy_of_an_empty_map_can_become_a_list),
        cmocka_unit_test(states_and_arguments_compare_by_content),
        cmocka_unit_test(actions_have_more_functions_than_checks),
        cmocka_unit_test(a_missing_function_names_its_replacement),
        cmocka_unit_test(output_and_tracebacks_are_recorded),
        cmocka_unit_test(values_outside_json_are_errors),
        cmocka_unit_test(sorting_is_stable),
        cmocka_unit_test(libraries_load_once_and_are_named_in_errors),
        cmocka_unit_test(a_library_is_analyzed_again_only_if_the_action_matters),
        cmocka_unit_test(limits_end_a_run),
        cmocka_unit_test(the_host_charges_steps_and_states_are_lazy),
        cmocka_unit_test(the_time_limit_ends_slow_actions_only),
        cmocka_unit_test(draws_are_uniform),
        cmocka_unit_test(runs_depend_only_on_their_call),
        cmocka_unit_test(a_run_does_not_copy_bytecode),
        cmocka_unit_test(every_allocation_may_fail),
    };
    if (gs_scripts_open(NULL, &scripts) != 0) {
        return 1;
    }
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    gs_scripts_close(scripts);
    return failed;
}

#include "failing_memory.h"
#include "node/script/room.h"
#include "tests/support/script_state.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* What a check says: its texts with | between them, or ! and why it failed. */
struct answer {
    char text[2048];
};

struct example {
    const char *text;
    const char *expected;
};

static const char BEFORE[] =
    "{\"gold\":100,\"name\":\"Ada\",\"items\":[\"bow\",\"axe\"],\"bag\":{\"sword\":1,\"apple\":3}}";
static const char AFTER[] =
    "{\"gold\":9007199254740993,\"half\":0.5,\"one\":1.0,\"least\":-9223372036854775808,\"alive\":true,\"none\":null,"
    "\"name\":\"Ad\\u00e4\",\"items\":[\"bow\",\"axe\",{\"id\":7,\"by\":[1,null,3]}],"
    "\"bag\":{\"sword\":1,\"apple\":3,\"deep\":{\"er\":{\"x\":5}}},\"empty\":{},\"nobody\":[]}";

static const char DATA[] = "{\"why\":\"quest\",\"list\":[1,2]}";

static struct gs_slice text_of(const char *text) {
    return gs_slice_make(text, strlen(text));
}

static struct answer join(const struct gs_script_result *verdict) {
    struct answer answer = {0};
    for (uint32_t i = 0; i < verdict->count; i++) {
        size_t length = strlen(answer.text);
        (void)snprintf(answer.text + length, sizeof answer.text - length, "%s%.*s", i > 0 ? "|" : "",
                       (int)verdict->violations[i].length, (const char *)verdict->violations[i].bytes);
    }
    return answer;
}

static int list_ops(void *context, struct gs_slice *ret_ops) {
    (void)context;
    *ret_ops = text_of("\x92\xA3set\xA3"
                       "add"); /* two texts */
    return 0;
}

static struct answer run(const struct gs_script *script, struct script_state *before, struct script_state *after) {
    struct gs_buffer data = {0};
    struct gs_script_result verdict;
    struct gs_problem problem = {0};
    struct answer answer = {0};
    assert_int_equal(gs_json_parse(DATA, strlen(DATA), 8, &data, NULL), 0);
    struct gs_script_event event = {.actor = text_of("\xA3"
                                                     "bot"),
                                    .event_type = text_of("\xA3"
                                                          "buy"),
                                    .data = gs_slice_make(data.bytes, data.length),
                                    .ops = list_ops};
    int error = gs_script_run(script, before ? &before->source : NULL, after ? &after->source : NULL, &event, &verdict,
                              &problem);
    if (error == 0) {
        answer = join(&verdict);
    } else {
        assert_int_equal(error, problem.code);
        (void)snprintf(answer.text, sizeof answer.text, "!%s", problem.detail);
    }
    gs_buffer_close(&data);
    return answer;
}

static struct gs_script *compile(struct gs_scripts *scripts, const char *text) {
    struct gs_script *script = NULL;
    struct gs_problem problem = {0};
    if (gs_script_compile(scripts, text_of(text), &script, &problem) != 0) {
        fail_msg("%s: %s", text, problem.detail);
    }
    return script;
}

static struct answer judge(struct gs_scripts *scripts, const char *text) {
    struct script_state before;
    struct script_state after;
    script_state_open(&before, BEFORE);
    script_state_open(&after, AFTER);
    struct gs_script *script = compile(scripts, text);
    struct answer answer = run(script, &before, &after);
    gs_script_free(script);
    script_state_close(&before);
    script_state_close(&after);
    return answer;
}

/* Each text is what `check` does. */
static void expect_all(void **state, const struct example *examples, size_t count) {
    for (size_t i = 0; i < count; i++) {
        char text[1024];
        (void)snprintf(text, sizeof text, "function check(before, after, event) %s end", examples[i].text);
        struct answer answer = judge(*state, text);
        if (strcmp(answer.text, examples[i].expected) != 0) {
            fail_msg("%s\n  says %s\n  not  %s", examples[i].text, answer.text, examples[i].expected);
        }
    }
}

#define EXPECT_ALL(state, examples) expect_all(state, examples, sizeof(examples) / sizeof *(examples))

static void test_sees_the_state(void **state) {
    static const struct example examples[] = {
        {"return tostring(before.gold)", "100"},
        {"return before.name .. after.name", "AdaAdä"},
        {"return tostring(#after.items) .. #before.items .. #after.bag .. #after.nobody .. #after.empty", "32300"},
        {"return after.items[2] .. after.items[1] .. after.items[3].id .. tostring(after.items[4])", "axebow7nil"},
        {"return tostring(after.items[0]) .. tostring(after.items.x) .. tostring(after.items[1.0])", "nilnilbow"},
        {"return tostring(after.bag.deep.er.x) .. tostring(after.bag.shallow) .. tostring(after.bag[1])", "5nilnil"},
        {"return tostring(after.none) .. tostring(after.alive) .. tostring(after.items[3].by[2])", "niltruenil"},
        {"return #after.items[3].by .. type(after.bag) .. type(after.items[3]) .. type(after.name)",
         "3tabletablestring"},
        {"return tostring(after.bag) .. tostring(check)", "tablefunction"},
        {"return after.bag.sword.x", "!line 1: attempt to index a number value (field 'sword')"},
        {"return after.shop.price", "!line 1: attempt to index a nil value (field 'shop')"},
        {"return before.items + 1", "!line 1: attempt to perform arithmetic on a table value (field 'items')"},
        {"after.gold = 1", "!line 1: a check cannot change the state or the event"},
        {"table.insert(after.items, 'x')", "!line 1: a check cannot change the state or the event"},
    };
    EXPECT_ALL(state, examples);
}

static void test_numbers_are_exact(void **state) {
    static const struct example examples[] = {
        {"return tostring(after.gold) .. ' ' .. after.gold - 1", "9007199254740993 9007199254740992"},
        {"return tostring(after.least == math.mininteger)", "true"},
        {"return math.type(after.one) .. math.type(after.gold) .. after.one .. after.half", "floatinteger1.00.5"},
        {"return 7 ^ 2 .. ' ' .. 7 // 2 .. ' ' .. math.sqrt(81) .. ' ' .. math.floor(7.5)", "49.0 3 9.0 7"},
        {"return 1 // 0", "!line 1: attempt to divide by zero"},
        {"return '10' + 1", "!line 1: attempt to perform arithmetic on a string value (constant '10')"},
    };
    EXPECT_ALL(state, examples);
}

static void test_sees_the_event(void **state) {
    static const struct example examples[] = {
        {"return event.actor .. event.eventType .. event.data.why .. #event.data.list", "botbuyquest2"},
        {"return tostring(event.region) .. event.ops[2] .. tostring(event.time)", "niladdnil"},
        {"local t = {} for name in pairs(event) do t[#t + 1] = name end return t", "actor|eventType|data|ops"},
        {"event.actor = 'me'", "!line 1: a check cannot change the state or the event"},
    };
    EXPECT_ALL(state, examples);
}

static void test_goes_through_the_state_in_its_order(void **state) {
    static const struct example examples[] = {
        {"local t = {} for k, v in pairs(before.bag) do t[#t + 1] = k .. v end return t", "apple3|sword1"},
        {"local t = {} for k in pairs(after) do t[#t + 1] = k end return t",
         "alive|bag|empty|gold|half|items|least|name|nobody|none|one"},
        {"local t = {} for i, v in pairs(before.items) do t[#t + 1] = i .. v end return t", "1bow|2axe"},
        {"local t = {} for i, v in ipairs(after.items[3].by) do t[#t + 1] = i .. tostring(v) end return t",
         "11|2nil|33"},
        {"for i in ipairs(after.bag) do return 'a map has no elements' end", ""},
        {"for i in pairs(after.empty) do return 'x' end return tostring(next(after.empty)) .. next(after.bag)",
         "nilapple"},
        {"return table.concat(before.items, '+')", "bow+axe"},
    };
    EXPECT_ALL(state, examples);
}

static void test_compares_lists_and_maps(void **state) {
    static const struct example examples[] = {
        {"return tostring(before.items == before.items) .. tostring(before.items == after.items)", "truefalse"},
        {"return tostring(before.bag == before.bag) .. tostring(before.bag == after.bag)", "truefalse"},
        {"return tostring(after.bag == after.bag) .. tostring(after.empty == after.nobody)", "truefalse"},
        {"return tostring(after.items[3].by == after.items[3].by)", "true"},
        {"return tostring(event.data == event.data) .. tostring(event.data == after.bag)", "truefalse"},
    };
    EXPECT_ALL(state, examples);
}

static void test_own_tables_have_an_order(void **state) {
    static const struct example examples[] = {
        {"local t, o = {b = 1, a = 2, [3] = 3, [1] = 4, [2.5] = 5, [-1] = 6, [true] = 7, [false] = 8}, {} "
         "for k in pairs(t) do o[#o + 1] = tostring(k) end return o",
         "-1|1|2.5|3|a|b|false|true"},
        {"local t, o = {b = 1, a = 2, c = 3}, {} for k in pairs(t) do t.b = nil o[#o + 1] = k end return o", "a|c"},
        {"local t, o, k = {b = 1, a = 2, [9] = 3}, {}, nil repeat k = next(t, k) o[#o + 1] = tostring(k) until not k "
         "return o",
         "9|a|b|nil"},
        {"for k in pairs({[{}] = 1}) do end", "!line 1: a table with a table as a key has no defined iteration order"},
        {"pairs(nil)", "!line 1: pairs requires a table, not nil"},
        {"local t = {3, 4, nil, 5} local s = 0 for i, v in ipairs(t) do s = s + v end return tostring(s)", "7"},
    };
    EXPECT_ALL(state, examples);
}

static void test_returns_nothing_a_text_or_texts(void **state) {
    static const struct example examples[] = {
        {"", ""},
        {"return nil", ""},
        {"return {}", ""},
        {"return 'no'", "no"},
        {"return {'a', 'b'}, 'more is not looked at'", "a|b"},
        {"return false", "!it returned a boolean; a check must return nothing, a string, or a list of strings"},
        {"return 7", "!it returned a number; a check must return nothing, a string, or a list of strings"},
        {"return {'a', 7}", "!it returned a list that contains a number; the list must contain only strings"},
        {"return {a = 'x'}", "!it returned a list that contains a nil; the list must contain only strings"},
        {"return '\\xff'", "!it returned a string that is not valid UTF-8 or is longer than 1024 bytes"},
        {"return ('x'):rep(1025)", "!it returned a string that is not valid UTF-8 or is longer than 1024 bytes"},
        {"local t = {} for i = 1, 33 do t[i] = 'x' end return t", "!it returned more than 32 strings"},
        {"error('so')", "!line 1: so"},
        {"error({})", "!line 1: error was called without a string message"},
        {"assert(before.gold > 1000, 'poor')", "!line 1: poor"},
    };
    EXPECT_ALL(state, examples);
}

static void test_texts(void **state) {
    static const struct example examples[] = {
        {"return ('%s-%d-%5.1f'):format('a', 3, 2.25)", "a-3-  2.2"},
        {"return string.format('%s %s', {}, after.bag)", "table table"},
        {"return string.format('%p', {})", "!line 1: format does not support %p"},
        {"return ('a\\0%p'):format('x')", "!line 1: format does not support %p"},
        {"return tostring(0/0) .. tostring(-(0/0)) .. ('%s%f'):format(0/0, 0/0) .. table.concat({0/0})",
         "nannannannannan"},
        {"return ('ab'):rep(3, '-') .. ('x'):rep(0) .. (''):rep(1 << 60)", "ab-ab-ab"},
        {"return ('Ada'):upper() .. ('Ada'):lower() .. ('Ada'):sub(2) .. ('Ada'):byte() .. #'Ada'", "ADAadada653"},
        {"return tostring(utf8.len(after.name)) .. #after.name", "34"},
        {"return ('a b c'):gsub(' ', '')", "abc"},
        {"local t = {} for w in ('one two'):gmatch('%a+') do t[#t + 1] = w end return t", "one|two"},
        {"return tostring(tonumber('12') + 1) .. tostring(tonumber('x')) .. tonumber('ff', 16)", "13nil255"},
        {"return tostring('a' < 'b') .. tostring('B' < 'a')", "truetrue"},
    };
    EXPECT_ALL(state, examples);
}

static void test_is_pure(void **state) {
    static const char *const absent[] = {
        "os",          "io",           "debug",        "package",    "coroutine", "require",         "load",
        "loadstring",  "loadfile",     "dofile",       "print",      "warn",      "collectgarbage",  "pcall",
        "xpcall",      "setmetatable", "getmetatable", "rawset",     "rawget",    "select",          "string.dump",
        "string.pack", "math.random",  "table.unpack", "table.sort", "math.exp",  "math.randomseed", "_VERSION",
    };
    for (size_t i = 0; i < sizeof absent / sizeof *absent; i++) {
        char text[128];
        (void)snprintf(text, sizeof text, "function check() return tostring(%s) end", absent[i]);
        assert_string_equal(judge(*state, text).text, "nil");
    }
}

static void test_forgets(void **state) {
    static const char *const texts[] = {
        "function check() count = (count or 0) + 1 return tostring(count) end",
        "local count = 0 function check() count = count + 1 return tostring(count) end",
        "local seen = {} function check() seen[#seen + 1] = 1 return tostring(#seen) end",
        "function check() string.count = (string.count or 0) + 1 return tostring(('').count) end",
        "function check() local old = math.floor(1.5) math.floor = function() return 2 end return tostring(old) end",
        "function check() local f = check check = nil return tostring(f ~= nil and 1) end",
        "function check(before) local t = before.items[2] return tostring(t == 'axe' and 1) end",
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct gs_script *script = compile(*state, texts[i]);
        struct gs_script *other = compile(*state, "function check() count = 7 seen = 7 string.count = 7 end");
        struct script_state before;
        script_state_open(&before, BEFORE);
        for (int again = 0; again < 3; again++) {
            assert_string_equal(run(script, &before, NULL).text, "1");
            assert_string_equal(run(other, &before, NULL).text, "");
        }
        script_state_close(&before);
        gs_script_free(other);
        gs_script_free(script);
    }
}

/* Each Lua state has a seed of its own, from its address, that decides where the keys of a table go. */
static void test_is_the_same_everywhere(void **state) {
    enum { ROOMS = 12 };
    static const char text[] =
        "function check(before, after) local t, o = {}, {} "
        "for i = 1, 40 do t['k' .. i * 7 % 41] = i end for i = 1, 20 do t['k' .. i] = nil t['n' .. i] = i end "
        "for k, v in pairs(t) do o[#o + 1] = k .. v end return table.concat(o, ' ') end";
    struct gs_scripts *rooms[ROOMS];
    struct answer first = judge(*state, text);
    assert_non_null(strstr(first.text, "k21"));
    for (int i = 0; i < ROOMS; i++) {
        assert_int_equal(gs_scripts_open(NULL, &rooms[i]), 0);
        assert_string_equal(judge(rooms[i], text).text, first.text);
    }
    for (int i = 0; i < ROOMS; i++) {
        gs_scripts_close(rooms[i]);
    }
}

static void test_ends_what_takes_too_much(void **state) {
    static const char steps[] = "!line 1: the limit of 100000 steps was exceeded";
    static const char memory[] = "!line 1: the memory limit of 2 MiB was exceeded";
    static const struct example examples[] = {
        {"while true do end", steps},
        {"local function f() return f() end f()", steps},
        {"for i = 1, 1 << 60 do end", steps},
        {"while true do local g = after.gold end", steps},
        {"while true do for k in pairs(after) do end end", steps},
        {"while true do local e = after.bag == after.bag end", steps},
        {"local t = {} for i = 1, 5000 do t[i] = i end while true do next(t) end", steps},
        {"local t = {} for i = 1, 5000 do t[i] = '' end while true do table.concat(t) end", steps},
        {"local t = {} for i = 1, 5000 do t[i] = i end while true do table.insert(t, 1, 1) end", steps},
        {"return (('a'):rep(9000)):find(('a*'):rep(30) .. 'b')", steps},
        {"return (('a'):rep(9000)):gsub('a*b', '')", steps},
        {"return ('x'):rep(1 << 60)", steps},
        {"local a, b = ('x'):rep(40000), ('x'):rep(40000) while a == b do end", steps},
        {"return ('x'):rep(99000, ('y'):rep(900))", memory},
        {"local s = 'x' while true do s = s .. s end", memory},
        {"local s = ('x'):rep(50000) return (s:gsub('x', s))", steps},
        {"local t = {} for i = 1, 1000 do t[i] = ('x'):rep(90) .. i end t = table.concat(t) return t .. t .. t .. t .. "
         "t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t .. t",
         steps},
        {"local function f() return 1 + f() end f()", memory},
        {"return string.format(('%99d'):rep(200), 1)", "!line 1: bad argument #3 to 'format' (no value)"},
    };
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        expect_all(state, &examples[i], 1);
        assert_string_equal(judge(*state, "function check(before) return before.name end").text, "Ada");
    }
}

static void test_reads_only_what_is_looked_at(void **state) {
    struct script_state before;
    struct script_state after;
    struct gs_script *script =
        compile(*state, "function check(before, after) if before and after.gold < before.gold then return 'x' end end");
    script_state_open(&before, BEFORE);
    script_state_open(&after, AFTER);
    assert_string_equal(run(script, &before, &after).text, "");
    assert_int_equal(before.finds + after.finds, 2);
    assert_int_equal(before.names + after.names, 0);
    assert_string_equal(run(script, NULL, &after).text, "");
    assert_int_equal(before.finds + after.finds, 2);
    gs_script_free(script);
    script = compile(*state, "function check(before, after) for i = 1, 9 do local x = after.items[i] end end");
    before.finds = after.finds = 0;
    assert_string_equal(run(script, &before, &after).text, "");
    assert_int_equal(after.finds, 1);
    after.fails_with = GS_ECORRUPT;
    assert_string_equal(run(script, &before, &after).text,
                        "!stored data does not match its checksum, hash chain or signature");
    gs_script_free(script);
    script = compile(*state, "function check(before, after) return tostring(before) .. tostring(after == nil) end");
    assert_string_equal(run(script, NULL, NULL).text, "niltrue");
    gs_script_free(script);
    script_state_close(&before);
    script_state_close(&after);
}

static void test_refuses_what_is_no_check(void **state) {
    static const struct example examples[] = {
        {"", "the script does not define function check(before, after, event)"},
        {"check = 7", "the script does not define function check(before, after, event)"},
        {"check = tostring", "the script does not define function check(before, after, event)"},
        {"local function check() end", "the script does not define function check(before, after, event)"},
        {"function check()\n  return 1 +\nend", "line 3: unexpected symbol near 'end'"},
        {"function check(", "line 1: <name> or '...' expected near <eof>"},
        {"\n\nlimits.gold = 7 function check() end", "line 3: attempt to index a nil value (global 'limits')"},
        {"while true do end", "line 1: the limit of 100000 steps was exceeded"},
        {"\033Lua", "attempt to load a binary chunk (mode is 't')"},
        {"-- ^ ...\nlocal s = '^' .. \"\\\"...\" .. [=[ ]] ^ ]=] --[[\n ^ ]] \nfunction check(a) return a ^ 3 end",
         "line 4: only \"^ 2\" is allowed, because other powers are not exact on every machine: multiply, or use "
         "math.sqrt"},
        {"function check() return 2 ^ 2.5 end", "line 1: only \"^ 2\" is allowed, because other powers are not exact "
                                                "on every machine: multiply, or use math.sqrt"},
        {"function check(...) end", "line 1: variable arguments (\"...\") are not supported"},
    };
    for (size_t i = 0; i < sizeof examples / sizeof *examples; i++) {
        struct gs_script *script = NULL;
        struct gs_problem problem = {0};
        assert_int_equal(gs_script_compile(*state, text_of(examples[i].text), &script, &problem), GS_EINVAL);
        assert_string_equal(problem.detail, examples[i].expected);
        assert_string_equal(problem.field, "/check");
        assert_null(script);
    }
    static char large[GS_SCRIPT_TEXT_MAX + 2] = "function check() end --";
    memset(large + strlen(large), ' ', sizeof large - 1 - strlen(large));
    struct gs_script *script = NULL;
    assert_int_equal(gs_script_compile(*state, text_of(large), &script, NULL), GS_ETOOBIG);
    large[GS_SCRIPT_TEXT_MAX] = '\0';
    assert_int_equal(gs_script_compile(*state, text_of(large), &script, NULL), 0);
    gs_script_free(script);
}

static void test_runs_out_of_memory(void **state) {
    (void)state;
    struct failing_memory failing = {0};
    struct gs_memory memory = failing_memory(&failing);
    int error = GS_ENOMEM;
    for (failing.fail_at = 1; error != 0; failing.fail_at++) {
        struct gs_scripts *scripts = NULL;
        struct gs_script *script = NULL;
        failing.count = 0;
        error = gs_scripts_open(&memory, &scripts);
        if (error == 0) {
            error = gs_script_compile(scripts, text_of("function check() end"), &script, NULL);
            assert_true(memory.used - GS_ROOM_BLOCK_BYTES < (error == 0 ? 57344 : 24576)); /* an image is small */
            gs_script_free(script);
            gs_scripts_close(scripts);
        }
        assert_true(error == 0 || error == GS_ENOMEM);
        assert_int_equal(failing.live, 0);
        assert_int_equal(memory.used, 0);
    }
    assert_true(failing.fail_at > 5);
    gs_scripts_close(NULL);
    gs_script_free(NULL);
}

static int open_scripts(void **state) {
    return gs_scripts_open(NULL, (struct gs_scripts **)state);
}

static int close_scripts(void **state) {
    gs_scripts_close(*state);
    return 0;
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sees_the_state),
        cmocka_unit_test(test_numbers_are_exact),
        cmocka_unit_test(test_sees_the_event),
        cmocka_unit_test(test_goes_through_the_state_in_its_order),
        cmocka_unit_test(test_compares_lists_and_maps),
        cmocka_unit_test(test_own_tables_have_an_order),
        cmocka_unit_test(test_returns_nothing_a_text_or_texts),
        cmocka_unit_test(test_texts),
        cmocka_unit_test(test_is_pure),
        cmocka_unit_test(test_forgets),
        cmocka_unit_test(test_is_the_same_everywhere),
        cmocka_unit_test(test_ends_what_takes_too_much),
        cmocka_unit_test(test_reads_only_what_is_looked_at),
        cmocka_unit_test(test_refuses_what_is_no_check),
        cmocka_unit_test(test_runs_out_of_memory),
    };
    return cmocka_run_group_tests(tests, open_scripts, close_scripts);
}

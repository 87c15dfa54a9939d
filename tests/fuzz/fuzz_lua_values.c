/* The conversion between an action's Lua values and JSON. Each input is used twice:
 * - As JSON text, it must pass unchanged through the arguments, a state and table.copy.
 * - As a program for a stack machine, it builds any Lua value, with cycles, holes and functions. A model in Lua decides
 *   whether JSON can represent that value. If it can, the result must be canonical and its copy equal to the original.
 */
#include "tests/fuzz/fuzz.h"
#include "tests/support/script_host.h"

#include <globalstate/json.h>

#include <string.h>

enum { JSON_BYTES_MAX = 1024, PROGRAM_BYTES_MAX = 200 }; /* JSON of this size reaches no limit. */

static const char PASS[] = "function run(ctx, args)\n"
                           "  local value = ctx.now & 1 == 0 and args or ctx.read('t', 'i')\n"
                           "  return ctx.now & 2 == 0 and value or table.copy(table.copy(value))\n"
                           "end";

/* The host's log is empty if the model accepts the value. */
static const char BUILD[] =
    "local atoms = {0, 1, 2, 1.0, 0.5, math.mininteger, math.maxinteger, 1 / 0, true, false, '', 'a', '\\0', '\\xff',\n"
    "               json.null, type}\n"
    "local function valid(v, depth)\n"
    "  if type(v) == 'string' then return utf8.len(v) end\n"
    "  if type(v) ~= 'table' then return v ~= 1 / 0 and v ~= type end\n"
    "  if depth == 16 then return false end\n"
    "  for key, member in pairs(v) do\n"
    "    local is_name = type(key) == 'string' and utf8.len(key) and not key:find('\\0', 1, true)\n"
    "    if not is_name and not (type(key) == 'number' and math.type(key) == 'integer') then return false end\n"
    "    if not valid(member, depth + 1) then return false end\n"
    "  end\n"
    "  return true\n"
    "end\n"
    "local function compare(a, b)\n"
    "  if type(a) ~= 'table' then return assert(a == b and math.type(a) == math.type(b)) end\n"
    "  for key in pairs(a) do compare(a[key], b[key]) end\n"
    "  for key in pairs(b) do assert(a[key] ~= nil) end\n"
    "end\n"
    "function run(ctx)\n"
    "  local program, stack = ctx.actor or '', {{}}\n"
    "  for i = 1, #program do\n"
    "    local op, n, below = program:byte(i) >> 4 & 7, program:byte(i) % 16 + 1, stack[#stack - 1]\n"
    "    if op < 4 then\n"
    "      stack[#stack + 1] = ({atoms[n], {}, stack[n] or i, program:sub(i, i + n)})[op + 1]\n"
    "    elseif type(below) == 'table' then\n"
    "      below[({#below + 1, atoms[n % 14 + 1], 'k' .. i, program:sub(i, i + n)})[op - 3]] = table.remove(stack)\n"
    "    end\n"
    "  end\n"
    "  if valid(stack[1], 0) then compare(stack[1], table.copy(stack[1])) else ctx.delete('t', 'i') end\n"
    "  return stack[1]\n"
    "end";

static struct gs_script *compile(const char *source) {
    static struct gs_scripts *scripts;
    struct gs_script *script = NULL;
    FUZZ_REQUIRE(scripts != NULL || gs_scripts_open(NULL, &scripts) == 0);
    FUZZ_REQUIRE(gs_script_compile_action(scripts, gs_slice_make(source, strlen(source)), (struct gs_slice){0}, true,
                                          &script, NULL, NULL) == 0);
    return script;
}

static void pass_through(const struct gs_script *script, const uint8_t *data, size_t size) {
    char json[JSON_BYTES_MAX + 8];
    struct gs_buffer value = {0};
    (void)snprintf(json, sizeof json, "{\"v\":%.*s}", (int)size, size > 0 ? (const char *)data : "");
    if (gs_json_parse(json, strlen(json), GS_VALUE_DEPTH_MAX, &value, NULL) == 0) {
        struct script_host host;
        struct gs_script_outcome outcome;
        script_host_open(&host, json);
        host.call.args = gs_slice_make(value.bytes, value.length);
        /* The names in a state are limited, so a longer text is not read as one. */
        for (host.call.now_ms = 0; host.call.now_ms<4; host.call.now_ms += size> GS_NAME_BYTES_MAX ? 2 : 1) {
            FUZZ_REQUIRE(gs_script_run_action(script, &host.call, &outcome, NULL) == 0);
            fuzz_require_equal(&value, outcome.result.bytes, outcome.result.length);
        }
        script_host_close(&host);
    }
    gs_buffer_close(&value);
}

static void build(const struct gs_script *script, const uint8_t *data, size_t size) {
    struct script_host host;
    struct gs_script_outcome outcome;
    struct gs_problem problem = {0};
    script_host_open(&host, "{}");
    host.call.actor = gs_slice_make(data, size);
    const int error = gs_script_run_action(script, &host.call, &outcome, &problem);
    if (error == 0) {
        struct gs_reader reader;
        gs_reader_init(&reader, outcome.result.bytes, outcome.result.length);
        (void)gs_read_value(&reader);
        FUZZ_REQUIRE(gs_reader_finish(&reader) == 0 && host.log.length == 0);
    } else {
        FUZZ_REQUIRE(error == GS_ECHECK && gs_utf8_valid(problem.detail, strlen(problem.detail)));
        FUZZ_REQUIRE(host.log.length > 0 || strstr(problem.detail, "limit") != NULL);
    }
    script_host_close(&host);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct gs_script *passing;
    static struct gs_script *building;
    if (passing == NULL) {
        passing = compile(PASS);
        building = compile(BUILD);
    }
    pass_through(passing, data, size < JSON_BYTES_MAX ? size : JSON_BYTES_MAX);
    build(building, data, size < PROGRAM_BYTES_MAX ? size : PROGRAM_BYTES_MAX);
    return 0;
}

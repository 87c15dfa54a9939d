/* The checks on some pages return what the pages say. Each block in Lua is followed by one in JSON: a write a line,
 * and what the check makes of it. The pages' paths are the arguments. */
#include "tests/support/script_state.h"

#include <globalstate/json.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { LINE_MAX_BYTES = 4096, EXAMPLES = 6 };

static char **paths;

/* NULL for null. */
static const struct gs_script_source *open_state(struct script_state *state, struct gs_slice value) {
    struct gs_buffer json = {0};
    gs_json_write(value, &json);
    gs_buffer_byte(&json, '\0');
    script_state_open(state, (const char *)json.bytes);
    gs_buffer_close(&json);
    return gs_value_kind(value) == GS_KIND_NIL ? NULL : &state->source;
}

static int read_ops(void *event, struct gs_slice *ret_ops) {
    *ret_ops = gs_map_get(*(const struct gs_slice *)event, "ops");
    return 0;
}

static void play(const struct gs_script *script, const char *line) {
    struct gs_buffer write = {0};
    struct gs_buffer said = {0};
    struct script_state before;
    struct script_state after;
    struct gs_script_result verdict;
    struct gs_problem problem = {0};
    if (gs_json_parse(line, strlen(line), GS_VALUE_DEPTH_MAX, &write, &problem) != 0) {
        fail_msg("%s: %s", line, problem.detail);
    }
    struct gs_slice value = gs_slice_make(write.bytes, write.length);
    struct gs_slice expected = gs_map_get(value, "says");
    struct gs_slice event = gs_map_get(value, "event");
    const struct gs_script_source *sources[2] = {open_state(&before, gs_map_get(value, "before")),
                                                 open_state(&after, gs_map_get(value, "after"))};
    struct gs_script_event members = {.actor = gs_map_get(event, "actor"),
                                      .event_type = gs_map_get(event, "eventType"),
                                      .time = gs_map_get(event, "time"),
                                      .ops = read_ops,
                                      .context = &event};
    if (gs_script_run(script, sources[0], sources[1], &members, &verdict, &problem) != 0) {
        fail_msg("%s: %s", line, problem.detail);
    }
    gs_write_array(&said, verdict.count);
    for (uint32_t i = 0; i < verdict.count; i++) {
        gs_write_str(&said, verdict.violations[i].bytes, verdict.violations[i].length);
    }
    if (gs_slice_compare(gs_slice_make(said.bytes, said.length), expected) != 0) {
        fail_msg("%s: the check says something else", line);
    }
    script_state_close(&before);
    script_state_close(&after);
    gs_buffer_close(&said);
    gs_buffer_close(&write);
}

/* Returns the number of examples. */
static uint32_t play_page(const char *path) {
    enum { PROSE, LUA, AFTER_LUA, JSON } block = PROSE;
    char line[LINE_MAX_BYTES];
    struct gs_buffer text = {0};
    struct gs_scripts *scripts = NULL;
    struct gs_script *script = NULL;
    struct gs_problem problem = {0};
    uint32_t examples = 0;
    uint32_t writes = 0;
    FILE *page = fopen(path, "r");
    assert_non_null(page);
    assert_int_equal(gs_scripts_open(NULL, &scripts), 0);
    while (fgets(line, sizeof line, page) != NULL) {
        if (strncmp(line, "```", 3) == 0) {
            if (block == LUA) {
                gs_script_free(script);
                if (gs_script_compile(scripts, gs_slice_make(text.bytes, text.length), &script, &problem) != 0) {
                    fail_msg("example %u: %s", examples + 1, problem.detail);
                }
                gs_buffer_close(&text);
                examples++;
                block = AFTER_LUA;
            } else if (block == AFTER_LUA) {
                assert_string_equal(line, "```json\n");
                block = JSON;
            } else {
                block = strcmp(line, "```lua\n") == 0 ? LUA : PROSE;
            }
        } else if (block == LUA) {
            gs_buffer_text(&text, line);
        } else if (block == JSON) {
            play(script, line);
            writes++;
        }
    }
    assert_true(examples > 0);
    assert_true(writes >= 2 * examples);
    gs_script_free(script);
    gs_scripts_close(scripts);
    (void)fclose(page);
    return examples;
}

static void test_examples(void **state) {
    (void)state;
    uint32_t examples = 0;
    for (char **path = paths; *path != NULL; path++) {
        examples += play_page(*path);
    }
    assert_int_equal(examples, EXAMPLES);
}

int main(int argc, char **argv) {
    if (argc < 2) {
        (void)fprintf(stderr, "usage: %s PAGE...\n", argv[0]);
        return 2;
    }
    paths = argv + 1;
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_examples)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

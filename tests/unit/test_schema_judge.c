/* What a schema refuses of a change, what it lets pass, and what its document may say. */
#include "tests/unit/replica_fixture.h"

#include <globalstate/schema.h>

#include <stdio.h>

static const char player[] =
    "{'fields':{'/name':{'type':'register','value':'string','maxLength':3,'required':true},"
    "'/gold':{'type':'bounded_counter','min':0},'/xp':{'type':'counter','maxGain':{'by':50,'perSeconds':60}},"
    "'/level':{'type':'max','value':'integer','max':80},'/faction':{'type':'register','immutable':true},"
    "'/items':{'type':'set','maxSize':2},'/bag/*':{'type':'bounded_counter','min':0},"
    "'/quest/*':{'type':'register','transitions':{'':['open'],'open':['done','failed']}},"
    "'/free':{'type':'map'},'/mood':{'type':'register','min':-1,'max':1.5}},'closed':true}";

/* What the changes broke: "min /gold, closed /x". */
static void join_text(const struct gs_violations *violations, char *ret_text, size_t size) {
    struct gs_buffer text = {0};
    for (uint32_t i = 0; i < violations->count; i++) {
        gs_buffer_printf(&text, "%s%s ", i > 0 ? ", " : "", violations->items[i].rule);
        gs_path_write(&violations->items[i].path, &text);
        assert_true(strlen(violations->items[i].detail) > 0);
    }
    snprintf(ret_text, size, "%.*s", (int)text.length, text.length > 0 ? (const char *)text.bytes : "");
    gs_buffer_close(&text);
}

static int64_t gained_40(void *context, const struct gs_schema_field *field, const struct gs_path *path) {
    (void)context;
    assert_int_equal(field->gain_seconds, 60);
    assert_true(gs_slice_is(path->names[0], "xp"));
    return 40;
}

struct game {
    struct gs_arena arena;
    struct gs_schema schema;
    struct replica ada;
};

static int open_game(void **state) {
    struct game *game = calloc(1, sizeof(*game));
    struct gs_problem problem = {0};
    assert_int_equal(gs_schema_read(value_of(&game->arena, player), &game->arena, &game->schema, &problem), 0);
    game->ada = replica_new(1);
    *state = game;
    return 0;
}

static int close_game(void **state) {
    struct game *game = *state;
    gs_aggregate_free(game->ada.state);
    gs_arena_close(&game->arena);
    free(game);
    return 0;
}

static void assert_breaks(struct game *game, const char *json, const char *expected) {
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    struct gs_delta delta = {0};
    struct gs_problem problem = {0};
    struct gs_violations violations = {.arena = &game->arena};
    char found[400];
    assert_int_equal(gs_ops_parse(value_of(&game->arena, json), "/ops", &game->arena, &ops, &count, &problem), 0);
    struct gs_stamp stamp = {
        .draws = true, .origin = game->ada.origin, .seq = game->ada.seq + 1, .clock = 1, .schema = &game->schema};
    int error = gs_aggregate_prepare(game->ada.state, ops, count, &stamp, "/ops", &game->arena, &delta, &problem);
    if (error != 0) {
        fail_msg("%s: %s %s", json, problem.field, problem.detail);
    }
    assert_int_equal(gs_schema_judge(&game->schema, game->ada.state, &delta, gained_40, NULL, &violations), 0);
    join_text(&violations, found, sizeof(found));
    if (strcmp(found, expected) != 0) {
        fail_msg("%s: \"%s\" instead of \"%s\"", json, found, expected);
    }
    if (violations.count == 0) {
        assert_int_equal(gs_aggregate_apply(game->ada.state, &delta), 0);
        game->ada.seq++;
    }
}

static void changes_are_judged_by_what_they_leave(void **state) {
    struct game *game = *state;
    assert_breaks(game, "[{'op':'increment','path':'/gold','by':5}]", "required /name");
    assert_breaks(game, "[{'op':'set','path':'','value':{'name':'Bär','gold':100,'items':[],'faction':'red'}}]", "");
    assert_json(game->ada.state, "{'faction':'red','gold':100,'items':[],'name':'Bär'}");
    assert_breaks(game, "[{'op':'increment','path':'/gold','by':-100}]", "");
    assert_breaks(game, "[{'op':'set','path':'/name','value':'Adam'}]", "maxLength /name");
    assert_breaks(game, "[{'op':'set','path':'/name','value':7}]", "value /name");
    assert_breaks(game, "[{'op':'unset','path':'/name'}]", "required /name");
    assert_breaks(game, "[{'op':'unset','path':'/name'},{'op':'set','path':'/name','value':'Eva'}]", "");
    assert_breaks(game, "[{'op':'set','path':'/faction','value':'red'}]", "");
    assert_breaks(game, "[{'op':'set','path':'/faction','value':'blue'}]", "immutable /faction");
    assert_breaks(game, "[{'op':'unset','path':'/faction'}]", "immutable /faction");
    assert_breaks(game, "[{'op':'max','path':'/level','by':80}]", "");
    assert_breaks(game, "[{'op':'max','path':'/level','by':80.5}]", "value /level, max /level");
    assert_breaks(game, "[{'op':'add','path':'/items','value':1},{'op':'add','path':'/items','value':2}]", "");
    assert_breaks(game, "[{'op':'add','path':'/items','value':3}]", "maxSize /items");
    assert_breaks(game, "[{'op':'remove','path':'/items','value':1},{'op':'add','path':'/items','value':3}]", "");
    assert_breaks(game, "[{'op':'set','path':'/mood','value':1.6}]", "max /mood");
    assert_breaks(game, "[{'op':'set','path':'/mood','value':-2},{'op':'set','path':'/mood','value':'x'}]",
                  "min /mood");
    assert_breaks(game, "[{'op':'increment','path':'/xp','by':10}]", "");
    assert_breaks(game, "[{'op':'increment','path':'/xp','by':11}]", "maxGain /xp");
    assert_breaks(game, "[{'op':'increment','path':'/xp','by':-9}]", "");
}

static void maps_are_judged_name_by_name(void **state) {
    struct game *game = *state;
    assert_breaks(game, "[{'op':'set','path':'','value':{'name':'Ada','bag':{'rope':2},'free':{'a':{'b':1}}}}]", "");
    assert_breaks(game, "[{'op':'increment','path':'/bag/rope','by':-2},{'op':'set','path':'/free/a/c','value':[1]}]",
                  "");
    assert_breaks(game, "[{'op':'set','path':'/other','value':1},{'op':'set','path':'/bag','value':{'a':1}}]",
                  "closed /other");
    assert_breaks(game, "[{'op':'set','path':'/quest/dragon','value':'done'}]", "transitions /quest/dragon");
    assert_breaks(game, "[{'op':'set','path':'/quest/dragon','value':'open'}]", "");
    assert_breaks(game, "[{'op':'unset','path':'/quest'}]", "transitions /quest/dragon");
    assert_breaks(game,
                  "[{'op':'set','path':'/quest/dragon','value':'done'},{'op':'set','path':'/quest/cat','value':1}]",
                  "transitions /quest/cat");
    assert_breaks(game, "[{'op':'set','path':'/quest/dragon','value':'done'}]", "");
    assert_breaks(game, "[{'op':'unset','path':''}]", "");
}

/* What was there before the schema, or came from a region that did not have it yet. */
static void what_was_wrong_before_may_get_better(void **state) {
    struct game *game = *state;
    struct gs_violations violations = {.arena = &game->arena};
    char found[400];
    replica_write(
        &game->ada, 1,
        "[{'op':'set','path':'/name','value':'Magdalena'},{'op':'set','path':'/gold','value':5},"
        "{'op':'max','path':'/level','by':99},{'op':'set','path':'/old','value':1},{'op':'set','path':'/"
        "mood','value':9},"
        "{'op':'insert','path':'/items','index':0,'values':[1,2,3]},{'op':'set','path':'/quest/x','value':3}]",
        &game->arena);
    assert_int_equal(gs_schema_judge_state(&game->schema, game->ada.state, &violations), 0);
    join_text(&violations, found, sizeof(found));
    assert_string_equal(found, "closed /old, type /gold, type /items, max /level, max /mood, maxLength /name");
    assert_breaks(game, "[{'op':'set','path':'/name','value':'Magda'},{'op':'set','path':'/gold','value':4}]", "");
    assert_breaks(game, "[{'op':'set','path':'/mood','value':5},{'op':'unset','path':'/old'}]", "");
    assert_breaks(game, "[{'op':'set','path':'/mood','value':6}]", "max /mood");
    assert_breaks(game, "[{'op':'max','path':'/level','by':100}]", "max /level");
    assert_breaks(game, "[{'op':'unset','path':'/gold'},{'op':'increment','path':'/gold','by':3}]", "");
    assert_breaks(game, "[{'op':'unset','path':'/items'}]", "");
}

static void documents_that_contradict_themselves_are_refused(void **state) {
    struct game *game = *state;
    static const struct {
        const char *document, *field;
    } wrong[] = {
        {"[]", ""},
        {"{'closed':1}", "/closed"},
        {"{'fields':[]}", "/fields"},
        {"{'fields':{'gold':{'type':'counter'}}}", "/fields/gold"},
        {"{'fields':{'':{'type':'map'}}}", "/fields/"},
        {"{'fields':{'/a':3}}", "/fields/~1a"},
        {"{'fields':{'/a':{}}}", "/fields/~1a/type"},
        {"{'fields':{'/a':{'type':'gold'}}}", "/fields/~1a/type"},
        {"{'fields':{'/a':{'type':'counter','colour':1}}}", "/fields/~1a/colour"},
        {"{'fields':{'/a':{'type':'counter','maxLength':1}}}", "/fields/~1a/maxLength"},
        {"{'fields':{'/a':{'type':'register','value':'integer','maxLength':1}}}", "/fields/~1a/maxLength"},
        {"{'fields':{'/a':{'type':'register','maxLength':0}}}", "/fields/~1a/maxLength"},
        {"{'fields':{'/a':{'type':'counter','min':2,'max':1}}}", "/fields/~1a/max"},
        {"{'fields':{'/a':{'type':'bounded_counter','min':0.5}}}", "/fields/~1a/min"},
        {"{'fields':{'/a':{'type':'set','min':1}}}", "/fields/~1a/min"},
        {"{'fields':{'/a':{'type':'counter','initial':1}}}", "/fields/~1a/initial"},
        {"{'fields':{'/a':{'type':'bounded_counter','initial':1.5}}}", "/fields/~1a/initial"},
        {"{'fields':{'/a':{'type':'bounded_counter','initial':1,'min':2}}}", "/fields/~1a/initial"},
        {"{'fields':{'/a':{'type':'bounded_counter','initial':9,'max':8}}}", "/fields/~1a/initial"},
        {"{'fields':{'/a':{'type':'register','value':'string','min':1}}}", "/fields/~1a/min"},
        {"{'fields':{'/a':{'type':'set','maxGain':{'by':1,'perSeconds':1}}}}", "/fields/~1a/maxGain"},
        {"{'fields':{'/a':{'type':'counter','maxGain':{'by':1}}}}", "/fields/~1a/maxGain"},
        {"{'fields':{'/a':{'type':'register','immutable':true,'transitions':{}}}}", "/fields/~1a/immutable"},
        {"{'fields':{'/a':{'type':'register','transitions':{'a':'b'}}}}", "/fields/~1a/transitions"},
        {"{'fields':{'/a':{'type':'register','was':'/a'}}}", "/fields/~1a/was"},
        {"{'fields':{'/a':{'type':'register','was':'/b/c'}}}", "/fields/~1a/was"},
        {"{'fields':{'/a':{'type':'register','was':'/b'},'/b':{'type':'register'}}}", "/fields"},
        {"{'fields':{'/a':{'type':'counter'},'/a/b':{'type':'counter'}}}", "/fields"},
    };
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct gs_problem problem = {0};
        struct gs_schema schema;
        int error = gs_schema_read(value_of(&game->arena, wrong[i].document), &game->arena, &schema, &problem);
        if (error == 0 || strcmp(problem.field, wrong[i].field) != 0 || strlen(problem.detail) == 0) {
            fail_msg("%s: %d %s %s", wrong[i].document, error, problem.field, problem.detail);
        }
    }
}

/* However many make it at once: that is what `once` is for. */
static void bounded_counters_begin_once(void **state) {
    struct game *game = *state;
    struct gs_problem problem = {0};
    struct gs_schema schema;
    struct gs_slice document = value_of(&game->arena, "{'fields':{'/a':{'type':'bounded_counter','initial':9,'min':2},"
                                                      "'/b':{'type':'bounded_counter','min':3}}}");
    assert_int_equal(gs_schema_read(document, &game->arena, &schema, &problem), 0);
    assert_int_equal(schema.fields[0].initial, 9);
    assert_int_equal(schema.fields[1].initial, 3);
    assert_true(schema.fields[0].once && schema.fields[1].once);
}

/* "coins" was "gold": one field, whatever it is called. */
static void a_field_may_have_two_names(void **state) {
    struct game *game = *state;
    struct gs_problem problem = {0};
    struct gs_violations violations = {.arena = &game->arena};
    struct gs_buffer json = {0};
    char found[400];
    struct gs_slice document = value_of(&game->arena, "{'fields':{'/coins':{'type':'counter','was':'/gold','max':9}}}");
    assert_int_equal(gs_schema_read(document, &game->arena, &game->schema, &problem), 0);
    replica_write(&game->ada, 1, "[{'op':'increment','path':'/gold','by':5},{'op':'set','path':'/name','value':'Ada'}]",
                  &game->arena);
    assert_int_equal(gs_schema_write_json(&game->schema, game->ada.state, &json), 0);
    gs_buffer_byte(&json, 0);
    assert_string_equal((const char *)json.bytes, "{\"coins\":5,\"gold\":5,\"name\":\"Ada\"}");
    gs_buffer_close(&json);
    static const char *const written[][2] = {
        {"{'coins':7}", "{'gold':7}"},          {"{'gold':7}", "{'gold':7}"},
        {"{'coins':7,'gold':5}", "{'gold':7}"}, {"{'coins':5,'gold':7,'name':'x'}", "{'gold':7,'name':'x'}"},
        {"{'coins':7,'gold':7}", "{'gold':7}"}, {"{}", "{}"}};
    for (size_t i = 0; i < sizeof(written) / sizeof(written[0]); i++) {
        struct gs_slice stored = value_of(&game->arena, written[i][0]);
        assert_int_equal(gs_schema_store_document(&game->schema, game->ada.state, &game->arena, &stored, &problem), 0);
        assert_int_equal(gs_slice_compare(stored, value_of(&game->arena, written[i][1])), 0);
    }
    document = value_of(&game->arena, "{'coins':6,'gold':7}");
    assert_int_equal(gs_schema_store_document(&game->schema, game->ada.state, &game->arena, &document, &problem),
                     GS_EINVAL);
    replica_write(&game->ada, 1, "[{'op':'increment','path':'/gold','by':5}]", &game->arena);
    assert_int_equal(gs_schema_judge_state(&game->schema, game->ada.state, &violations), 0);
    join_text(&violations, found, sizeof(found));
    assert_string_equal(found, "max /coins");
}

static void use_schema(struct game *game, const char *json) {
    struct gs_problem problem = {0};
    assert_int_equal(gs_schema_read(value_of(&game->arena, json), &game->arena, &game->schema, &problem), 0);
}

static void rules_on_values_apply_to_a_field_of_another_type(void **state) {
    struct game *game = *state;
    use_schema(game, "{'fields':{'/hp':{'type':'counter','max':100},'/items':{'type':'set','maxSize':2},"
                     "'/level':{'type':'register','max':9}}}");
    replica_write(&game->ada, 1,
                  "[{'op':'set','path':'','value':{'hp':5,'items':[1]}},{'op':'increment','path':'/level','by':9}]",
                  &game->arena);
    assert_breaks(game, "[{'op':'set','path':'/hp','value':100}]", "");
    assert_breaks(game, "[{'op':'set','path':'/hp','value':101}]", "max /hp");
    assert_breaks(game, "[{'op':'set','path':'/hp','value':'full'}]", "max /hp");
    assert_breaks(game, "[{'op':'set','path':'/items','value':[1,2,3]}]", "maxSize /items");
    assert_breaks(game, "[{'op':'increment','path':'/level','by':1}]", "max /level");
}

static void a_collection_cannot_take_the_place_of_a_map_with_rules(void **state) {
    struct game *game = *state;
    struct gs_violations violations = {.arena = &game->arena};
    char found[400];
    use_schema(game, "{'fields':{'/stats/*':{'type':'counter','max':9},'/*/x':{'type':'counter'}}}");
    assert_breaks(game,
                  "[{'op':'score','path':'/stats','member':'a','to':99},"
                  "{'op':'score','path':'/stats','member':'b','to':99}]",
                  "type /stats");
    assert_breaks(game, "[{'op':'set','path':'/stats','value':[99]}]", "type /stats");
    assert_breaks(game, "[{'op':'create','path':'/stats','type':'mvregister'}]", "type /stats");
    assert_breaks(game, "[{'op':'set','path':'/stats','value':5}]", "type /stats");
    assert_breaks(game, "[{'op':'add','path':'/other','value':1}]", "");
    assert_breaks(game, "[{'op':'set','path':'/stats','value':[99]}]", "type /stats");
    replica_write(&game->ada, 1, "[{'op':'unset','path':'/stats'},{'op':'add','path':'/stats','value':1}]",
                  &game->arena);
    assert_breaks(game, "[{'op':'add','path':'/stats','value':2}]", "");
    assert_int_equal(gs_schema_judge_state(&game->schema, game->ada.state, &violations), 0);
    join_text(&violations, found, sizeof(found));
    assert_string_equal(found, "type /stats");
}

static void the_kind_of_value_is_judged_by_what_a_field_holds(void **state) {
    struct game *game = *state;
    use_schema(game,
               "{'fields':{'/mood':{'type':'mvregister','value':'string'},'/best':{'type':'max','value':'integer'}}}");
    assert_breaks(game, "[{'op':'set','path':'/mood','value':'calm'},{'op':'create','path':'/best','type':'max'}]", "");
    assert_breaks(game, "[{'op':'set','path':'/mood','value':3}]", "value /mood");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(changes_are_judged_by_what_they_leave, open_game, close_game),
        cmocka_unit_test_setup_teardown(maps_are_judged_name_by_name, open_game, close_game),
        cmocka_unit_test_setup_teardown(what_was_wrong_before_may_get_better, open_game, close_game),
        cmocka_unit_test_setup_teardown(a_field_may_have_two_names, open_game, close_game),
        cmocka_unit_test_setup_teardown(documents_that_contradict_themselves_are_refused, open_game, close_game),
        cmocka_unit_test_setup_teardown(bounded_counters_begin_once, open_game, close_game),
        cmocka_unit_test_setup_teardown(rules_on_values_apply_to_a_field_of_another_type, open_game, close_game),
        cmocka_unit_test_setup_teardown(a_collection_cannot_take_the_place_of_a_map_with_rules, open_game, close_game),
        cmocka_unit_test_setup_teardown(the_kind_of_value_is_judged_by_what_a_field_holds, open_game, close_game),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

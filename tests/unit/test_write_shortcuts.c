/* Preparation and validation skip their copies of the state for simple writes. An unset of an absent top-level field
 * has no effect, but disables these shortcuts, so every write is compared with the same write followed by one. */
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

enum { HISTORIES = 400, ROUNDS = 12 };

static const char *const schemas[] = {
    "{'fields':{}}",
    "{'fields':{'/a':{'type':'map','maxSize':2},'/a/*':{'type':'map','maxSize':2},'/a/*/a':{'type':'counter','max':2},"
    "'/a/*/b':{'type':'register','value':'integer'},'/b/a':{'type':'set','maxSize':1},'/b/b':{'type':'list'},'/b/"
    "c':{'type':'counter'},"
    "'/c':{'type':'bounded_counter','min':0,'initial':3}}}",
    "{'fields':{'/a/a':{'type':'bounded_counter','min':0,'initial':2},'/a/b':{'type':'max','max':1},"
    "'/b':{'type':'map','required':true},'/b/a':{'type':'register','immutable':true},'/b/*/"
    "a':{'type':'list','maxSize':1},"
    "'/b/*/b':{'type':'log','maxSize':1},'/c':{'type':'counter','min':0,'maxGain':{'by':2,'perSeconds':9}}}}",
    "{'fields':{'/*':{'type':'map','maxSize':1},'/*/a':{'type':'counter','min':1},'/*/b':{'type':'register','max':1},"
    "'/*/c':{'type':'map','maxBytes':12},'/*/c/*':{'type':'register','maxLength':1}}}",
};

#define DRAW(random, list) (list)[random_below((random), sizeof(list) / sizeof *(list))]

static void draw_value(struct random *random, uint32_t depth, struct gs_buffer *out) {
    static const char *const leaves[] = {"0", "1", "3", "-1", "2.0", "'xy'", "null", "[]", "[1,2]"};
    if (depth == 0 || random_below(random, 4) == 0) {
        gs_buffer_text(out, DRAW(random, leaves));
        return;
    }
    const char *separator = "";
    gs_buffer_byte(out, '{');
    for (int name = 'a'; name <= 'c'; name++) {
        if (random_below(random, 2) == 0) {
            gs_buffer_printf(out, "%s'%c':", separator, name);
            draw_value(random, depth - 1, out);
            separator = ",";
        }
    }
    gs_buffer_byte(out, '}');
}

static void draw_op(struct random *random, struct gs_buffer *out) {
    static const char *const ops[] = {"'increment','by':2",
                                      "'increment','by':-1",
                                      "'increment','by':1,'once':'gift'",
                                      "'set','value':2",
                                      "'max','value':2",
                                      "'min','value':0",
                                      "'add','value':1",
                                      "'add','value':2",
                                      "'remove','value':1",
                                      "'append','value':1",
                                      "'insert','index':0,'value':1",
                                      "'unset'"};
    const bool sets_document = random_below(random, 4) == 0;
    const uint32_t depth = random_below(random, 3) + !sets_document;
    gs_buffer_text(out, "{'path':'");
    for (uint32_t i = 0; i < depth; i++) {
        gs_buffer_printf(out, "/%c", (int)('a' + random_below(random, 3)));
    }
    gs_buffer_printf(out, "','op':%s", sets_document ? "'set','value':" : DRAW(random, ops));
    if (sets_document) {
        draw_value(random, 3 - depth, out);
    }
    gs_buffer_byte(out, '}');
}

static int64_t report_gain(void *context, const struct gs_schema_field *rule, const struct gs_path *path) {
    (void)context;
    (void)rule;
    return path->depth;
}

/* Returns the violations as text in `arena`. */
static const char *validate(const struct gs_schema *schema, const struct gs_aggregate *state,
                            const struct gs_delta *delta, struct gs_arena *arena) {
    struct gs_violations violations = {.arena = arena};
    struct gs_buffer text = {0};
    assert_int_equal(gs_schema_judge(schema, state, delta, report_gain, NULL, &violations), 0);
    for (uint32_t i = 0; i < violations.count; i++) {
        gs_path_write(&violations.items[i].path, &text);
        gs_buffer_printf(&text, " %s %s\n", violations.items[i].rule, violations.items[i].detail);
    }
    gs_buffer_byte(&text, 0);
    const char *copy = gs_arena_copy(arena, text.bytes, text.length);
    gs_buffer_close(&text);
    return copy;
}

/* Returns true if the delta has violations. */
static bool compare_validation(const struct gs_schema *schema, const struct gs_aggregate *state,
                               const struct gs_delta *delta, struct gs_arena *arena) {
    const struct gs_slice absent = gs_slice_make("z", 1);
    if (delta->count == 0 || delta->changes[delta->count - 1].kind == GS_OP_UNSET) {
        return false; /* a further change would turn a deletion, which is not validated, into another write */
    }
    struct gs_change *changes = gs_arena_alloc(arena, (delta->count + 1) * sizeof *changes);
    struct gs_delta longer = *delta;
    memcpy(changes, delta->changes, delta->count * sizeof *changes);
    changes[longer.count++] = (struct gs_change){.kind = GS_OP_UNSET, .path = {.depth = 1, .names = &absent}};
    longer.changes = changes;
    const char *found = validate(schema, state, delta, arena);
    assert_string_equal(found, validate(schema, state, &longer, arena));
    return found[0] != '\0';
}

/* Returns false if the ops are rejected. */
static bool compare_preparation(struct replica *writer, struct random *random, struct gs_arena *arena,
                                struct gs_delta *ret_delta) {
    struct gs_buffer ops = {0};
    struct gs_buffer bytes[2] = {{0}};
    struct gs_problem problems[2] = {{0}};
    int errors[2];
    for (uint32_t i = 0, count = 1 + random_below(random, 3); i < count; i++) {
        gs_buffer_byte(&ops, i == 0 ? '[' : ',');
        draw_op(random, &ops);
    }
    const size_t length = ops.length;
    for (int i = 0; i < 2; i++) {
        ops.length = length;
        gs_buffer_printf(&ops, "%s]", i == 0 ? ",{'op':'unset','path':'/z'}" : "");
        errors[i] = replica_prepare(writer, writer->seq + 1, (const char *)ops.bytes, arena, ret_delta, &problems[i]);
        if (errors[i] == 0) {
            struct gs_origin_table table = {0};
            (void)gs_origin_table_intern(&table, &writer->origin);
            assert_int_equal(gs_delta_encode(ret_delta, &table, &bytes[i]), 0);
            gs_origin_table_close(&table);
        }
    }
    if (errors[0] != errors[1] || strcmp(problems[0].detail, problems[1].detail) != 0 ||
        gs_slice_compare(gs_slice_make(bytes[0].bytes, bytes[0].length),
                         gs_slice_make(bytes[1].bytes, bytes[1].length)) != 0) {
        fail_msg("the results differ for %s", (const char *)ops.bytes);
    }
    gs_buffer_close(&ops);
    gs_buffer_close(&bytes[0]);
    gs_buffer_close(&bytes[1]);
    return errors[0] == 0;
}

/* Two origins write concurrently, each with its own schema, so that names get several types and break the rules. */
static void test_random_writes(void **state) {
    (void)state;
    enum { SCHEMAS = sizeof schemas / sizeof *schemas };
    struct gs_arena lasting = {0};
    struct gs_schema read[SCHEMAS];
    struct random random = {1};
    uint32_t prepared = 0;
    uint32_t violating = 0;
    for (size_t i = 0; i < SCHEMAS; i++) {
        assert_int_equal(gs_schema_read(value_of(&lasting, schemas[i]), &lasting, &read[i], &(struct gs_problem){0}),
                         0);
    }
    for (int history = 0; history < HISTORIES; history++) {
        struct gs_arena arena = {0};
        struct replica writers[2] = {replica_new(1), {.origin = origin_of(2)}};
        struct gs_aggregate *shared = writers[1].state = writers[0].state;
        writers[0].schema = &DRAW(&random, read);
        writers[1].schema = &DRAW(&random, read);
        for (int round = 0; round < ROUNDS; round++) {
            struct gs_delta deltas[2];
            bool is_prepared[2];
            for (int i = 0; i < 2; i++) {
                is_prepared[i] = compare_preparation(&writers[i], &random, &arena, &deltas[i]);
            }
            for (int i = 0; i < 2; i++) {
                for (size_t j = 1; is_prepared[i] && j < SCHEMAS; j++) {
                    violating += compare_validation(&read[j], shared, &deltas[i], &arena);
                }
                assert_int_equal(is_prepared[i] ? gs_aggregate_apply(shared, &deltas[i]) : 0, 0);
                writers[i].seq += is_prepared[i];
                prepared += is_prepared[i];
            }
        }
        gs_aggregate_free(shared);
        gs_arena_close(&arena);
    }
    assert_in_range(violating, HISTORIES, 2 * prepared);
    gs_arena_close(&lasting);
}

static void test_a_later_op_sees_a_new_map(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica writer = replica_new(1);
    replica_write(&writer, 1, "[{'op':'set','path':'/a','value':{'b':{'c':1},'d':2}},{'op':'unset','path':'/a/b'}]",
                  &arena);
    assert_json(writer.state, "{'a':{'d':2}}");
    gs_aggregate_free(writer.state);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_writes),
                                       cmocka_unit_test(test_a_later_op_sees_a_new_map)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

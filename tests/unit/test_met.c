/* What an event has met: after each delta of another replica, the conflicts that gs_aggregate_visit_met finds beside
 * its values are those that a look at everything finds. */
#include "tests/unit/random.h"
#include "tests/unit/replica_fixture.h"

#include <globalstate/json_document.h>

#include <stdio.h>

enum { REPLICAS = 3, ROUNDS = 3000, DELTAS_MAX = 8 };

/* Conflicts with a value of one event, as JSON texts, each once. */
struct met {
    const struct gs_delta *delta;
    struct gs_arena arena;
    struct gs_slice texts[256];
    uint32_t count;
};

static int note(void *context, const struct gs_conflict *conflict) {
    struct met *met = context;
    struct gs_buffer out = {0};
    bool own = false;
    gs_json_array(&out, NULL);
    gs_path_write(&conflict->path, &out);
    gs_json_text(&out, NULL, conflict->rule);
    for (uint32_t i = 0; i < conflict->count; i++) {
        const struct gs_conflict_value *value = &conflict->values[i];
        own = own || (value->dot.at.seq == met->delta->seq && gs_origin_equal(&value->dot.origin, &met->delta->origin));
        gs_json_uint(&out, NULL, value->dot.at.seq);
        gs_json_uint(&out, NULL, value->dot.origin.bytes[0]);
        gs_json_value(&out, NULL, value->value);
    }
    gs_json_end_array(&out);
    struct gs_slice text = gs_slice_make(gs_arena_copy(&met->arena, out.bytes, out.length), out.length);
    for (uint32_t i = 0; i < met->count; i++) {
        own = own && gs_slice_compare(met->texts[i], text) != 0;
    }
    if (own) {
        assert_true(met->count < 256);
        met->texts[met->count++] = text;
    }
    gs_buffer_close(&out);
    return 0;
}

static int compare_texts(const void *a, const void *b) {
    return gs_slice_compare(*(const struct gs_slice *)a, *(const struct gs_slice *)b);
}

/* Returns how many there were. */
static uint32_t assert_all_found(const struct gs_aggregate *state, const struct gs_delta *delta) {
    struct met all = {.delta = delta}, met = {.delta = delta};
    assert_int_equal(gs_aggregate_visit_conflicts(state, note, &all), 0);
    assert_int_equal(gs_aggregate_visit_met(state, delta, note, &met), 0);
    assert_int_equal(met.count, all.count);
    qsort(all.texts, all.count, sizeof(all.texts[0]), compare_texts);
    qsort(met.texts, met.count, sizeof(met.texts[0]), compare_texts);
    for (uint32_t i = 0; i < all.count; i++) {
        assert_int_equal(gs_slice_compare(all.texts[i], met.texts[i]), 0);
    }
    gs_arena_close(&all.arena);
    gs_arena_close(&met.arena);
    return all.count;
}

/* Few names, so that writers meet: below maps and beside them, members of boards, elements of sets. */
static const char *const ops[] = {
    "{'op':'set','path':'/a','value':#}",
    "{'op':'set','path':'/a/x','value':#}",
    "{'op':'set','path':'/m/#','value':#}",
    "{'op':'increment','path':'/m/1','by':#}",
    "{'op':'set','path':'/m/d/1','value':#}",
    "{'op':'score','path':'/b','member':'p#','to':#}",
    "{'op':'score','path':'/m/b','member':'p#','to':#}",
    "{'op':'add','path':'/r','value':#}",
    "{'op':'remove','path':'/r','value':#}",
    "{'op':'enable','path':'/f#'}",
    "{'op':'disable','path':'/f#'}",
    "{'op':'unset','path':'/m'}",
    "{'op':'unset','path':'/a'}",
    "{'op':'unset','path':'/a'}",
    "{'op':'set','path':'/m','value':{'1':#,'d':{'1':2}}}",
};

/* Appends the op, with a digit for each #. */
static void append_op(const char *op, struct random *random, char *text) {
    for (text += strlen(text); *op != '\0'; op++) {
        *text++ = *op == '#' ? (char)('0' + random_below(random, 3)) : *op;
    }
    *text = '\0';
}

/* One to three ops; false if they do not fit what is there. */
static bool write_some(struct replica *replica, struct random *random, struct gs_arena *arena,
                       struct gs_delta *ret_delta) {
    char text[400] = "[";
    for (uint32_t i = 1 + random_below(random, 3); i > 0; i--) {
        append_op(ops[random_below(random, sizeof(ops) / sizeof(ops[0]))], random, text);
        append_op(i > 1 ? "," : "]", random, text);
    }
    struct gs_problem problem;
    if (replica_prepare(replica, 1 + random_below(random, 1000), text, arena, ret_delta, &problem) != 0 ||
        ret_delta->count == 0) {
        return false;
    }
    assert_int_equal(gs_aggregate_apply(replica->state, ret_delta), 0);
    replica->seq++;
    return true;
}

static void everything_that_was_met_is_found(void **state) {
    (void)state;
    struct random random = {.state = 5};
    struct gs_arena arena = {0};
    struct replica replicas[REPLICAS];
    unsigned long found = 0;
    for (int i = 0; i < REPLICAS; i++) {
        replicas[i] = replica_new(i + 1);
    }
    replica_write(&replicas[0], 1, "[{'op':'create','path':'/r','type':'set_rw'}]", &arena);
    for (int i = 1; i < REPLICAS; i++) {
        assert_int_equal(gs_aggregate_join(replicas[i].state, replicas[0].state), 0);
    }
    for (int round = 0; round < ROUNDS; round++) {
        struct gs_delta deltas[REPLICAS][DELTAS_MAX];
        uint32_t counts[REPLICAS] = {0};
        for (int i = 0; i < REPLICAS; i++) {
            for (uint32_t j = random_below(&random, 3); j > 0; j--) {
                counts[i] += write_some(&replicas[i], &random, &arena, &deltas[i][counts[i]]);
            }
        }
        for (int i = 0; i < REPLICAS; i++) {
            for (int from = 0; from < REPLICAS; from++) {
                for (uint32_t j = 0; from != i && j < counts[from]; j++) {
                    assert_int_equal(gs_aggregate_apply(replicas[i].state, &deltas[from][j]), 0);
                    found += assert_all_found(replicas[i].state, &deltas[from][j]);
                }
            }
        }
        assert_same(replicas[0].state, replicas[1].state);
        gs_arena_close(&arena);
    }
    assert_true(found > 1000);
    for (int i = 0; i < REPLICAS; i++) {
        gs_aggregate_free(replicas[i].state);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(everything_that_was_met_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* `expire`: what it leaves in an aggregate, that nobody sees it there, and that it merges. */
#include "tests/unit/replica_fixture.h"

#include <globalstate/expiry.h>
#include <globalstate/fields.h>

#include <stdio.h>

enum { NOW_MS = 1000000 };
#define NOW gs_hlc_from_ms(NOW_MS)

static uint64_t end_of(const struct replica *replica) {
    struct gs_expiry expiry = {0};
    return gs_aggregate_expiry(replica->state, &expiry) ? expiry.at_ms : 0;
}

static void assert_refused(struct replica *replica, const char *ops, int code, const char *field) {
    struct gs_arena arena = {0};
    struct gs_delta delta = {0};
    struct gs_problem problem = {0};
    assert_int_equal(replica_prepare(replica, NOW, ops, &arena, &delta, &problem), code);
    assert_string_equal(problem.field, field);
    gs_arena_close(&arena);
}

static void assert_history(const struct gs_delta *delta, const char *expected) {
    struct gs_buffer json = {0};
    gs_delta_write_json(delta, &json);
    gs_buffer_byte(&json, 0);
    assert_string_equal((const char *)json.bytes, expected);
    gs_buffer_close(&json);
}

static void the_moment_is_set_moved_and_taken_away(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct gs_expiry expiry = {0};
    assert_refused(&a, "[{'op':'expire','inSeconds':5}]", GS_EGUARD, "/ops/0");
    assert_refused(&a, "[{'op':'expire','at':null}]", GS_EGUARD, "/ops/0");
    assert_refused(&a, "[{'op':'expire','inSeconds':5},{'op':'set','path':'/x','value':1}]", GS_EGUARD, "/ops/0");
    replica_write(&a, NOW, "[{'op':'set','path':'/x','value':1},{'op':'expire','inSeconds':5}]", &arena);
    assert_true(gs_aggregate_expiry(a.state, &expiry));
    assert_int_equal(expiry.at_ms, NOW_MS + 5000);
    assert_false(expiry.is_left);
    assert_true(gs_origin_equal(&expiry.set.origin, &a.origin));
    struct gs_delta delta = replica_write(&a, NOW, "[{'op':'expire','at':'1970-01-02T00:00:00+00:00'}]", &arena);
    assert_history(&delta, "[{\"op\":\"expire\",\"at\":\"1970-01-02T00:00:00.000Z\"}]");
    assert_int_equal(end_of(&a), 86400000);
    replica_write(&a, NOW, "[{'op':'increment','path':'/n','by':1},{'op':'expire','inSeconds':6.0}]", &arena);
    assert_int_equal(end_of(&a), NOW_MS + 6000);
    assert_round_trip(a.state);
    delta = replica_write(&a, NOW, "[{'op':'expire','at':null}]", &arena);
    assert_history(&delta, "[{\"op\":\"expire\",\"at\":null}]");
    assert_int_equal(end_of(&a), 0);
    assert_json(a.state, "{'n':1,'x':1}");
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void a_delta_says_whether_it_changes_the_expiry(void **state) {
    static const struct {
        const char *ops;
        bool changes;
    } writes[] = {{"[{'op':'set','path':'/x','value':1}]", false},
                  {"[{'op':'expire','inSeconds':5}]", true},
                  {"[{'op':'set','path':'','value':{'y':1}}]", false},
                  {"[{'op':'expire','at':null}]", true},
                  {"[{'op':'unset','path':''}]", true}};
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    for (size_t i = 0; i < sizeof writes / sizeof writes[0]; i++) {
        struct gs_delta delta = replica_write(&a, NOW, writes[i].ops, &arena);
        assert_int_equal(gs_delta_changes_expiry(&delta), writes[i].changes);
    }
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void what_cannot_be_is_refused(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    replica_write(&a, NOW, "[{'op':'set','path':'/x','value':1}]", &arena);
    assert_refused(&a, "[{'op':'expire'}]", GS_EINVAL, "/ops/0");
    assert_refused(&a, "[{'op':'expire','inSeconds':5,'at':null}]", GS_EINVAL, "/ops/0");
    assert_refused(&a, "[{'op':'expire','path':'','inSeconds':5}]", GS_EINVAL, "/ops/0/path");
    assert_refused(&a, "[{'op':'expire','inSeconds':0}]", GS_EINVAL, "/ops/0/inSeconds");
    assert_refused(&a, "[{'op':'expire','inSeconds':3153600001}]", GS_EINVAL, "/ops/0/inSeconds");
    assert_refused(&a, "[{'op':'expire','inSeconds':'5'}]", GS_EINVAL, "/ops/0/inSeconds");
    assert_refused(&a, "[{'op':'expire','at':'soon'}]", GS_EINVAL, "/ops/0/at");
    assert_refused(&a, "[{'op':'expire','at':7}]", GS_EINVAL, "/ops/0/at");
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void an_op_is_written_as_it_was_read(void **state) {
    (void)state;
    static const char *const ops[] = {"{'op':'expire','inSeconds':5}", "{'op':'expire','at':null}",
                                      "{'op':'expire','at':'2026-01-31T12:00:00Z'}"};
    for (size_t i = 0; i < sizeof(ops) / sizeof(ops[0]); i++) {
        struct gs_arena arena = {0};
        struct gs_op *parsed = NULL;
        uint32_t count = 0;
        struct gs_problem problem = {0};
        struct gs_buffer json = {0};
        char text[100];
        snprintf(text, sizeof(text), "[%s]", ops[i]);
        assert_int_equal(gs_ops_parse(value_of(&arena, text), "", &arena, &parsed, &count, &problem), 0);
        gs_op_write_json(&parsed[0], &json);
        for (size_t j = 0; j < json.length; j++) {
            json.bytes[j] = json.bytes[j] == '"' ? '\'' : json.bytes[j];
        }
        gs_buffer_byte(&json, 0);
        assert_string_equal((const char *)json.bytes, ops[i]);
        gs_buffer_close(&json);
        gs_arena_close(&arena);
    }
}

/* Replaces the state by a document, as a PUT does. */
static int put(struct replica *replica, const char *json, struct gs_problem *problem) {
    struct gs_arena arena = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    struct gs_delta delta = {0};
    struct gs_stamp stamp = {.origin = replica->origin, .seq = replica->seq + 1, .clock = NOW};
    int error = gs_aggregate_diff(replica->state, value_of(&arena, json), &arena, &ops, &count, problem);
    error = error != 0 ? error : gs_aggregate_prepare(replica->state, ops, count, &stamp, "", &arena, &delta, problem);
    if (error == 0) {
        assert_int_equal(gs_aggregate_apply(replica->state, &delta), 0);
        replica->seq++;
    }
    gs_arena_close(&arena);
    return error;
}

static void documents_leave_it(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct gs_problem problem = {0};
    replica_write(&a, NOW, "[{'op':'set','path':'','value':{'x':1,'zoo':2}},{'op':'expire','inSeconds':5}]", &arena);
    assert_int_equal(put(&a, "{'x':2}", &problem), 0);
    assert_int_equal(put(&a, "{}", &problem), 0);
    assert_json(a.state, "{}");
    assert_true(gs_aggregate_exists(a.state));
    for (int i = 0; i <= GS_OPS_PER_EVENT_MAX; i++) {
        char ops[64];
        snprintf(ops, sizeof(ops), "[{'op':'set','path':'/%d','value':1}]", i);
        replica_write(&a, NOW, ops, &arena);
    }
    assert_int_equal(put(&a, "{}", &problem), 0); /* all at once */
    assert_json(a.state, "{}");
    replica_write(&a, NOW, "[{'op':'set','path':'','value':{'y':1}}]", &arena);
    assert_json(a.state, "{'y':1}");
    assert_int_equal(end_of(&a), NOW_MS + 5000);
    assert_int_equal(put(&a, "{'gs.expiresAt':1}", &problem), GS_EPATH);
    assert_string_equal(problem.field, "/gs.expiresAt");
    assert_refused(&a, "[{'op':'set','path':'','value':{'gs.expiresAt':1}}]", GS_EPATH, "/ops/0/value");
    assert_refused(&a, "[{'op':'unset','path':'/gs.expiresAt'}]", GS_EPATH, "/ops/0/path");
    assert_refused(&a, "[{'op':'set','path':'/gs.expiresAt/x','value':1}]", GS_EPATH, "/ops/0/path");
    replica_write(&a, NOW, "[{'op':'set','path':'/y','value':{'gs.expiresAt':1}}]", &arena); /* of a field's own */
    assert_json(a.state, "{'y':{'gs.expiresAt':1}}");
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static int count_field(void *context, const struct gs_path *path, int type) {
    (void)path;
    (void)type;
    ++*(int *)context;
    return 0;
}

static int count_conflict(void *context, const struct gs_conflict *conflict) {
    (void)conflict;
    ++*(int *)context;
    return 0;
}

static void rules_see_nothing_of_it(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct gs_schema schema = {0};
    struct gs_problem problem = {0};
    struct gs_violations violations = {.arena = &arena};
    const struct gs_slice name = gs_slice_make(GS_EXPIRY_NAME, strlen(GS_EXPIRY_NAME));
    const struct gs_path path = {.depth = 1, .names = &name};
    struct gs_buffer names = {0};
    int fields = 0;
    struct gs_slice document = value_of(&arena, "{'fields':{'/*':{'type':'counter'}},'closed':true}");
    assert_int_equal(gs_schema_read(document, &arena, &schema, &problem), 0);
    replica_write(&a, NOW, "[{'op':'increment','path':'/x','by':1}]", &arena);
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    struct gs_delta delta = {0};
    struct gs_stamp stamp = {.origin = a.origin, .seq = 2, .clock = NOW, .schema = &schema};
    assert_int_equal(
        gs_ops_parse(value_of(&arena, "[{'op':'expire','inSeconds':5}]"), "", &arena, &ops, &count, &problem), 0);
    assert_int_equal(gs_aggregate_prepare(a.state, ops, count, &stamp, "", &arena, &delta, &problem), 0);
    assert_int_equal(gs_schema_judge(&schema, a.state, &delta, NULL, NULL, &violations), 0);
    struct gs_preview *preview = gs_preview_new(a.state, &delta);
    assert_int_equal(gs_preview_field(preview, &path, NULL), 0);
    assert_int_equal(gs_preview_names(preview, &(struct gs_path){0}, &names), 0);
    assert_int_equal(names.length, 3); /* ["x"] */
    gs_preview_free(preview);
    assert_int_equal(gs_aggregate_apply(a.state, &delta), 0);
    assert_int_equal(end_of(&a), NOW_MS + 5000);
    assert_int_equal(gs_schema_judge_state(&schema, a.state, &violations), 0);
    assert_int_equal(violations.count, 0);
    assert_int_equal(gs_aggregate_field(a.state, &path, NULL), 0);
    assert_int_equal(gs_aggregate_visit_fields(a.state, &(struct gs_path){0}, count_field, &fields), 0);
    assert_int_equal(fields, 1);
    a.seq = 2;
    replica_write(&a, NOW, "[{'op':'require','path':'','equals':{'x':1}}]", &arena);
    gs_buffer_close(&names);
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

static void the_later_of_two_moments_at_once_counts(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct replica b = replica_new(2);
    int conflicts = 0;
    replica_write(&a, NOW, "[{'op':'set','path':'/x','value':1}]", &arena);
    assert_int_equal(gs_aggregate_join(b.state, a.state), 0);
    replica_write(&a, NOW + 2, "[{'op':'expire','inSeconds':5}]", &arena);
    replica_write(&b, NOW + 1, "[{'op':'expire','inSeconds':9}]", &arena);
    assert_int_equal(gs_aggregate_join(a.state, b.state), 0);
    assert_int_equal(gs_aggregate_join(b.state, a.state), 0);
    assert_int_equal(end_of(&a), NOW_MS + 5000);
    assert_int_equal(end_of(&b), NOW_MS + 5000);
    assert_int_equal(gs_aggregate_visit_conflicts(a.state, count_conflict, &conflicts), 0);
    assert_int_equal(conflicts, 0);
    gs_aggregate_free(a.state);
    gs_aggregate_free(b.state);
    gs_arena_close(&arena);
}

/* Neither a moment that was set beside a deletion, nor one whose last field was unset, keeps an aggregate there. */
static void a_moment_alone_is_no_aggregate(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct replica b = replica_new(2);
    struct gs_expiry expiry = {0};
    replica_write(&a, NOW, "[{'op':'set','path':'/x','value':1},{'op':'expire','inSeconds':5}]", &arena);
    assert_int_equal(gs_aggregate_join(b.state, a.state), 0);
    replica_write(&a, NOW, "[{'op':'unset','path':''}]", &arena);
    assert_int_equal(end_of(&a), 0);
    replica_write(&b, NOW, "[{'op':'expire','inSeconds':9}]", &arena);
    assert_int_equal(gs_aggregate_join(a.state, b.state), 0);
    assert_false(gs_aggregate_exists(a.state));
    assert_true(gs_aggregate_expiry(a.state, &expiry));
    assert_true(expiry.is_left);
    assert_refused(&a, "[{'op':'expire','inSeconds':5}]", GS_EGUARD, "/ops/0");
    assert_int_equal(gs_aggregate_join(b.state, a.state), 0);
    replica_write(&a, NOW, "[{'op':'unset','path':''}]", &arena);
    assert_false(gs_aggregate_expiry(a.state, &expiry));
    struct gs_aggregate *left = gs_aggregate_clone(b.state, NULL);
    replica_write(&b, NOW, "[{'op':'set','path':'/x','value':2}]", &arena); /* another life, which has no end */
    assert_json(b.state, "{'x':2}");
    assert_int_equal(end_of(&b), 0);
    gs_aggregate_free(b.state);
    b.state = left;
    b.seq--;
    replica_write(&b, NOW, "[{'op':'set','path':'/x','value':2},{'op':'expire','inSeconds':7}]", &arena);
    assert_int_equal(end_of(&b), NOW_MS + 7000);
    gs_aggregate_free(a.state);
    gs_aggregate_free(b.state);
    gs_arena_close(&arena);
}

/* What is brought back after its end is to stay; what was there before the moment was set keeps it. */
static void the_way_back_leaves_it(void **state) {
    (void)state;
    struct gs_arena arena = {0};
    struct replica a = replica_new(1);
    struct gs_problem problem = {0};
    struct gs_op *ops = NULL;
    uint32_t count = 0;
    replica_write(&a, NOW, "[{'op':'set','path':'/x','value':1}]", &arena);
    struct gs_aggregate *before = gs_aggregate_clone(a.state, NULL);
    replica_write(&a, NOW, "[{'op':'expire','inSeconds':5}]", &arena);
    struct gs_aggregate *ending = gs_aggregate_clone(a.state, NULL);
    assert_int_equal(gs_aggregate_inverse(a.state, before, &arena, &ops, &count, &problem), 0);
    assert_int_equal(count, 0);
    replica_write(&a, NOW, "[{'op':'unset','path':''}]", &arena);
    assert_int_equal(gs_aggregate_inverse(a.state, ending, &arena, &ops, &count, &problem), 0);
    struct gs_delta delta = {0};
    struct gs_stamp stamp = {.origin = a.origin, .seq = a.seq + 1, .clock = NOW};
    assert_int_equal(gs_aggregate_prepare(a.state, ops, count, &stamp, "", &arena, &delta, &problem), 0);
    assert_int_equal(gs_aggregate_apply(a.state, &delta), 0);
    assert_json(a.state, "{'x':1}");
    assert_int_equal(end_of(&a), 0);
    gs_aggregate_free(before);
    gs_aggregate_free(ending);
    gs_aggregate_free(a.state);
    gs_arena_close(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_moment_is_set_moved_and_taken_away),
        cmocka_unit_test(a_delta_says_whether_it_changes_the_expiry),
        cmocka_unit_test(what_cannot_be_is_refused),
        cmocka_unit_test(an_op_is_written_as_it_was_read),
        cmocka_unit_test(documents_leave_it),
        cmocka_unit_test(rules_see_nothing_of_it),
        cmocka_unit_test(the_later_of_two_moments_at_once_counts),
        cmocka_unit_test(a_moment_alone_is_no_aggregate),
        cmocka_unit_test(the_way_back_leaves_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

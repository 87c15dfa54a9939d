/* An aggregate with a long past stays small, is written as cheaply as a new one, and can be deleted in parts. */
#include "tests/unit/replica_fixture.h"

#include "tests/unit/random.h"

#include <globalstate/tombstones.h>

enum { AGE = 3000 };

/* Writes the ops, with the number in place of each #. */
static void write_numbered(struct replica *replica, const char *form, uint32_t number) {
    struct gs_buffer ops = {0};
    struct gs_arena arena = {0};
    for (; *form != 0; form++) {
        if (*form == '#') {
            gs_buffer_number(&ops, number);
        } else {
            gs_buffer_byte(&ops, (uint8_t)*form);
        }
    }
    gs_buffer_byte(&ops, 0);
    (void)replica_write(replica, replica->seq + 1, (const char *)ops.bytes, &arena);
    gs_arena_close(&arena);
    gs_buffer_close(&ops);
}

struct story {
    const char *first;
    const char *form;
    uint32_t below; /* of a random number for the form; 0: the numbers are distinct */
    enum gs_tombstone_kind kind;
    size_t bytes; /* for each repetition, at most */
};

static const char deck[] = "[{'op':'insert','path':'/f','index':0,'values':[1,2,3,4,5,6,7,8,9,10,11,12]}]";
static const struct story stories[] = {
    {deck, "[{'op':'delete','path':'/f','index':5},{'op':'insert','path':'/f','index':#,'value':1}]", 12,
     GS_TOMBSTONE_POSITIONS, 16},
    {deck,
     "[{'op':'insert','path':'/f','index':12,'value':#},{'op':'insert','path':'/f','index':13,'value':'a'},"
     "{'op':'delete','path':'/f','index':0,'count':2}]",
     0, GS_TOMBSTONE_POSITIONS, 24},
    {deck, "[{'op':'insert','path':'/f','index':0,'value':#},{'op':'delete','path':'/f','index':12}]", 0,
     GS_TOMBSTONE_POSITIONS, 16},
    {"[{'op':'create','path':'/f','type':'set_rw'}]",
     "[{'op':'add','path':'/f','value':'#'},{'op':'remove','path':'/f','value':'#'}]", 0, GS_TOMBSTONE_MEMBERS, 20},
    {"[{'op':'increment','path':'/f','by':1}]", "[{'op':'increment','path':'/f','by':5,'once':'#-order-7'}]", 0,
     GS_TOMBSTONE_NAMES, 37},
    {"[{'op':'create','path':'/f','type':'bounded_counter','bound':0}]",
     "[{'op':'increment','path':'/f','by':5,'once':'#-order'}]", 0, GS_TOMBSTONE_NAMES, 37},
    {deck, "[{'op':'insert','path':'/m/#','index':0,'value':1},{'op':'unset','path':'/m/#'}]", 0, GS_TOMBSTONE_FIELDS,
     1200},
};

static struct replica grow_old(const struct story *story) {
    struct replica replica = replica_new(1);
    struct random random = {.state = 1};
    write_numbered(&replica, story->first, 0);
    for (uint32_t i = 0; i < AGE; i++) {
        write_numbered(&replica, story->form, story->below > 0 ? random_below(&random, story->below) : i * 7919 % AGE);
    }
    return replica;
}

static void test_the_past_is_packed_and_counted(void **state) {
    (void)state;
    for (const struct story *story = stories; story < stories + (sizeof stories / sizeof *stories); story++) {
        const struct replica replica = grow_old(story);
        const struct gs_tombstones tombstones = gs_aggregate_tombstones(replica.state);
        const size_t bytes = gs_aggregate_bytes(replica.state);
        size_t sum = 0;
        for (int kind = 0; kind < GS_TOMBSTONE_KINDS; kind++) {
            sum += tombstones.bytes[kind];
            assert_true(tombstones.bytes[kind] <= tombstones.bytes[story->kind]);
        }
        assert_in_range(bytes, AGE, AGE * story->bytes);
        assert_in_range(bytes, sum - (sum / 3), sum + 8192);
        assert_round_trip(replica.state);
        struct gs_aggregate *clone = gs_aggregate_clone(replica.state, NULL);
        assert_same(clone, replica.state);
        assert_in_range(gs_aggregate_bytes(clone), 0, bytes + (bytes / 8));
        gs_aggregate_free(clone);
        gs_aggregate_free(replica.state);
    }
}

/* A replica that was copied at the beginning writes beside what the old one has packed since. */
static void test_a_stale_writer_converges(void **state) {
    (void)state;
    struct replica old = grow_old(&stories[1]);
    struct replica stale = replica_new(1);
    struct gs_arena arena = {0};
    write_numbered(&stale, deck, 0);
    stale = (struct replica){.state = stale.state, .origin = origin_of(2)};
    const struct gs_delta delta =
        replica_write(&stale, 1, "[{'op':'insert','path':'/f','index':3,'value':'late'}]", &arena);
    assert_int_equal(gs_aggregate_join(stale.state, old.state), 0);
    assert_int_equal(gs_aggregate_apply(old.state, &delta), 0);
    assert_same(old.state, stale.state);
    write_numbered(&old, "[{'op':'require','path':'/f/0','equals':'late'}]", 0);
    gs_aggregate_free(old.state);
    gs_aggregate_free(stale.state);
    gs_arena_close(&arena);
}

static void test_former_members_return(void **state) {
    (void)state;
    struct replica replica = grow_old(&stories[3]);
    struct replica stale = replica_new(2);
    write_numbered(&stale, "[{'op':'create','path':'/f','type':'set_rw'},{'op':'add','path':'/f','value':'77'}]", 0);
    assert_int_equal(gs_aggregate_join(replica.state, stale.state), 0);
    assert_json(replica.state, "{'f':[]}"); /* the concurrent remove wins */
    for (uint32_t i = 0; i < AGE; i++) {
        write_numbered(&replica,
                       i % 2 == 0 ? "[{'op':'add','path':'/f','value':'#'}]"
                                  : "[{'op':'add','path':'/f','value':'#'},{'op':'add','path':'/f','value':1}]",
                       i);
    }
    assert_in_range(gs_aggregate_tombstones(replica.state).bytes[GS_TOMBSTONE_MEMBERS], 0, 256);
    gs_aggregate_free(replica.state);
    gs_aggregate_free(stale.state);
}

static void assert_deleted_in_parts(const struct story *story) {
    enum { PART_BYTES = 4000 };
    static const struct gs_op deletion = {.kind = GS_OP_UNSET};
    struct replica replica = grow_old(story);
    uint32_t parts = 0;
    write_numbered(&replica, "[{'op':'set','path':'/z','value':1}]", 0);
    for (; gs_aggregate_exists(replica.state); parts++) {
        const struct gs_stamp stamp = {.origin = replica.origin, .seq = ++replica.seq};
        struct gs_arena arena = {0};
        struct gs_origin_table table = {0};
        struct gs_buffer bytes = {0};
        struct gs_delta delta;
        assert_int_equal(gs_aggregate_prepare_part(replica.state, &deletion, 1, &stamp, PART_BYTES, &arena, &delta), 0);
        if (delta.count == 0) {
            assert_int_equal(gs_aggregate_prepare(replica.state, &deletion, 1, &stamp, "", &arena, &delta, NULL), 0);
        }
        assert_int_equal(gs_origin_table_intern(&table, &delta.origin), 0);
        assert_int_equal(gs_delta_encode(&delta, &table, &bytes), 0);
        assert_in_range(bytes.length, 1, PART_BYTES + 100);
        assert_int_equal(gs_aggregate_apply(replica.state, &delta), 0);
        gs_buffer_close(&bytes);
        gs_origin_table_close(&table);
        gs_arena_close(&arena);
    }
    assert_in_range(parts, 2, 50);
    assert_in_range(gs_aggregate_tombstones(replica.state).bytes[GS_TOMBSTONE_MEMBERS], 0, 0);
    gs_aggregate_free(replica.state);
}

static void test_a_long_past_is_deleted_in_parts(void **state) {
    (void)state;
    assert_deleted_in_parts(&stories[3]);
    assert_deleted_in_parts(&stories[4]);
    assert_deleted_in_parts(&(struct story){.first = stories[4].first,
                                            .form = "[{'op':'increment','path':'/f','by':#,'once':'quest-1#0'}]"});
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_past_is_packed_and_counted),
        cmocka_unit_test(test_a_stale_writer_converges),
        cmocka_unit_test(test_former_members_return),
        cmocka_unit_test(test_a_long_past_is_deleted_in_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The positions of a large map's members, against an iteration from its beginning. */
#include "tests/unit/replica_fixture.h"

#include "crdt/aggregate/impl.h"
#include "crdt/packed/places.h"

#include <globalstate/packer.h>

#include <stdio.h>

enum { NAMES = 900, ROUNDS = 400, SPOT_CHECKS = 12 };

static uint32_t draw(uint32_t below) {
    static uint64_t seed = 1;
    seed = (seed * UINT64_C(6364136223846793005)) + 1;
    return (uint32_t)(seed >> 33) % below;
}

/* Names lie on both sides of the root's hidden name. An unset counter stays as a hidden field, a leaderboard is never
 * packed, and concurrent writers give one name several types. */
static void write_randomly(struct replica *writer, const char *parent, uint64_t clock, struct replica *other) {
    static const char *const forms[] = {"'set','value':1", "'increment','by':1", "'score','member':'a','to':1",
                                        "'unset'"};
    const uint32_t first = draw(NAMES);
    const char *form = forms[draw(4)];
    for (uint32_t n = first, end = first + 1 + draw(draw(8) == 0 ? 150 : 8); n < end; n++) {
        struct gs_arena arena = {0};
        struct gs_delta delta;
        char ops[128];
        snprintf(ops, sizeof ops, "[{'path':'%s/%c%03u','op':%s}]", parent, n < NAMES / 2 ? 'a' : 'z', n, form);
        if (replica_prepare(writer, clock, ops, &arena, &delta, NULL) == 0) {
            assert_int_equal(gs_aggregate_apply(writer->state, &delta), 0);
            assert_true(other == NULL || gs_aggregate_apply(other->state, &delta) == 0);
            writer->seq++;
        }
        gs_arena_close(&arena);
    }
}

static void assert_places(struct gs_dot_map *map, bool is_root, uint32_t every) {
    struct gs_map_members all = gs_map_members_begin(map, is_root);
    uint32_t place = 0;
    for (; gs_map_members_next(&all); place++) {
        if (draw(every) == 0) {
            struct gs_map_members sought = gs_map_places_seek(map, is_root, place);
            struct gs_map_members ahead = all;
            assert_int_equal(gs_map_places_before(map, is_root, all.name), place);
            for (bool has_more = true; has_more && draw(20) > 0; has_more = gs_map_members_next(&ahead)) {
                assert_true(gs_map_members_next(&sought));
                assert_int_equal(gs_slice_compare(sought.name, ahead.name), 0);
                assert_ptr_equal(sought.field, ahead.field);
            }
        }
    }
    struct gs_map_members end = gs_map_places_seek(map, is_root, place);
    assert_false(gs_map_members_next(&end));
    assert_int_equal(gs_map_places_count(map, is_root), place);
}

static void play(bool is_root, bool packs) {
    struct replica reader = replica_new(1);
    struct replica far = replica_new(2);
    struct gs_packer packer = {0};
    struct gs_arena arena = {0};
    const char *parent = is_root ? "" : "/m";
    bool was_mixed = false;
    replica_write(&reader, 1, "[{'op':'set','path':'/m/x','value':1},{'op':'expire','at':'2100-01-01T00:00:00Z'}]",
                  &arena);
    for (uint32_t round = 0; round < ROUNDS; round++) {
        size_t spent = 0;
        write_randomly(&reader, parent, 2 + round, NULL);
        write_randomly(&far, parent, 2 + round, &reader);
        if (packs) {
            gs_packer_add(&packer, reader.state, &reader);
            (void)gs_packer_pack_oldest(&packer, &spent);
        }
        if (draw(60) == 0) {
            write_randomly(&far, parent, 2 + round, NULL);
            assert_int_equal(gs_aggregate_join(reader.state, far.state), 0);
        }
        struct gs_dot_map *map = &reader.state->root;
        map = is_root ? map : gs_dot_map_shown(map, gs_slice_make("m", 1))->store.map;
        was_mixed |= map->fields.chunk_count > 2 && (!packs || (map->pages && map->pages->count > 2));
        assert_places(map, is_root, round % 100 == 99 ? 1 : NAMES / SPOT_CHECKS);
    }
    assert_true(was_mixed);
    gs_aggregate_free(reader.state);
    gs_aggregate_free(far.state);
    gs_arena_close(&arena);
}

static void places_follow_changes([[maybe_unused]] void **state) {
    for (int variant = 0; variant < 4; variant++) {
        play(variant % 2 == 0, variant / 2 == 0);
    }
}

int main() {
    const struct CMUnitTest tests[] = {cmocka_unit_test(places_follow_changes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

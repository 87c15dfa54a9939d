/* The index of places gives the same answers as a comparison with every place. */
#include "node/history/rollback_attempts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { KINDS = 5, NAMES = 2, DEPTHS = 3, PATHS = 3, CHANGES = KINDS * NAMES * DEPTHS * PATHS };

static struct gs_change make_change(const struct gs_slice *names, uint32_t number) {
    static const enum gs_op_kind kinds[KINDS] = {GS_OP_UNSET, GS_OP_ADD, GS_OP_REMOVE, GS_OP_SCORE_MAX,
                                                 GS_OP_REMOVE_MEMBER};
    const struct gs_slice name = names[1 + (number / KINDS % NAMES)];
    const uint32_t path = number / KINDS / NAMES;
    return (struct gs_change){.kind = kinds[number % KINDS],
                              .path = {.depth = path % DEPTHS, .names = &names[path / DEPTHS]},
                              .value = name,
                              .member = name};
}

static void index_agrees_with_a_scan(void **state) {
    (void)state;
    const struct gs_slice first = gs_slice_make("a", 1);
    const struct gs_slice names[] = {first, first, gs_slice_make("b", 1), first};
    for (uint32_t pair = 0; pair < CHANGES * CHANGES; pair += 7) {
        struct gs_arena arena = {0};
        struct gs_places places = {0};
        const struct gs_change added[] = {make_change(names, pair / CHANGES), make_change(names, pair % CHANGES)};
        assert_false(gs_places_overlap(&places, &added[0]));
        assert_int_equal(gs_places_add(&places, &arena, &added[0]), 0);
        assert_int_equal(gs_places_add(&places, &arena, &added[1]), 0);
        for (uint32_t i = 0; i < CHANGES; i++) {
            const struct gs_change change = make_change(names, i);
            assert_int_equal(gs_places_overlap(&places, &change),
                             gs_op_overlaps(&places.items[0], &change) || gs_op_overlaps(&places.items[1], &change));
        }
        gs_arena_close(&arena);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(index_agrees_with_a_scan)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

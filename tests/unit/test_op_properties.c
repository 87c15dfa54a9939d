/* The node's properties of every kind of operation, including future ones, agree with its entry in the CRDT library. */
#include "crdt/types/type.h"
#include "node/model/op_properties.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define REQUIRE(kind, condition)                                                            \
    do {                                                                                    \
        if (!(condition)) {                                                                 \
            fail_msg("kind %d (%s): %s", (int)(kind), gs_op_name((int)(kind)), #condition); \
        }                                                                                   \
    } while (0)

static void test_properties_agree_with_the_library(void **state) {
    const uint32_t rights = GS_OPS_CHANGES_SHARE | GS_OPS_FILLS_POOL | GS_OPS_DRAWS_POOL | GS_OPS_MOVES_RIGHTS;
    (void)state;
    for (enum gs_op_kind kind = 0; kind < GS_OP_KIND_COUNT; kind++) {
        const struct gs_kind_info *info = gs_kind_find((int)kind);
        assert_non_null(info);
        REQUIRE(kind, gs_op_has(kind, rights) == (info->type == GS_TYPE_BOUNDED_COUNTER));
        REQUIRE(kind, gs_op_has(kind, GS_OPS_COUNTS_ONCE) == ((info->parts & GS_PART_ONCE) != 0));
        REQUIRE(kind, (gs_op_size_of(kind) == GS_OP_SIZE_ENTRIES) == ((info->traits & GS_KIND_RUN) != 0));
        REQUIRE(kind, !(info->traits & GS_KIND_OWN) || gs_op_has(kind, GS_OPS_SERVER_ONLY));
        REQUIRE(kind, (info->type != GS_TYPE_LIST && kind != GS_OP_RESTORE) || gs_op_has(kind, GS_OPS_NEEDS_TURN));
    }
}

static void test_an_unknown_kind_has_no_properties(void **state) {
    (void)state;
    assert_false(gs_op_has(GS_OP_KIND_COUNT, UINT32_MAX));
    assert_int_equal(gs_op_size_of(GS_OP_KIND_COUNT), GS_OP_SIZE_NONE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_properties_agree_with_the_library),
        cmocka_unit_test(test_an_unknown_kind_has_no_properties),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

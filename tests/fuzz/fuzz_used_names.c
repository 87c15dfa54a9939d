/* The member `usedNames` as JSON text. An accepted list needs no further operation once it is applied, and its export
 * is accepted too. */
#include "tests/fuzz/fuzz.h"

#include <globalstate/aggregate.h>
#include <globalstate/json.h>
#include <globalstate/once.h>

static int import_names(struct gs_aggregate *aggregate, const uint8_t *text, size_t length, uint32_t *ret_count) {
    const struct gs_stamp stamp = {.origin = {{1}}, .seq = 1};
    const struct gs_op *ops = NULL;
    struct gs_buffer list = {0};
    struct gs_arena arena = {0};
    struct gs_problem problem = {0};
    struct gs_delta delta;
    *ret_count = 0;
    int error = gs_json_parse((const char *)text, length, GS_VALUE_DEPTH_MAX, &list, &problem);
    if (error == 0) {
        error = gs_aggregate_use_names(aggregate, gs_slice_make(list.bytes, list.length), &arena, &ops, ret_count);
    }
    if (error == 0 && *ret_count > 0) {
        error = gs_aggregate_prepare(aggregate, ops, *ret_count, &stamp, "", &arena, &delta, &problem);
        FUZZ_REQUIRE(error != 0 || gs_aggregate_apply(aggregate, &delta) == 0);
    }
    gs_arena_close(&arena);
    gs_buffer_close(&list);
    return error;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct gs_aggregate *aggregate = gs_aggregate_new(NULL);
    struct gs_buffer exported = {0};
    uint32_t count = 0;
    FUZZ_REQUIRE(aggregate != NULL);
    if (import_names(aggregate, data, size, &count) == 0) {
        FUZZ_REQUIRE(import_names(aggregate, data, size, &count) == 0 && count == 0);
        FUZZ_REQUIRE(gs_aggregate_write_used_names(aggregate, NULL, &exported) == 0);
        FUZZ_REQUIRE(import_names(aggregate, exported.bytes, exported.length, &count) == 0 && count == 0);
    }
    gs_buffer_close(&exported);
    gs_aggregate_free(aggregate);
    return 0;
}

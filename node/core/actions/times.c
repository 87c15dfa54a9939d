#include "node/core/actions/times.h"

#include "node/base/items.h"

#include <globalstate/hlc.h>

#include <inttypes.h>
#include <stdio.h>

/* An earlier time is a delay, or a time in seconds, and would delete the aggregate at once. */
#define EXPIRY_MS_MIN 100000000000.0 /* March 1973 */

static void append_with_member(struct gs_slice map, const char *name, struct gs_buffer *value, struct gs_buffer *out) {
    struct gs_buffer copy = {0};
    gs_buffer_append(&copy, map.bytes, map.length);
    gs_items_set(&copy, gs_characters_of(name), gs_contents_of(value));
    gs_buffer_append(out, copy.bytes, copy.length);
    gs_buffer_close(&copy);
    gs_buffer_close(value);
}

static bool has_number_as_time(struct gs_slice op) {
    const struct gs_slice at = gs_map_get(op, "at");
    return at.length > 0 && (gs_value_kind(at) == GS_KIND_INT || gs_value_kind(at) == GS_KIND_DOUBLE) &&
           gs_slice_is(gs_map_text(op, "op"), "expire");
}

/* The text of a time can be the digits of its milliseconds. */
static int append_expiry(struct gs_slice op, struct gs_buffer *out, struct gs_problem *problem) {
    const struct gs_slice at = gs_map_get(op, "at");
    struct gs_reader reader;
    gs_reader_init(&reader, at.bytes, at.length);
    const double ms = gs_value_kind(at) == GS_KIND_INT ? (double)gs_read_int(&reader) : gs_read_double(&reader);
    if (ms < EXPIRY_MS_MIN || ms > (double)GS_HLC_MS_MAX) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "the \"at\" of an expire must be in milliseconds since 1970: add ctx.now to a delay");
    }
    char digits[sizeof "18446744073709551615"];
    struct gs_buffer text = {0};
    gs_write_str(&text, digits, (size_t)snprintf(digits, sizeof digits, "%" PRIu64, (uint64_t)ms));
    append_with_member(op, "at", &text, out);
    return 0;
}

static int convert_expiries(struct gs_slice *array, struct gs_arena *arena, struct gs_problem *problem) {
    struct gs_buffer out = {0};
    struct gs_items each = gs_items_of(*array);
    int error = 0;
    gs_write_array(&out, each.left);
    while (error == 0 && gs_items_next(&each)) {
        if (has_number_as_time(each.value)) {
            error = append_expiry(each.value, &out, problem);
        } else {
            gs_buffer_append(&out, each.value.bytes, each.value.length);
        }
    }
    if (error == 0) {
        *array = gs_slice_make(gs_arena_copy(arena, out.bytes, out.length), out.length);
    }
    gs_buffer_close(&out);
    return error;
}

/* The parser rejects a number, so other operations are spared the search. */
int gs_action_parse_ops(struct gs_slice array, struct gs_arena *arena, struct gs_op **ret_ops, uint32_t *ret_count,
                        struct gs_problem *problem) {
    int error = gs_ops_parse(array, "/ops", arena, ret_ops, ret_count, problem);
    if (error != GS_EINVAL) {
        return error;
    }
    *problem = (struct gs_problem){0};
    error = convert_expiries(&array, arena, problem);
    return error != 0 ? error : gs_ops_parse(array, "/ops", arena, ret_ops, ret_count, problem);
}

void gs_action_add_entry_times(struct gs_buffer *page) {
    struct gs_items each = gs_items_of(gs_map_get(gs_contents_of(page), "entries"));
    struct gs_buffer entries = {0};
    uint64_t ms = 0;
    gs_write_array(&entries, each.left);
    while (gs_items_next(&each)) {
        const struct gs_slice time = gs_map_text(each.value, "time");
        struct gs_buffer number = {0};
        if (time.length == 0 || gs_time_parse(time, &ms) != 0) { /* either all entries have a time, or none */
            ms = 0;
            break;
        }
        gs_write_uint(&number, ms);
        append_with_member(each.value, "timeMs", &number, &entries);
    }
    if (ms != 0) {
        gs_items_set(page, gs_characters_of("entries"), gs_contents_of(&entries));
    }
    gs_buffer_close(&entries);
}

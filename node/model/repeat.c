#include "node/model/commands/repeat.h"

#include "node/model/op_properties.h"

#include <globalstate/expiry.h>
#include <globalstate/traits.h>

void gs_repeat_report(struct gs_repeat *repeat, const char *before, const struct gs_event_change *on,
                      const struct gs_path *path, const char *after) {
    if (repeat->conflict[0] != '\0') {
        return;
    }
    struct gs_buffer field = {0};
    struct gs_problem problem;
    gs_path_write(path != NULL ? path : &(struct gs_path){0}, &field);
    gs_buffer_byte(&field, '\0');
    gs_problem_set(&problem, GS_EPRECONDITION, NULL, "%s %.*s/%.*s%s%s", before, (int)on->aggregate_type.length,
                   (const char *)on->aggregate_type.bytes, (int)on->aggregate_id.length,
                   (const char *)on->aggregate_id.bytes, (const char *)field.bytes, after);
    memcpy(repeat->conflict, problem.detail, sizeof repeat->conflict);
    gs_buffer_close(&field);
}

bool gs_repeat_is_predecessor(const struct gs_repeat *repeat, const gs_origin *origin, uint64_t seq) {
    bool is = false;
    for (uint32_t i = 0; !is && i < repeat->predecessor_count; i++) {
        is = seq == repeat->predecessors[i].seq && gs_origin_equal(origin, &repeat->predecessors[i].origin);
    }
    return is;
}

bool gs_change_removes(const struct gs_change *change) {
    return gs_op_has(change->kind, GS_OPS_REMOVES);
}

static bool covers(const struct gs_change *a, const struct gs_change *b) {
    const bool are_elements = gs_op_has(a->kind, GS_OPS_NAMES_ELEMENT) && gs_op_has(b->kind, GS_OPS_NAMES_ELEMENT);
    bool does = a->path.depth <= b->path.depth && (!are_elements || gs_slice_compare(a->value, b->value) == 0) &&
                (!gs_op_names_member((int)a->kind) || gs_slice_compare(a->member, b->member) == 0);
    for (uint32_t i = 0; does && i < a->path.depth; i++) {
        does = gs_slice_compare(a->path.names[i], b->path.names[i]) == 0;
    }
    return does;
}

const struct gs_change *gs_delta_find_clash(const struct gs_delta *delta, const struct gs_delta *lost) {
    if ((uint64_t)delta->count * lost->count > (uint64_t)4 * GS_OPS_PER_EVENT_MAX * GS_OPS_PER_EVENT_MAX) {
        return &delta->changes[delta->count - 1]; /* the comparison would take too long, so an operator decides */
    }
    for (const struct gs_change *it = lost->changes; it < lost->changes + lost->count; it++) {
        const bool overwrites =
            it->kind != GS_OP_MAKE_MAP &&
            gs_op_has(it->kind, GS_OPS_OVERWRITES | GS_OPS_REVOKES | GS_OPS_NAMES_ELEMENT | GS_OPS_SUPERSEDES);
        for (const struct gs_change *other = delta->changes; other < delta->changes + delta->count; other++) {
            if ((gs_change_removes(other) && covers(other, it)) ||
                (overwrites && !gs_change_is_incidental(other) && covers(it, other))) {
                return other;
            }
        }
    }
    return NULL;
}

bool gs_change_is_incidental(const struct gs_change *change) {
    return gs_op_has(change->kind, GS_OPS_MOVES_RIGHTS | GS_OPS_DRAWS_POOL) || gs_change_marks_deletion(change);
}

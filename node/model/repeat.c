#include "node/model/commands/repeat.h"

#include "node/model/op_properties.h"

#include <globalstate/expiry.h>
#include <globalstate/json.h>
#include <globalstate/timers.h>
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

const struct gs_event_change *gs_repeat_find_change(const struct gs_event *event, const struct gs_event_change *like) {
    for (const struct gs_event_change *on = event->changes; on < event->changes + event->change_count; on++) {
        if (gs_slice_compare(on->aggregate_type, like->aggregate_type) == 0 &&
            gs_slice_compare(on->aggregate_id, like->aggregate_id) == 0) {
            return on;
        }
    }
    return NULL;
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
    return gs_path_contains(&a->path, &b->path) && (!are_elements || gs_slice_compare(a->value, b->value) == 0) &&
           (!gs_op_names_member((int)a->kind) || gs_slice_compare(a->member, b->member) == 0);
}

const struct gs_change *gs_delta_find_clash(const struct gs_delta *delta, const struct gs_delta *lost) {
    if ((uint64_t)delta->count * lost->count > (uint64_t)4 * GS_OPS_PER_EVENT_MAX * GS_OPS_PER_EVENT_MAX) {
        return &delta->changes[delta->count - 1]; /* the comparison would take too long, so an operator decides */
    }
    for (const struct gs_change *it = lost->changes; it < lost->changes + lost->count; it++) {
        const bool may_trim = it->kind == GS_OP_APPEND && it->keep > 0;
        const bool overwrites =
            it->kind != GS_OP_MAKE_MAP &&
            gs_op_has(it->kind, GS_OPS_OVERWRITES | GS_OPS_REVOKES | GS_OPS_NAMES_ELEMENT | GS_OPS_SUPERSEDES);
        for (const struct gs_change *other = delta->changes; other < delta->changes + delta->count; other++) {
            const bool is_lost = may_trim ? gs_op_size_of(other->kind) == GS_OP_SIZE_ENTRIES
                                          : overwrites && !gs_change_is_incidental(other);
            if ((gs_change_removes(other) && covers(other, it)) || (is_lost && covers(it, other))) {
                return other;
            }
        }
    }
    return NULL;
}

bool gs_change_is_incidental(const struct gs_change *change) {
    return gs_op_has(change->kind, GS_OPS_MOVES_RIGHTS | GS_OPS_DRAWS_POOL) || gs_change_marks_deletion(change);
}

/* Appends the delta's next change from `*next` on as text, which is the same whenever the effect is, and a NUL. New
 * entries get new ids, and timers have no JSON. */
static void write_effect(const struct gs_delta *delta, uint32_t *next, struct gs_buffer *out) {
    while (*next < delta->count && gs_change_is_incidental(&delta->changes[*next])) {
        ++*next;
    }
    const struct gs_change *change = *next < delta->count ? &delta->changes[(*next)++] : NULL;
    if (change == NULL) {
        gs_buffer_text(out, "nothing");
    } else if (gs_op_size_of(change->kind) == GS_OP_SIZE_ENTRIES || gs_path_is_timer(&change->path)) {
        gs_op_write_json(&(struct gs_op){.kind = change->value.length > 0 ? GS_OP_SET : GS_OP_UNSET,
                                         .path = change->path,
                                         .value = change->value},
                         out);
    } else {
        gs_delta_write_json(
            &(struct gs_delta){.origin = delta->origin, .seq = delta->seq, .count = 1, .changes = change}, out);
    }
    gs_buffer_byte(out, '\0');
}

void gs_repeat_compare_effects(struct gs_repeat *repeat, const struct gs_event_change *lost,
                               const struct gs_event_change *now) {
    const struct gs_delta *old_delta = lost != NULL ? &lost->delta : &(struct gs_delta){0};
    const struct gs_delta *new_delta = now != NULL ? &now->delta : &(struct gs_delta){0};
    for (uint32_t i = 0, j = 0; repeat->conflict[0] == '\0' && (i < old_delta->count || j < new_delta->count);) {
        struct gs_buffer was = {0};
        struct gs_buffer is = {0};
        write_effect(old_delta, &i, &was);
        write_effect(new_delta, &j, &is);
        if (strcmp((const char *)was.bytes, (const char *)is.bytes) != 0) {
            struct gs_problem both; /* it ends a long text at a whole character */
            gs_problem_set(&both, GS_EPRECONDITION, NULL, ": it wrote %s, and would write %s", (const char *)was.bytes,
                           (const char *)is.bytes);
            gs_repeat_report(repeat, "the call has another effect on", lost != NULL ? lost : now, NULL, both.detail);
        }
        gs_buffer_close(&was);
        gs_buffer_close(&is);
    }
}

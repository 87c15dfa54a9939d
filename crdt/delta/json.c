/* Deltas for people, and what they claim to have seen. */
#include "crdt/delta/path.h"
#include "crdt/dots/root.h"
#include "crdt/types/entry_id.h"
#include "crdt/types/purge.h"
#include "crdt/types/release.h"

#include <globalstate/attempts.h>
#include <globalstate/json_document.h>
#include <globalstate/once.h>
#include <globalstate/timers.h>

/* When an aggregate expires is a field that nobody names: the op that sets it is shown. */
static void write_expiry(const struct gs_change *change, struct gs_buffer *out) {
    int64_t ms = 0;
    gs_json_object(out, NULL);
    gs_json_text(out, "op", gs_op_name(GS_OP_EXPIRE));
    if (change->kind == GS_OP_SET && gs_integer_read(change->value, &ms) && ms >= 0) {
        gs_json_time(out, "at", (uint64_t)ms);
    } else {
        gs_json_null(out, "at");
    }
    gs_json_end_object(out);
}

static void write_change(const struct gs_delta *delta, const struct gs_change *change, struct gs_buffer *out) {
    const struct gs_kind_info *info = gs_kind_find((int)change->kind);
    if (gs_change_announces_expiry(change)) { /* readers see it as the deletion */
        gs_ops_write_head(GS_OP_UNSET, &(struct gs_path){0}, out);
        gs_buffer_byte(out, '}');
        return;
    }
    if (gs_expiry_is_at(&change->path)) {
        write_expiry(change, out);
        return;
    }
    gs_ops_write_head((int)change->kind, &change->path, out);
    if (info->write_change) {
        info->write_change(change, out);
        if (info->traits & GS_KIND_RUN) {
            gs_entry_ids_write_new(delta, change, out);
        }
        gs_buffer_byte(out, '}');
        return;
    }
    if (info->parts & GS_PART_TYPE) {
        gs_json_text(out, "type", gs_type_name((int)change->type));
    }
    if (info->parts & GS_PART_MEMBER) {
        gs_json_slice(out, "member", change->member);
    }
    if (info->parts & GS_PART_VALUE) {
        gs_json_value(out, info->member, change->value);
    }
    if (info->parts & (GS_PART_TALLY | GS_PART_SPAN)) {
        gs_json_int(out, "by", change->by);
    }
    gs_buffer_byte(out, '}');
}

/* True if the change is an increment that counts once only because its whole change has the name. */
static bool has_derived_name(const struct gs_change *change, struct gs_slice name) {
    if (name.length == 0 || !change->once || change->once->count == 0 || gs_slice_compare(change->member, name) != 0) {
        return false;
    }
    const struct gs_once_name own = gs_once_name_read(name);
    return !gs_series_are_related(&own.series, &change->once->lines[0].id);
}

/* Returns the ids that clients see. Out of memory, `out` fails. */
static const gs_dot *show_ids(const struct gs_merged_runs *merges, const gs_dot *dots, size_t count,
                              struct gs_arena *arena, struct gs_buffer *out) {
    if (!merges || !dots || count == 0) {
        return dots;
    }
    gs_dot *ids = gs_arena_copy(arena, dots, count * sizeof(*ids));
    for (size_t i = 0; ids && i < count; i++) {
        gs_merges_show(merges, &ids[i]);
    }
    out->failed = ids ? out->failed : GS_ENOMEM;
    return ids ? ids : dots;
}

static void write_merged(const struct gs_merged_runs *merges, const struct gs_delta *delta, struct gs_change change,
                         struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_list_anchor anchor;
    gs_dot event = {delta->origin, {delta->seq, 0}};
    gs_merges_show(merges, &event);
    if (change.anchor) {
        anchor = *change.anchor;
        gs_merges_show(merges, &anchor.dot);
        change.anchor = &anchor;
    }
    if (change.kind == GS_OP_DELETE || change.kind == GS_OP_DELETE_ENTRIES) {
        change.dots = show_ids(merges, change.dots, change.dot_count, &arena, out);
    }
    change.ids = show_ids(merges, change.ids, change.id_count, &arena, out);
    write_change(&(struct gs_delta){.origin = event.origin, .seq = event.at.seq, .clock = delta->clock}, &change, out);
    gs_arena_close(&arena);
}

void gs_merges_write_op(const struct gs_merged_runs *merges, const struct gs_op *op, struct gs_buffer *out) {
    struct gs_arena arena = {0};
    struct gs_op shown = *op;
    shown.ids = show_ids(merges, op->ids, op->kind == GS_OP_RESTORE ? op->count : 1, &arena, out);
    gs_op_write_json(&shown, out);
    gs_arena_close(&arena);
}

void gs_delta_write_json(const struct gs_delta *delta, struct gs_buffer *out) {
    gs_merges_write_delta(NULL, delta, out);
}

void gs_merges_write_delta(const struct gs_merged_runs *merges, const struct gs_delta *delta, struct gs_buffer *out) {
    const struct gs_slice name = gs_delta_name(delta);
    const char *separator = "";
    gs_buffer_byte(out, '[');
    for (uint32_t i = 0; i < delta->count; i++) {
        if (!gs_once_is_markers(delta->changes[i].once) && !gs_path_is_timer(&delta->changes[i].path) &&
            !gs_change_is_runner_up(&delta->changes[i], delta) && !gs_change_marks_deletion(&delta->changes[i])) {
            struct gs_change shown = delta->changes[i];
            shown.member = has_derived_name(&shown, name) ? (struct gs_slice){0} : shown.member;
            gs_buffer_text(out, separator);
            write_merged(merges, delta, shown, out);
            separator = ",";
        }
    }
    gs_buffer_byte(out, ']');
}

static int visit_dots(const gs_dot *dots, uint32_t count, gs_delta_visit_fn visit, void *context) {
    int result = 0;
    for (uint32_t i = 0; i < count && result == 0; i++) {
        result = visit(context, &dots[i].origin, dots[i].at);
    }
    return result;
}

static int visit_marks(const struct gs_counter_mark *marks, uint32_t count, gs_delta_visit_fn visit, void *context) {
    int result = 0;
    for (uint32_t i = 0; i < count && result == 0; i++) {
        result = visit(context, &marks[i].origin, marks[i].at);
    }
    return result;
}

/* Of an origin whose increments are taken back, the last one. */
static int visit_once(const struct gs_once *once, gs_delta_visit_fn visit, void *context) {
    int result = 0;
    for (uint32_t i = 0; once && i < once->count && result == 0; i++) {
        const struct gs_line *line = &once->lines[i];
        result = line->series ? 0 : visit(context, &line->id, line->steps[line->count - 1].to);
    }
    return result;
}

static int visit_cleared(const struct gs_cleared *cleared, gs_delta_visit_fn visit, void *context) {
    int result = visit_dots(cleared->presence, cleared->presence_count, visit, context);
    result = result != 0 ? result : visit_dots(cleared->dots, cleared->dot_count, visit, context);
    result = result != 0 ? result : visit_marks(cleared->marks, cleared->mark_count, visit, context);
    for (uint32_t i = 0; i < cleared->child_count && result == 0; i++) {
        result = visit_cleared(&cleared->children[i], visit, context);
    }
    return result;
}

int gs_delta_visit_claims(const struct gs_delta *delta, gs_delta_visit_fn visit, void *context) {
    int result = 0;
    for (uint32_t i = 0; i < delta->count && result == 0; i++) {
        const struct gs_change *change = &delta->changes[i];
        result = visit_dots(change->dots, change->dot_count, visit, context);
        if (result == 0 && change->anchor) {
            result = visit(context, &change->anchor->dot.origin, change->anchor->dot.at);
        }
        if (result == 0 && change->kind == GS_OP_UPDATE) {
            result = visit_dots(&change->ids[change->id_count - 1], 1, visit, context);
        }
        result = result != 0 ? result : visit_marks(change->marks, change->mark_count, visit, context);
        result = result != 0 ? result : visit_once(change->once, visit, context);
        for (uint32_t j = 0; j < change->cleared_count && result == 0; j++) {
            result = visit_cleared(&change->cleared[j], visit, context);
        }
    }
    for (uint32_t i = delta->attempt_count; i-- > 0 && gs_change_is_purge(&delta->attempts[i]) && result == 0;) {
        const struct gs_change *purge = &delta->attempts[i];
        result = visit_dots(purge->dots, purge->dot_count, visit, context);
        result = result != 0 ? result : visit_dots(purge->ids, purge->id_count, visit, context);
    }
    return result;
}

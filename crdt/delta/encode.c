#include "crdt/types/once.h"
#include "crdt/types/type.h"

struct encoding {
    struct gs_origin_table *table;
    struct gs_buffer *out;
    int error;
};

static void write_origin(struct encoding *encoding, const gs_origin *origin) {
    uint32_t number = gs_origin_table_intern(encoding->table, origin);
    if (number == UINT32_MAX) {
        encoding->error = encoding->table->count >= GS_ORIGIN_TABLE_MAX ? GS_ETOOBIG : GS_ENOMEM;
    } else {
        gs_write_uint(encoding->out, number);
    }
}

static void write_dot(struct encoding *encoding, const gs_origin *origin, gs_point at) {
    write_origin(encoding, origin);
    gs_write_uint(encoding->out, at.seq);
    gs_write_uint(encoding->out, at.index);
}

static void write_dots(struct encoding *encoding, const gs_dot *dots, uint32_t count) {
    gs_write_array(encoding->out, 3 * count);
    for (uint32_t i = 0; i < count; i++) {
        write_dot(encoding, &dots[i].origin, dots[i].at);
    }
}

static void write_marks(struct encoding *encoding, const struct gs_counter_mark *marks, uint32_t count) {
    gs_write_array(encoding->out, 4 * count);
    for (uint32_t i = 0; i < count; i++) {
        write_dot(encoding, &marks[i].origin, marks[i].at);
        gs_write_int(encoding->out, marks[i].total);
    }
}

/* [id, steps, id, steps, …] */
static void write_once(struct encoding *encoding, const struct gs_once *once) {
    gs_write_array(encoding->out, 2 * once->count);
    for (uint32_t i = 0; i < once->count; i++) {
        const struct gs_line *line = &once->lines[i];
        if (line->series) {
            gs_write_bin(encoding->out, line->id.bytes, sizeof(line->id.bytes));
        } else {
            write_origin(encoding, &line->id);
        }
        gs_line_write_steps(line, encoding->out);
    }
}

static void write_node(struct encoding *encoding, const struct gs_cleared *node, bool named) {
    gs_write_array(encoding->out, 2U + named + (node->presence_count > 0 || node->once));
    if (named) {
        gs_write_str(encoding->out, node->name.bytes, node->name.length);
    }
    gs_write_uint(encoding->out, (uint64_t)node->type);
    switch (gs_type_find((int)node->type)->clears) {
    case GS_CLEARS_TREE:
        gs_write_array(encoding->out, 2);
        if (node->season > 0) { /* in the place of dots, which leaderboards have none of */
            gs_write_uint(encoding->out, node->season);
        } else {
            write_dots(encoding, node->dots, node->dot_count);
        }
        gs_write_array(encoding->out, node->child_count);
        for (uint32_t i = 0; i < node->child_count; i++) {
            write_node(encoding, &node->children[i], true);
        }
        break;
    case GS_CLEARS_MARKS:
        write_marks(encoding, node->marks, node->mark_count);
        if (node->once) { /* in the place of presence, which counters have none of */
            write_once(encoding, node->once);
        }
        break;
    case GS_CLEARS_DOTS:
    case GS_CLEARS_PRESENCE:
        write_dots(encoding, node->dots, node->dot_count);
        break;
    }
    if (node->presence_count > 0) {
        write_dots(encoding, node->presence, node->presence_count);
    }
}

static void write_anchor(struct encoding *encoding, const struct gs_list_anchor *anchor) {
    gs_write_array(encoding->out, anchor ? 4 : 0);
    if (anchor) {
        gs_write_uint(encoding->out, (uint64_t)anchor->side);
        write_dot(encoding, &anchor->dot.origin, anchor->dot.at);
    }
}

static void write_parts(struct encoding *encoding, const struct gs_change *change, uint32_t parts) {
    struct gs_buffer *out = encoding->out;
    if (parts & GS_PART_CLEARED) {
        gs_write_array(out, change->cleared_count);
        for (uint32_t i = 0; i < change->cleared_count; i++) {
            write_node(encoding, &change->cleared[i], false);
        }
    }
    if (parts & GS_PART_DOTS) {
        write_dots(encoding, change->dots, change->dot_count);
    }
    if (parts & GS_PART_TYPE) {
        gs_write_uint(out, (uint64_t)change->type);
    }
    if (parts & GS_PART_BOUND) {
        gs_write_int(out, change->bound);
    }
    if (parts & GS_PART_TARGET) {
        write_origin(encoding, &change->target);
    }
    if (parts & GS_PART_MEMBER) {
        gs_write_str(out, change->member.bytes, change->member.length);
    }
    if (parts & GS_PART_MARKS) {
        write_marks(encoding, change->marks, change->mark_count);
    }
    if (parts & GS_PART_VALUE) {
        gs_buffer_append(out, change->value.bytes, change->value.length);
    }
    if (parts & (GS_PART_TALLY | GS_PART_SPAN)) {
        gs_write_int(out, change->by);
    }
    if ((parts & GS_PART_SPAN) || ((parts & GS_PART_TALLY) && !change->fresh)) {
        gs_write_int(out, change->before);
    }
    if (parts & GS_PART_ANCHOR) {
        write_anchor(encoding, change->anchor);
    }
    if (parts & GS_PART_ONCE) {
        gs_write_str(out, change->member.bytes, change->member.length);
        write_once(encoding, change->once);
    }
    if (parts & GS_PART_KEEP) {
        gs_write_uint(out, change->keep);
        gs_write_uint(out, change->placed);
    }
    if (parts & GS_PART_IDS) {
        write_dots(encoding, change->ids, change->id_count);
    }
}

static void write_change(struct encoding *encoding, const struct gs_change *change) {
    struct gs_buffer *out = encoding->out;
    const struct gs_kind_info *info = gs_kind_find((int)change->kind);
    if (!info) {
        encoding->error = GS_EINVAL;
        return;
    }
    const bool is_timed = (info->traits & GS_KIND_SCORE) && change->reached > 0;
    const bool adds_dots = is_timed && !(info->parts & GS_PART_DOTS);
    gs_write_array(out, gs_kind_length(info, change->fresh) + (change->season > 0) + is_timed + adds_dots);
    gs_write_uint(out, (uint64_t)change->kind + (change->season > 0 ? GS_KIND_IN_SEASON : 0) +
                           (is_timed ? GS_KIND_TIMED : 0));
    gs_write_uint(out, change->index);
    gs_write_array(out, change->path.depth);
    for (uint32_t i = 0; i < change->path.depth; i++) {
        gs_write_str(out, change->path.names[i].bytes, change->path.names[i].length);
    }
    if (change->season > 0) {
        gs_write_uint(out, change->season);
    }
    write_parts(encoding, change, info->parts | (adds_dots ? GS_PART_DOTS : 0));
    if (is_timed) {
        gs_write_uint(out, change->reached);
    }
}

int gs_delta_encode(const struct gs_delta *delta, struct gs_origin_table *table, struct gs_buffer *out) {
    uint32_t own = gs_origin_table_intern(table, &delta->origin);
    if (own != 0) {
        return own == UINT32_MAX ? GS_ENOMEM : GS_EINVAL;
    }
    struct encoding encoding = {.table = table, .out = out};
    gs_write_array(out, delta->attempt_count > 0 && !delta->erases ? 3 : 2);
    if (delta->erases) {
        gs_write_uint(out, 0);
        gs_write_nil(out);
        return out->failed;
    }
    gs_write_uint(out, delta->previous);
    gs_write_array(out, delta->count);
    for (uint32_t i = 0; i < delta->count && encoding.error == 0; i++) {
        write_change(&encoding, &delta->changes[i]);
    }
    if (delta->attempt_count > 0) {
        gs_write_array(out, delta->attempt_count);
    }
    for (uint32_t i = 0; i < delta->attempt_count && encoding.error == 0; i++) {
        write_change(&encoding, &delta->attempts[i]);
    }
    return encoding.error != 0 ? encoding.error : out->failed;
}

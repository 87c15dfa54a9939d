/* The seasons of leaderboards, in ops, changes and encodings. What they do to a board: leaderboard.c. */
#include "crdt/types/type.h"

#include <globalstate/json_document.h>

#include <stdlib.h>

uint32_t gs_season_decode(struct gs_reader *reader) {
    uint32_t season = gs_read_u32(reader, UINT32_MAX);
    if (season == 0) {
        gs_reader_fail(reader, GS_EFORMAT);
    }
    return season;
}

uint32_t gs_season_of(const struct gs_change *change) {
    int64_t season = 0;
    return change->kind == GS_OP_RESET && gs_integer_read(change->value, &season) ? (uint32_t)season : change->season;
}

static int compare_nodes(const void *a, const void *b) {
    const struct gs_cleared *left = a;
    const struct gs_cleared *right = b;
    int order = gs_slice_compare(left->name, right->name);
    return order != 0 ? order : (int)left->type - (int)right->type;
}

uint32_t gs_season_spare(struct gs_cleared *nodes, uint32_t count, const struct gs_cleared *then, uint32_t then_count) {
    static const struct gs_cleared unseen;
    uint32_t left = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct gs_cleared *node = &nodes[i];
        const struct gs_cleared *seen =
            then_count > 0 ? bsearch(node, then, then_count, sizeof(*then), compare_nodes) : NULL;
        seen = seen ? seen : &unseen;
        if (node->type == GS_TYPE_MAP) {
            node->child_count = gs_season_spare((struct gs_cleared *)node->children, node->child_count, seen->children,
                                                seen->child_count);
        }
        if (node->season <= seen->season && !gs_cleared_is_empty(node)) {
            nodes[left++] = *node;
        }
    }
    return left;
}

static bool is_season(struct gs_slice value) {
    int64_t season = 0;
    return gs_integer_read(value, &season) && season >= 1 && season <= UINT32_MAX;
}

static const struct gs_op_form form = {.needs = {"season"}};

const struct gs_kind_info gs_kind_reset = {
    .op = "reset",
    .type = GS_TYPE_LEADERBOARD,
    .parts = GS_PART_DOTS | GS_PART_VALUE,
    .traits = GS_KIND_PRESENT | GS_KIND_MARKS | GS_KIND_WHOLE,
    .member = "season",
    .fits = is_season,
    .misfit = "\"season\" must be an integer from 1 to 4294967295",
    .form = &form,
};

int gs_asked_season(const struct gs_asked *asked, struct gs_op *op) {
    struct gs_slice value = gs_asked_member(asked, "season");
    int64_t season = 0;
    op->has_season = value.length > 0;
    if (op->has_season && (!gs_whole_read(value, &season) || season < 0 || season > UINT32_MAX)) {
        return gs_asked_refuse(asked, GS_ETYPE, "/season", "\"season\" must be an integer from 0 to 4294967295");
    }
    op->season = (uint32_t)season;
    return 0;
}

static int read_strike(const struct gs_asked *asked, struct gs_op *op) {
    return gs_asked_text(asked, "member", &op->member)
               ? gs_asked_season(asked, op)
               : gs_asked_refuse(asked, GS_EINVAL, "/member", "\"member\" must be a string");
}

static void write_strike(const struct gs_op *op, struct gs_buffer *out) {
    gs_json_slice(out, "member", op->member);
    gs_json_uint(out, "season", op->season);
}

static void write_struck(const struct gs_change *change, struct gs_buffer *out) {
    write_strike(&(struct gs_op){.member = change->member, .season = change->season}, out);
}

static const struct gs_op_form strike_form = {.needs = {"member", "season"}, .read = read_strike};

const struct gs_kind_info gs_kind_strike = {
    .op = "strike",
    .type = GS_TYPE_LEADERBOARD,
    .parts = GS_PART_MEMBER,
    .form = &strike_form,
    .write_op = write_strike,
    .write_change = write_struck,
};

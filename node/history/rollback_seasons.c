/* What a rollback leaves: the tables of ended seasons, and season numbers. */
#include "node/history/rollback_planning.h"

#include <globalstate/seasons.h>
#include <globalstate/traits.h>

static bool is_same(const struct gs_kept_season *a, const struct gs_kept_season *b) {
    bool same = a->number == b->number && a->is_reset == b->is_reset && a->path.depth == b->path.depth;
    for (uint32_t i = 0; same && i < a->path.depth; i++) {
        same = gs_slice_compare(a->path.names[i], b->path.names[i]) == 0;
    }
    return same;
}

static int note_season(struct gs_rollback_plan *plan, const struct gs_change *change) {
    struct gs_kept_season season = {
        .path = change->path, .number = change->season, .is_reset = change->kind == GS_OP_RESET};
    if (season.is_reset) {
        struct gs_reader reader;
        gs_reader_init(&reader, change->value.bytes, change->value.length);
        season.number = gs_read_u32(&reader, UINT32_MAX);
    } else if (!gs_op_names_member((int)change->kind) ||
               !gs_season_is_over(&(struct gs_season){.path = season.path, .number = season.number}, plan->before)) {
        return 0;
    }
    for (uint32_t i = 0; i < plan->season_count; i++) {
        if (is_same(&plan->seasons[i], &season)) {
            return 0;
        }
    }
    int error = gs_path_copy(&change->path, &plan->arena, &season.path);
    if (error == 0) {
        plan->seasons[plan->season_count++] = season;
    }
    return error;
}

int gs_planning_note_seasons(struct gs_planning *planning, const struct gs_delta *delta) {
    struct gs_rollback_plan *plan = planning->plan;
    int error = 0;
    for (uint32_t i = 0;
         error == 0 && plan->before != NULL && i < delta->count && plan->season_count < GS_ROLLBACK_SEASONS_MAX; i++) {
        error = note_season(plan, &delta->changes[i]);
    }
    return error;
}

void gs_rollback_write_seasons(const struct gs_rollback_plan *plan, struct gs_buffer *out) {
    struct gs_buffer path = {0};
    gs_write_array(out, plan->season_count);
    for (uint32_t i = 0; i < plan->season_count; i++) {
        const char *kept = plan->seasons[i].is_reset ? "number" : "table";
        path.length = 0;
        gs_path_write(&plan->seasons[i].path, &path);
        gs_write_map(out, 3);
        gs_write_str(out, "kept", 4);
        gs_write_str(out, kept, strlen(kept));
        gs_write_str(out, "path", 4);
        gs_write_str(out, path.bytes, path.length);
        gs_write_str(out, "season", 6);
        gs_write_uint(out, plan->seasons[i].number);
    }
    out->failed = out->failed != 0 ? out->failed : path.failed;
    gs_buffer_close(&path);
}

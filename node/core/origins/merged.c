#include "node/core/origins/merged.h"

#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/internal_types.h"

#include <globalstate/json.h>

#include <sodium.h>
#include <stdio.h>

enum { TEXT_LENGTH = 2 * GS_ORIGIN_SIZE, RUN_MEMBERS = 3 };

void gs_merged_write(const struct gs_merged_runs *runs, struct gs_buffer *out) {
    char text[TEXT_LENGTH + 1];
    gs_write_array(out, RUN_MEMBERS * runs->count);
    for (uint32_t i = 0; i < runs->count; i++) {
        gs_write_str(out, sodium_bin2hex(text, sizeof text, runs->items[i].origin.bytes, GS_ORIGIN_SIZE), TEXT_LENGTH);
        gs_write_uint(out, runs->items[i].first_seq);
        gs_write_uint(out, runs->items[i].count);
    }
}

static uint64_t count_intact(struct gs_slice state, const struct gs_merged_run *run) {
    char name[GS_MARKER_NAME_SIZE];
    (void)snprintf(name, sizeof name, GS_LOST_FIELD_FORMAT, (unsigned long long)run->copy_seq);
    const struct gs_slice value = gs_map_get(state, name);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    return value.length > 0 ? gs_read_u32(&reader, (uint32_t)run->count) : run->count;
}

static void parse(struct gs_slice state, const char *field, struct gs_arena *arena,
                  const struct gs_merged_run **ret_items, uint32_t *ret_count) {
    const struct gs_slice value = gs_map_get(state, field);
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    const uint32_t count = gs_read_array(&reader, RUN_MEMBERS * GS_MERGED_RUNS_MAX) / RUN_MEMBERS;
    struct gs_merged_run *items = gs_arena_alloc(arena, count * sizeof *items);
    bool is_valid = true;
    for (uint32_t i = 0; is_valid && i < count; i++) {
        const struct gs_slice text = gs_read_str(&reader, TEXT_LENGTH);
        items[i].first_seq = gs_read_uint(&reader);
        items[i].count = gs_read_u32(&reader, UINT32_MAX);
        items[i].copy_seq = i > 0 ? items[i - 1].copy_seq + items[i - 1].count : GS_FIRST_MERGED_SEQ;
        items[i].intact = count_intact(state, &items[i]);
        is_valid = reader.error == 0 && items[i].first_seq <= GS_SEQ_MAX &&
                   gs_hex_parse(text, items[i].origin.bytes, GS_ORIGIN_SIZE);
    }
    *ret_items = items;
    *ret_count = is_valid ? count : 0;
}

void gs_merged_read(const struct gs_core *core, const gs_origin *origin, struct gs_arena *arena,
                    struct gs_merged_runs *ret_runs) {
    char id[TEXT_LENGTH + 1];
    sodium_bin2hex(id, sizeof id, origin->bytes, GS_ORIGIN_SIZE);
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_ORIGIN_TYPE, strlen(GS_ORIGIN_TYPE)), gs_slice_make(id, TEXT_LENGTH));
    *ret_runs =
        (struct gs_merged_runs){.origin = *origin, .applied_seq = gs_vector_seq(&core->origins.applied, origin)};
    if (cell == NULL || gs_context_seq(gs_aggregate_context(cell->aggregate), origin) == 0) {
        return;
    }
    struct gs_buffer state = {0};
    gs_aggregate_write_value(cell->aggregate, &state);
    const struct gs_slice fields = gs_slice_make(state.bytes, state.length);
    parse(fields, GS_MERGES_FIELD, arena, &ret_runs->items, &ret_runs->count);
    parse(fields, GS_NEEDS_FIELD, arena, &ret_runs->needs, &ret_runs->need_count);
    ret_runs->keeps_ids = gs_map_get(fields, GS_KEEPS_IDS_FIELD).length > 0;
    gs_buffer_close(&state);
}

void gs_merged_find_original(const struct gs_core *core, gs_origin *origin, uint64_t *seq) {
    struct gs_arena arena = {0};
    struct gs_merged_runs runs;
    gs_merged_read(core, origin, &arena, &runs);
    gs_merged_runs_to_original(&runs, origin, seq);
    gs_arena_close(&arena);
}

void gs_merged_follow(struct gs_core *core, const struct gs_cell *cell) {
    gs_origin origin;
    if (!gs_slice_is(gs_cell_type(cell), GS_ORIGIN_TYPE) ||
        !gs_hex_parse(gs_cell_id(cell), origin.bytes, GS_ORIGIN_SIZE)) {
        return;
    }
    struct gs_arena arena = {0};
    struct gs_merged_runs runs;
    gs_merged_read(core, &origin, &arena, &runs);
    runs.next = core->origins.merges;
    if (!runs.keeps_ids) {
        gs_arena_close(&arena);
        return;
    }
    gs_merges_copy(&runs, &arena, &core->origins.merges);
    gs_arena_close(&core->origins.merges_arena);
    core->origins.merges_arena = arena;
    core->origins.merges_version++;
}

const struct gs_merged_runs *gs_merged_list(const struct gs_core *core) {
    return core->origins.merges;
}

uint64_t gs_merged_version(const struct gs_core *core) {
    return core->origins.merges_version + 1;
}

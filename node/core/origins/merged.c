#include "node/core/origins/merged.h"

#include "node/core/replica.h"
#include "node/core/state/cells.h"
#include "node/model/internal_types.h"

#include <globalstate/json.h>

#include <sodium.h>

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

static int parse(struct gs_slice value, struct gs_arena *arena, struct gs_merged_runs *runs) {
    struct gs_reader reader;
    gs_reader_init(&reader, value.bytes, value.length);
    const uint32_t count = gs_read_array(&reader, RUN_MEMBERS * GS_MERGED_RUNS_MAX) / RUN_MEMBERS;
    struct gs_merged_run *items = gs_arena_alloc(arena, count * sizeof *items);
    bool is_valid = items != NULL;
    for (uint32_t i = 0; is_valid && i < count; i++) {
        const struct gs_slice text = gs_read_str(&reader, TEXT_LENGTH);
        items[i].first_seq = gs_read_uint(&reader);
        items[i].count = gs_read_u32(&reader, UINT32_MAX);
        items[i].copy_seq = i > 0 ? items[i - 1].copy_seq + items[i - 1].count : GS_FIRST_MERGED_SEQ;
        is_valid = reader.error == 0 && text.length == TEXT_LENGTH && items[i].first_seq <= GS_SEQ_MAX &&
                   sodium_hex2bin(items[i].origin.bytes, GS_ORIGIN_SIZE, (const char *)text.bytes, text.length, NULL,
                                  NULL, NULL) == 0;
    }
    runs->items = items;
    runs->count = is_valid ? count : 0;
    return items != NULL ? 0 : GS_ENOMEM;
}

int gs_merged_read(const struct gs_core *core, const gs_origin *origin, struct gs_arena *arena,
                   struct gs_merged_runs *ret_runs) {
    char id[TEXT_LENGTH + 1];
    sodium_bin2hex(id, sizeof id, origin->bytes, GS_ORIGIN_SIZE);
    const struct gs_cell *cell =
        gs_cell_find(core, gs_slice_make(GS_ORIGIN_TYPE, strlen(GS_ORIGIN_TYPE)), gs_slice_make(id, TEXT_LENGTH));
    *ret_runs = (struct gs_merged_runs){.applied_seq = gs_vector_seq(&core->origins.applied, origin)};
    if (cell == NULL || gs_context_seq(gs_aggregate_context(cell->aggregate), origin) == 0) {
        return 0;
    }
    struct gs_buffer state = {0};
    int error = gs_aggregate_write_value(cell->aggregate, &state);
    error = error != 0 ? error
                       : parse(gs_map_get(gs_slice_make(state.bytes, state.length), GS_MERGES_FIELD), arena, ret_runs);
    gs_buffer_close(&state);
    return error;
}

int gs_merged_find_original(const struct gs_core *core, gs_origin *origin, uint64_t *seq) {
    struct gs_arena arena = {0};
    struct gs_merged_runs runs;
    const int error = gs_merged_read(core, origin, &arena, &runs);
    gs_merged_runs_to_original(&runs, origin, seq);
    gs_arena_close(&arena);
    return error;
}

#include "node/model/delta_list.h"

int gs_delta_list_append(const struct gs_delta *delta, struct gs_buffer *list) {
    struct gs_origin_table table = {0};
    struct gs_buffer changes = {0};
    const int error = gs_delta_encode(delta, &table, &changes);
    if (error == 0) {
        gs_write_bin(list, table.origins, table.count * sizeof *table.origins);
        gs_write_uint(list, delta->seq);
        gs_write_uint(list, delta->clock);
        gs_buffer_append(list, changes.bytes, changes.length);
    }
    gs_buffer_close(&changes);
    gs_origin_table_close(&table);
    return error;
}

static int visit_entry(struct gs_reader *reader, gs_delta_list_fn visit, void *context) {
    reader->nodes_left = UINT32_MAX;
    const struct gs_slice origins = gs_read_bin(reader, GS_ORIGIN_TABLE_MAX * sizeof(gs_origin));
    const struct gs_origin_table table = {.origins = (gs_origin *)origins.bytes,
                                          .count = (uint32_t)(origins.length / sizeof(gs_origin))};
    if (table.count == 0) {
        return GS_EFORMAT;
    }
    struct gs_arena arena = {0};
    struct gs_delta delta = {.origin = table.origins[0]};
    delta.seq = gs_read_uint(reader);
    delta.clock = gs_read_uint(reader);
    int result = gs_delta_decode(reader, &table, &arena, &delta);
    result = result != 0 ? result : visit(context, &delta);
    gs_arena_close(&arena);
    return result;
}

int gs_delta_list_visit(struct gs_slice list, gs_delta_list_fn visit, void *context) {
    struct gs_reader reader;
    int result = 0;
    gs_reader_init(&reader, list.bytes, list.length);
    while (result == 0 && reader.at < reader.end) {
        result = visit_entry(&reader, visit, context);
    }
    return result;
}

int gs_delta_list_apply(void *aggregate, const struct gs_delta *delta) {
    return gs_aggregate_apply(aggregate, delta);
}

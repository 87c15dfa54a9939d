#include "node/store/postgres/compact/event_read.h"

#include "gossip/bytes.h"
#include "node/store/postgres/copy.h"

#include <string.h>

enum column { VERSION, POSITION, EVENT, CLOCK, SEQ, ORIGIN, VECTOR, FIRST_TEXT };
enum { ARRAY_HEAD_SIZE = 20, ELEMENT_SIZE = 12 };

static const char scan[] =
    "DECLARE event_rows NO SCROLL CURSOR FOR " GS_PG_EVENT_ROWS("SELECT * FROM event_heads WHERE " GS_PG_IS_COMPLETE);

static int run(struct gs_pg_link *link, const struct gs_event_row_query *query, PGresult **ret_result) {
    struct gs_pg_parameters parameters = {};
    if (query->kind == GS_ROWS_OF_AGGREGATE) {
        gs_pg_add_bytes(&parameters, query->type.bytes, query->type.length);
        gs_pg_add_bytes(&parameters, query->id.bytes, query->id.length);
        gs_pg_add_number(&parameters, query->first);
        gs_pg_add_number(&parameters, query->last);
        return gs_pg_link_run(link, "aggregate_rows", &parameters, ret_result);
    }
    if (query->kind == GS_ROWS_OF_ACTOR) {
        struct gs_buffer positions = {};
        for (uint32_t i = 0; i < query->position_count; i++) {
            gs_pg_put_int8(&positions, query->positions[i]);
        }
        gs_pg_add_array(&parameters, &positions, query->position_count, GS_PG_OID_INT8);
        gs_pg_add_bytes(&parameters, query->actor.bytes, query->actor.length);
        const int error = gs_pg_link_run(link, "actor_rows", &parameters, ret_result);
        gs_buffer_close(&positions);
        return error;
    }
    int error = query->kind == GS_ROWS_FIRST ? gs_pg_link_command(link, scan) : 0;
    error = error != 0 ? error : gs_pg_link_prepare(link, "", "FETCH 1024 FROM event_rows");
    return error != 0 ? error : gs_pg_link_run(link, "", &parameters, ret_result);
}

static struct gs_version_vector load_vector(struct gs_slice array, struct gs_arena *arena) {
    struct gs_version_vector vector = {};
    vector.pairs = gs_arena_alloc(arena, (1 + (array.length / ELEMENT_SIZE)) * sizeof *vector.pairs);
    uint32_t origin = 1;
    for (size_t end = ARRAY_HEAD_SIZE + ELEMENT_SIZE; end <= array.length; end += ELEMENT_SIZE, origin++) {
        const uint64_t seq = gs_get_be(array.bytes + end - 8, 8);
        if (seq != 0) {
            vector.pairs[vector.count++] = (struct gs_version_pair){.origin = origin, .seq = seq};
        }
    }
    return vector;
}

static void load_row(const PGresult *result, int index, struct gs_arena *arena, struct gs_event_row *row) {
    *row = (struct gs_event_row){.entry = {.version = gs_pg_number(result, index, VERSION),
                                           .position = gs_pg_number(result, index, POSITION),
                                           .event = (uint32_t)gs_pg_number(result, index, EVENT),
                                           .clock = gs_pg_number(result, index, CLOCK)},
                                 .seq = gs_pg_number(result, index, SEQ),
                                 .origin = (uint32_t)gs_pg_number(result, index, ORIGIN),
                                 .vector = load_vector(gs_pg_bytes(result, index, VECTOR), arena)};
    struct gs_slice *const texts[] = {&row->type, &row->id,   &row->event_type, &row->actor,
                                      &row->ops,  &row->data, &row->metadata};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        const struct gs_slice text = gs_pg_bytes(result, index, FIRST_TEXT + (int)i);
        *texts[i] = gs_slice_make(gs_arena_copy(arena, text.bytes, text.length + 1), text.length);
    }
}

int gs_pg_event_rows_read(struct gs_pg_link *link, const struct gs_event_row_query *query,
                          struct gs_event_rows *ret_rows) {
    PGresult *result = NULL;
    const int error = link->is_compact ? run(link, query, &result) : 0;
    ret_rows->count = (uint32_t)PQntuples(result);
    ret_rows->items = gs_arena_alloc(&ret_rows->arena, (ret_rows->count + 1) * sizeof *ret_rows->items);
    for (uint32_t i = 0; i < ret_rows->count; i++) {
        load_row(result, (int)i, &ret_rows->arena, &ret_rows->items[i]);
    }
    PQclear(result);
    return error == GS_EIO && strncmp(link->sqlstate, "22", 2) == 0 ? GS_ECORRUPT : error; /* a data exception */
}

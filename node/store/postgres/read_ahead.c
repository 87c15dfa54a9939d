#include "node/store/postgres/read_ahead.h"

#include "node/store/postgres/compact/log_segments.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

enum { EXPECTED_MIN = 4, FETCHED_MAX = 32 };
enum column { POSITION, ORIGIN, FIRST_POSITION, RECORD = 5, LIST }; /* only a segment has no origin */

void gs_pg_read_ahead_clear(struct gs_pg_read_ahead *ahead) {
    PQclear(ahead->fetched);
    ahead->fetched = NULL;
    ahead->count = 0;
}

void gs_pg_read_ahead_expect(struct gs_pg_read_ahead *ahead, const struct gs_history_entry *entries, uint32_t count) {
    if (count >= EXPECTED_MIN) {
        ahead->count = ahead->asked = 0;
        for (uint32_t i = 0; i < count && i < GS_PG_EXPECTED_MAX; i++) {
            ahead->positions[ahead->count] = entries[i].position;
            ahead->count += i == 0 || entries[i].position != entries[i - 1].position ? 1 : 0;
        }
    }
}

/* Rows precede segments in the result, so a row counts where a position has both. Returns -1 for neither. */
static int find(const PGresult *fetched, uint64_t position) {
    for (int i = 0; i < PQntuples(fetched); i++) {
        const uint64_t last = gs_pg_number(fetched, i, POSITION);
        const uint64_t first = PQgetisnull(fetched, i, ORIGIN) ? gs_pg_number(fetched, i, FIRST_POSITION) : last;
        if (first <= position && position <= last) {
            return i;
        }
    }
    return -1;
}

static int fetch(struct gs_pg_read_ahead *ahead, struct gs_pg_link *link, uint64_t position) {
    uint32_t first = 0;
    while (first < ahead->count && ahead->positions[first] != position) {
        first++;
    }
    if (ahead->count - first < 2 || ahead->asked++ == 0) {
        return 0;
    }
    struct gs_pg_parameters parameters = {};
    struct gs_buffer positions = {};
    const uint32_t count = ahead->count - first < FETCHED_MAX ? ahead->count - first : FETCHED_MAX;
    for (uint32_t i = 0; i < count; i++) {
        gs_pg_put_int8(&positions, ahead->positions[first + i]);
    }
    gs_pg_add_array(&parameters, &positions, count, GS_PG_OID_INT8);
    PQclear(ahead->fetched);
    ahead->fetched = NULL;
    const int error = gs_pg_link_run(link, "rows_at", &parameters, &ahead->fetched);
    gs_buffer_close(&positions);
    return error;
}

int gs_pg_read_ahead_record(struct gs_pg_read_ahead *ahead, struct gs_pg_link *link, uint64_t position,
                            struct gs_buffer *ret_record) {
    const int error = find(ahead->fetched, position) < 0 ? fetch(ahead, link, position) : 0;
    const int at = find(ahead->fetched, position);
    if (at < 0) {
        return error != 0 ? error : GS_ENOTFOUND;
    }
    struct gs_log_row row = {.position = position};
    const bool is_intact = PQgetisnull(ahead->fetched, at, ORIGIN)
                               ? gs_pg_log_open(link, gs_pg_bytes(ahead->fetched, at, RECORD),
                                                gs_pg_number(ahead->fetched, at, POSITION), &row)
                               : gs_pg_row_load(ahead->fetched, at, &row) == 0;
    if (is_intact) {
        gs_buffer_append(ret_record, row.record.bytes, row.record.length);
    }
    return is_intact ? 0 : GS_ENOTFOUND;
}

bool gs_pg_read_ahead_versions(const struct gs_pg_read_ahead *ahead, uint64_t position, struct gs_buffer *ret_list) {
    const int at = find(ahead->fetched, position);
    const struct gs_slice list = at >= 0 ? gs_pg_bytes(ahead->fetched, at, LIST) : (struct gs_slice){};
    gs_buffer_append(ret_list, list.bytes, list.length);
    return list.length > 0;
}

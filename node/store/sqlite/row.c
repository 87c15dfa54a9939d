#include "node/store/compression.h"
#include "node/store/sqlite/impl.h"

#include <string.h>

/* The mean size of an event from which a record is compressed. Batches of small events are the busiest load, and
 * compressing them would take more time than it saves. */
enum { LARGE_EVENT_BYTES = 2048 };

int gs_sqlite_row_load(sqlite3_stmt *statement, struct gs_buffer *room, struct gs_log_row *ret_row) {
    struct gs_log_row row = {
        .position = (uint64_t)sqlite3_column_int64(statement, 0),
        .first_seq = (uint64_t)sqlite3_column_int64(statement, 2),
        .last_seq = (uint64_t)sqlite3_column_int64(statement, 3),
    };
    uint8_t stored[GS_LOG_CHECKSUM_SIZE];
    uint8_t computed[GS_LOG_CHECKSUM_SIZE];
    if (!gs_sqlite_copy(statement, 1, sizeof row.origin.bytes, row.origin.bytes) ||
        !gs_sqlite_copy(statement, 4, sizeof stored, stored)) {
        return GS_ECORRUPT;
    }
    row.record = gs_sqlite_bytes(statement, 5);
    if (row.record.bytes == NULL) {
        return GS_ECORRUPT;
    }
    gs_log_row_checksum(&row, computed);
    if (memcmp(stored, computed, sizeof stored) != 0) {
        return GS_ECORRUPT;
    }
    const int error = gs_value_expand(&row.record, GS_RECORD_BYTES_MAX, room);
    if (error == 0) {
        *ret_row = row;
    }
    return error;
}

struct gs_log_row gs_sqlite_row_compress(const struct gs_log_row *row, struct gs_buffer *room) {
    struct gs_log_row stored = *row;
    if (row->record.length / LARGE_EVENT_BYTES > row->last_seq - row->first_seq) {
        stored.record = gs_value_compress(row->record, room);
    }
    return stored;
}

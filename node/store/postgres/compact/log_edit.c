/* Changes segments in the writer's transaction: for erasure, retention, repairs and cuts. */
#include "node/store/postgres/compact/log_segments.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <stdlib.h>

/* A stored segment and its contents. Damaged lists count as absent, because the node can derive them again. */
struct loaded {
    struct gs_pg_stored_segment stored;
    struct gs_segment records, lists;
};

static void close_loaded(struct loaded *loaded) {
    PQclear(loaded->stored.result);
    gs_segment_close(&loaded->records);
    gs_segment_close(&loaded->lists);
}

/* GS_ECORRUPT if the records are damaged. The lists are decoded even then. */
static int decode(struct loaded *loaded) {
    const struct gs_pg_stored_segment *stored = &loaded->stored;
    (void)gs_segment_decode_lists(stored->lists, stored->last, &loaded->lists);
    return gs_segment_decode_records(stored->records, stored->last, stored->last, &loaded->records);
}

int gs_pg_segments_lock(struct gs_postgres *postgres) {
    const uint64_t epoch = postgres->epoch;
    return postgres->link.is_compact ? gs_pg_run_numbers(&postgres->link, "lock_segments", &epoch, 1, NULL) : 0;
}

/* Returns true if a row has changed. Lists are only removed. */
static bool apply(struct gs_segment *segment, const struct gs_segment *changes, bool is_lists) {
    uint32_t count = 0;
    bool has_changed = false;
    for (uint32_t i = 0; i < segment->count; i++) {
        const struct gs_log_row *change = gs_segment_find(changes, segment->rows[i].position);
        has_changed = has_changed || change != NULL;
        if (change == NULL || change->record.length > 0) {
            segment->rows[count] = segment->rows[i];
            segment->rows[count].record = change == NULL || is_lists ? segment->rows[i].record : change->record;
            count++;
        }
    }
    segment->count = count;
    return has_changed;
}

static int change_segment(struct gs_pg_link *link, struct loaded *loaded, const struct gs_segment *changes) {
    struct gs_pg_new_segment made = {0};
    int error = decode(loaded);
    if (error != 0 || !apply(&loaded->records, changes, false)) {
        return error;
    }
    (void)apply(&loaded->lists, changes, true);
    error = gs_pg_run_numbers(link, "drop_segment", &loaded->stored.last, 1, NULL);
    if (error == 0 && loaded->records.count > 0) {
        const bool is_first_gone = gs_segment_find(changes, loaded->stored.first) != NULL &&
                                   gs_segment_find(changes, loaded->stored.first)->record.length == 0;
        error = gs_pg_new_segment_make(&made, is_first_gone ? loaded->records.rows[0].position : loaded->stored.first,
                                       loaded->stored.last, &loaded->records, &loaded->lists);
        error = error != 0 ? error : gs_pg_link_run(link, "put_segment", &made.parameters, NULL);
    }
    gs_pg_new_segment_close(&made);
    return error;
}

static int compare_rows(const void *left, const void *right) {
    const uint64_t a = ((const struct gs_log_row *)left)->position;
    const uint64_t b = ((const struct gs_log_row *)right)->position;
    return (a > b) - (a < b);
}

int gs_pg_segments_change(struct gs_pg_link *link, struct gs_segment *changes) {
    struct loaded loaded = {0};
    uint64_t done = 0;
    int error = 0;
    if (!link->is_compact || changes->count == 0) {
        return 0;
    }
    qsort(changes->rows, changes->count, sizeof *changes->rows, compare_rows);
    gs_pg_log_forget(link);
    for (uint32_t i = 0; error == 0 && i < changes->count; i++) {
        const uint64_t position = changes->rows[i].position;
        error = position > loaded.stored.last ? gs_pg_segment_after(link, position - 1, &loaded.stored) : 0;
        if (error == 0 && position > done && position >= loaded.stored.first && loaded.stored.records.length > 0) {
            error = change_segment(link, &loaded, changes);
            done = loaded.stored.last;
        }
    }
    close_loaded(&loaded);
    return error;
}

/* Runs a statement whose parameters are the first `count` of these arrays. */
static int run_with_rows(struct gs_pg_link *link, const char *name, const struct gs_segment *segment, int count) {
    static const uint32_t types[] = {GS_PG_OID_INT8, GS_PG_OID_BYTEA, GS_PG_OID_BYTEA,
                                     GS_PG_OID_INT8, GS_PG_OID_INT8,  GS_PG_OID_BYTEA};
    struct gs_buffer arrays[6] = {{0}};
    struct gs_pg_parameters parameters = {.count = 0};
    for (uint32_t i = 0; i < segment->count; i++) {
        const struct gs_log_row *row = &segment->rows[i];
        uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
        gs_log_row_checksum(row, checksum);
        gs_pg_put_int8(&arrays[0], row->position);
        gs_pg_put_bytes(&arrays[1], row->record);
        gs_pg_put_bytes(&arrays[2], gs_slice_make(&row->origin, GS_ORIGIN_SIZE));
        gs_pg_put_int8(&arrays[3], row->first_seq);
        gs_pg_put_int8(&arrays[4], row->last_seq);
        gs_pg_put_bytes(&arrays[5], gs_slice_make(checksum, sizeof checksum));
    }
    for (int i = 0; i < count; i++) {
        gs_pg_add_array(&parameters, &arrays[i], segment->count, types[i]);
    }
    int error = gs_pg_link_run(link, name, &parameters, NULL);
    for (int i = 0; i < 6; i++) {
        gs_buffer_close(&arrays[i]);
    }
    return error;
}

/* Segments do not keep the epoch and the time of a commit. */
static int insert_rows(struct gs_pg_link *link, const struct gs_segment *records) {
    const int error = gs_pg_link_prepare(
        link, "",
        "INSERT INTO delta_log (position, record, origin, first_seq, last_seq, checksum, epoch, stored_at) "
        "SELECT *, 0, now() FROM unnest($1::bigint[], $2::bytea[], $3::bytea[], $4::bigint[], $5::bigint[], "
        "$6::bytea[]) AS n(place) WHERE (SELECT 1 FROM delta_log WHERE position = place) IS NULL");
    return error != 0 ? error : run_with_rows(link, "", records, 6);
}

/* Turns the segment that has `position` into rows. A damaged one is an error unless `kept` is given: the records after
 * that position are then given up, and an empty segment reports the earlier ones. */
static int dissolve(struct gs_pg_link *link, uint64_t position, const uint64_t *kept) {
    struct loaded loaded = {0};
    int error = gs_pg_segment_after(link, position - 1, &loaded.stored);
    if (error == 0 && loaded.stored.first <= position) {
        error = decode(&loaded);
        const bool is_lost = error == GS_ECORRUPT && kept != NULL;
        error = is_lost ? 0 : error != 0 ? error : insert_rows(link, &loaded.records);
        error = error != 0 ? error : run_with_rows(link, "restore_lists", &loaded.lists, 2);
        error = error != 0 ? error : gs_pg_run_numbers(link, "drop_segment", &loaded.stored.last, 1, NULL);
        if (error == 0 && is_lost && loaded.stored.first <= *kept) {
            const uint64_t range[] = {loaded.stored.first, *kept < loaded.stored.last ? *kept : loaded.stored.last};
            error = gs_pg_run_numbers(link, "mark_lost", range, 2, NULL);
        }
    }
    close_loaded(&loaded);
    return error;
}

/* With all rows of these events in delta_log, its unique index rejects a second copy. */
int gs_pg_segments_release(struct gs_pg_link *link, const struct gs_log_row *row, uint64_t base) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *other = NULL;
    if (!link->is_compact) {
        return 0;
    }
    gs_pg_add_bytes(&parameters, &row->origin, GS_ORIGIN_SIZE);
    gs_pg_add_number(&parameters, row->last_seq - 1);
    int error = dissolve(link, row->position, &base);
    error = error != 0 ? error : gs_pg_log_run(link, "event", &parameters, &other);
    struct gs_log_row found;
    if (error == 0 && PQntuples(other) == 1 && gs_pg_row_load(other, 0, &found) == 0 &&
        found.last_seq == row->last_seq) {
        error = dissolve(link, found.position, NULL);
        error = error == GS_ECORRUPT ? 0 : error;
    }
    PQclear(other);
    return error;
}

int gs_pg_segments_cut(struct gs_pg_link *link, uint64_t after) {
    if (!link->is_compact) {
        return 0;
    }
    gs_pg_log_forget(link);
    const int error = after > 0 ? dissolve(link, after + 1, &after) : 0;
    return error != 0 ? error : gs_pg_run_numbers(link, "drop_segments_after", &after, 1, NULL);
}

int gs_pg_segments_show_heads(struct gs_pg_link *link) {
    PGresult *segments = NULL;
    int error = link->is_compact ? gs_pg_run_numbers(link, "hidden_heads", NULL, 0, &segments) : 0;
    for (int i = 0; error == 0 && i < PQntuples(segments); i++) {
        error = dissolve(link, gs_pg_number(segments, i, 0), NULL);
    }
    PQclear(segments);
    return error;
}

/* Erased data: taken out of the records, and of the rows that the projection made of them, in one transaction. The
 * server keeps old versions of both until VACUUM, and in its own write-ahead log and backups as long as these are kept.
 */
#include "node/store/log/rewrite.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"
#include "node/store/removal.h"

#include <stdio.h>

enum { PROJECTED = 6 };

/* The parameters of the statement "rewrite": arrays over the records, and over the rows of event_store that change. A
 * row's name is "EVENT_TYPE/TYPE/ID", and its place is the six numbers in add_rows. */
enum column { POSITIONS, CHECKSUMS, RECORDS, NAMES, PLACES, COLUMNS };
enum { PLACE_NUMBERS = 6 };

struct rewriting {
    const struct gs_erased_state *erased;
    uint32_t erased_count;
    struct gs_buffer elements[COLUMNS];
    uint32_t record_count, row_count;
    struct gs_segment records; /* the same records, for the segments */
};

/* Whether the row may be replaced; `ret_row` borrows from `result`. */
static int check_row(const PGresult *result, struct gs_slice record, struct gs_log_row *ret_row) {
    if (PQntuples(result) != 1) {
        return GS_ENOTFOUND;
    }
    int error = gs_pg_row_load(result, 0, ret_row);
    if (error == 0 && gs_pg_number(result, 0, PROJECTED) < ret_row->position) {
        return GS_EBUSY;
    }
    if (error == 0 && !gs_record_is_stripped_from(ret_row->record, record)) {
        return GS_EINVAL;
    }
    return error;
}

static void put_name(struct gs_buffer *out, const struct gs_event *event, const struct gs_event_change *change) {
    gs_pg_put(out, event->event_type.length + 1 + change->aggregate_type.length + 1 + change->aggregate_id.length, 4);
    gs_buffer_append(out, event->event_type.bytes, event->event_type.length);
    gs_buffer_byte(out, '/');
    gs_buffer_append(out, change->aggregate_type.bytes, change->aggregate_type.length);
    gs_buffer_byte(out, '/');
    gs_buffer_append(out, change->aggregate_id.bytes, change->aggregate_id.length);
}

static bool is_erased(const struct rewriting *rewriting, const struct gs_event_change *change) {
    for (uint32_t i = 0; !change->delta.erases && i < rewriting->erased_count; i++) {
        if (gs_slice_compare(rewriting->erased[i].id, change->aggregate_id) == 0 &&
            gs_slice_compare(rewriting->erased[i].type, change->aggregate_type) == 0) {
            return true;
        }
    }
    return change->seal == GS_SEAL_REMOVED;
}

/* Adds the rows of an event whose data or operations are erased. */
static void add_rows(struct rewriting *rewriting, uint64_t position, uint32_t index, const struct gs_event *event) {
    const bool lacks_data = event->has_detached && event->detached.length == 0;
    for (uint32_t i = 0; i < event->change_count; i++) {
        const bool lacks_ops = is_erased(rewriting, &event->changes[i]);
        const uint64_t numbers[PLACE_NUMBERS] = {gs_hlc_ms(event->clock), position, index, i, lacks_data, lacks_ops};
        if (!lacks_data && !lacks_ops) {
            continue;
        }
        put_name(&rewriting->elements[NAMES], event, &event->changes[i]);
        for (int j = 0; j < PLACE_NUMBERS; j++) {
            gs_pg_put_int8(&rewriting->elements[PLACES], numbers[j]);
        }
        rewriting->row_count++;
    }
}

static int add_record(struct rewriting *rewriting, const struct gs_log_row *row, bool is_changed) {
    struct gs_record record;
    struct gs_batch_head head;
    struct gs_arena arena = {0};
    struct gs_event *events = NULL;
    uint8_t checksum[GS_LOG_CHECKSUM_SIZE];
    int error = gs_log_decode(row->record, &arena, &record, &head, &events);
    error = error != 0 ? error : gs_record_attach(&record, events, head.count);
    for (uint32_t i = 0; error == 0 && i < head.count; i++) {
        add_rows(rewriting, row->position, i, &events[i]);
    }
    gs_arena_close(&arena);
    if (error == 0 && is_changed) {
        gs_log_row_checksum(row, checksum);
        gs_pg_put_int8(&rewriting->elements[POSITIONS], row->position);
        gs_pg_put_bytes(&rewriting->elements[CHECKSUMS], gs_slice_make(checksum, sizeof checksum));
        gs_pg_put_bytes(&rewriting->elements[RECORDS], row->record);
        rewriting->record_count++;
        gs_segment_add(&rewriting->records, row);
    }
    return error == 0 ? error : GS_EINVAL;
}

static int add_checked(struct gs_postgres *postgres, struct rewriting *rewriting, uint64_t position,
                       struct gs_slice record) {
    struct gs_pg_parameters parameters = {.count = 0};
    struct gs_log_row row = {.position = 0};
    PGresult *result = NULL;
    gs_pg_add_number(&parameters, position);
    int error = gs_pg_log_run(&postgres->link, "row_to_rewrite", &parameters, &result);
    error = error != 0 ? error : check_row(result, record, &row);
    if (error == 0) {
        const bool is_changed = gs_slice_compare(row.record, record) != 0;
        row.record = record;
        error = add_record(rewriting, &row, is_changed);
    }
    PQclear(result);
    return error;
}

static int update(struct gs_postgres *postgres, struct rewriting *rewriting) {
    static const uint32_t types[COLUMNS] = {GS_PG_OID_INT8, GS_PG_OID_BYTEA, GS_PG_OID_BYTEA, GS_PG_OID_TEXT,
                                            GS_PG_OID_INT8};
    const uint32_t counts[COLUMNS] = {rewriting->record_count, rewriting->record_count, rewriting->record_count,
                                      rewriting->row_count, rewriting->row_count * PLACE_NUMBERS};
    struct gs_pg_parameters parameters = {.count = 0};
    for (int i = 0; i < COLUMNS; i++) {
        gs_pg_add_array(&parameters, &rewriting->elements[i], counts[i], types[i]);
    }
    gs_pg_add_number(&parameters, postgres->epoch);
    return gs_pg_link_run(&postgres->link, "rewrite", &parameters, NULL);
}

/* The plain layout needs only one statement. */
static int begin(struct gs_postgres *postgres) {
    const int error = postgres->link.is_compact ? gs_pg_link_command(&postgres->link, "BEGIN") : 0;
    return error != 0 ? error : gs_pg_segments_lock(postgres);
}

static int end(struct gs_pg_link *link, int error) {
    if (!link->is_compact || link->conn == NULL) {
        return error;
    }
    const int ended = gs_pg_link_command(link, error == 0 ? "COMMIT" : "ROLLBACK");
    return error != 0 ? error : ended;
}

static int rewrite_all(struct gs_postgres *postgres, struct gs_slice rewrites, struct rewriting rewriting) {
    struct gs_reader reader;
    gs_reader_init(&reader, rewrites.bytes, rewrites.length);
    reader.nodes_left = UINT32_MAX;
    int error = begin(postgres);
    while (error == 0 && reader.at < reader.end) {
        const uint64_t position = gs_read_uint(&reader);
        const struct gs_slice record = gs_read_bin(&reader, SIZE_MAX);
        error = reader.error != 0 ? reader.error : add_checked(postgres, &rewriting, position, record);
    }
    error = error != 0 ? error : update(postgres, &rewriting);
    error = error != 0 ? error : gs_pg_segments_change(&postgres->link, &rewriting.records);
    error = end(&postgres->link, error);
    gs_segment_close(&rewriting.records);
    for (int i = 0; i < COLUMNS; i++) {
        gs_buffer_close(&rewriting.elements[i]);
    }
    return error;
}

int gs_postgres_rewrite_list(struct gs_store *store, struct gs_slice rewrites, const struct gs_erased_state *states,
                             uint32_t count) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    if (postgres->failed) {
        return GS_EIO;
    }
    int error = gs_pg_connect(postgres, NULL);
    for (int attempt = 0; gs_pg_step_is_due(&postgres->link, attempt, &error); attempt++) {
        error = rewrite_all(postgres, rewrites, (struct rewriting){.erased = states, .erased_count = count});
    }
    return error == GS_ESTORE || error == GS_EIO ? gs_pg_trouble(postgres, GS_ESTORE) : error;
}

int gs_postgres_rewrite(struct gs_store *store, uint64_t position, struct gs_slice record) {
    struct gs_buffer list = {0};
    gs_store_rewrite_add(&list, position, record);
    int error = gs_postgres_rewrite_list(store, gs_slice_make(list.bytes, list.length), NULL, 0);
    gs_buffer_close(&list);
    return error;
}

int gs_postgres_scrub(struct gs_store *store) {
    gs_pg_sampler_note_erasure(&gs_postgres_of(store)->sampler);
    return 0;
}

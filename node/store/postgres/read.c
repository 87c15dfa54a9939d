#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <string.h>

enum { REPLAY_BYTES = 1024 * 1024 };

/* A read finds the connection gone: one more attempt on a new one. */
static int run(struct gs_postgres *postgres, const char *name, const struct gs_pg_parameters *parameters,
               PGresult **ret_result) {
    int error = GS_ESTORE;
    for (int attempt = 0; attempt < 2 && error == GS_ESTORE; attempt++) {
        error = gs_pg_connect(postgres, NULL);
        if (error == 0) {
            error = gs_pg_log_run(&postgres->link, name, parameters, ret_result);
        } else {
            break;
        }
    }
    return error != 0 ? gs_pg_trouble(postgres, error) : 0;
}

struct walk {
    uint64_t position; /* the last one visited */
    uint64_t base;     /* up to there records may be gone */
    gs_store_record_fn visit;
    void *context;
};

static int visit_rows(void *context, const PGresult *result) {
    struct walk *walk = context;
    for (int i = 0; i < PQntuples(result); i++) {
        struct gs_log_row row;
        int error = gs_pg_row_load(result, i, &row);
        uint64_t before = walk->position < walk->base ? walk->base : walk->position;
        bool follows = row.position == before + 1 || (row.position <= walk->base && row.position > walk->position);
        if (error == 0 && !follows) {
            error = GS_ECORRUPT;
        }
        if (error == 0) {
            walk->position = row.position;
            error = walk->visit(walk->context, row.position, row.record);
        }
        if (error != 0) {
            return error;
        }
    }
    return 0;
}

/* Row by row, so that memory holds one record at a time. A walk that ends early ends the connection, too: that is what
 * stops the server, and the next call makes another. */
static int stream(struct gs_postgres *postgres, struct walk *walk) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, walk->position);
    return gs_pg_each_row(&postgres->link, "replay", &parameters, visit_rows, walk, &(uint64_t){0});
}

int gs_pg_log_slice(struct gs_pg_link *link, uint64_t after, uint64_t rows_max, uint64_t bytes_max,
                    PGresult **ret_rows) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, after);
    gs_pg_add_number(&parameters, rows_max);
    gs_pg_add_number(&parameters, bytes_max);
    return gs_pg_log_run(link, "slice", &parameters, ret_rows);
}

/* Segments cannot be streamed, so this reads one slice at a time. */
static int read_slices(struct gs_postgres *postgres, struct walk *walk) {
    int error = 0;
    for (bool more = true; error == 0 && more;) {
        PGresult *rows = NULL;
        error = gs_pg_log_slice(&postgres->link, walk->position, GS_PG_READ_ROWS, REPLAY_BYTES, &rows);
        more = PQntuples(rows) > 0;
        error = error != 0 ? error : visit_rows(walk, rows);
        PQclear(rows);
    }
    return error;
}

int gs_postgres_replay(struct gs_store *store, gs_store_record_fn visit, void *context) {
    return gs_postgres_replay_after(store, 0, visit, context);
}

int gs_postgres_replay_after(struct gs_store *store, uint64_t after, gs_store_record_fn visit, void *context) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct walk walk = {.position = after, .visit = visit, .context = context};
    int error = GS_ESTORE;
    for (int attempt = 0; attempt < 2 && error == GS_ESTORE && walk.position == after; attempt++) {
        error = gs_pg_connect(postgres, NULL);
        if (error != 0) {
            break;
        }
        walk.base = store->log_base.position;
        error = postgres->link.is_compact ? read_slices(postgres, &walk) : stream(postgres, &walk);
    }
    walk.position = walk.position < walk.base ? walk.base : walk.position;
    if (error == 0 && walk.position != postgres->next_position - 1) {
        error = GS_ECORRUPT; /* rows are missing at the end */
    }
    return error == GS_ESTORE ? gs_pg_trouble(postgres, error) : error;
}

/* What `have` lacks of each origin, as the elements of the two arrays that the statement takes; how many there are. */
static uint32_t write_arrays(const struct gs_vector *heads, const struct gs_vector *have, struct gs_buffer *origins,
                             struct gs_buffer *seqs) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < heads->count; i++) {
        uint64_t seq = gs_vector_seq(have, &heads->heads[i].origin);
        if (seq < heads->heads[i].seq) {
            gs_pg_put_bytes(origins, gs_slice_make(heads->heads[i].origin.bytes, GS_ORIGIN_SIZE));
            gs_pg_put_int8(seqs, seq);
            count++;
        }
    }
    return count;
}

/* Appends the rows' records; `have` moves along. */
static int take_rows(const PGresult *result, struct gs_vector *have, struct gs_buffer *records) {
    for (int i = 0; i < PQntuples(result); i++) {
        struct gs_log_row row;
        int error = gs_pg_row_load(result, i, &row);
        struct gs_head head = {.origin = row.origin, .seq = row.last_seq};
        if (error == 0) {
            error = gs_vector_set(have, &head);
        }
        if (error != 0) {
            return error;
        }
        gs_buffer_append(records, row.record.bytes, row.record.length);
    }
    return 0;
}

struct lacking {
    struct gs_vector heads;
    struct gs_vector have;
    struct gs_buffer origins;
    struct gs_buffer seqs;
    PGresult *result;
};

static int query_lacking(struct gs_postgres *postgres, struct lacking *lacking, uint32_t count, size_t bytes_max) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_array(&parameters, &lacking->origins, count, GS_PG_OID_BYTEA);
    gs_pg_add_array(&parameters, &lacking->seqs, count, GS_PG_OID_INT8);
    gs_pg_add_number(&parameters, bytes_max < (size_t)INT64_MAX ? bytes_max : (uint64_t)INT64_MAX);
    gs_pg_add_number(&parameters, GS_PG_READ_ROWS);
    return run(postgres, "lacking", &parameters, &lacking->result);
}

static int read_lacking(struct gs_postgres *postgres, struct lacking *lacking, size_t bytes_max,
                        struct gs_buffer *ret_records, uint32_t *ret_count, bool *ret_more) {
    int error = gs_pg_connect(postgres, NULL);
    if (error == 0 && gs_base_is_behind(&postgres->base.log_base, &lacking->have)) {
        return GS_EGONE;
    }
    if (error == 0) {
        error = gs_pg_log_seqs(postgres, &lacking->heads);
    }
    if (error != 0) {
        return error == GS_ESTORE ? gs_pg_trouble(postgres, error) : error;
    }
    uint32_t count = write_arrays(&lacking->heads, &lacking->have, &lacking->origins, &lacking->seqs);
    if (count == 0) {
        *ret_count = 0;
        *ret_more = false;
        return 0;
    }
    error = query_lacking(postgres, lacking, count, bytes_max);
    if (error == 0) {
        error = take_rows(lacking->result, &lacking->have, ret_records);
    }
    if (error == 0) {
        *ret_count = (uint32_t)PQntuples(lacking->result);
        *ret_more = !gs_vector_covers(&lacking->have, &lacking->heads);
    }
    return error == 0 && *ret_count == 0 ? GS_ECORRUPT : error;
}

int gs_postgres_read_lacking(struct gs_store *store, const struct gs_vector *have, size_t bytes_max,
                             struct gs_buffer *ret_records, uint32_t *ret_count, bool *ret_more) {
    struct lacking lacking = {.result = NULL};
    const size_t length = ret_records->length;
    gs_vector_copy(&lacking.have, have);
    int error = read_lacking(gs_postgres_of(store), &lacking, bytes_max, ret_records, ret_count, ret_more);
    if (error != 0) {
        ret_records->length = length;
    }
    PQclear(lacking.result);
    gs_vector_close(&lacking.heads);
    gs_vector_close(&lacking.have);
    gs_buffer_close(&lacking.origins);
    gs_buffer_close(&lacking.seqs);
    return error;
}

int gs_postgres_read_event(struct gs_store *store, const gs_origin *origin, uint64_t seq,
                           struct gs_buffer *ret_record) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *result = NULL;
    struct gs_log_row row = {.position = 0};
    if (seq == 0 || seq > GS_SEQ_MAX) {
        return GS_ENOTFOUND;
    }
    gs_pg_add_bytes(&parameters, origin->bytes, GS_ORIGIN_SIZE);
    gs_pg_add_number(&parameters, seq - 1);
    int error = run(gs_postgres_of(store), "event", &parameters, &result);
    if (error == 0) {
        error = PQntuples(result) == 1 ? gs_pg_row_load(result, 0, &row) : GS_ENOTFOUND;
    }
    if (error == 0 && (!gs_origin_equal(&row.origin, origin) || row.last_seq < seq)) {
        error = GS_ECORRUPT;
    }
    if (error == 0 && row.first_seq > seq) {
        error = GS_ENOTFOUND;
    }
    if (error == 0) {
        gs_buffer_append(ret_record, row.record.bytes, row.record.length);
    }
    PQclear(result);
    return error;
}

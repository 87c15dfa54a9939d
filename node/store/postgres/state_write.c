/* Writes the states of a checkpoint in bulk (node/store/index/state_row.h). One query finds the rows that they replace,
 * and at most three statements with array parameters write all of them. Only the session that holds the writer's lock
 * changes these rows, so the query need not be in the same transaction. */
#include "gossip/bytes.h"
#include "node/store/index/body.h"
#include "node/store/index/state_row.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

enum {
    INLINE_MAX = 2032,     /* the server keeps a shorter body in the row, and would write it again with each update */
    ARRAY_HEADER_SIZE = 20 /* of a binary array with one dimension */
};

/* A compressed body of at least PADDED_MIN bytes is padded until its row exceeds INLINE_MAX, so that it leaves the row.
 * Otherwise, each patch would write it again, and a start would read it. */
enum { PADDED_MIN = 1200, PADDED_LENGTH = 1950 };

/* The parameters of the statements, each of which takes the first few. */
enum column { TYPE, ID, VERSION, POSITION, UPDATED, HASH, STATE, MARKS, BODY, REPLACED, COLUMNS };

struct rows {
    uint32_t count;
    struct gs_buffer columns[COLUMNS];
};

struct changes {
    struct rows added, updated, dropped;
};

static void close_rows(struct rows *rows) {
    for (int i = 0; i < COLUMNS; i++) {
        gs_buffer_close(&rows->columns[i]);
    }
}

static void put_key(struct rows *rows, const struct gs_keep_state *state, uint64_t version) {
    rows->count++;
    gs_pg_put_text(&rows->columns[TYPE], state->type);
    gs_pg_put_text(&rows->columns[ID], state->id);
    gs_pg_put_int8(&rows->columns[VERSION], version);
}

/* Turns the columns up to `last` into arrays, which `parameters` borrows. */
static void bind_rows(struct rows *rows, enum column last, struct gs_pg_parameters *parameters) {
    for (int i = 0; i <= (int)last; i++) {
        const uint32_t type = i <= ID ? GS_PG_OID_TEXT : i >= HASH && i <= BODY ? GS_PG_OID_BYTEA : GS_PG_OID_INT8;
        gs_pg_add_array(parameters, &rows->columns[i], rows->count, type);
    }
}

/* One row for each state, in their order: an array of the stored versions, and the body of the newest. */
static int find_stored(struct gs_pg_link *link, const struct gs_keep *keep, PGresult **ret_found) {
    struct gs_pg_parameters parameters = {.count = 0};
    struct rows keys = {0};
    struct gs_buffer needs_body = {0};
    for (uint32_t i = 0; i < keep->count; i++) {
        put_key(&keys, &keep->states[i], keep->states[i].version);
        gs_pg_put_int8(&needs_body, gs_state_row_has_body(&keep->states[i], INLINE_MAX));
    }
    bind_rows(&keys, VERSION, &parameters);
    gs_pg_add_array(&parameters, &needs_body, keep->count, GS_PG_OID_INT8);
    int error = gs_pg_link_run(link, "stored_states", &parameters, ret_found);
    close_rows(&keys);
    gs_buffer_close(&needs_body);
    return error;
}

static struct gs_slice value_of(const PGresult *found, uint32_t row, int column) {
    if (found == NULL) {
        return (struct gs_slice){0};
    }
    return gs_slice_make(PQgetvalue(found, (int)row, column), (size_t)PQgetlength(found, (int)row, column));
}

static void add_change(struct changes *changes, const struct gs_base *base, const struct gs_keep_state *state,
                       struct gs_slice versions, struct gs_slice body) {
    uint64_t stored[GS_STATE_ROW_VERSIONS] = {0};
    for (size_t i = 0; i < GS_STATE_ROW_VERSIONS && ARRAY_HEADER_SIZE + 12 * (i + 1) <= versions.length; i++) {
        stored[i] = gs_get_be(versions.bytes + ARRAY_HEADER_SIZE + 12 * i + 4, 8); /* after the element's length */
    }
    const uint64_t replaced = base != NULL ? gs_state_row_replaces(base, state, stored) : 0;
    const bool updates = replaced > 0 && replaced == stored[0]; /* no row has the new version yet */
    if (replaced > 0 && !updates) {
        put_key(&changes->dropped, state, replaced);
    }
    struct gs_state_row row;
    struct rows *rows = updates ? &changes->updated : &changes->added;
    gs_state_row_make(state, INLINE_MAX, updates ? body : (struct gs_slice){0}, &row);
    if (row.compressed.length >= PADDED_MIN && row.compressed.length < PADDED_LENGTH) {
        gs_body_pad(&row.compressed, PADDED_LENGTH);
        row.new_body = gs_slice_make(row.compressed.bytes, row.compressed.length);
    }
    put_key(rows, state, state->version);
    gs_pg_put_int8(&rows->columns[POSITION], state->position);
    gs_pg_put_int8(&rows->columns[UPDATED], state->updated);
    gs_pg_put_bytes(&rows->columns[HASH], gs_slice_make(row.hash, sizeof row.hash));
    gs_pg_put_bytes(&rows->columns[STATE], row.stored);
    gs_pg_put_bytes(&rows->columns[MARKS], gs_slice_make(row.marks, state->marks.known ? row.marks_size : 0));
    if (row.keeps_body) {
        gs_pg_put_null(&rows->columns[BODY]);
    } else {
        gs_pg_put_bytes(&rows->columns[BODY], row.new_body);
    }
    gs_pg_put_int8(&rows->columns[REPLACED], replaced);
    gs_state_row_close(&row);
}

static int send_rows(struct gs_pg_link *link, const char *name, struct rows *rows, enum column last) {
    struct gs_pg_parameters parameters = {.count = 0};
    if (rows->count == 0) {
        return 0;
    }
    bind_rows(rows, last, &parameters);
    return gs_pg_link_send(link, name, &parameters);
}

static int send_renewed_marks(struct gs_pg_link *link, const struct gs_keep *keep) {
    struct gs_pg_parameters parameters = {.count = 0};
    struct rows rows = {0};
    for (uint32_t i = 0; i < keep->renewed_count; i++) {
        const struct gs_keep_state *state = &keep->renewed[i];
        uint8_t marks[GS_KEPT_MARKS_MAX];
        put_key(&rows, state, state->version);
        gs_pg_put_bytes(&rows.columns[HASH], gs_slice_make(state->hash, sizeof state->hash));
        const size_t size = state->marks.known ? gs_kept_marks_write(state, marks) : 0;
        gs_pg_put_bytes(&rows.columns[MARKS], gs_slice_make(marks, size));
    }
    bind_rows(&rows, VERSION, &parameters);
    gs_pg_add_array(&parameters, &rows.columns[HASH], rows.count, GS_PG_OID_BYTEA);
    gs_pg_add_array(&parameters, &rows.columns[MARKS], rows.count, GS_PG_OID_BYTEA);
    int error = gs_pg_link_send(link, "renew_marks", &parameters);
    close_rows(&rows);
    return error;
}

int gs_pg_send_states(struct gs_pg_link *link, const struct gs_base *base, const struct gs_keep *keep) {
    struct changes changes = {0};
    PGresult *found = NULL;
    int error = base != NULL && keep->count > 0 ? find_stored(link, keep, &found) : 0;
    for (uint32_t i = 0; error == 0 && i < keep->count; i++) {
        add_change(&changes, base, &keep->states[i], value_of(found, i, 0), value_of(found, i, 1));
    }
    PQclear(found);
    if (error == 0 && PQenterPipelineMode(link->conn) == 0) {
        error = gs_pg_link_lose(link, "the connection was lost");
    }
    if (error == 0 && changes.updated.count + changes.dropped.count + keep->renewed_count > 0) {
        error = gs_pg_link_send(link, "join_by_index", NULL);
    }
    error = error != 0 ? error : send_rows(link, "update_states", &changes.updated, REPLACED);
    error = error != 0 ? error : send_rows(link, "add_states", &changes.added, BODY);
    error = error != 0 ? error : send_rows(link, "drop_states", &changes.dropped, VERSION);
    error = error == 0 && keep->renewed_count > 0 ? send_renewed_marks(link, keep) : error;
    close_rows(&changes.added);
    close_rows(&changes.updated);
    close_rows(&changes.dropped);
    return error;
}

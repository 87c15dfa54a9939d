/* Implements node/store/state_sweep.h, on the connection that appends. The sweep never opens that connection. */
#include "node/store/state_sweep.h"
#include "node/store/postgres/impl.h"

/* `limit` is the fourth parameter, unless it is 0. */
static int query(struct gs_store *store, const char *name, const struct gs_state_key *key, uint64_t limit,
                 PGresult **ret_rows) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_parameters parameters = {.count = 0};
    if (postgres->failed || postgres->link.conn == NULL) {
        return GS_ESTORE;
    }
    const struct gs_slice names[] = {key->type, key->id};
    for (int i = 0; i < 2; i++) {
        gs_pg_add_bytes(&parameters, names[i].length > 0 ? (const void *)names[i].bytes : "", names[i].length);
    }
    gs_pg_add_number(&parameters, key->version);
    if (limit > 0) {
        gs_pg_add_number(&parameters, limit);
    }
    return gs_pg_link_run(&postgres->link, name, &parameters, ret_rows) == 0 ? 0 : gs_pg_trouble(postgres, GS_ESTORE);
}

static int list(struct gs_store *store, const struct gs_state_key *from, gs_state_key_fn visit, void *context) {
    PGresult *rows = NULL;
    int error = query(store, "state_keys", from, GS_STATE_PAGE_KEYS, &rows);
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        const struct gs_state_key key = {.type = gs_slice_make(PQgetvalue(rows, i, 0), (size_t)PQgetlength(rows, i, 0)),
                                         .id = gs_slice_make(PQgetvalue(rows, i, 1), (size_t)PQgetlength(rows, i, 1)),
                                         .version = gs_pg_number(rows, i, 2)};
        error = visit(context, &key);
    }
    PQclear(rows);
    return error;
}

static int drop_if_damaged(struct gs_store *store, const struct gs_state_key *key, size_t *bytes, bool *ret_dropped) {
    struct gs_kept_state kept = {0};
    PGresult *row = NULL;
    PGresult *deleted = NULL;
    int error = query(store, "older_state", key, 0, &row);
    if (error == 0 && PQntuples(row) == 1) {
        error = gs_pg_kept_state(row, key->type, key->id, &kept);
    }
    *bytes += kept.state.length;
    gs_buffer_close(&kept.state);
    PQclear(row);
    const bool is_damaged = error == GS_ECORRUPT;
    error = is_damaged ? query(store, "drop_state", key, 0, &deleted) : error;
    PQclear(deleted);
    *ret_dropped = is_damaged && error == 0;
    return error;
}

const struct gs_state_sweep_methods gs_postgres_state_sweep = {.list = list, .drop_if_damaged = drop_if_damaged};

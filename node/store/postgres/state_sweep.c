/* Implements node/store/state_sweep.h, on the connection that appends. The sweep never opens that connection. */
#include "node/store/state_sweep.h"
#include "node/model/ownership.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

static int run(struct gs_store *store, const char *name, const struct gs_pg_parameters *parameters,
               PGresult **ret_rows) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    if (postgres->failed || postgres->link.conn == NULL) {
        return GS_ESTORE;
    }
    return gs_pg_run_step(&postgres->link, name, parameters, ret_rows) == 0 ? 0 : gs_pg_trouble(postgres, GS_ESTORE);
}

/* `limit` is the fourth parameter, unless it is 0. */
static int query(struct gs_store *store, const char *name, const struct gs_state_key *key, uint64_t limit,
                 PGresult **ret_rows) {
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_slice(&parameters, key->type);
    gs_pg_add_slice(&parameters, key->id);
    gs_pg_add_number(&parameters, key->version);
    if (limit > 0) {
        gs_pg_add_number(&parameters, limit);
    }
    return run(store, name, &parameters, ret_rows);
}

static int list(struct gs_store *store, const struct gs_state_key *from, struct gs_state_page *page) {
    PGresult *rows = NULL;
    int error = query(store, "state_keys", from, GS_STATE_PAGE_KEYS, &rows);
    for (int i = 0; error == 0 && i < PQntuples(rows); i++) {
        const struct gs_state_key key = {
            .type = gs_pg_bytes(rows, i, 0), .id = gs_pg_bytes(rows, i, 1), .version = gs_pg_number(rows, i, 2)};
        gs_state_page_add(page, &key);
    }
    PQclear(rows);
    return error;
}

static int drop(struct gs_store *store, const struct gs_state_key *keys, uint32_t count) {
    struct gs_buffer types = {0}, ids = {0}, versions = {0};
    struct gs_pg_parameters parameters = {.count = 0};
    for (uint32_t i = 0; i < count; i++) {
        gs_pg_put_text(&types, keys[i].type);
        gs_pg_put_text(&ids, keys[i].id);
        gs_pg_put_int8(&versions, keys[i].version);
    }
    gs_pg_add_array(&parameters, &types, count, GS_PG_OID_TEXT);
    gs_pg_add_array(&parameters, &ids, count, GS_PG_OID_TEXT);
    gs_pg_add_array(&parameters, &versions, count, GS_PG_OID_INT8);
    int error = run(store, "sweep_states", &parameters, NULL);
    gs_buffer_close(&types);
    gs_buffer_close(&ids);
    gs_buffer_close(&versions);
    return error;
}

static int drop_conflicts(struct gs_store *store, struct gs_shard own, const PGresult *rows) {
    struct gs_buffer numbers = {0};
    struct gs_pg_parameters parameters = {.count = 0};
    uint32_t count = 0;
    for (int i = 0; i < PQntuples(rows); i++) {
        if (gs_is_foreign(own, gs_pg_bytes(rows, i, 0), gs_pg_bytes(rows, i, 1))) {
            gs_pg_put_int8(&numbers, gs_pg_number(rows, i, 2));
            count++;
        }
    }
    if (count == 0) {
        return 0;
    }
    gs_pg_add_array(&parameters, &numbers, count, GS_PG_OID_INT8);
    int error = run(store, "sweep_conflicts", &parameters, NULL);
    gs_buffer_close(&numbers);
    return error;
}

static int drop_foreign_conflicts(struct gs_store *store, struct gs_shard own, uint64_t *number, bool *ret_done) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *rows = NULL;
    gs_pg_add_number(&parameters, *number);
    gs_pg_add_number(&parameters, GS_STATE_PAGE_KEYS);
    int error = run(store, "conflict_keys", &parameters, &rows);
    error = error != 0 ? error : drop_conflicts(store, own, rows);
    if (error == 0) {
        *ret_done = PQntuples(rows) == 0;
        *number = *ret_done ? *number : gs_pg_number(rows, PQntuples(rows) - 1, 2);
    }
    PQclear(rows);
    return error;
}

static int drop_if_damaged(struct gs_store *store, const struct gs_state_key *key, size_t *bytes, bool *ret_dropped) {
    struct gs_kept_state kept = {0};
    PGresult *row = NULL;
    int error = query(store, "older_state", key, 0, &row);
    if (error == 0 && PQntuples(row) == 1) {
        error = gs_pg_kept_state(row, 0, key->type, key->id, &kept);
    }
    *bytes += kept.state.length;
    gs_buffer_close(&kept.state);
    PQclear(row);
    const bool is_damaged = error == GS_ECORRUPT;
    error = is_damaged ? drop(store, key, 1) : error;
    *ret_dropped = is_damaged && error == 0;
    return error;
}

const struct gs_state_sweep_methods gs_postgres_state_sweep = {
    .list = list, .drop_if_damaged = drop_if_damaged, .drop = drop, .prepare_pruning = drop_foreign_conflicts};

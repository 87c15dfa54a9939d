/* Implements node/store/removal.h. Records are replaced in rewrite.c. */
#include "node/store/removal.h"
#include "node/store/index/kept_hash.h"
#include "node/store/postgres/impl.h"

#include <string.h>

/* `ret_result` may be NULL. */
static int run(struct gs_store *store, const char *name, const struct gs_pg_parameters *parameters,
               PGresult **ret_result) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    if (postgres->failed) {
        return GS_EIO;
    }
    if (gs_pg_connect(postgres, NULL) != 0 || gs_pg_run_step(&postgres->link, name, parameters, ret_result) != 0) {
        return gs_pg_trouble(postgres, GS_ESTORE);
    }
    return 0;
}

static void add_state(struct gs_pg_parameters *parameters, const struct gs_erased_state *state) {
    gs_pg_add_bytes(parameters, state->type.bytes, state->type.length);
    gs_pg_add_bytes(parameters, state->id.bytes, state->id.length);
    gs_pg_add_number(parameters, state->version);
}

static int drop_older(struct gs_store *store, const struct gs_erased_state *state, bool *ret_more) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *counts = NULL;
    add_state(&parameters, state);
    gs_pg_add_number(&parameters, GS_REMOVAL_STATES_AT_ONCE);
    gs_pg_add_number(&parameters, GS_REMOVAL_CONFLICTS_AT_ONCE);
    int error = run(store, "drop_older", &parameters, &counts);
    if (error == 0) {
        *ret_more = gs_pg_number(counts, 0, 0) == GS_REMOVAL_STATES_AT_ONCE ||
                    gs_pg_number(counts, 0, 1) == GS_REMOVAL_CONFLICTS_AT_ONCE;
    }
    PQclear(counts);
    return error;
}

static void hash_row(const struct gs_keep_entries *row, struct gs_slice entries, uint8_t ret[GS_LOG_CHECKSUM_SIZE]) {
    const uint64_t numbers[] = {GS_KEEP_LEDGER, row->last, row->first};
    gs_kept_row_hash("gs-keep-entry-v1", numbers, 3, entries, ret);
}

static int take_row(const PGresult *rows, struct gs_keep_entries *ret_row) {
    const struct gs_slice entries = gs_slice_make(PQgetvalue(rows, 0, 3), (size_t)PQgetlength(rows, 0, 3));
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    ret_row->last = gs_pg_number(rows, 0, 0);
    ret_row->first = gs_pg_number(rows, 0, 1);
    hash_row(ret_row, entries, hash);
    if (PQgetlength(rows, 0, 2) != sizeof hash || memcmp(PQgetvalue(rows, 0, 2), hash, sizeof hash) != 0) {
        return GS_ECORRUPT;
    }
    gs_buffer_append(&ret_row->entries, entries.bytes, entries.length);
    return 0;
}

static int read_ledger(struct gs_store *store, uint64_t after, struct gs_keep_entries *ret_row) {
    struct gs_pg_parameters parameters = {.count = 0};
    PGresult *rows = NULL;
    gs_pg_add_number(&parameters, GS_KEEP_LEDGER);
    gs_pg_add_number(&parameters, after);
    int error = run(store, "next_entries", &parameters, &rows);
    if (error == 0) {
        error = PQntuples(rows) == 1 ? take_row(rows, ret_row) : GS_ENOTFOUND;
    }
    PQclear(rows);
    return error;
}

static int replace_ledger(struct gs_store *store, const struct gs_keep_entries *row) {
    struct gs_pg_parameters parameters = {.count = 0};
    uint8_t hash[GS_LOG_CHECKSUM_SIZE];
    hash_row(row, gs_slice_make(row->entries.bytes, row->entries.length), hash);
    gs_pg_add_number(&parameters, GS_KEEP_LEDGER);
    gs_pg_add_number(&parameters, row->last);
    gs_pg_add_number(&parameters, row->first);
    gs_pg_add_bytes(&parameters, hash, sizeof hash);
    gs_pg_add_bytes(&parameters, row->entries.bytes, row->entries.length);
    return run(store, "keep_entries", &parameters, NULL);
}

static int mark(struct gs_store *store, const struct gs_erased_state *states, uint32_t count) {
    int error = gs_pg_sampler_is_behind(&gs_postgres_of(store)->sampler) ? GS_EBUSY : 0;
    for (uint32_t i = 0; error == 0 && i < count; i++) {
        struct gs_pg_parameters parameters = {.count = 0};
        add_state(&parameters, &states[i]);
        gs_pg_add_number(&parameters, states[i].is_unsealed);
        error = run(store, "mark_removed", &parameters, NULL);
    }
    return error;
}

const struct gs_removal_methods gs_postgres_removal = {.drop_older = drop_older,
                                                       .read_ledger = read_ledger,
                                                       .replace_ledger = replace_ledger,
                                                       .rewrite_list = gs_postgres_rewrite_list,
                                                       .mark = mark};

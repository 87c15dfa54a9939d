#include "node/store/postgres/split.h"

#include "node/store/postgres/fence.h"
#include "node/store/postgres/impl.h"
#include "node/store/split_row.h"

#include <string.h>

static int count_rows(struct gs_pg_link *link, const char *sql, uint32_t *ret_count) {
    PGresult *result = NULL;
    const int error = gs_pg_link_query(link, sql, &result);
    if (error == 0) {
        *ret_count = (uint32_t)PQntuples(result);
    }
    PQclear(result);
    return error;
}

int gs_pg_query_split(struct gs_pg_link *link, struct gs_split_state *ret_state) {
    PGresult *result = NULL;
    uint32_t tables = 0;
    int error = count_rows(link, "SELECT WHERE to_regclass('global_state.split') IS NOT NULL", &tables);
    error = error == 0 && tables > 0 ? gs_pg_link_query(link, GS_SPLIT_ROW_QUERY, &result) : error;
    if (error == 0 && tables > 0 && PQntuples(result) > 0) {
        const char *columns[GS_SPLIT_ROW_COLUMNS];
        for (int i = 0; i < GS_SPLIT_ROW_COLUMNS; i++) {
            columns[i] = PQgetisnull(result, 0, i) == 0 ? PQgetvalue(result, 0, i) : NULL;
        }
        error = gs_split_row_parse(columns, ret_state);
    } else if (error == 0) {
        *ret_state = (struct gs_split_state){.stage = GS_SPLIT_NONE};
    }
    PQclear(result);
    return error;
}

static int query_part(struct gs_pg_link *link, uint64_t number, struct gs_split_part *part) {
    PGresult *result = NULL;
    int error = gs_pg_link_prepare(link, "", "SELECT path, bytes FROM split_files WHERE part = $1::bigint");
    error = error != 0 ? error : gs_pg_run_numbers(link, "", &number, 1, &result);
    if (error == 0 && PQntuples(result) == 0) {
        error = GS_ENOTFOUND;
    } else if (error == 0) {
        error = gs_split_row_load_part(PQgetvalue(result, 0, 0), gs_pg_bytes(result, 0, 1), part);
    }
    PQclear(result);
    return error;
}

static int report(struct gs_postgres *postgres, int error) {
    return error == 0 || error == GS_ENOTFOUND ? error : gs_pg_trouble(postgres, error);
}

static int read_state(struct gs_store *store, struct gs_split_state *ret_state) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    const int error = gs_pg_connect(postgres, NULL);
    return report(postgres, error != 0 ? error : gs_pg_query_split(&postgres->link, ret_state));
}

static int read_part(struct gs_store *store, uint64_t number, struct gs_split_part *part) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    const int error = gs_pg_connect(postgres, NULL);
    return report(postgres, error != 0 ? error : query_part(&postgres->link, number, part));
}

/* The server runs the statements of one message in one transaction. */
static int run(struct gs_store *store, const char *sql) {
    struct gs_postgres *postgres = gs_postgres_of(store);
    const int error = gs_pg_connect(postgres, NULL);
    return report(postgres, error != 0 ? error : gs_pg_link_command(&postgres->link, sql));
}

/* Deleting large files row by row could exceed the time limit, and would leave their bytes on disk until a vacuum. */
static int write_state(struct gs_store *store, const struct gs_split_state *state) {
    char sql[GS_SPLIT_ROW_SQL_SIZE];
    struct gs_postgres *postgres = gs_postgres_of(store);
    int error = gs_split_row_format(state, "true", sql);
    error = error != 0 ? error : run(store, "BEGIN");
    if (error != 0) {
        return error;
    }
    error = state->stage == GS_SPLIT_NONE ? gs_pg_clear_tables(&postgres->link, "split_files") : 0;
    error = error != 0 ? error : gs_pg_link_command(&postgres->link, sql);
    error = report(postgres, error != 0 ? error : gs_pg_link_command(&postgres->link, "COMMIT"));
    if (error != 0) {
        gs_pg_link_close(&postgres->link); /* ends the transaction */
    }
    return error;
}

static int add_part(struct gs_store *store, uint64_t number, const struct gs_split_part *part) {
    static const char sql[] = "INSERT INTO split_files VALUES ($1::bigint, $2::text, coalesce($3::bytea, ''))";
    struct gs_postgres *postgres = gs_postgres_of(store);
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_number(&parameters, number);
    gs_pg_add_bytes(&parameters, part->path, strlen(part->path));
    gs_pg_add_bytes(&parameters, part->bytes.bytes, part->bytes.length);
    int error = gs_pg_connect(postgres, NULL);
    error = error != 0 ? error : gs_pg_link_prepare(&postgres->link, "", sql);
    error = error != 0 ? error : gs_pg_link_run(&postgres->link, "", &parameters, NULL);
    return report(postgres, error);
}

static int count_standbys(struct gs_store *store, uint32_t *ret_count) {
    static const char sql[] = "SELECT DISTINCT application_name FROM pg_stat_activity "
                              "WHERE datname = current_database() AND application_name LIKE '" GS_PG_LEASE_SESSION "%'";
    struct gs_postgres *postgres = gs_postgres_of(store);
    const int error = gs_pg_connect(postgres, NULL);
    return report(postgres, error != 0 ? error : count_rows(&postgres->link, sql, ret_count));
}

/* The tables of the lease exist only if a node has run with GS_STANDBY. */
static int reset_lease(struct gs_store *store) {
    return run(store, "DO $$ BEGIN IF to_regclass('global_state.active_lease') IS NOT NULL THEN "
                      "UPDATE active_lease SET changes = changes + 1, holder = 0, holder_name = '', successor = 0, "
                      "backup_ms = 0; END IF; "
                      "IF to_regclass('global_state.active_profile') IS NOT NULL THEN DELETE FROM active_profile; "
                      "END IF; END $$; " GS_PG_WITNESS_REVOKE);
}

const struct gs_split_methods gs_postgres_split = {
    .read = read_state,
    .write = write_state,
    .read_part = read_part,
    .add_part = add_part,
    .count_standbys = count_standbys,
    .reset_lease = reset_lease,
};

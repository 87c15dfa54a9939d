/* The table current_states (node/store/state_table.h). Every statement is a transaction of its own. */
#include "node/store/state_table.h"

#include "node/store/engines.h"
#include "node/store/postgres/copy.h"
#include "node/store/postgres/impl.h"

#include <stdlib.h>
#include <string.h>

#define KEY "(aggregate_type, aggregate_id)"
#define SPLIT(name) "split_part(" name ", '/', 1), split_part(" name ", '/', 2)"

enum { OID_JSONB = 3802 };
enum { NAMES, STAMPS, VERSIONS, TIMES, STATES, COLUMNS };

struct pg_table {
    struct gs_state_table base;
    const char *url;
    struct gs_pg_link link;
};

/* The lock waits for the statements of lost connections, which could otherwise bring back a row after its deletion.
 * The table's statistics are outdated while it is being filled, so the planner is told to use the key. */
static int connect_table(struct pg_table *table) {
    static const char sql[] = "SET lock_timeout = 2000; SET enable_seqscan = off; SET enable_hashjoin = off; "
                              "SET enable_mergejoin = off; SET jit = off; "
                              "DO $$ BEGIN LOCK current_states IN SHARE MODE; END $$";
    if (gs_pg_session_open(&table->link, table->url, "globalstate states") != 0 ||
        gs_pg_link_command(&table->link, sql) != 0) {
        (void)gs_pg_explain_lock(&table->link);
        gs_pg_link_close(&table->link);
        return GS_ESTORE;
    }
    return 0;
}

/* Unless `page` is NULL, it receives the resulting names and stamps. */
static int run(struct gs_state_table *base, const char *sql, const struct gs_pg_parameters *parameters,
               struct gs_state_page *page) {
    struct pg_table *table = (struct pg_table *)base;
    PGresult *result = NULL;
    int error = table->link.conn != NULL ? 0 : connect_table(table);
    error = error != 0 ? error : gs_pg_link_prepare(&table->link, "", sql);
    error = error != 0 ? error : gs_pg_link_run(&table->link, "", parameters, &result);
    if (error == 0 && page != NULL) {
        page->count = 0;
        for (int i = 0; i < PQntuples(result) && i < GS_STATE_PAGE_ROWS; i++) {
            const size_t length = (size_t)PQgetlength(result, i, 0);
            const void *name = gs_arena_copy(&page->arena, PQgetvalue(result, i, 0), length);
            page->rows[page->count++] =
                (struct gs_state_row){.name = gs_slice_make(name, length), .stamp = gs_pg_number(result, i, 1)};
        }
    }
    PQclear(result);
    (void)(error == GS_EIO && gs_pg_explain_lock(&table->link));
    return error;
}

static int list(struct gs_state_table *table, struct gs_slice after, struct gs_state_page *page) {
    static const char sql[] = "SELECT aggregate_type || '/' || aggregate_id, CASE WHEN state IS NULL THEN 2 ELSE stamp "
                              "END FROM current_states "
                              "WHERE " KEY " > (" SPLIT("$1::text") ") ORDER BY aggregate_type, aggregate_id LIMIT $2";
    struct gs_pg_parameters parameters = {.count = 0};
    gs_pg_add_bytes(&parameters, after.bytes, after.length);
    gs_pg_add_number(&parameters, GS_STATE_PAGE_ROWS);
    return run(table, sql, &parameters, page);
}

static int find_missing(struct gs_state_table *table, struct gs_state_page *page) {
    static const char sql[] = "SELECT name, 0::bigint FROM unnest($1::text[]) AS name "
                              "WHERE NOT EXISTS (SELECT FROM current_states WHERE " KEY " = (" SPLIT("name") "))";
    struct gs_pg_parameters parameters = {.count = 0};
    struct gs_buffer names = {0};
    for (uint32_t i = 0; i < page->count; i++) {
        gs_pg_put_text(&names, page->rows[i].name);
    }
    gs_pg_add_array(&parameters, &names, page->count, GS_PG_OID_TEXT);
    const int error = run(table, sql, &parameters, page);
    gs_buffer_close(&names);
    return error;
}

/* clang-format off */
static const char write_sql[] =
    "WITH given AS (SELECT * FROM unnest($1::text[], $2::bigint[], $3::bigint[], $4::text[], $5::jsonb[]) "
    "AS u (name, stamp, version, at, state)), "
    "deleted AS (DELETE FROM current_states USING given WHERE given.stamp = 0 AND " KEY " = (" SPLIT("given.name") ")) "
    "INSERT INTO current_states (aggregate_type, aggregate_id, version, updated_at, state, stamp) "
    "SELECT " SPLIT("name") ", version, at::timestamptz, state, stamp FROM given WHERE stamp <> 0 "
    "ON CONFLICT " KEY " DO UPDATE SET version = excluded.version, updated_at = excluded.updated_at, "
    "state = excluded.state, stamp = excluded.stamp";
/* clang-format on */

static int send_rows(struct gs_state_table *table, const struct gs_state_page *page, bool with_states) {
    static const uint32_t types[COLUMNS] = {GS_PG_OID_TEXT, GS_PG_OID_INT8, GS_PG_OID_INT8, GS_PG_OID_TEXT, OID_JSONB};
    struct gs_buffer columns[COLUMNS] = {{0}};
    struct gs_pg_parameters parameters = {.count = 0};
    for (const struct gs_state_row *row = page->rows; row < page->rows + page->count; row++) {
        gs_pg_put_text(&columns[NAMES], row->name);
        gs_pg_put_int8(&columns[STAMPS], row->state.length > 0 ? row->stamp : 0);
        gs_pg_put_int8(&columns[VERSIONS], row->version);
        gs_pg_put_bytes(&columns[TIMES], row->updated_at);
        if (with_states && row->state.length > 0) {
            gs_pg_put_json(&columns[STATES], row->state);
        } else {
            gs_pg_put_null(&columns[STATES]);
        }
    }
    for (int i = 0; i < COLUMNS; i++) {
        gs_pg_add_array(&parameters, &columns[i], page->count, types[i]);
    }
    int error = run(table, write_sql, &parameters, NULL);
    for (int i = 0; i < COLUMNS; i++) {
        gs_buffer_close(&columns[i]);
    }
    return error;
}

/* The classes 22 and 54 are data exceptions and exceeded limits. */
static int write_page(struct gs_state_table *table, const struct gs_state_page *page) {
    const char *code = ((struct pg_table *)table)->link.sqlstate;
    const int error = send_rows(table, page, true);
    const bool is_bad_value = error == GS_EIO && (strncmp(code, "22", 2) == 0 || strncmp(code, "54", 2) == 0);
    if (is_bad_value && page->count == 1) {
        const int null_error = send_rows(table, page, false);
        return null_error != 0 ? null_error : GS_EINVAL;
    }
    return error;
}

static void close_table(struct gs_state_table *table) {
    gs_pg_link_close(&((struct pg_table *)table)->link);
    free(table);
}

struct gs_state_table *gs_postgres_open_state_table(const char *url) {
    struct pg_table *table = calloc(1, sizeof *table);
    table->base = (struct gs_state_table){list, find_missing, write_page, close_table, table->link.trouble};
    table->url = url;
    table->link.fails_fast = true; /* a node that stops waits for the statement */
    table->link.is_derived = true;
    return &table->base;
}
